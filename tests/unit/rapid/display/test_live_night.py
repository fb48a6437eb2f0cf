"""The night in memory, with late, repeated and out-of-order events."""

from datetime import UTC, datetime, timedelta

import pytest

from payloads.verdict.verdict import Judgement, Verdict
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.display.live.night import MAX_EXPOSURES_WITH_DETECTOR_DATA, LiveNight, order_in_night
from rapid.display.live.table_rows import compute_medians
from rapid.display.models import ExposureState
from rapid.stores.results.models import DetectorState, DetectorStatus, GatherReason, QuarantineRecord
from tests.support.records import make_summary

DETECTOR_NAMES = {number: f"R22_S{number:02d}" for number in range(9)}
EXPOSURE_ID_BASE = 20261120 * 100_000
EVENT_TIME = datetime(2026, 11, 21, 3, tzinfo=UTC)
S = DetectorState


@pytest.fixture
def night() -> LiveNight:
    return LiveNight(DETECTOR_NAMES)


def add_exposure(night: LiveNight, seq_num: int = 1, n: int = 3, state: S = S.QUEUED, **fields):
    return night.put_exposure(
        EXPOSURE_ID_BASE + seq_num,
        fields.pop("pipeline", "quicklook"),
        image_type="science",
        info={"physical_filter": "r_57", **fields.pop("info", {})},
        detectors=fields.pop("detectors", {number: DetectorStatus(state=state) for number in range(n)}),
        metrics=fields.pop("metrics", {}),
        at=EVENT_TIME,
    )


def set_detector_state(night: LiveNight, detector: int, state: S, seq_num: int = 1, **fields):
    return night.put_detector(EXPOSURE_ID_BASE + seq_num, "quicklook", detector, state, at=EVENT_TIME, **fields)


def make_night_summary(states: dict[int, S], seq_num: int = 1, version: int = 1):
    finished = [number for number, state in states.items() if state is S.FINISHED]
    return make_summary(
        seq_num,
        version,
        detectors={number: DetectorStatus(state=state, reason="told") for number, state in states.items()},
        n_finished=len(finished),
        n_expected=len(states),
        is_complete=len(finished) == len(states),
        reason=GatherReason.TIMEOUT,
    )


def test_exposures_after_a_clock_was_set_back_are_the_newest(night):
    add_exposure(night, 7000)
    add_exposure(night, 10, info={"clock_epoch": 1})
    assert [row.seq_num for row in night.rows()] == [10, 7000]
    assert not night.has_gone_back
    add_exposure(night, -100_000 + 5, info={"clock_epoch": 2})
    set_detector_state(night, 0, S.FINISHED, seq_num=10)
    assert (night.day_obs, night.has_gone_back) == (20261119, True)


@pytest.mark.parametrize(("n_own", "hours", "is_reported"), [(1, 0.1, True), (5, 0.1, False), (5, 24, True)])
def test_files_of_another_camera_are_reported_only_if_it_may_be_the_main_one(night, n_own, hours, is_reported):
    for seq_num in range(1, n_own + 1):
        add_exposure(night, seq_num)
    fields = {"code": "raw_wrong_camera", "reason": "other", "quarantined_at": EVENT_TIME + timedelta(hours=hours)}
    night.put_quarantined(QuarantineRecord(camera="Cam", uri=f"/{number}.fits", **fields) for number in range(3))
    assert night.processing_problem == ("0.fits is not processed: other" if is_reported else None)


def test_a_revised_verdict_replaces_the_first(night):
    for judgement in (Judgement.GOOD, Judgement.BAD):
        night.put_summary(make_summary(1, verdict=Verdict(judgement=judgement)))
    assert night.headline.word == "Bad"


def test_an_exposure_dated_in_the_future_does_not_replace_the_night(night):
    night.now = EVENT_TIME
    later = (20270401 - 20261120) * 100_000
    add_exposure(night, later + 1)
    assert night.day_obs == 20270401  # An empty night accepts it, as in a simulation.
    add_exposure(night, 1)
    add_exposure(night, later + 2)
    assert (night.day_obs, night.newest) == (20261120, EXPOSURE_ID_BASE + 1)


def test_an_exposure_fills_up_detector_by_detector(night):
    add_exposure(night)
    seen = []
    for detector in range(3):
        set_detector_state(night, detector, S.RUNNING)
        set_detector_state(night, detector, S.FINISHED, metrics={"psf_fwhm_arcsec": 0.7 + 0.1 * detector})
        row = night.row(EXPOSURE_ID_BASE + 1)
        seen.append((row.n_finished, row.state, row.metrics["psf_fwhm_arcsec_median"]))
    assert seen == [
        (1, ExposureState.RUNNING, 0.7),
        (2, ExposureState.RUNNING, pytest.approx(0.75)),
        (3, ExposureState.COMPLETE, pytest.approx(0.8)),
    ]


