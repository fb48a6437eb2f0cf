"""The environment in which tests run the benchmarks."""

import os
from pathlib import Path

ROOT = Path(__file__).parents[3]
TIMEOUT_S = 900


def make_environment() -> dict[str, str]:
    return os.environ | {"PYTHONPATH": os.pathsep.join([str(ROOT), str(ROOT / "bench")])}
