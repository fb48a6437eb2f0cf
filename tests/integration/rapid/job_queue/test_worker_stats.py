"""The statistics of workers, and the restart of a single worker."""

import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import WorkerCommand
from rapid.job_queue.restart import request_restart
from rapid.job_queue.worker_stats import (
    count_starting_workers,
    read_worker_stats,
    report_worker,
)
from tests.support.job_queue.jobs import make_spec, worker
from tests.support.waiting import TIMEOUT_S


def read_stats(job_queue: JobQueue) -> dict:
    return job_queue.execute(read_worker_stats)


def test_a_queue_without_workers_has_no_statistics(job_queue):
    assert read_stats(job_queue) == {}


def test_memory_is_recorded_for_a_registered_worker(job_queue, valkey):
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker("w1"))
    assert job_queue.execute(report_worker, "w1", memory_mb=512.25)
    assert not job_queue.execute(report_worker, "nobody", memory_mb=1.0)
    assert set(read_stats(job_queue)) == {"w1"}
    assert read_stats(job_queue)["w1"].memory_mb == 512.2
    with redis.Redis.from_url(valkey.url) as client:
        assert not client.exists(f"{job_queue.prefix}worker:nobody")


def test_the_start_time_of_a_workers_job_is_reported(job_queue):
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker("w1"))
    assert read_stats(job_queue)["w1"].since_ms == job.claimed_ms
    job_queue.complete(job, {})
    assert read_stats(job_queue)["w1"].since_ms is None


def test_jobs_that_wait_for_a_pinned_worker_are_counted(job_queue):
    job_queue.post(make_spec(1, [0, 5]))
    job = job_queue.claim(worker("w1", pinned=frozenset({0})))
    job_queue.post(make_spec(2, [0, 5]))
    assert read_stats(job_queue)["w1"].n_own == 1
    job_queue.complete(job, {})


def test_a_single_worker_is_ordered_to_restart(job_queue):
    job_queue.post(make_spec(1, [0, 1]))
    for name in ("w1", "w2"):
        job_queue.claim(worker(name))
    assert job_queue.execute(request_restart, worker_id="nobody") == 0
    assert job_queue.execute(request_restart, worker_id="w2") == 1
    assert {name: stats.is_restarting for name, stats in read_stats(job_queue).items()} == {"w1": False, "w2": True}
    assert job_queue.wait_for_instruction("w2", timeout_s=TIMEOUT_S).order is WorkerCommand.RESTART
    assert not read_stats(job_queue)["w2"].is_restarting
    assert job_queue.execute(request_restart, "science") == 2


def test_workers_count_as_starting_until_their_first_claim(job_queue):
    def n_starting(pool="science"):
        return job_queue.execute(count_starting_workers, pool=pool, now_ms=job_queue.status().now_ms)

    for name, pools in (("w1", ("science", "build")), ("w2", ("wavefront",))):
        assert not job_queue.execute(report_worker, name, memory_mb=1.0, pools=pools)
    assert (n_starting(), n_starting("wavefront"), n_starting("scien")) == (1, 1, 0)
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker("w1"))
    assert job_queue.execute(report_worker, "w1", memory_mb=1.0, pools=("science", "build"))
    assert n_starting() == 0
