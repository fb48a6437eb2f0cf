"""Install the example packages of the manual."""

import shutil
import subprocess
import sys
from pathlib import Path

from tests.support.paths import ROOT
from tests.support.waiting import TIMEOUT_S

EXAMPLES = ROOT / "docs" / "examples"


def install(source: Path, target: Path, scratch: Path) -> None:
    """Install a package into a folder, offline and without its dependencies."""
    copy = scratch / source.name
    shutil.copytree(source, copy, ignore=shutil.ignore_patterns("build", "*.egg-info", "__pycache__"))
    uv = Path(sys.executable).with_name("uv")
    command = [str(uv), "pip", "install", "--offline", "--python", sys.executable]
    result = subprocess.run(
        [*command, "--no-deps", "--no-build-isolation", "--target", str(target), str(copy)],
        capture_output=True, text=True, timeout=TIMEOUT_S, check=False,
    )  # fmt: skip
    assert result.returncode == 0, result.stderr
