"""Measure whether pages, commands, queries and roles cost more after a long season, with SQLite and PostgreSQL.

    python bench/bench_growth.py                      # 30 and 300 nights; 1,000 and 1,000,000 raws
    python bench/bench_growth.py --nights 3 30 --raws 1000 10000

A night has 1000 exposures. Times are CPU times of all processes concerned, including the database server, so that other
work on the machine matters little. Pages are measured at their first call, before any cache has them. Linux only.
"""

import argparse
import contextlib
import os
import resource
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import httpx
import psutil

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench.bench_start import measure as measure_head
from rapid.board.dispatch.valkey import EmbeddedValkey, free_port
from rapid.stores.results.store import open_results
from tests.support.postgres import serve_postgres, server_process
from tests.support.records import make_result, make_summary
from tests.support.season import NIGHT, QUERIES, fill_season

PAGES = {
    "Now": "/now",
    "running night": f"/api/nights/{NIGHT}",
    "past night": f"/api/nights/{NIGHT - 1}",
    "exposure": f"/api/exposures/{NIGHT - 1}00001",
    "night report": f"/api/nights/{NIGHT - 1}/report",
    "Calibrations": f"/api/calibrations/nights/{NIGHT - 1}",
    "Cluster": "/api/cluster",
    "list of nights": "/api/nights",
    "list of trends": "/api/trends/metrics",
}
COMMANDS = ("status", f"night report {NIGHT - 1}")
RAPID = (sys.executable, "-m", "rapid")


def read_cpu_ms(processes: list[psutil.Process]) -> float:
    """Return the CPU time of our ended children, and of some running processes with their children."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    total_s = ended.ru_utime + ended.ru_stime
    for process in (member for parent in processes for member in (parent, *parent.children())):
        with contextlib.suppress(OSError, psutil.NoSuchProcess):
            used = process.cpu_times()
            # clock_getcpuclockid(3), which counts nanoseconds instead of ticks
            total_s += time.clock_gettime(~process.pid << 3 | 2) + used.children_user + used.children_system
    return 1000 * total_s


def measure_cpu_ms(action: Callable[[], object], processes: list[psutil.Process]) -> float:
    """Return the CPU time of an action."""
    before = read_cpu_ms(processes)
    own_s = time.process_time()
    action()
    own_ms = 1000 * (time.process_time() - own_s)
    return own_ms + read_cpu_ms(processes) - before


@contextlib.contextmanager
def start_role(role: str, environment: dict[str, str]) -> Iterator[tuple[psutil.Process, httpx.Client]]:
    """Start a role, and wait until it is ready."""
    port = str(free_port())
    environment = environment | {"RAPID_PORT": port, "RAPID_METRICS_PORT": port, "RAPID_METRICS_HOST": "127.0.0.1"}
    process = psutil.Popen([*RAPID, role], env=environment, stdout=subprocess.DEVNULL)
    try:
        with httpx.Client(base_url=f"http://127.0.0.1:{port}", trust_env=False, timeout=300) as client:
            while process.poll() is None:
                with contextlib.suppress(httpx.TransportError):
                    if client.get("/readyz").is_success:
                        break
                threading.Event().wait(0.2)
            yield process, client
    finally:
        process.terminate()
        process.wait(120)


def measure_season(
    folder: Path, url: str, n_nights: int, servers: list[psutil.Process], *, n_exposures: int
) -> dict[str, float]:
    """Fill a results store with some nights; return the CPU times and memory of queries, roles, pages and commands."""
    costs = {}
    with contextlib.closing(open_results(url)) as store:
        fill_season(store, n_nights=n_nights, n_exposures=n_exposures)
        write = {
            "store an exposure": lambda results: (
                results.put_result(make_result(1001)),
                results.put_summary(make_summary(1001)),
            )
        }
        for name, query in (QUERIES | write).items():
            costs[f"query: {name} [ms]"] = min(measure_cpu_ms(partial(query, store), servers) for _ in range(3))
    with EmbeddedValkey(folder / "valkey") as valkey:
        settings = {
            "RESULTS_URL": url,
            "REDIS_URL": valkey.url,
            "DATA": folder,
            "RAWS": folder / "raws",
            "LOG_LEVEL": "ERROR",
        }
        environment = os.environ | {f"RAPID_{name}": str(value) for name, value in settings.items()}
        (folder / "raws").mkdir()
        for role in ("head", "gather", "display"):
            before = read_cpu_ms(servers)
            with start_role(role, environment) as (process, client):
                costs[f"{role}: start [ms]"] = read_cpu_ms([process, *servers]) - before
                for name, path in PAGES.items() if role == "display" else ():
                    get = lambda path=path: client.get(path).raise_for_status()  # noqa: E731 - used once
                    costs[f"page: {name} [ms]"] = measure_cpu_ms(get, [process, *servers])
                costs[f"{role}: memory [MB]"] = process.memory_info().rss / 1e6
        for command in COMMANDS:
            run = partial(
                subprocess.run, [*RAPID, *command.split()], env=environment, stdout=subprocess.DEVNULL, check=True
            )
            costs[f"rapid {' '.join(command.split()[:2])} [ms]"] = measure_cpu_ms(run, servers)
    return costs


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nights", type=int, nargs="+", default=[30, 300])
    parser.add_argument("--exposures", type=int, default=1000, help="number of exposures in a night, at most 1000")
    parser.add_argument("--raws", type=int, nargs="*", default=[1000, 1_000_000])
    parser.add_argument("--without-postgresql", action="store_true")
    arguments = parser.parse_args()
    columns = {}
    for n_nights in arguments.nights:
        with tempfile.TemporaryDirectory() as folder:
            columns[f"SQLite, {n_nights} nights"] = measure_season(
                Path(folder), f"{folder}/results.sqlite", n_nights, [], n_exposures=arguments.exposures
            )
    for n_nights in () if arguments.without_postgresql else arguments.nights:
        with tempfile.TemporaryDirectory() as folder, serve_postgres() as url:
            columns[f"PostgreSQL, {n_nights}"] = measure_season(
                Path(folder), url, n_nights, [server_process(url)], n_exposures=arguments.exposures
            )
    print(f"| | {' | '.join(columns)} |\n|---{'|---' * len(columns)}|")
    for name in next(iter(columns.values())):
        print(f"| {name} | {' | '.join(f'{column[name]:.0f}' for column in columns.values())} |", flush=True)
    heads = []
    for n_raws in arguments.raws:
        with tempfile.TemporaryDirectory() as folder:
            heads.append(measure_head(Path(folder), n_raws, is_flat=False))
    print(f"| | {' | '.join(f'**{n_raws:,} raws**' for n_raws in arguments.raws)} |")
    print(f"| head: until the newest is posted [ms] | {' | '.join(f'{1000 * head.cpu_s:.0f}' for head in heads)} |")
    print(f"| head: memory [MB] | {' | '.join(f'{head.memory_mb:.0f}' for head in heads)} |")


if __name__ == "__main__":
    main()
