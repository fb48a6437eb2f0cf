"""A comparison leaves out only what the recording explains. A difference is never its own excuse."""

from datetime import UTC, datetime

import pytest

from replay.checking.compare import compare_recordings
from replay.checking.tolerances import Tolerances
from replay.playing.faults import fault_event, parse_fault
from replay.recording.events import ControlEvent, RawsEvent, RequestEvent
from replay.recording.input_models import NightInputs
from replay.recording.models import (
    APPLIED_CALIBS,
    SHED_ROWS,
    Manifest,
    NightOutcome,
    RecordedSummary,
    Recording,
    ResultTable,
)
from replay.recording.outputs.tables import make_table

USUAL = {"pattern": "all", "phase": 0, "guaranteed": False, "backlog": "none"}
SHED = {"shed_to": "minimal"}
KILL = fault_event(1.0, parse_fault({"kind": "kill", "target": "worker-0"}))


def make_night(odd=2, *, events=(), control=(), ccds="A", value=1.0, calibs="", is_live=True, **fields):
    """Return a night of three exposures, a minute apart. The arguments describe the ``odd`` one."""
    night = Recording(
        Manifest(camera="LSSTCam", began_at=datetime(2026, 11, 21, tzinfo=UTC), duration_s=200),
        [RawsEvent(at_s=60 * n, exposure=n, detectors=("R22_S11",), after_ms=(0,)) for n in (1, 2, 3)],
        inputs=NightInputs() if is_live else None,
        outcome=NightOutcome(),
    )
    night.events = sorted([*night.events, *events], key=lambda event: event.at_s)
    for n in (1, 2, 3):
        batch = {"exposure": n, "pipeline": "quicklook"}
        counts = {"n_finished": 1, "n_expected": 1, "is_complete": True, "latency_s": 2.0}
        state = USUAL | {"visit": n - 1} | dict(control if n == odd else ())
        night.summaries.append(RecordedSummary(**batch, **counts, control=state, **(fields if n == odd else {})))
        night.outputs.append(make_table("selection", "quicklook", n, {"": {"CCDs": ccds if n == odd else "A"}}))
        metrics = {"level_e": (value if n == odd else 1.0,)}
        details = {APPLIED_CALIBS: (calibs if n == odd else "",)}
        night.results.append(ResultTable(**batch, detectors=(94,), metrics=metrics, details=details))
    return night


def set_control(at_s, **change):
    return ControlEvent(at_s=at_s, change=change)


def request(at_s, **fields):
    return RequestEvent(at_s=at_s, request_id="1-1", spec={}, **fields)


@pytest.mark.parametrize(
    ("night", "then", "now", "is_excused"),
    [
        pytest.param({}, SHED, {}, False, id="the replay was told to shed"),
        pytest.param({}, {}, SHED, False, id="the replay was told not to shed"),
        pytest.param({"odd": 1}, SHED, {}, True, id="a head cannot shed before its first job"),
        pytest.param({"events": [KILL]}, SHED, {}, True, id="a night with faults sheds by its load"),
        pytest.param(
            {"events": [KILL, set_control(0, shedding={"enabled": False})]}, {}, SHED, False, id="shedding is off"
        ),
        pytest.param(
            {"is_live": False, "events": [set_control(0, shedding={"cadence_s": 3})]}, SHED, {}, True, id="own policy"
        ),
        pytest.param(
            {"is_live": False, "events": [set_control(100, shedding={"cadence_s": 1e-6})]},
            SHED,
            {},
            False,
            id="an own policy that always sheds",
        ),
        pytest.param(
            {"events": [KILL, set_control(0, pattern="south")]},
            SHED | {"pattern": "south"},
            {},
            False,
            id="neither faults nor shedding explain a forgotten pattern",
        ),
        pytest.param(
            {"events": [KILL, set_control(130, pattern="south")]}, {}, {"pattern": "south"}, True, id="a late head"
        ),
        pytest.param({"events": [set_control(130, pattern="south")]}, {}, {"pattern": "south"}, False, id="no delay"),
        pytest.param({}, {"guaranteed": True}, {}, False, id="no request explains a lost guarantee"),
        pytest.param({"events": [request(30)]}, {"guaranteed": True}, {}, False, id="nor does an early one"),
        pytest.param({"events": [request(121)]}, {"guaranteed": True}, {}, True, id="a request has raced the exposure"),
        pytest.param({}, {"phase": 1}, {"visit": 0}, False, id="the head has lost count"),
        pytest.param({}, {"phase": 1, "visit": 41}, {}, True, id="the recorded head had seen earlier exposures"),
    ],
)
def test_other_ccds_are_excused_only_by_the_recording(night, then, now, is_excused):
    report = compare_recordings(make_night(**night, control=then), make_night(**night, control=now, ccds="B"))
    assert report.is_good is is_excused
    assert any("the selected CCDs of" in note for note in report.notes) is is_excused


@pytest.mark.parametrize(
    ("odd", "now", "is_excused"),
    [
        pytest.param(2, {}, False, id="the head no longer sheds rows"),
        pytest.param(1, {}, True, id="it cannot before its first job"),
        pytest.param(2, {"control": SHED | {"row_fraction": 0.25}, "calibs": "flat"}, False, id="another calib"),
    ],
)
def test_shed_rows_excuse_only_rows_that_a_replay_cannot_prescribe(odd, now, is_excused):
    then = make_night(odd, control=SHED | {"row_fraction": 0.25}, not_repeatable=SHED_ROWS)
    assert compare_recordings(then, make_night(odd, value=2.0, **now)).is_good is is_excused


@pytest.mark.parametrize(("request_s", "is_excused"), [(100, True), (150, False)])
def test_a_request_can_race_only_a_calib_that_was_not_yet_in_use(request_s, is_excused):
    nights = [make_night(events=[request(request_s, ended="done", run="r")], calibs="flat") for _ in range(2)]
    for night, calibs in zip(nights, ("", "flat"), strict=True):
        night.summaries.append(night.summaries[0].model_copy(update={"run": "r"}))
        night.results.append(night.results[0].model_copy(update={"run": "r", "details": {APPLIED_CALIBS: (calibs,)}}))
    assert compare_recordings(*nights).is_good is is_excused


def test_a_replay_without_any_output_is_not_excused_by_that():
    silent = make_night()
    silent.outputs = []
    assert not compare_recordings(make_night(), silent).is_good
    assert compare_recordings(make_night(), silent.with_manifest(version=3)).is_good


def test_all_that_is_left_out_has_a_note():
    then, now = (make_night(events=[request(1, ended=ended)]) for ended in ("expired", "waiting"))
    then.results[0].metrics.update(drift_s=(1.0,), frost_e=(1.0,))
    now.results[0].metrics.update(ghost_e=(1.0,))
    then = then.with_manifest(camera_yaml="{name: LSSTCam, gain: 1}")
    now = now.with_manifest(camera_yaml="{name: LSSTCam, gain: 10}", notes=["of the replay"])

    report = compare_recordings(then, now, Tolerances(ignore=("*_s", "frost_e"), pipelines=("quicklook",)))
    assert report.is_good
    assert report.notes == [
        "the end of request 1-1 was not compared, because it was still open",
        "of the replay",
        "the definition of LSSTCam differs from the recorded one in gain",
        "only the pipelines quicklook were compared",
        "these times, notes or ignored metrics were not compared: drift_s, frost_e",
        "these metrics or columns are new, and are compared once you accept them: ghost_e",
    ]
