"""Measure the memory and CPU time of each role, for the resource requests in k8s/.

    python bench/bench_roles.py [--camera NAME] [--workers N] [--exposures N] [--cadence S]

It runs the night of `bench_plan.py`, with a display without viewers and a publish role that writes a RubinTV bucket into a
folder. For each role and its children, it prints the memory after the start and at its peak, and the CPU time of the start
and of each exposure, including plots. The costs of workers depend on the size of the raws, which is small for the test
camera; those of other roles depend on the number of detectors. `bench_calibs.py` measures workers with full-size calibs.
"""

import argparse
import asyncio
import tempfile
import warnings
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

import psutil
from bench_plan import CAMERA, deliver_exposures, stage_raws
from whole_system import require_judged_exposures

from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.store import open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor

IDLE_S = 10.0
"""Time without an event after which the plots of the last exposure are assumed to be finished [s]."""


@dataclass
class Usage:
    """The resources that the processes of a role have used so far."""

    rss_mb: float = 0.0
    peak_mb: float = 0.0
    cpu_s: float = 0.0
    processes: int = 0


def peak_mb(process: psutil.Process) -> float:
    """Return the peak resident memory of a process [MB]."""
    for line in Path(f"/proc/{process.pid}/status").read_text(encoding="ascii").splitlines():
        if line.startswith("VmHWM"):
            return float(line.split()[1]) / 1024
    return 0.0


def measure_usage() -> dict[str, Usage]:
    """Return the usage of each role below this process, including its children."""
    usage_by_role: dict[str, Usage] = defaultdict(Usage)
    for parent in psutil.Process().children():
        command = " ".join(parent.cmdline()).split()  # A forked role has one title instead of arguments.
        if "rapid" in command:
            role = command[command.index("rapid") + 1]
        elif command and "valkey-server" in command[0]:
            role = "valkey"
        else:
            continue
        for process in (parent, *parent.children(recursive=True)):
            try:
                times, usage = process.cpu_times(), usage_by_role[role]
                usage.rss_mb += process.memory_info().rss / 2**20
                usage.peak_mb += peak_mb(process)
                usage.cpu_s += times.user + times.system + times.children_user + times.children_system
                usage.processes += 1
            except (psutil.NoSuchProcess, OSError):
                continue
    return dict(usage_by_role)


async def wait_until_idle(redis_url: str, camera: str) -> None:
    """Return when nothing has happened for `IDLE_S`."""
    job_queue = AsyncJobQueue(redis_url, camera)
    try:
        last = await job_queue.last_event_id()
        while events := await job_queue.events(last, timeout_s=IDLE_S):
            last = events[-1].event_id
    finally:
        await job_queue.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--camera", default=CAMERA)
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--exposures", type=int, default=4)
    parser.add_argument("--cadence", type=float, default=30.0)
    parser.add_argument("--detectors", type=int, help="number of detectors that are read out; all by default")
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")
    usage_at_start: dict[str, Usage] = {}
    with tempfile.TemporaryDirectory(prefix="rapid-roles-") as name:
        folder = Path(name)
        moves = stage_raws(folder, arguments.exposures, arguments.camera, arguments.detectors)
        for subfolder in ("raws", "bucket"):
            (folder / subfolder).mkdir()
        settings = make_settings(
            camera=arguments.camera, raws=str(folder / "raws"), data=folder / "data", build_calibs=False, port=0,
            publish_rubintv=str(folder / "bucket"),
        )  # fmt: skip
        supervisor = Supervisor(settings, n_workers=arguments.workers, pool_workers={})
        supervisor.start()
        try:
            asyncio.run(
                deliver_exposures(
                    supervisor,
                    moves,
                    arguments.workers,
                    arguments.cadence,
                    camera=arguments.camera,
                    on_ready=lambda: usage_at_start.update(measure_usage()),
                )
            )
            asyncio.run(wait_until_idle(supervisor.redis_url, arguments.camera))
            usage_at_end = measure_usage()
        finally:
            supervisor.stop()
        require_judged_exposures(settings.results, arguments.camera, arguments.exposures)
        results = open_results(settings.results)
        jobs = [
            item.timings
            for exposure in {item.exposure for item in results.summaries(arguments.camera, limit=1000)}
            for item in results.results(exposure, camera=arguments.camera)
        ]
        results.close()
    print(f"{len(moves)} exposures of {len(moves[0])} raws, {arguments.workers} workers (their sum is shown)")
    print(f"{'role':8} {'processes':>9} {'rest MiB':>9} {'peak MiB':>9} {'start cpu-s':>12} {'cpu-s an exposure':>18}")
    for role, usage in sorted(usage_at_end.items()):
        before = usage_at_start.get(role, Usage())
        cpu_per_exposure_s = (usage.cpu_s - before.cpu_s) / len(moves)
        print(
            f"{role:8} {usage.processes:9} {before.rss_mb:9.0f} {usage.peak_mb:9.0f} {before.cpu_s:12.1f} {cpu_per_exposure_s:18.2f}"
        )
    n = max(len(jobs), 1)
    worker_cpu_per_job_s = (usage_at_end["worker"].cpu_s - usage_at_start["worker"].cpu_s) / n
    print(
        f"{len(jobs)} jobs: {sum(job['cpu_s'] for job in jobs) / n:.3f} core-s of the pipeline, {worker_cpu_per_job_s:.3f} core-s of the worker; "
        f"{sum(job['total_s'] for job in jobs) / n:.3f} s of the pipeline, {sum(job['worker_s'] for job in jobs) / n:.3f} s of the worker"
    )


if __name__ == "__main__":
    main()
