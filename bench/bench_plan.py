"""Compare the prediction of `rapid cluster plan` with a real run of the same size on this machine.

    python bench/bench_plan.py [--workers N] [--exposures N] [--cadence S]

Raws of the 205-detector test camera are rendered beforehand and arrive at a steady cadence. Head, workers and gather run
as under `rapid up`. The costs are then read from the results store, as `--costs-from` does, and the same number of workers
is simulated. It prints measured and predicted percentiles of the time from an exposure's first raw to its complete summary.
"""

import argparse
import asyncio
import tempfile
import time
import warnings
from collections.abc import Callable
from pathlib import Path

import numpy as np
from whole_system import require_judged_exposures

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.store import open_results
from rapid.system.camera import load_and_register_camera
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from replay.simulated.job_costs import fit_costs, load_costs
from replay.simulated.night import NightSimulator
from replay.simulated.plan import NightPlan
from replay.simulated.queue_simulation import ClusterLoad, simulate_latency

CAMERA = "TestCam205"
TIMEOUT_S = 300.0
N_NIGHTS = 50


def stage_raws(folder: Path, n_exposures: int, camera: str, n_detectors: int | None) -> list[list[tuple[Path, Path]]]:
    """Render all raws; return, for each exposure, their present paths and their destinations."""
    filters = load_camera(camera).filters
    r_filter = next((name for name in filters if name.startswith(("r_", "SDSSr"))), filters[0])
    plan = NightPlan.model_validate(
        {
            "camera": camera, "day_obs": 20261120, "seed": 3, "stars_per_detector": 20,
            "detectors": sorted(load_camera(camera).science_ids)[:n_detectors] if n_detectors else (),
            "blocks": [{"kind": "science", "n": n_exposures, "physical_filter": r_filter}],
        }
    )  # fmt: skip
    moves: list[list[tuple[Path, Path]]] = []
    simulator = NightSimulator(plan, lambda _key, _data: None)
    try:
        for exposure in simulator.exposures:
            exposure_moves = []
            for key, data in simulator.raws(exposure):
                staged = folder / "aside" / key
                staged.parent.mkdir(parents=True, exist_ok=True)
                staged.write_bytes(data)
                exposure_moves.append((staged, folder / "raws" / key))
            moves.append(exposure_moves)
    finally:
        simulator.close()
    return moves


async def deliver_exposures(
    supervisor: Supervisor,
    moves: list[list[tuple[Path, Path]]],
    n_workers: int,
    cadence_s: float,
    *,
    camera: str = CAMERA,
    on_ready: Callable[[], object] = lambda: None,
) -> list[float]:
    """Deliver exposures at a steady cadence; return the time to each complete summary [s]."""
    job_queue = AsyncJobQueue(supervisor.redis_url, camera)
    delivery_times: dict[int, float] = {}
    latencies_s: dict[int, float] = {}
    last_event_id, n_joined, next_delivery_s = "0", 0, 0.0
    deadline = time.monotonic() + TIMEOUT_S + cadence_s * len(moves)
    waiting = list(moves)
    try:
        while len(latencies_s) < len(moves) and time.monotonic() < deadline:
            timeout_s = min(max(next_delivery_s - time.monotonic(), 0.001), 1.0) if waiting and next_delivery_s else 1.0
            for event in await job_queue.events(last_event_id, timeout_s=timeout_s):
                last_event_id = event.event_id
                n_joined += event.kind is EventKind.WORKER_JOINED
                if event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete"):
                    number = int(event.exposure_id or 0) % 100_000
                    latencies_s.setdefault(number, time.monotonic() - delivery_times[number])
            if n_joined >= n_workers and not next_delivery_s:
                on_ready()
                next_delivery_s = time.monotonic()
            if waiting and next_delivery_s and time.monotonic() >= next_delivery_s:
                delivery_times[len(delivery_times) + 1] = time.monotonic()
                for staged, destination in waiting.pop(0):
                    destination.parent.mkdir(parents=True, exist_ok=True)
                    staged.rename(destination)
                next_delivery_s += cadence_s
    finally:
        await job_queue.close()
    return [latencies_s[number] for number in sorted(latencies_s)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--exposures", type=int, default=12)
    parser.add_argument("--cadence", type=float, default=20.0)
    parser.add_argument("--detectors", type=int, help="number of detectors that are read out; all by default")
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")
    camera = load_and_register_camera(CAMERA)
    with tempfile.TemporaryDirectory(prefix="rapid-plan-") as name:
        folder = Path(name)
        moves = stage_raws(folder, arguments.exposures, CAMERA, arguments.detectors)
        (folder / "raws").mkdir()
        settings = make_settings(camera=CAMERA, raws=str(folder / "raws"), data=folder / "data", build_calibs=False)
        supervisor = Supervisor(settings, n_workers=arguments.workers, pool_workers={}, with_display=False)
        supervisor.start()
        try:
            measured = asyncio.run(deliver_exposures(supervisor, moves, arguments.workers, arguments.cadence))
        finally:
            supervisor.stop()
        require_judged_exposures(settings.results, CAMERA, arguments.exposures)
        costs = load_costs("quicklook", str(folder / "data" / "results.sqlite"), camera)
        results = open_results(str(folder / "data" / "results.sqlite"))
        gather_times_s = [item.timings.get("total_s", 0.0) for item in results.summaries(CAMERA, limit=100)]
        # Leave out the first exposure, whose caches are cold, as for the latencies below.
        exposure_ids = sorted({item.exposure for item in results.summaries(CAMERA, limit=100)})[1:]
        job_results = [job for item in exposure_ids for job in results.results(item, camera=CAMERA)]
        job_timings = [job.timings for job in job_results]
        costs = fit_costs(costs, job_timings, [], source=costs.source, exposures=[job.exposure for job in job_results])
        results.close()
    costs = costs.model_copy(update={"gather_s": float(np.median(gather_times_s)) if gather_times_s else 0.0})
    demand = ClusterLoad(detectors=len(moves[0]) - 1, cadence_s=arguments.cadence, arrival_s=0.0)
    # Simulate many nights of the same length, because the 99th percentile of a short night is only its maximum.
    nights = [
        simulate_latency(demand, costs, arguments.workers, n_exposures=len(measured), seed=seed)
        for seed in range(N_NIGHTS)
    ]
    print(f"{demand.detectors} detectors, {arguments.workers} workers, {costs.core_s * 1e3:.1f} ms CPU and "
          f"{costs.fixed_s * 1e3:.1f} ms beside it a job, gather {costs.gather_s * 1e3:.0f} ms, {len(measured)} exposures")  # fmt: skip
    mean_latency_s = float(np.mean(measured[1:]))
    work_s = sum(job["worker_s"] for job in job_timings) / max(len(exposure_ids), 1) / arguments.workers
    print(f"mean {mean_latency_s:.2f} s: busy workers {work_s:.2f} s, gather {costs.gather_s:.2f} s, "
          f"other (head, Redis, idle workers) {mean_latency_s - work_s - costs.gather_s:.2f} s")  # fmt: skip
    for label, percent, values in (
        ("p50", 50, [night.p50_s for night in nights]),
        ("p90", 90, [night.p90_s for night in nights]),
        ("p99", 99, [night.p99_s for night in nights]),
    ):
        value = float(np.median(values))
        measured_s = float(np.percentile(measured[1:], percent))
        print(f"{label}  measured {measured_s:6.2f} s  predicted {value:6.2f} s  ratio {value / measured_s:.2f}")


if __name__ == "__main__":
    main()
