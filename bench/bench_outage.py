"""Measure the processor time that Redis needs for an exposure, while all jobs succeed and while a store fails.

Each detector has a pinned worker. During the outage, every job is tried twice.

Usage: python bench/bench_outage.py [--workers 189] [--repeats 7]
"""

import argparse
import statistics
import sys
import tempfile
from pathlib import Path

import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey

UNAVAILABLE = {"code": "store_failed", "message": "connection refused", "retry": "wait", "store": "results store"}


def read_cpu_s(client: redis.Redis) -> float:
    """Return the processor time that the server has used [s]."""
    info = client.info("cpu")
    return float(info["used_cpu_sys"] + info["used_cpu_user"])


def measure_exposure_s(url: str, n_workers: int, *, has_outage: bool) -> float:
    """Return the server's processor time for one exposure [s]."""
    workers = [
        WorkerSpec(worker_id=f"worker-{number}", pinned=frozenset({number}), host=f"node-{number // 32}")
        for number in range(n_workers)
    ]
    with redis.Redis.from_url(url) as client, JobQueue(url, "LSSTCam") as job_queue:
        client.flushall()
        job_queue.freeze_clock()
        for worker in workers:
            job_queue.claim(worker)

        start_s = read_cpu_s(client)
        key = BatchKey(exposure_id=2026112000001, pipeline="quicklook")
        raws = {number: f"/raws/{number}.fits" for number in range(n_workers)}
        job_queue.post(BatchSpec(key=key, camera="LSSTCam", image_type="science", expected=frozenset(raws), raws=raws))
        n_attempts = n_workers * (2 if has_outage else 1)
        while n_attempts:
            for worker in workers:
                if n_attempts and (job := job_queue.claim(worker)):
                    n_attempts -= 1
                    if has_outage:
                        job_queue.fail(job, UNAVAILABLE)
                    else:
                        job_queue.complete(job, {})
            job_queue.advance_clock(1500)
            job_queue.tick()
        cpu_s = read_cpu_s(client) - start_s

        counters = job_queue.status().counters
    outcomes = {name: counters[name] for name in ("finished", "failed", "dead_letters") if counters.get(name)}
    expected = {"failed": 2 * n_workers} if has_outage else {"finished": n_workers}
    if outcomes != expected:
        sys.exit(f"The time means little, because the job queue has counted {outcomes} instead of {expected}.")
    return cpu_s


def main() -> None:
    """Print the medians."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--workers", type=int, default=189)
    parser.add_argument("--repeats", type=int, default=7)
    arguments = parser.parse_args()

    with tempfile.TemporaryDirectory() as folder, EmbeddedValkey(Path(folder)) as server:
        for title, has_outage in (("all jobs succeed", False), ("a store fails", True)):
            times_s = [
                measure_exposure_s(server.url, arguments.workers, has_outage=has_outage)
                for _ in range(arguments.repeats)
            ]
            print(f"{title}: {statistics.median(times_s):.3f} core-s")


if __name__ == "__main__":
    main()
