"""Installs the worked example of docs/howto/payloads.md into a separate folder, as its user would."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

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


@pytest.fixture(scope="session")
def allsky(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Environment of a machine on which the example is installed."""
    folder = tmp_path_factory.mktemp("allsky")
    install(EXAMPLES / "allsky_quicklook", folder / "site-packages", folder)
    return dict(os.environ) | {"PYTHONPATH": str(folder / "site-packages")}