@pytest.mark.parametrize("late", [S.RUNNING, S.QUEUED, S.FAILED], ids=lambda state: f"late {state.value}")
def test_a_finished_detector_stays_finished(night, late):
    add_exposure(night)
    set_detector_state(night, 0, S.FINISHED, metrics={"psf_fwhm_arcsec": 0.8})
    assert set_detector_state(night, 0, late) is None
    assert 0 not in {cell.detector for cell in add_exposure(night, state=late)}
    [cell] = [cell for cell in night.view(EXPOSURE_ID_BASE + 1).detectors if cell.detector == 0]
    assert (cell.state, cell.metrics["psf_fwhm_arcsec"]) == (S.FINISHED, 0.8)


def test_a_retried_failure_counts_when_it_succeeds(night):
    add_exposure(night)
    set_detector_state(night, 0, S.FAILED, reason="no stars")
    assert [lost.reason for lost in night.row(EXPOSURE_ID_BASE + 1).missing] == ["no stars"]
    set_detector_state(night, 0, S.FINISHED)
    assert night.row(EXPOSURE_ID_BASE + 1).missing == []


def test_an_older_version_never_replaces_a_newer_one(night):
    assert night.put_summary(make_night_summary({0: S.FINISHED, 1: S.FINISHED}, version=2)) is not None
    assert night.put_summary(make_night_summary({0: S.FINISHED, 1: S.QUEUED}, version=1)) is None
    assert (night.row(EXPOSURE_ID_BASE + 1).version, night.row(EXPOSURE_ID_BASE + 1).state) == (
        2,
        ExposureState.COMPLETE,
    )


def test_a_partial_summary_names_what_is_missing(night):
    night.put_summary(make_night_summary({0: S.FINISHED, 1: S.FAILED, 2: S.WAITING, 3: S.EXCLUDED}))
    row = night.row(EXPOSURE_ID_BASE + 1)
    assert row.state is ExposureState.PARTIAL
    assert [(lost.name, lost.state, lost.reason) for lost in row.missing] == [
        ("R22_S01", S.FAILED, "told"),
        ("R22_S02", S.WAITING, "told"),
    ]


def test_a_row_says_how_many_rows_were_measured_and_why(night):
    shed = {"metrics": {"measured_fraction": 0.256}, "control": {"row_fraction": 0.25}}
    night.put_summary(make_night_summary({0: S.FINISHED}).model_copy(update=shed))
    assert night.row(EXPOSURE_ID_BASE + 1).rows_note == "26 % of the rows measured to keep up"


def test_backlog_detectors_are_neither_missing_nor_expected(night):
    summary = make_night_summary({0: S.FINISHED, 1: S.SUPERSEDED, 2: S.SUPERSEDED})
    night.put_summary(summary.model_copy(update={"n_expected": 1}))
    row = night.row(EXPOSURE_ID_BASE + 1)
    assert (row.state, row.n_expected, row.n_later, row.missing) == (ExposureState.COMPLETE, 1, 2, [])


def test_detectors_in_progress_are_not_missing(night):
    add_exposure(night)
    set_detector_state(night, 0, S.RUNNING)
    assert night.row(EXPOSURE_ID_BASE + 1).missing == []


def test_excluded_detectors_are_not_expected(night):
    add_exposure(
        night, detectors={0: DetectorStatus(state=S.FINISHED), 1: DetectorStatus(state=S.EXCLUDED, reason="noisy")}
    )
    row = night.row(EXPOSURE_ID_BASE + 1)
    assert (row.n_expected, row.n_excluded, row.state) == (1, 1, ExposureState.COMPLETE)
    assert [(item.name, item.reason) for item in row.excluded] == [("R22_S01", "noisy")]
    assert row.missing == []


def test_an_exposure_fails_if_all_its_detectors_fail(night):
    add_exposure(night, state=S.FAILED)
    assert night.row(EXPOSURE_ID_BASE + 1).state is ExposureState.FAILED


def test_a_calib_build_is_not_the_main_batch_of_an_exposure(night):
    add_exposure(night, n=9, pipeline="build_bias")
    add_exposure(night, n=3)
    assert night.row(EXPOSURE_ID_BASE + 1).pipeline == "quicklook"
    assert night.row(EXPOSURE_ID_BASE + 1).pipelines == ["build_bias", "quicklook"]


