"""Measure the latencies of an idle system with a head, one worker and a gather.

    python bench/bench_latency.py --rounds 200

A small raw is moved into the watched folder. It prints the time until the job starts, and from the result to the summary.
Then it prints the Redis commands and the CPU time of the roles while nothing happens.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Event as ThreadEvent

import psutil
import redis

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench.bench_preemption import EventWaiter, print_latencies
from bench.whole_system import require_judged_exposures
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.system.camera import load_and_register_camera
from replay.simulated.night import NightSimulator
from replay.simulated.plan import NightPlan

CAMERA_YAML = "name: OneChip\nbase: TestCam205\nonly: R22_S11\ncode: OC\n"
ROLES = ("head", "worker", "gather")


def simulate_raws(n: int) -> dict[str, bytes]:
    """Return the raws of n exposures of one small detector, by their relative paths."""
    raws: dict[str, bytes] = {}
    plan = NightPlan.model_validate(
        {"camera": "OneChip", "day_obs": 20261120, "seed": 3, "stars_per_detector": 20,
         "blocks": [{"kind": "science", "n": n, "physical_filter": "r_57"}]}
    )  # fmt: skip
    simulator = NightSimulator(plan, raws.__setitem__)
    for exposure in simulator.exposures:
        for _ in simulator.take(exposure):
            pass
    simulator.close()
    return {key: data for key, data in raws.items() if key.endswith((".fits", ".fits.fz"))}


@contextmanager
def start_roles(url: str, folder: Path) -> Iterator[list[psutil.Process]]:
    environment = dict(os.environ) | {
        "RAPID_CAMERA": "OneChip", "RAPID_REDIS_URL": url, "RAPID_DATA": str(folder / "data"),
        "RAPID_RAWS": str(folder / "raws"),
    }  # fmt: skip
    with (folder / "roles.log").open("w") as log:
        started = [
            subprocess.Popen([sys.executable, "-m", "rapid", role], env=environment, stderr=log, stdout=log)
            for role in ROLES
        ]
    try:
        yield [psutil.Process(process.pid) for process in started]
    finally:
        for process in started:
            process.terminate()
        for process in started:
            process.wait(60)


def read_cpu_s(processes: list[psutil.Process]) -> float:
    """Return the CPU time of some processes and their children."""
    all_processes = [*processes, *(child for process in processes for child in process.children(recursive=True))]
    return sum(sum(process.cpu_times()[:2]) for process in all_processes)


def count_commands(client: redis.Redis) -> int:
    """Return the number of commands that clients have sent, without those that server-side functions call."""
    stats = client.info("commandstats")
    names = ("fcall", "blpop", "xread", "hgetall", "xrevrange", "info", "ping", "psubscribe", "blmove")
    return sum(stats.get(f"cmdstat_{name}", {"calls": 0})["calls"] for name in names)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=200)
    parser.add_argument("--idle", type=float, default=60.0, help="duration of the idle period in seconds")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, EmbeddedValkey(Path(name) / "valkey") as server:
        folder = Path(name)
        (folder / "OneChip.yaml").write_text(CAMERA_YAML)
        (folder / "raws").mkdir()
        (folder / "aside").mkdir()
        load_and_register_camera(str(folder / "OneChip.yaml"))
        raws = simulate_raws(options.rounds + 3)
        start_delays_ms, gather_delays_ms = [], []
        with JobQueue(server.url, "OneChip") as job_queue, start_roles(server.url, folder) as processes:
            job_queue.load_lua_functions()
            waiter = EventWaiter(job_queue)
            for number, (key, data) in enumerate(sorted(raws.items())):
                staged, target = folder / "aside" / Path(key).name, folder / "raws" / key
                staged.write_bytes(data)
                target.parent.mkdir(parents=True, exist_ok=True)
                begin = job_queue.now_ms()
                staged.replace(target)
                batch = f"prompt.{2026112000001 + number}.quicklook"
                started = waiter.wait_for(EventKind.JOB_STARTED, batch)
                finished = waiter.wait_for(EventKind.JOB_FINISHED, batch)
                ready = waiter.wait_for(EventKind.SUMMARY_READY, batch)
                if number >= 3:
                    start_delays_ms.append(float(started - begin))
                    gather_delays_ms.append(float(ready - finished))
            with redis.Redis.from_url(server.url) as client:
                n_commands_before, cpu_before_s = count_commands(client), read_cpu_s(processes)
                ThreadEvent().wait(options.idle)
                n_sent, cpu = count_commands(client) - n_commands_before, read_cpu_s(processes) - cpu_before_s
        require_judged_exposures(str(folder / "data" / "results.sqlite"), "OneChip", len(raws))
    print_latencies("raw in the directory to job started", start_delays_ms)
    print_latencies("last result to summary ready", gather_delays_ms)
    print(f"idle: {n_sent / options.idle:.2f} commands a second, {100 * cpu / options.idle:.2f} % of a core, "
          f"over {options.idle:.0f} s, head + worker + gather")  # fmt: skip


if __name__ == "__main__":
    main()
