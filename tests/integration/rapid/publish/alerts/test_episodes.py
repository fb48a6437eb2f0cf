"""There is one alert for each episode, whether the night is live, replayed in seconds, or evaluated afterwards."""

from datetime import timedelta

import pytest

from rapid.alerts.past import try_rules
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.stores.results.models import DetectorStatus
from tests.support.alerts.receivers import CAMERA, make_verdict
from tests.support.alerts.site import FRAMES, Site


@pytest.fixture
def site(results, read):
    return Site(results, read("").alerts, cadence_s=180)


def list_subjects(site: Site) -> list[str]:
    return [alert.problem.subject for alert in site.list_alerts()]


def count_tried(site: Site) -> int:
    trials = try_rules(site.rules, site.results, CAMERA, 20251120, telemetry=None)
    return sum(len(trial.calls) for name, trial in trials.items() if name != "no_image")


NIGHTS = [
    pytest.param("..T.T..T.t.T...", ["tracking"], id="flicker"),
    pytest.param("T......T.........T....T", ["tracking"], id="isolated frames within half an hour"),
    pytest.param("T.....t......t.....T", ["tracking"], id="usable frames prolong an episode"),
    pytest.param("T...........T", ["tracking"] * 2, id="two episodes"),
    pytest.param("cCNCc.cNC...", ["transparency"], id="related causes"),
    pytest.param("TtT.CCC.T", ["tracking", "transparency"], id="cloud during a tracking episode"),
    pytest.param("..ccc..", ["transparency"], id="lasting thin cloud"),
    pytest.param("sssss.ttt.cc.s", [], id="usable frames"),
    pytest.param("..sssssssss.s", ["image_quality"], id="a lasting loss"),
]


@pytest.mark.parametrize(("frames", "subjects"), NIGHTS)
@pytest.mark.parametrize("separator", ["", "|"], ids=["one head", "a new head after each exposure"])
def test_each_episode_raises_one_alert(site, frames, subjects, separator):
    site.observe(separator.join(frames))
    assert list_subjects(site) == subjects


@pytest.mark.parametrize(("frames", "subjects"), [*NIGHTS[1:4], pytest.param("C C", ["transparency"] * 2, id="a gap")])
def test_a_fast_replay_and_a_dry_run_of_a_night_have_the_same_episodes(site, frames, subjects):
    site.cadence, site.now, site.lag = timedelta(seconds=1), site.now + timedelta(hours=8), timedelta(hours=8)
    for letter in frames:
        site.lag -= timedelta(seconds=179 if letter in FRAMES else 7200)
        site.observe(letter.strip())
    assert (list_subjects(site), count_tried(site)) == (subjects, len(subjects))


def test_a_recurrence_reopens_the_alert_and_holds_it_for_half_an_hour(site):
    site.observe("T...")
    assert [alert.resolution for alert in site.list_alerts()] == ["recovered"]
    site.observe("T" + "." * 10)
    (alert,) = site.list_alerts()
    assert (alert.is_open, alert.problem.is_recovering) == (True, True)
    site.observe(".")
    assert not site.list_alerts()[0].is_open


def test_a_dry_run_says_when_an_alert_was_resolved_after_its_relapses(site):
    site.observe("T...T" + "." * 11)
    (alert,) = site.list_alerts()
    (tried,) = try_rules(site.rules, site.results, CAMERA, 20251120, telemetry=None)["bad_exposure"].calls
    assert abs((tried.resolved_at - tried.at) - (alert.resolved_at - alert.begun_at)) <= site.cadence


def test_a_dry_run_knows_when_a_simulated_night_was_ended(site):
    site.now, site.lag = site.now + timedelta(days=200), timedelta(days=200)
    for _ in range(3):
        arrived_at = site.now + site.cadence
        stamp = ArrivalStamp(arrived_at=arrived_at, observed_at=arrived_at - site.lag)
        site.observe(".", info={"simulated": True} | stamp.to_info())

    def count_lacks_of_images() -> int:
        return len(try_rules(site.rules, site.results, CAMERA, 20251120, telemetry=None)["no_image"].calls)

    assert count_lacks_of_images() == 1
    site.wait(1)
    site.set_night("ended")
    assert count_lacks_of_images() == 0


