"""Compare the job queue with other queues, for 189 empty jobs and one gather on two worker processes.

    python bench/bench_dispatch.py --rounds 9
    python bench/bench_dispatch.py --only rapid,bare

The time runs from the start of enqueuing to the end of the gather, with workers that are already running. The peers are
the installed packages of `bench/requirements.txt`. ``bare`` is the lower limit: it uses plain Redis commands, with one
round trip per job and without leases, attempts, events or priorities. All use one server with its append-only file.
"""

import argparse
import contextlib
import importlib.util
import json
import multiprocessing
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Protocol

import redis

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench import dispatch_peers
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, Job, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.worker.pace import ClaimSizer

N_JOBS = 189
N_WORKERS = 2
EXPOSURE_ID_BASE = 20261120 * 100_000
METRICS = {"sky_level_adu": 812.5, "psf_fwhm_arcsec": 0.71}
SPAWN = multiprocessing.get_context("spawn")


class QueueSystem(Protocol):
    """A queue implementation that can run the benchmark's jobs."""

    def run_round(self, number: int) -> float:
        """Run 189 jobs and the gather; return seconds."""
        ...


def make_key(number: int) -> BatchKey:
    return BatchKey(exposure_id=EXPOSURE_ID_BASE + number, pipeline="quicklook")


def make_batch(number: int, detectors: range) -> BatchSpec:
    raws = {detector: f"s3://rubin/LSSTCam/20261120/{number:06d}/{detector:03d}.fits" for detector in detectors}
    return BatchSpec(
        key=make_key(number), camera="LSSTCam", image_type="science", expected=frozenset(detectors), raws=raws
    )


def rapid_worker(url: str, name: str) -> None:
    """Complete every job at once, as many at a time as `ClaimSizer` allows, and report the start time of ping jobs."""
    worker, claim_sizer = WorkerSpec(worker_id=name), ClaimSizer()
    with JobQueue(url, "LSSTCam") as job_queue, redis.Redis.from_url(url, socket_timeout=None) as client:
        while True:
            jobs = job_queue.claim_many(worker, claim_sizer.limit, timeout_s=60)
            if jobs and jobs[0].image_type == "ping":
                client.lpush("started", time.monotonic_ns())
            while jobs:
                begin = time.perf_counter()
                results = [(job, no_op(job)) for job in jobs]
                claim_sizer.observe(time.perf_counter() - begin, len(jobs))
                jobs = job_queue.complete_many(results, claim_limit=claim_sizer.limit).following


def no_op(_job: Job) -> dict[str, float]:
    return METRICS


def bare_worker(url: str) -> None:
    with redis.Redis.from_url(url, socket_timeout=None) as client:
        while True:
            popped = client.blpop(["bare:queue"], 60)
            job = popped[1] if popped else None
            while job is not None:
                with client.pipeline(transaction=False) as pipe:
                    pipe.sadd("bare:finished", job)
                    pipe.hset("bare:metrics", job, '{"sky_level_adu":812.5,"psf_fwhm_arcsec":0.71}')
                    pipe.scard("bare:finished")
                    pipe.lpop("bare:queue")
                    _, _, n_finished, job = pipe.execute()
                if n_finished == N_JOBS and job is None:
                    client.lpush("bare:gather", 1)


@contextlib.contextmanager
def run_processes(target: Any, *argument_lists: tuple[Any, ...]) -> Iterator[None]:
    started = [SPAWN.Process(target=target, args=arguments, daemon=True) for arguments in argument_lists]
    for process in started:
        process.start()
    try:
        yield
    finally:
        for process in started:
            process.kill()
            process.join(10)


class RapidSystem:
    """The job queue of Rapid Analysis."""

    def __init__(self, url: str) -> None:
        self.job_queue = JobQueue(url, "LSSTCam")

    def run_round(self, number: int) -> float:
        begin = time.perf_counter()
        self.job_queue.post(make_batch(number, range(N_JOBS)))
        gather = self.job_queue.next_gather("g0", timeout_s=60)
        assert gather is not None
        self.job_queue.complete_gather(gather)
        elapsed_s = time.perf_counter() - begin
        if gather.batch != make_key(number) or gather.results != dict.fromkeys(range(N_JOBS), METRICS):
            sys.exit(f"The time means little, because the gather of round {number} lacks the metrics of some jobs.")
        return elapsed_s


