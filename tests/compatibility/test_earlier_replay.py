"""A night that an earlier release has recorded still passes its replay, without being accepted again."""

import pytest

from replay.pytest_plugin import play_night
from replay.recording.files import read_recording
from tests.compatibility.archives import COMMITS, unpack


@pytest.mark.slow("a whole night through real processes")
@pytest.mark.timeout(600)
@pytest.mark.parametrize("commit", COMMITS[COMMITS.index("1ca9a94a") :])
@pytest.mark.parametrize("name", ["played", "recording"])
def test_a_recording_in_format_4_passes_with_its_outputs(commit, name, tmp_path, monkeypatch):
    for variable in ("RAPID_CAMERA_PATH", "RAPID_PIPELINE_PATH"):
        monkeypatch.setenv(variable, "")
    folder = unpack(commit) / name
    night = read_recording(folder)
    assert len(night.outputs) == len((folder / "outputs.jsonl").read_text().splitlines()) > 0

    played = play_night(tmp_path / "system", monkeypatch, recording=night, workers=night.manifest.system.n_workers)
    played.assert_matches(folder)
