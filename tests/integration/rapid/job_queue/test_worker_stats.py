"""The statistics of workers, and the restart of a single worker."""

import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Order
from rapid.job_queue.restart import order_restart
from rapid.job_queue.worker_stats import (
    count_starting_workers,
    read_worker_stats,
    report_worker,
)
from tests.integration.rapid.job_queue.conftest import make_spec, worker
from tests.support.waiting import TIMEOUT_S


def read_stats(board: JobQueue) -> dict:
    return board.execute(read_worker_stats)


def test_a_queue_without_workers_has_no_statistics(board):
    assert read_stats(board) == {}


def test_memory_is_recorded_for_a_registered_worker(board, valkey):
    board.post(make_spec(1, [0]))
    board.claim(worker("w1"))
    assert board.execute(report_worker, "w1", memory_mb=512.25)
    assert not board.execute(report_worker, "nobody", memory_mb=1.0)
    assert set(read_stats(board)) == {"w1"}
    assert read_stats(board)["w1"].memory_mb == 512.2
    with redis.Redis.from_url(valkey.url) as client:
        assert not client.exists(f"{board.prefix}worker:nobody")


def test_the_start_time_of_a_workers_job_is_reported(board):
    board.post(make_spec(1, [0]))
    job = board.claim(worker("w1"))
    assert read_stats(board)["w1"].since_ms == job.claimed_ms
    board.complete(job, {})
    assert read_stats(board)["w1"].since_ms is None


def test_jobs_that_wait_for_a_pinned_worker_are_counted(board):
    board.post(make_spec(1, [0, 5]))
    job = board.claim(worker("w1", pinned=frozenset({0})))
    board.post(make_spec(2, [0, 5]))
    assert read_stats(board)["w1"].n_own == 1
    board.complete(job, {})


def test_a_single_worker_is_ordered_to_restart(board):
    board.post(make_spec(1, [0, 1]))
    for name in ("w1", "w2"):
        board.claim(worker(name))
    assert board.execute(order_restart, worker_id="nobody") == 0
    assert board.execute(order_restart, worker_id="w2") == 1
    assert {name: stats.is_restarting for name, stats in read_stats(board).items()} == {"w1": False, "w2": True}
    assert board.wait_for_order("w2", timeout_s=TIMEOUT_S).order is Order.RESTART
    assert not read_stats(board)["w2"].is_restarting
    assert board.execute(order_restart, "science") == 2


def test_workers_count_as_starting_until_their_first_claim(board):
    def n_starting(pool="science"):
        return board.execute(count_starting_workers, pool=pool, now_ms=board.status().now_ms)

    for name, pools in (("w1", ("science", "build")), ("w2", ("wavefront",))):
        assert not board.execute(report_worker, name, memory_mb=1.0, pools=pools)
    assert (n_starting(), n_starting("wavefront"), n_starting("scien")) == (1, 1, 0)
    board.post(make_spec(1, [0]))
    board.claim(worker("w1"))
    assert board.execute(report_worker, "w1", memory_mb=1.0, pools=("science", "build"))
    assert n_starting() == 0
