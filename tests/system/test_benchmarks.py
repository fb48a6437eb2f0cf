"""The benchmarks still work. The sizes are tiny, so the figures mean nothing and are not checked."""

import importlib.util
import subprocess
import sys
from typing import NamedTuple

import pytest
from bench.ordinary_frames import write_frames

from tests.support.fork_server import run_module
from tests.support.system.benchmarks import ROOT, TIMEOUT_S, make_environment


class TinyRun(NamedTuple):
    """The arguments of a benchmark, the optional packages that it needs, and the number of roles that it starts.

    A forked benchmark and its roles come from the fork server, which saves their imports.
    ``{frames}`` is a folder of a small camera's raws.
    """

    arguments: str
    needs: str = ""
    n_roles: int = 0
    is_forked: bool = True
    camera: str = "TestCam205"
    awaits_plots: bool = False


PEERS = "ccdproc fitsio galsim"
TINY_RUNS = {
    "accuracy": TinyRun("--n 1", needs="danish batoid"),
    "active_optics": TinyRun("--exposures 1 --stars 1000", needs="lsst danish", is_forked=False),
    "affected": TinyRun("--days 3 --per-day 1 --busy 2"),
    "calib_alerts": TinyRun("--days 2 --scale-down 32 --drawn-ccds 2 --faults 0"),
    "calibs": TinyRun("--ccds 1 --frames 3 3 3 --workers 1", n_roles=5),
    "ccdproc": TinyRun("{frames}", needs="ccdproc"),
    "combine": TinyRun("--frames 5 --rows 32", needs="ccdproc"),
    "crowd": TinyRun("--pages 2 --scripts 2 --exposures 3", n_roles=1),
    "decode": TinyRun("--repeats 1", needs="fitsio"),
    "outage": TinyRun("--workers 4 --repeats 1"),
    "dispatch": TinyRun("--rounds 1 --only rapid,bare"),
    "display": TinyRun("--viewers 1 --exposures 1 --camera LSSTComCam"),
    "faults": TinyRun("{frames} --fault tail --colour"),
    "first_verdict": TinyRun("judge up --runs 1", is_forked=False, awaits_plots=True),
    "focal_plane": TinyRun("--ccds 1 --workers 1 --distinct 1 --stars 30 --sample 1 --rows 1", PEERS, n_roles=5),
    "hindsight": TinyRun("--visits 3 --distinct 1"),
    "import": TinyRun("--visits 20"),
    "ingest": TinyRun("2 1 1", needs="lsst"),
    "isr": TinyRun("--repeats 1", needs=PEERS),
    "judge": TinyRun("colour repeat --shrink 8"),
    "last_word": TinyRun("--n 1 --workers 1", n_roles=4),
    "latency": TinyRun("--rounds 2 --idle 0.1"),
    "long_night": TinyRun("--frames 3 --repeats 1"),
    "migration": TinyRun("--exposures 20 --written 2 --ccds 3"),
    "mosaic": TinyRun("--repeat 1 --without-matplotlib"),
    "next_visit": TinyRun("1"),
    "plan": TinyRun("--workers 1 --exposures 2 --cadence 1 --detectors 3", n_roles=3),
    "preemption": TinyRun("--rounds 2"),
    "quicklook": TinyRun("--repeats 1 --stars 30 --without-stack", needs=PEERS),
    "repeats": TinyRun("--sizes 2x2", is_forked=False),
    "requests": TinyRun("3"),
    "roles": TinyRun("--workers 1 --exposures 1 --cadence 1 --detectors 2"),
    "rows": TinyRun("--n 0 --changed 1 --max-ccds 1"),
    "scroll": TinyRun("--exposures 30 --frames 5 --camera LSSTComCam"),
    "season": TinyRun("worker queue --jobs 2 --nights 2 --visits 2 --fault no-workers", n_roles=4),
    "stack_depth": TinyRun("--frames 1", needs="sep"),
    "recurring_fields": TinyRun("--nights 2 --fields 2 --exposures 2"),
    "settling": TinyRun("--visits 5 --nights 2 --season-visits 3"),
    "start": TinyRun("--names 400"),
    "summit_delay": TinyRun("--ccds 8 --exposures 1 --stars 100", camera="LSSTCam", n_roles=3),
    "survey": TinyRun("--nights 1 --exposures 1"),
    "targets": TinyRun("--nights 2 --exposures 5"),
    "tilt": TinyRun("--sweeps 1", needs="batoid"),
    "trend_alarms": TinyRun("--days 60 --metrics 1 --rafts R22 --only quiet"),
    "trends": TinyRun("--metrics 1 --days 12 --only sqlite"),
    "verdict": TinyRun("--n 1 --changed 1 --nights 0"),
    "verdict_cost": TinyRun("--exposures 11"),
    "viewer": TinyRun("--frames 3", camera="LSSTCam", is_forked=False),
}
FULL_SIZE = {"active_optics", "viewer"}
"""The benchmarks that work only with many CCDs of their real size."""


def test_every_benchmark_has_a_tiny_run():
    names = {path.stem.removeprefix("bench_") for path in (ROOT / "bench").glob("bench_*.py")}
    assert names == {*TINY_RUNS, "stack"}  # `make stack-test` runs the last one.


@pytest.mark.slow("a benchmark starts its own processes")
@pytest.mark.timeout(TIMEOUT_S + 60)
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.full_size) if name in FULL_SIZE else name for name in TINY_RUNS]
)
def test_a_benchmark_runs_to_its_end(name, tmp_path):
    run = TINY_RUNS[name]
    if missing := [package for package in run.needs.split() if importlib.util.find_spec(package) is None]:
        pytest.skip(f"needs {', '.join(missing)}")
    if "{frames}" in run.arguments:
        write_frames(tmp_path / "frames", (400, 400), 2, with_calibs=True)
    arguments = [argument.format(frames=tmp_path / "frames") for argument in run.arguments.split()]
    settings = {"BENCH_CAMERA": run.camera, "RAPID_DRAW_PLOTS": str(run.awaits_plots)}
    options = {"cwd": tmp_path, "env": make_environment() | settings, "timeout": TIMEOUT_S}
    if run.is_forked:
        done = run_module(f"bench_{name}", *arguments, n_standbys=run.n_roles, **options)
    else:
        command = [sys.executable, ROOT / f"bench/bench_{name}.py", *arguments]
        done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-5000:]
    assert done.stdout.strip()
