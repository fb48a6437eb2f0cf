"""A night that an earlier release has recorded still passes its replay, apart from the intended changes."""

import pytest

from replay.checking.expected_results import check_replay
from replay.checking.findings import CheckFinding
from replay.checking.report import render_text
from replay.pytest_plugin import play_night
from replay.recording.files import read_recording
from tests.compatibility.archives import COMMITS, unpack

WITHDRAWN_ADVICE = (
    "none instead of twilight.predicted",
    "good instead of good with advice on twilight.predicted",
    "'good' instead of 'good with advice on twilight.predicted'",
    "'' instead of '…Continue with shorter exposures",
)
"""The forms in which a Good exposure lacks its former action for twilight, whose loss is too small for one."""


def is_intended(finding: CheckFinding) -> bool:
    """Return whether a difference is that action, or the lit patch of a dark, which now allows for whole counts."""
    text = f"{finding.where} {finding.message} {finding.change}"
    return "lit_patch_sigma" in text or any(words in text for words in WITHDRAWN_ADVICE)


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
    report = check_replay(folder, played.recording)
    assert report.n_values
    assert [finding for finding in report.findings if not is_intended(finding)] == [], render_text(report)