def test_neither_a_focus_sweep_nor_cloud_resolves_a_focus_alert(site):
    site.observe("FF")
    site.observe("..F....", image_type="focus")
    site.observe("NNN")
    assert [(alert.problem.subject, alert.is_open) for alert in site.list_alerts()] == [
        ("image_quality", True),
        ("transparency", True),
    ]


@pytest.mark.parametrize(("final", "expected"), [("F", ("image_quality", None)), (".", ("", "corrected"))])
def test_the_final_verdict_continues_or_corrects_the_alert_of_the_provisional_one(site, final, expected):
    site.expose(make_verdict("b", is_provisional=True))
    site.expose(make_verdict(*FRAMES[final]), is_again=True)
    assert [(alert.problem.subject, alert.resolution) for alert in site.list_alerts()] == [expected]


def test_provisional_verdicts_start_no_second_alert_in_an_episode(site):
    for _ in range(4):
        site.expose(make_verdict("b", is_provisional=True))
        site.expose(make_verdict("b", "focus"), is_again=True)
    assert [alert.problem.severity for alert in site.list_alerts()] == ["serious"]


def test_an_exposure_without_any_result_is_no_bad_image(site):
    failed = {"n_finished": 0, "detectors": {94: DetectorStatus(state="failed", reason="binned")}}
    for _ in range(4):
        site.expose(make_verdict("b", "missing_detectors"), **failed)
    assert [alert.problem.key for alert in site.list_alerts()] == ["unreadable_raws"]


@pytest.mark.parametrize("grade", "gb")
def test_only_a_newly_dead_amplifier_raises_an_alert_and_only_one(site, grade):
    known, new = ("R22_S11 C07",), ("R22_S11 C00", "R22_S11 C07")
    for components in (known, known, new, new, known, new, new):
        site.expose(make_verdict(grade, "dead_amps", components=components))
        site.restart()
    (alert,) = site.list_alerts()
    assert (alert.problem.components, alert.is_open, count_tried(site)) == (("R22_S11 C00",), True, 1)
    assert "since 000003: R22_S11 C00." in alert.problem.text
    for _ in range(3):
        site.expose(make_verdict(grade, "dead_amps", components=known))
    assert [alert.resolution for alert in site.list_alerts()] == ["recovered"]


def test_an_exposure_in_progress_at_the_end_of_the_night_raises_no_missing_image_alert(site):
    site.observe("...")
    site.now += timedelta(seconds=100)
    site.set_night("ended")
    site.cadence = timedelta(seconds=80)
    site.observe(".", info={"exposure_time_s": 170})
    site.wait(20)
    assert site.list_alerts() == []
    site.observe("..")
    site.wait(20)
    assert [alert.problem.rule for alert in site.list_alerts()] == ["no_image"]


@pytest.mark.parametrize("is_by_hand", [False, True], ids=["by an exposure", "by hand"])
@pytest.mark.parametrize("image_type", ["science", "dark"])
def test_the_time_of_a_pause_does_not_count_when_the_night_resumes(site, is_by_hand, image_type):
    site.observe("...", image_type=image_type)
    site.set_night("paused")
    site.wait(20)
    site.set_night("observing") if is_by_hand else site.observe(".")
    site.wait(4)
    assert site.list_alerts() == []
    site.wait(3)
    assert [alert.problem.rule for alert in site.list_alerts()] == ["no_image"]


@pytest.mark.parametrize("later", [".", "|.", "...", "s", "C", "...F...."])
def test_an_alert_gives_its_order_only_until_the_next_exposure_is_judged(site, later):
    site.observe("F")
    assert site.list_alerts()[0].problem.text.endswith("Reason focus. Action: Action focus.")

    site.observe(later)
    problem = site.store.get(CAMERA.name, site.list_alerts()[0].id).problem
    assert problem.text.endswith("Reason focus. The advice at the time was “Action focus.”")
    assert problem.action == ""
    assert not any("Action" in reading.detail for reading in problem.readings)
