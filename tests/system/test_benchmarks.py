"""The benchmarks still work. The sizes are tiny, so the figures mean nothing and are not checked."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

TINY_ARGUMENTS = {
    "affected": "--days 3 --per-day 1 --busy 2",
    "combine": "--frames 5 --rows 32",
    "first_verdict": "judge up --runs 1",
    "ordinary": "small --frames 2",
    "season": "--exposures 40 --detectors 1",
    "start": "--names 400",
    "summit_delay": "--ccds 8 --exposures 1 --stars 100",
    "trends": "--metrics 1 --days 12 --only sqlite",
    "trend_alarms": "--days 60 --metrics 1 --rafts R22 --only quiet",
}
"""The arguments of the benchmarks that are run. The others are only imported."""


def run_python(*arguments: str, folder: Path) -> str:
    """Run Python with the benchmarks on its path, and return what it prints."""
    environment = os.environ | {"PYTHONPATH": os.pathsep.join([str(ROOT), str(ROOT / "bench")])}
    command = [sys.executable, *arguments]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-5000:]
    return done.stdout


@pytest.mark.slow("imports most of the project and its peers")
def test_every_benchmark_can_be_imported(tmp_path):
    names = sorted(path.stem for path in (ROOT / "bench").glob("bench_*.py"))
    names.remove("bench_stack")  # It needs the Science Pipelines.
    run_python("-c", f"import {', '.join(names)}", folder=tmp_path)


@pytest.mark.slow("a benchmark starts its own processes")
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", TINY_ARGUMENTS)
def test_a_benchmark_runs_to_its_end(name, tmp_path):
    arguments = TINY_ARGUMENTS[name].format(folder=tmp_path).split()
    assert run_python(str(ROOT / f"bench/bench_{name}.py"), *arguments, folder=tmp_path).strip()
