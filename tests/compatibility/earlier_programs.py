"""Run the programs of ``programs/COMMIT`` at a site that has the data folder of that commit and the files of ``programs/site``.

Each program prints JSON. The file beside it has the output with the code of its own commit, recorded by::

    python -m tests.compatibility.earlier_programs COMMIT
"""

import json
import math
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.compatibility.archives import unpack
from tests.compatibility.installation import Installation
from tests.compatibility.read_folder import open_copy, wait_until_ready

HERE = Path(__file__).resolve().parent
PROGRAMS = HERE / "programs"
SITE = PROGRAMS / "site"


def list_programs(commit: str) -> list[Path]:
    """Return the programs that were written for a commit."""
    return sorted((PROGRAMS / commit).glob("*.py"))


def check_out(commit: str, folder: Path) -> Path:
    """Write the code of a commit into a folder; skip the test in a copy of the project without its history."""
    words = ["git", "archive", commit, "rapid", "payloads", "replay"]
    archive = (
        shutil.which("git") and subprocess.run(words, cwd=HERE.parents[1], capture_output=True, check=False).stdout
    )
    if not archive:
        pytest.skip(f"needs commit {commit} of the project's history")
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return folder


def open_site(commit: str, folder: Path) -> Installation:
    """Return a copy of a commit's data folder, with the site's plugin, pipelines, cameras and thresholds."""
    system = open_copy(unpack(commit), folder)
    for name in ("cameras", "pipelines"):
        shutil.copytree(SITE / name, folder / name, dirs_exist_ok=True)
    system.environment |= {"PYTHONPATH": str(SITE), "RAPID_THRESHOLDS": str(SITE / "thresholds.yaml")}
    return system


def run_program(program: Path, system: Installation, display: str) -> Any:
    """Return the last line that a program prints."""
    with system.start(str(program), display, source=system.source, stdout=subprocess.PIPE) as process:
        printed = process.communicate()[0]
    assert process.returncode == 0, f"{program.name} failed"
    return json.loads(printed.splitlines()[-1])


def find_changes(old: Any, new: Any, path: str = "") -> Iterator[str]:
    """Yield the differences in values, types and order. A mapping may have new keys."""
    if type(old) is not type(new) or (isinstance(old, list) and len(old) != len(new)):
        yield f"{path}: was {old!r}, is {new!r}"
    elif isinstance(old, dict):
        if [name for name in new if name in old] != list(old):
            yield f"{path}: keys are missing or in another order: {[name for name in old if name not in new]}"
        for name in (name for name in old if name in new):
            yield from find_changes(old[name], new[name], f"{path}/{name}")
    elif isinstance(old, list):
        for index, pair in enumerate(zip(old, new, strict=True)):
            yield from find_changes(*pair, f"{path}/{index}")
    elif not (math.isclose(old, new, rel_tol=1e-6) if isinstance(old, float) else old == new):
        yield f"{path}: was {old!r}, is {new!r}"


def record(commit: str, folder: Path) -> None:
    """Run the programs of a commit with its own code, and save their output."""
    system = open_site(commit, folder / "night")
    system.source = check_out(commit, folder)
    if commit == "2e0fdabf":  # it refused the names of other telescopes' cameras
        del system.environment["RAPID_THRESHOLDS"]
    with system.running() as display:
        wait_until_ready(display)
        for program in list_programs(commit):
            program.with_suffix(".json").write_text(json.dumps(run_program(program, system, display), indent=1) + "\n")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        record(sys.argv[1], Path(scratch))
