"""Check a replay against a stored recording, or accept its results as the expected ones."""

from dataclasses import replace
from pathlib import Path

from rapid.errors import ConfigurationError
from replay.checking.check_report import CheckReport
from replay.checking.compare import compare_recordings
from replay.checking.tolerances import load_tolerances
from replay.recording.files import MANIFEST_FILE, read_recording, replace_results, resolve_packaged, write_recording
from replay.recording.models import PixelKind, Recording

TOLERANCES_FILE = "tolerances.yaml"


def check_replay(
    expected: Path, replayed: Recording, tolerances: Path | None = None, *, orchestration_only: bool = False
) -> CheckReport:
    """Compare a replay with a recording. The default tolerances are those in the recording's folder, if it has some.

    Raises
    ------
    ConfigurationError
        Raised if a file is not valid, or if the two cannot be compared.
    """
    bundled = resolve_packaged(expected) / TOLERANCES_FILE
    if tolerances is None and bundled.is_file():
        tolerances = bundled
    allowed = None if tolerances is None else load_tolerances(tolerances)
    return compare_recordings(read_recording(expected), replayed, allowed, orchestration_only=orchestration_only)


def accept_replay(expected: Path, replayed: Recording) -> None:
    """Make the results of a replay the expected ones. A recording that does not exist yet is created.

    Raises
    ------
    ConfigurationError
        Raised if the replay has failed, or if it is of other raws than those that the recording keeps.
    """
    broken = [name for name, problems in replayed.manifest.invariants.items() if problems]
    if broken or not replayed.summaries:
        raise ConfigurationError("accept", f"the replay has failed: {', '.join(broken) or 'it has no results'}")

    accepted = replace(
        replayed.with_manifest(notes=[]), pictures=[]
    )  # Each replay has its own, and they would fill the diff.
    if not expected.is_file() and not (expected / MANIFEST_FILE).is_file():
        write_recording(accepted, expected)
        return

    recorded = read_recording(expected)
    is_simulated = recorded.inputs is None and recorded.manifest.pixels is PixelKind.SEED and recorded.manifest.is_exact
    is_same_night = recorded.exposures == replayed.exposures and recorded.inputs == replayed.inputs
    if recorded.manifest.camera != replayed.manifest.camera or not (is_simulated or is_same_night):
        raise ConfigurationError("accept", f"{expected} is not the night that was replayed")
    replace_results(expected, accepted)
