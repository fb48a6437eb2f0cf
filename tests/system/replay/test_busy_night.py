"""A replay repeats what an overloaded system has decided, so that all of its results can be compared."""

import pytest

from rapid.system.camera import load_and_register_camera
from replay.checking.compare import compare_recordings
from replay.checking.report import render_text
from replay.pytest_plugin import play_night
from replay.recording.events import ControlEvent
from replay.recording.files import read_recording
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan
from tests.support.fork_server import run_rapid

CAMERA_YAML = "{name: Busy, base: LSSTCam, scale_down: 2, only: [R22_S11, R22_S12]}"
BLOCKS = [
    {"kind": "flat", "n": 3, "physical_filter": "r_57", "level_e": 30_000},
    {"kind": "focus_sweep", "positions_mm": [-0.08, -0.04, 0.0, 0.04, 0.08], "physical_filter": "r_57"},
    {"kind": "science", "n": 2, "physical_filter": "r_57"},
]
MIDDLE_OF_SWEEP = 2026112000006


@pytest.mark.slow("a night and its replay")
@pytest.mark.timeout(900)
def test_shedding_and_a_flat_in_the_middle_of_a_sweep_are_repeated(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    (tmp_path / "Busy.yaml").write_text(CAMERA_YAML)
    load_and_register_camera(str(tmp_path / "Busy.yaml"))
    plan = make_plan({"camera": "Busy", "day_obs": 20261120, "stars_per_detector": 200, "blocks": BLOCKS})
    overload = ControlEvent(at_s=0, change={"shedding": {"cadence_s": 0.001}})
    simulated = recording_of_plan(plan, extra=[overload]).with_manifest(system={"max_open": 1})
    site = play_night(tmp_path / "site", monkeypatch, recording=simulated).folder

    places = ("--camera", "Busy", "--raws", site / "raws", "--data", site / "data", "--out", tmp_path / "night")
    done = run_rapid("replay", "record", "--from-results", 20261120, "--pixels", "checksum", *places)
    assert done.returncode == 0, done.stderr

    # On a busy machine, no event causes the shedding, and the backlog gets a flat that was built after it had arrived.
    night = read_recording(tmp_path / "night")
    night.events = [event for event in night.events if event.kind != "control"]
    builds = [build.model_copy(update={"after_exposure": MIDDLE_OF_SWEEP}) for build in night.inputs.builds]
    night.inputs = night.inputs.model_copy(update={"builds": builds})
    assert night.summaries[-1].control["row_fraction"] < 1
    assert night.summaries[-1].control["backlog"] != "none"
    assert any(table.read_tried_calibs()[94] for table in night.results if table.exposure == MIDDLE_OF_SWEEP)

    replayed = play_night(tmp_path / "replay", monkeypatch, recording=night)
    report = compare_recordings(night, replayed.recording)
    omissions = [note for note in report.notes if not note.startswith("these times, notes or ignored metrics")]
    assert (report.findings, omissions) == ([], []), render_text(report)
    assert "best_focus_mm" in report.differences
    assert not list(replayed.folder.rglob("mosaic*"))
