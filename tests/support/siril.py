"""Run the manual's script for Siril."""

import os
import subprocess
import tempfile
from pathlib import Path

from tests.support.paths import ROOT

TIMEOUT_S = 900


def stack_with_siril(folder: Path) -> Path:
    """Stack a folder of `--by-target`, and return the result."""
    script = (ROOT / "docs/examples/stack_with_siril.sh").read_text()
    with tempfile.TemporaryDirectory() as home:
        environment = os.environ | {"HOME": home, "TMPDIR": home, "OMP_WAIT_POLICY": "passive"}
        options = {"env": environment, "capture_output": True, "text": True, "timeout": TIMEOUT_S}
        if "siril 1.0" not in subprocess.run(["siril-cli", "--version"], check=True, **options).stdout:
            script = script.replace("preprocess", "calibrate").replace(" -weighted", "")
        done = subprocess.run(["sh", "-c", script], cwd=folder, check=False, **options)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-2000:]
    return folder / "result.fit"
