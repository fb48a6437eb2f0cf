"""Tests that every golden night matches its story and reproduces its recorded results."""

import shutil
from pathlib import Path

import pytest

from replay.checking.golden_nights import NIGHTS, STORIES_DIR, read_story, record_story, story_names
from replay.pytest_plugin import play_night
from replay.recording.events import FaultEvent
from replay.recording.files import read_recording

EXPECTED = Path(__file__).with_name("expected")
NAMES = ["bad_flat", "clean", "cloudy", "late_detectors", "ocs_session", "redis_outage", "worker_massacre"]


def test_the_nights_are_all_there_and_each_has_its_story():
    assert story_names() == NAMES
    assert sorted(path.stem for path in STORIES_DIR.glob("*.yaml")) == NAMES


@pytest.mark.slow("a whole night through real processes")
@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", NAMES)
def test_a_night_reproduces_its_recorded_results(name, tmp_path, monkeypatch):
    for variable in ("RAPID_CAMERA_PATH", "RAPID_PIPELINE_PATH"):
        monkeypatch.setenv(variable, "")
    night = record_story(read_story(STORIES_DIR / f"{name}.yaml"), tmp_path)
    played = play_night(tmp_path / "system", monkeypatch, recording=night, workers=night.manifest.system.n_workers)
    played.assert_matches(NIGHTS / name)
    # Every invariant was checked, except I7 in nights whose faults may kill workers on purpose.
    has_faults = any(isinstance(event, FaultEvent) for event in night.events)
    assert played.recording.manifest.invariants.keys() >= {f"I{n}" for n in (1, 2, 3, 4, 5, 6, 8, 9, 10)} | (
        set() if has_faults else {"I7"}
    )


@pytest.mark.parametrize("name", NAMES)
def test_a_night_matches_its_story(name, tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    night = read_recording(NIGHTS / name)
    from_story = record_story(read_story(STORIES_DIR / f"{name}.yaml"), tmp_path)
    assert len(night.manifest.story) > 100
    assert night.manifest.system == from_story.manifest.system
    assert night.exposures == from_story.exposures
    # A story does not specify the outcome of a request.
    no_outcome = {"ended": "", "run": "", "answer": {}}
    events = [event.model_copy(update=no_outcome) if event.kind == "request" else event for event in night.events]
    assert events == from_story.events
    assert sum(path.stat().st_size for path in (NIGHTS / name).iterdir()) < 1_000_000


@pytest.mark.slow("a whole night through real processes")
@pytest.mark.rapid_night(plan="small_telescope")
def test_the_night_of_the_tutorials_is_unchanged(rapid_night):
    rapid_night.assert_matches(EXPECTED / "small_telescope", tolerances=EXPECTED / "tolerances.yaml")


@pytest.mark.slow("a whole day through real processes")
@pytest.mark.timeout(900)
def test_the_day_of_lsstcam_is_unchanged(tmp_path, monkeypatch):
    # The plan finds its camera beside itself. One CCD at half its size keeps the test short.
    plan = shutil.copy(NIGHTS / "lsstcam_day.yaml", tmp_path)
    (tmp_path / "cameras").mkdir()
    (tmp_path / "cameras/LSSTCam.yaml").write_text("{base: LSSTCam, only: [R22_S11], scale_down: 2}")
    played = play_night(tmp_path / "system", monkeypatch, plan=plan)
    played.assert_matches(EXPECTED / "lsstcam_day", tolerances=EXPECTED / "tolerances.yaml")
