"""Run a benchmark's commands with the source of an earlier commit too, for a comparison in the same run."""

import io
import os
import subprocess
import tarfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
JUDGE_CACHE_VARIABLE = "RAPID_JUDGE_CACHE_MB"


def list_versions(commit: str | None, folder: Path) -> dict[str, dict[str, str]]:
    """Return the environment of each version by name: the commit, which is unpacked into a folder, and this checkout."""
    sources = {"this": ROOT}
    if commit:
        command = ["git", "archive", commit, "rapid", "payloads", "replay"]
        archive = subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout
        with tarfile.open(fileobj=io.BytesIO(archive)) as files:
            files.extractall(folder / commit, filter="data")
        sources = {commit: folder / commit} | sources
    inherited = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    inherited[JUDGE_CACHE_VARIABLE] = "0"  # A second run must not profit from the first.
    paths = list(filter(None, [os.environ.get("PYTHONPATH")]))
    return {
        name: inherited | {"PYTHONPATH": os.pathsep.join([str(source), *paths])} for name, source in sources.items()
    }