def test_the_newest_exposure_is_the_highest_number_not_the_last_event(night):
    add_exposure(night, 7)
    add_exposure(night, 3)
    assert night.newest == EXPOSURE_ID_BASE + 7
    assert [row.seq_num for row in night.rows()] == [7, 3]


def test_a_new_night_clears_the_page_and_an_old_one_does_not_come_back(night):
    add_exposure(night, 5)
    tomorrow = 20261121 * 100_000 + 1
    night.put_detector(tomorrow, "quicklook", 0, S.RUNNING, at=EVENT_TIME + timedelta(days=1))
    assert list(night.exposures) == [tomorrow]
    assert add_exposure(night, 6) == []
    assert list(night.exposures) == [tomorrow]


def test_old_exposures_keep_their_counts_when_their_cells_are_evicted(night):
    n = MAX_EXPOSURES_WITH_DETECTOR_DATA + 5
    for seq_num in range(1, n + 1):
        night.put_summary(make_night_summary({0: S.FINISHED, 1: S.FAILED}, seq_num))
    with_cells = [seq_num for seq_num in range(1, n + 1) if night.view(EXPOSURE_ID_BASE + seq_num).detectors]
    assert with_cells == list(range(6, n + 1))
    assert {(row.n_finished, row.n_expected, row.n_failed) for row in night.rows()} == {(1, 2, 1)}


def test_a_late_detector_of_an_old_exposure_does_not_replace_the_others(night):
    for seq_num in range(1, MAX_EXPOSURES_WITH_DETECTOR_DATA + 2):
        night.put_summary(make_night_summary({0: S.FINISHED, 1: S.FAILED}, seq_num))
    set_detector_state(night, 1, S.FINISHED, seq_num=1)
    assert night.row(EXPOSURE_ID_BASE + 1).n_expected == 2


def test_numbers_that_are_not_finite_become_none(night):
    add_exposure(night)
    set_detector_state(night, 0, S.FINISHED, metrics={"psf_fwhm_arcsec": float("nan"), "n_stars": 3})
    [cell] = [cell for cell in night.view(EXPOSURE_ID_BASE + 1).detectors if cell.detector == 0]
    assert cell.metrics == {"psf_fwhm_arcsec": None, "n_stars": 3}


def test_medians_ignore_strings_and_booleans():
    assert compute_medians([{"a": 1, "b": True, "c": "x"}, {"a": 4, "d": None}]) == {"a_median": 2.5}


def test_exposures_of_other_controllers_sort_by_sequence_number():
    ids = [7026112000002, 2026112000003, 2026112000001]
    assert [exposure_id_to_day_obs(exposure_id) for exposure_id in ids] == [20261120] * 3
    assert sorted(ids, key=order_in_night) == [2026112000001, 7026112000002, 2026112000003]


def test_the_cadence_comes_from_the_most_recent_exposures(night):
    def arrive(seq_num: int, at_s: float) -> None:
        night.put_detector(
            EXPOSURE_ID_BASE + seq_num, "quicklook", 0, S.QUEUED, at=EVENT_TIME + timedelta(seconds=at_s)
        )

    for seq_num in range(1, 5):
        arrive(seq_num, 100.0 * seq_num)
    assert night.median_interval_s is None
    arrive(5, 500.0)
    assert night.median_interval_s == 100.0
    for seq_num in range(6, 18):
        arrive(seq_num, 500.0 + 34.0 * (seq_num - 5))
    assert night.median_interval_s == 34.0
    for seq_num in range(10, 18):  # These events arrive late, and shorten the intervals.
        arrive(seq_num, 500.0 + 20.0 * (seq_num - 5))
    assert night.median_interval_s == 20.0
    night.put_detector(EXPOSURE_ID_BASE + 100_000 + 1, "quicklook", 0, S.QUEUED, at=EVENT_TIME)
    assert night.median_interval_s is None


def test_a_counter_that_wraps_during_the_night_keeps_the_order(night):
    begins = {9998: "03:00:00", 9999: "03:01:00", 1: "03:02:00", 2: "03:03:00", 3: None}
    for seq_num, begin in begins.items():
        add_exposure(night, seq_num)
        if begin is not None:
            night.exposures[EXPOSURE_ID_BASE + seq_num].main_batch.info["begin"] = f"2026-11-21T{begin}"
    assert night.newest == EXPOSURE_ID_BASE + 2
    assert [row.seq_num for row in night.rows()] == [2, 1, 9999, 9998, 3]
