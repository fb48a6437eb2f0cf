"""Live exposures are told from old ones, and are ordered by their arrival, whatever the camera's clock says."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.alerts.exposures import AlertExposure
from rapid.alerts.monitor import AlertMonitor
from rapid.alerts.site_file import load_alerts
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.arrival_stamp import find_newest_exposure
from rapid.definitions.exposure.models import ExposureInfo
from rapid.head.camera_clock import CameraClock
from tests.support.alerts.receivers import make_verdict
from tests.support.records import make_summary

LATISS = load_camera("LATISS")
CAMERA = LATISS.model_copy(update={"headers": LATISS.headers.model_copy(update={"number_by": "time"})})
START = datetime(2025, 11, 21, 3, tzinfo=UTC)
HOUR, YEAR = timedelta(hours=1), timedelta(days=365)
RULES = load_alerts(None).alerts


class Observatory:
    """A camera whose exposure ids come from its clock, and what a head makes of its files."""

    def __init__(self, *, has_counter=False, max_age_s=3600.0):
        self.now, self.summaries, self.alerts = START, [], {}
        self._has_counter, self._max_age_s = has_counter, max_age_s
        self.monitor = AlertMonitor(CAMERA, RULES, now=START)
        self.restart()

    def restart(self):
        self.clock = CameraClock(CAMERA, started_at=self.now, max_age_s=self._max_age_s, history=self.summaries)

    def receive(self, header_end, *, modified_at, letter="g", seq_num=None, size_bytes=30_000_000):
        """Receive a file now, and return its stamp."""
        begin = header_end - timedelta(seconds=30)
        day_obs = CAMERA.day_obs_at(begin)
        if seq_num is None:
            seconds_of_night = int((begin - CAMERA.night_turn).timestamp()) % 86_400
            seq_num = len(self.summaries) + 1 if self._has_counter else seconds_of_night
        times = {
            name: (at + timedelta(seconds=37)).replace(tzinfo=None)
            for name, at in (("begin", begin), ("end", header_end))
        }
        info = ExposureInfo.model_construct(
            exposure_id=day_obs * 100_000 + seq_num, seq_num=seq_num, exposure_time_s=30.0, **times
        )
        stamp = self.clock.stamp(info, modified_at=modified_at, size_bytes=size_bytes, now=self.now)
        summary = make_summary(
            seq_num,
            day_obs=day_obs,
            exposure=info.exposure_id,
            gathered_at=self.now,
            verdict=make_verdict(letter),
            info={name: at.isoformat() for name, at in times.items()} | {"exposure_time_s": 30.0} | stamp.to_info(),
        )
        self.summaries.append(summary)
        self.monitor.add_exposure(AlertExposure.from_summary(summary), now=self.now)
        self.monitor.update_readings()
        self.alerts |= {problem.key: problem for problem in self.monitor.decide(self.now)}
        return stamp

    def observe(self, letters, *, offset=timedelta(0), file_offset=timedelta(0)):
        """Take an exposure every 40 s, and return for each whether it is live and the newest one."""
        found = []
        for letter in letters:
            self.now += timedelta(seconds=40)
            modified_at = None if file_offset is None else self.now + file_offset
            stamp = self.receive(self.now + offset - timedelta(seconds=3), modified_at=modified_at, letter=letter)
            found.append(not stamp.is_archival and self.newest == self.summaries[-1].exposure)
        return found

    def copy(self, header_ends, *, gap_s=2.0, modified_at=None):
        """Receive files one after the other, and return for each whether it is archival."""
        found = []
        for header_end in header_ends:
            self.now += timedelta(seconds=gap_s)
            found.append(self.receive(header_end, modified_at=(modified_at or (lambda _: self.now))(header_end)))
        return [stamp.is_archival for stamp in found]

    @property
    def newest(self):
        pairs = ((summary.info.get("clock_epoch", 0), summary.exposure) for summary in self.summaries)
        return find_newest_exposure(pairs, now=self.now)


def list_times(first, n=5):
    return [first + timedelta(seconds=40 * index) for index in range(n)]


@pytest.mark.parametrize("offset", [-YEAR, -7 * HOUR, -HOUR / 2, 2 * HOUR, 10 * HOUR, YEAR], ids=str)
@pytest.mark.parametrize("file_clock", ["right", "the camera's", "of a bucket"])
def test_a_wrong_clock_is_followed_from_the_second_exposure_and_reported(offset, file_clock):
    site = Observatory()
    file_offset = {"right": timedelta(0), "the camera's": offset, "of a bucket": None}[file_clock]
    assert all(site.observe("gggbbb", offset=offset, file_offset=file_offset)[1:])
    assert site.alerts["exposures"].severity == "serious"
    if (offset, file_clock) != (-HOUR / 2, "the camera's"):  # Those files look as if their transfer had taken long.
        assert ("ahead" if offset > timedelta(0) else "behind") in site.alerts["camera_clock"].text


CHANGES = [
    (2, 0),
    (0, -1),
    (0, -7),
    (-7, 0),
    (0, 2),
    (10, 0),
    (0, 10),
    (0.1, 0),
    (0, -0.1),
    (9000, 0),
    (-4, -5),
]


@pytest.mark.parametrize(("before_h", "after_h"), CHANGES)
@pytest.mark.parametrize("has_counter", [False, True], ids=["numbered by time", "with a counter"])
def test_a_clock_that_is_set_during_the_night_interrupts_nothing(before_h, after_h, has_counter):
    site = Observatory(has_counter=has_counter)
    site.observe("g" * 12 + "bb", offset=before_h * HOUR)
    site.restart()
    assert site.observe("b", offset=after_h * HOUR) == [True]
    assert site.alerts["exposures"].text.startswith("3 poor exposures")
    site.restart()
    assert all(site.observe("ggg", offset=after_h * HOUR))
    firing = [problem.rule for problem in site.monitor.decide(site.now)]
    assert firing == (["camera_clock"] if abs(after_h) >= 1 else [])


def test_a_date_in_the_future_is_followed_only_when_it_comes_twice():
    site = Observatory()
    site.observe("ggg")
    assert site.observe("g", offset=YEAR) + site.observe("g") == [False, True]
    assert site.observe("ggg", offset=YEAR) == [False, True, True]


def test_a_right_clock_changes_nothing():
    site = Observatory()
    assert all(site.observe("g" * 5))
    assert (site.alerts, ["clock_epoch" in summary.info for summary in site.summaries]) == ({}, [False] * 5)


@pytest.mark.parametrize("age", [5 * HOUR, YEAR], ids=["last night", "last year"])
@pytest.mark.parametrize("step", [1, -1], ids=["oldest first", "newest first"])
@pytest.mark.parametrize(
    "modified_at",
    [None, lambda header_end: header_end, lambda _: START - timedelta(seconds=10)],
    ids=["copied while the head runs", "with the original file times", "copied before the start"],
)
def test_an_old_night_is_archival(age, step, modified_at):
    site = Observatory()
    assert all(site.copy(list_times(START - age)[::step], modified_at=modified_at))
    assert site.alerts == {}


def test_old_files_that_are_fed_in_one_by_one_are_no_wrong_clock():
    site = Observatory()
    site.copy([START - YEAR + timedelta(minutes=2 * index) for index in range(8)], gap_s=20.0)
    assert site.alerts == {}


def test_an_old_night_keeps_its_times_if_its_copy_stalls_now_and_then():
    site = Observatory()
    header_ends = [START - YEAR + timedelta(minutes=2 * index) for index in range(8)]
    for header_end, gap_s in zip(header_ends, [2, 2, 20, 20, 2, 20, 2, 2], strict=True):
        site.copy([header_end], gap_s=gap_s)
    assert [AlertExposure.from_summary(summary).taken_at for summary in site.summaries] == header_ends


def test_nothing_is_archival_without_an_age_limit():
    assert not any(Observatory(max_age_s=None).copy(list_times(START - YEAR)))


def test_an_old_night_that_is_copied_during_observing_does_not_become_the_newest():
    site = Observatory()
    site.observe("ggg")
    site.now += timedelta(seconds=20)
    assert all(site.copy(list_times(START - YEAR)))
    assert (site.newest, site.observe("g"), site.alerts) == (site.summaries[2].exposure, [True], {})


@pytest.mark.parametrize("has_counter", [False, True], ids=["numbered by time", "with a counter"])
def test_a_delayed_file_does_not_become_the_newest(has_counter):
    site = Observatory(has_counter=has_counter)
    site.observe("gg")
    site.now = skipped_at = site.now + timedelta(seconds=40)
    site.observe("g" * 40)
    site.now += timedelta(seconds=30)
    site.receive(skipped_at, modified_at=site.now, seq_num=0 if has_counter else None)
    assert (site.newest, site.alerts) == (site.summaries[-2].exposure, {})


def test_a_starting_head_puts_the_files_from_before_a_correction_first():
    site = Observatory()
    right, ahead = START - timedelta(minutes=1), START - timedelta(minutes=2)
    site.receive(right, modified_at=right)
    site.receive(ahead + 2 * HOUR, modified_at=ahead)
    assert site.newest == site.summaries[0].exposure


def test_old_raws_that_are_sent_at_an_uneven_pace_still_raise_their_alert():
    site = Observatory(has_counter=True, max_age_s=None)
    site.observe("ggg", offset=-YEAR)
    for header_end in list_times(site.now - YEAR + timedelta(seconds=40)):
        site.now += timedelta(seconds=3)
        site.receive(header_end, modified_at=site.now, letter="b")
    assert site.alerts["exposures"].severity == "serious"


@pytest.mark.parametrize("age", [timedelta(minutes=2), 8 * HOUR, 72 * HOUR])
@pytest.mark.parametrize("order", [range(12), [3, 9, 0, 11, 5, 1, 7, 10, 2, 8, 6, 4]], ids=["reversed", "shuffled"])
@pytest.mark.parametrize("gap_s", [1.5, 10.0])
def test_a_slow_copy_does_not_reorder_a_night(age, order, gap_s):
    observatory, epochs = Observatory(), set()
    for number in order:
        observatory.now += timedelta(seconds=gap_s)
        header_end = START - age - timedelta(minutes=2 * number)
        stamp = observatory.receive(header_end, modified_at=observatory.now, size_bytes=100_000)
        epochs.add(stamp.clock_epoch)
    assert epochs == {0}
