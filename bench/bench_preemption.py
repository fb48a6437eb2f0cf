"""Measure how soon a worker in the preempting mode switches from a backlog job to a current one.

    python bench/bench_preemption.py --rounds 20

A new exposure arrives while a full-size CCD is processed as backlog. It prints the time until the new job starts in the
spare process and until its result, and the same for an idle worker. Each round begins when the worker has a warm spare.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench.whole_system import require_psfs
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, Event, EventKind, Priority, WorkerMode
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import open_results
from rapid.system.camera import load_and_register_camera
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import NightPlan

CAMERA_YAML = "name: OneCCD\nbase: LSSTCam\nonly: R22_S11\ncode: OC\n"
DETECTOR = 94


def write_two_raws(folder: Path) -> list[tuple[int, str]]:
    """Write two full-size raws; return exposure ids and paths."""
    plan = NightPlan.model_validate(
        {"camera": "OneCCD", "day_obs": 20261120, "seed": 3, "stars_per_detector": 2000,
         "blocks": [{"kind": "science", "n": 2, "physical_filter": "r_57"}]}
    )  # fmt: skip
    simulator = NightSimulator(plan, directory_sink(folder))
    for exposure in simulator.exposures:
        for _ in simulator.take(exposure):
            pass
    ids = [exposure.exposure_id for exposure in simulator.exposures]
    simulator.close()
    return list(zip(ids, sorted(str(path) for path in folder.rglob("*.fits*")), strict=True))


class EventWaiter:
    """Waits for events of the job queue."""

    def __init__(self, job_queue: JobQueue) -> None:
        self.job_queue = job_queue
        self.last_event_id = job_queue.last_event_id()
        self.unread_events: list[Event] = []

    def wait_for(self, kind: EventKind, batch_id: str) -> int:
        """Wait for an event of a batch, and return its time on the Redis server's clock [ms]."""
        while True:
            for index, event in enumerate(self.unread_events):
                if event.kind is kind and event.batch_id == batch_id:
                    del self.unread_events[: index + 1]
                    return event.at_ms
            events = self.job_queue.events(self.last_event_id, timeout_s=120)
            if not events:
                raise TimeoutError(f"no {kind} of {batch_id}")
            self.last_event_id = events[-1].event_id
            self.unread_events += events


@contextmanager
def start_worker(url: str, folder: Path) -> Iterator["subprocess.Popen[str]"]:
    environment = dict(os.environ) | {
        "RAPID_CAMERA": "OneCCD", "RAPID_REDIS_URL": url, "RAPID_DATA": str(folder / "data"), "RAPID_NAME": "w0",
    }  # fmt: skip
    process = subprocess.Popen(
        [sys.executable, "-m", "rapid", "worker"], env=environment, stderr=subprocess.PIPE, text=True
    )
    try:
        yield process
    finally:
        process.terminate()
        process.communicate()


def wait_for_line(process: "subprocess.Popen[str]", text: str) -> None:
    assert process.stderr is not None
    for line in process.stderr:
        if text in line:
            return
    raise RuntimeError(f"the worker ended before it logged {text!r}")


def print_latencies(name: str, values: list[float]) -> None:
    values = sorted(values)
    p99 = values[min(int(0.99 * len(values)), len(values) - 1)]
    print(f"{name:44} p50 {statistics.median(values):7.1f} ms  p99 {p99:7.1f} ms  n = {len(values)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=20)
    rounds = parser.parse_args().rounds
    with tempfile.TemporaryDirectory() as name, EmbeddedValkey(Path(name) / "valkey") as server:
        folder = Path(name)
        (folder / "OneCCD.yaml").write_text(CAMERA_YAML)
        load_and_register_camera(str(folder / "OneCCD.yaml"))
        (backlog_exposure, backlog_raw), (current_exposure, current_raw) = write_two_raws(folder / "raws")
        with JobQueue(server.url, "OneCCD") as job_queue:
            job_queue.load_lua_functions()
            job_queue.set_mode(WorkerMode.PREEMPTING)
            waiter = EventWaiter(job_queue)

            def post(exposure_id: int, raw: str, run: str, priority: Priority) -> str:
                key = BatchKey(run=run, exposure_id=exposure_id, pipeline="quicklook")
                job_queue.post(
                    BatchSpec(
                        key=key, camera="OneCCD", image_type="science", expected=frozenset({DETECTOR}),
                        raws={DETECTOR: raw}, priority=priority,
                    )
                )  # fmt: skip
                return key.id

            def run_current_job(run: str) -> tuple[int, int, int]:
                begin = job_queue.now_ms()
                batch = post(current_exposure, current_raw, run, Priority.CURRENT)
                started = waiter.wait_for(EventKind.JOB_STARTED, batch)
                return begin, started, waiter.wait_for(EventKind.JOB_FINISHED, batch)

            with start_worker(server.url, folder) as process:
                wait_for_line(process, "worker ready")
                run_current_job("warm-up")
                wait_for_line(process, "spare child ready")
                idle = [run_current_job(f"idle{n}") for n in range(rounds)]
                busy = []
                for n in range(rounds):
                    backlog = post(backlog_exposure, backlog_raw, f"redo{n}", Priority.BACKLOG)
                    waiter.wait_for(EventKind.JOB_STARTED, backlog)
                    busy.append(run_current_job(f"busy{n}"))
                    waiter.wait_for(EventKind.JOB_FINISHED, backlog)
                    wait_for_line(process, "spare child ready")
            preemptions = job_queue.status().counters.get("preemptions", 0)
        with closing(open_results(str(folder / "data" / "results.sqlite"))) as results:
            require_psfs(results.results(current_exposure), 1 + 2 * rounds)
            require_psfs(results.results(backlog_exposure), rounds)
    if preemptions < rounds:
        sys.exit(f"The times mean little, because only {preemptions} of {rounds} backlog jobs were pre-empted.")
    print(f"{preemptions} pre-emptions in {rounds} rounds")
    print_latencies("idle worker: post to start", [float(s - b) for b, s, _ in idle])
    print_latencies("busy worker: post to start (the switch)", [float(s - b) for b, s, _ in busy])
    print_latencies("idle worker: post to result", [float(f - b) for b, _, f in idle])
    print_latencies("busy worker: post to result", [float(f - b) for b, _, f in busy])


if __name__ == "__main__":
    main()