class BareSystem:
    """Plain Redis commands, without any bookkeeping."""

    def __init__(self, url: str) -> None:
        self.client = redis.Redis.from_url(url, socket_timeout=None)

    def run_round(self, number: int) -> float:
        self.client.delete("bare:finished", "bare:metrics", "bare:gather")
        begin = time.perf_counter()
        self.client.rpush("bare:queue", *[json.dumps({"exposure": number, "detector": d}) for d in range(N_JOBS)])
        assert self.client.blpop(["bare:gather"], 60)
        assert len(self.client.hgetall("bare:metrics")) == N_JOBS
        return time.perf_counter() - begin


def measure(name: str, system: QueueSystem, rounds: int) -> list[float]:
    """Return the time of each round [ms], without three warm-up rounds."""
    times = [system.run_round(number) * 1000 for number in range(1, rounds + 4)][3:]
    print(
        f"{name:20} {statistics.median(times):8.1f} ms  [{min(times):.1f}-{max(times):.1f}], n = {len(times)}",
        flush=True,
    )
    return times


def count_client_commands(client: redis.Redis) -> int:
    stats = client.info("commandstats")
    return sum(stats.get(f"cmdstat_{name}", {"calls": 0})["calls"] for name in ("fcall", "blpop"))


def measure_idle_latencies(job_queue: JobQueue, client: redis.Redis, rounds: int) -> None:
    """Print the latencies from enqueuing to the job's start, and from the last result to the gather, on an idle queue."""
    starts, gathers = [], []
    for number in range(rounds):
        spec = make_batch(10_000 + number, range(1)).model_copy(update={"image_type": "ping"})
        begin = time.monotonic_ns()
        job_queue.post(spec)
        _, started = client.blpop(["started"], 60)
        starts.append((int(started) - begin) / 1e6)
        gather = job_queue.next_gather("g0", timeout_s=60)
        assert gather is not None
        gathers.append(job_queue.now_ms() - (gather.last_result_ms or 0))
        job_queue.complete_gather(gather)
    for name, values in (("post to worker start", starts), ("last result to gather", gathers)):
        values.sort()
        p99 = values[int(0.99 * len(values))]
        print(f"{name:22} p50 {statistics.median(values):.2f} ms  p99 {p99:.2f} ms  n = {len(values)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--only", default="", help="comma-separated names: rapid, bare or those of peers")
    selected = {name for name in parser.parse_args().only.split(",") if name}
    rounds = parser.parse_args().rounds
    medians: dict[str, float] = {}
    with tempfile.TemporaryDirectory() as folder, EmbeddedValkey(Path(folder)) as server:
        client = redis.Redis.from_url(server.url, socket_timeout=None)
        if not selected or "bare" in selected:
            with run_processes(bare_worker, *[(server.url,)] * N_WORKERS):
                medians["bare"] = statistics.median(measure("bare commands", BareSystem(server.url), rounds))
        if not selected or "rapid" in selected:
            with run_processes(rapid_worker, *[(server.url, f"w{i}") for i in range(N_WORKERS)]):
                system = RapidSystem(server.url)
                before = count_client_commands(client)
                medians["rapid"] = statistics.median(measure("rapid", system, rounds))
                per_round = (count_client_commands(client) - before) / (rounds + 3)
                print(f"{'':20} {per_round:.0f} round trips an exposure of {N_JOBS} jobs, one of them the fan-out")
                measure_idle_latencies(system.job_queue, client, 300)
        for name, peer in dispatch_peers.PEERS.items():
            if (selected and name not in selected) or importlib.util.find_spec(peer.module) is None:
                continue
            client.flushall()
            try:
                with peer.serve(server.url) as system:
                    medians[name] = statistics.median(measure(name, system, rounds))
            except Exception as error:  # noqa: BLE001 - a peer that breaks must not hide the others
                print(f"{name:20} failed: {type(error).__name__}: {error}")
    peers = {name: value for name, value in medians.items() if name not in {"rapid", "bare"}}
    if "rapid" in medians and peers:
        best = min(peers, key=lambda name: peers[name])
        print(f"\nbest peer {best}: {peers[best] / medians['rapid']:.1f} x the job queue's time")
        print("all peers: " + ", ".join(f"{name} {value / medians['rapid']:.1f} x" for name, value in peers.items()))
    if {"rapid", "bare"} <= set(medians):
        print(f"the job queue takes {medians['rapid'] / medians['bare']:.2f} x the bare commands")


if __name__ == "__main__":
    main()
