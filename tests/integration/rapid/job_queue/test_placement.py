"""The assignment of jobs: waiting workers, affinity, pinned detectors, pools, worker modes and preemption."""

import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Order, Priority, WorkerMode
from tests.integration.rapid.job_queue.conftest import expect_wake_up, make_key, make_spec, worker
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, wait_until

GRACE_MS = 1_500


def test_a_waiting_worker_is_handed_a_job_by_the_post_itself(make_board: Callable[..., JobQueue]) -> None:
    board, waiting = make_board(), make_board()
    with ThreadPoolExecutor() as pool:
        claimed = pool.submit(waiting.claim, worker(), timeout_s=BEYOND_TIMEOUT_S)
        wait_until_parked(board, 1)
        receipt = board.post(make_spec(1, [0, 1]))
        assert (receipt.started, receipt.queued) == (1, 2)
        job = claimed.result()
    assert job.batch == make_key(1)
    assert waiting.complete(job, {}, claim_next=True).batch == make_key(1)


def wait_until_parked(board: JobQueue, n: int) -> None:
    """Wait until the event stream shows that n workers have joined."""
    last, joined = "0", 0
    while joined < n:
        events = board.events(last, timeout_s=TIMEOUT_S)
        assert events, "the workers did not join"
        last = events[-1].event_id
        joined += sum(event.kind.value == "worker_joined" for event in events)


def test_overflow_spreads_over_all_waiting_workers(make_board: Callable[..., JobQueue]) -> None:
    board = make_board()
    names = [f"w{i}" for i in range(6)]
    for name in names:
        assert board.claim(worker(name)) is None
    receipt = board.post(make_spec(1, range(20)))
    assert (receipt.started, receipt.queued) == (6, 20)
    jobs = [board.claim(worker(name)) for name in names]
    assert len({job.detector for job in jobs}) == 6


def test_a_worker_gets_the_detectors_whose_calibs_it_has(board: JobQueue) -> None:
    had = run_once(board, 1, ["a", "b"], range(8))
    assert board.claim(worker("a")) is None
    assert board.claim(worker("b")) is None
    board.post(make_spec(2, range(8)))
    for name in ("a", "b"):
        job, got = board.claim(worker(name)), set()
        while job is not None:
            got.add(job.detector)
            job = board.complete(job, {}, claim_next=True)
        assert got == had[name]


def run_once(board: JobQueue, seq_num: int, names: list[str], detectors: range) -> dict[str, set[int]]:
    """Run an exposure with workers in turn; return which detectors each ran."""
    board.post(make_spec(seq_num, detectors))
    had: dict[str, set[int]] = {name: set() for name in names}
    jobs = {name: board.claim(worker(name)) for name in names}
    while any(jobs.values()):
        for name, job in jobs.items():
            if job is not None:
                had[name].add(job.detector)
                jobs[name] = board.complete(job, {}, claim_next=True)
    return had


def test_anyone_takes_a_preferred_workers_job_after_the_grace_time(board: JobQueue) -> None:
    had = run_once(board, 1, ["a", "b"], range(4))
    board.post(make_spec(2, range(4)))
    board.claim(worker("a"))  # a runs a long job; its other detector waits for it
    job, got = board.claim(worker("b")), set()
    while job is not None:
        got.add(job.detector)
        job = board.complete(job, {}, claim_next=True)
    assert got == had["b"]
    board.advance_clock(GRACE_MS)
    job = board.claim(worker("b"))
    assert job is not None
    assert job.detector in had["a"]


def test_a_newer_image_goes_before_an_older_one_with_cached_calibs(board: JobQueue) -> None:
    run_once(board, 1, ["a"], range(2))
    board.post(make_spec(2, [0]))
    board.post(make_spec(3, [7]))
    assert board.claim(worker("a")).batch == make_key(3)


def test_the_jobs_of_a_worker_that_dies_go_to_anyone(board: JobQueue) -> None:
    run_once(board, 1, ["a", "b"], range(4))
    board.advance_clock(25_000)
    board.heartbeat("b")
    board.post(make_spec(2, range(4)))
    board.advance_clock(6_000)
    board.tick()
    assert [state.worker_id for state in board.workers()] == ["b"]
    job, got = board.claim(worker("b")), set()
    while job is not None:
        got.add(job.detector)
        job = board.complete(job, {}, claim_next=True)
    assert got == set(range(4))


def test_a_pinned_worker_owns_its_detectors_and_takes_no_others(board: JobQueue) -> None:
    pinned = worker("p", pinned=frozenset({3, 4}))
    assert board.claim(pinned) is None
    board.post(make_spec(1, range(6)))
    job, others = board.claim(worker("any")), set()
    while job is not None:
        others.add(job.detector)
        job = board.complete(job, {}, claim_next=True)
    assert others == {0, 1, 2, 5}
    job, own = board.claim(pinned), set()
    while job is not None:
        own.add(job.detector)
        job = board.complete(job, {}, claim_next=True)
    assert own == {3, 4}


def test_a_pinned_worker_that_joins_late_finds_its_jobs(board: JobQueue) -> None:
    board.post(make_spec(1, range(6)))
    assert board.claim(worker("p", pinned=frozenset({4}))).detector == 4


def test_the_detectors_of_a_pinned_worker_that_dies_go_to_anyone(board: JobQueue) -> None:
    board.claim(worker("p", pinned=frozenset({1})))
    board.post(make_spec(1, [1]))  # assigned to it, but never read
    assert board.claim(worker("any")) is None
    board.advance_clock(30_001)
    board.tick()
    job = board.claim(worker("any"))
    assert (job.detector, job.attempt) == (1, 1)


def test_workers_take_jobs_of_their_pools_only(board: JobQueue) -> None:
    board.post(make_spec(1, [0]))
    board.post(make_spec(1, [191], key=make_key(1, "donut"), pool="wavefront"))
    assert board.claim(worker("w", pools=("wavefront",))).detector == 191
    assert board.claim(worker("b", pools=("build",))) is None
    assert board.claim(worker("both", pools=("wavefront", "science"))).detector == 0


def test_the_last_images_of_a_night_go_before_its_builds_of_calibs(board: JobQueue) -> None:
    both = worker("w", pools=("science", "build"))
    yesterday = 7 - 100_000
    board.post(make_spec(yesterday, [0]))
    board.post(make_spec(1, [0, 1, 2], superseded={2: "not in the pattern"}))
    board.post(make_spec(2, [0]))
    board.post(make_spec(2, [0], key=make_key(2, "build_bias"), pool="build"))
    board.post(make_spec(3, [0]))
    order, job = [], board.claim(both)
    while job is not None:
        order.append((job.batch, job.detector))
        job = board.complete(job, {}, claim_next=True)
    images = [(make_key(3), 0), (make_key(2), 0), (make_key(1), 1), (make_key(1), 0)]
    assert order == [*images, (make_key(2, "build_bias"), 0), (make_key(1), 2), (make_key(yesterday), 0)]


def test_mode_waiting_takes_current_jobs_only_and_can_be_switched_at_run_time(board: JobQueue) -> None:
    assert board.set_mode(WorkerMode.WAITING) is WorkerMode.WAITING
    board.post(make_spec(1, [0]))
    board.post(make_spec(2, [0]))
    assert board.claim(worker()).batch == make_key(2)
    assert board.claim(worker("w1")) is None
    board.set_mode(WorkerMode.CONSUMING)
    assert board.claim(worker("w1")).batch == make_key(1)


def test_a_switch_of_mode_wakes_waiting_workers(valkey, make_board: Callable[..., JobQueue]) -> None:
    board, waiting = make_board(), make_board()
    board.set_mode(WorkerMode.WAITING)
    board.post(make_spec(1, [0, 5]))
    board.post(make_spec(2, []))
    with ThreadPoolExecutor() as pool:
        anyone = pool.submit(waiting.claim, worker("w0"), timeout_s=BEYOND_TIMEOUT_S)
        pinned = pool.submit(make_board().claim, worker("w1", pinned=frozenset({5})), timeout_s=BEYOND_TIMEOUT_S)
        with expect_wake_up(valkey, 2):
            board.set_mode(WorkerMode("MURDEROUS"))
        assert anyone.result(timeout=TIMEOUT_S).detector == 0
        assert pinned.result(timeout=TIMEOUT_S).detector == 5


@pytest.fixture
def preempting(board: JobQueue) -> JobQueue:
    board.set_mode(WorkerMode.PREEMPTING)
    board.post(make_spec(5, []))
    return board


def test_a_current_job_preempts_a_backlog_job(preempting: JobQueue) -> None:
    board = preempting
    board.post(make_spec(1, [0, 1]))
    job = board.claim(worker())
    assert job.priority is Priority.BACKLOG
    assert board.wait_for_order("w0", timeout_s=0.01) is None
    board.post(make_spec(6, [0]))
    assert board.heartbeat("w0", job).preempt
    order = board.wait_for_order("w0", timeout_s=TIMEOUT_S)
    assert (order.order, order.job_id, order.token) == (Order.PREEMPT, job.job_id, job.token)
    current = board.preempted(job)
    assert (current.batch, current.priority) == (make_key(6), Priority.CURRENT)
    assert not board.heartbeat("w0", current).preempt
    # The abandoned one is back at once, its attempt not counted.
    following = board.complete(current, {}, claim_next=True)
    assert {following.job_id, job.job_id} <= {make_key(1).job_id(0), make_key(1).job_id(1)}
    assert following.attempt == 1


def test_a_current_job_is_never_preempted(preempting: JobQueue) -> None:
    board = preempting
    board.post(make_spec(6, [0]))
    job = board.claim(worker())
    assert job.priority is Priority.CURRENT
    board.post(make_spec(7, [0]))
    assert not board.heartbeat("w0", job).preempt
    assert board.wait_for_order("w0", timeout_s=0.01) is None


def test_no_more_workers_are_preempted_than_current_jobs_wait(preempting: JobQueue) -> None:
    board = preempting
    board.post(make_spec(1, range(4)))
    jobs = {name: board.claim(worker(name)) for name in ("a", "b", "c", "d")}
    board.post(make_spec(6, [10, 11], arrived=[10]))
    board.arrive(make_key(6), {10: "again"})
    board.arrive(make_key(6), {11: "x"})
    preempted = [name for name, job in jobs.items() if board.heartbeat(name, job).preempt]
    assert len(preempted) == 2
    assert board.status().counters["preemptions"] == 2


def test_a_free_worker_goes_before_a_preemption(preempting: JobQueue) -> None:
    board = preempting
    board.post(make_spec(1, [0]))
    job = board.claim(worker("busy"))
    assert board.claim(worker("free")) is None
    board.post(make_spec(6, [9]))
    assert not board.heartbeat("busy", job).preempt
    assert board.claim(worker("free")).batch == make_key(6)


def test_the_worker_with_the_calibs_is_preempted_for_its_detector(preempting: JobQueue) -> None:
    board = preempting
    run_once(board, 6, ["a", "b"], range(2))
    board.post(make_spec(1, range(20, 24)))
    jobs = {name: board.claim(worker(name)) for name in ("a", "b")}
    board.post(make_spec(7, range(2)))
    assert all(board.heartbeat(name, job).preempt for name, job in jobs.items())
    assert {board.preempted(job).batch for job in jobs.values()} == {make_key(7)}


def test_an_order_for_a_job_that_has_ended_is_gone(preempting: JobQueue) -> None:
    board = preempting
    board.post(make_spec(1, [0]))
    job = board.claim(worker())
    board.post(make_spec(6, [0]))
    current = board.complete(job, {}, claim_next=True)
    assert current.batch == make_key(6)
    assert board.wait_for_order("w0", timeout_s=0.01) is None


def test_in_other_modes_nobody_is_preempted(board: JobQueue) -> None:
    board.post(make_spec(5, []))
    board.post(make_spec(1, [0]))
    job = board.claim(worker())
    board.post(make_spec(6, [0]))
    assert not board.heartbeat("w0", job).preempt


def test_concurrent_workers_lose_and_duplicate_no_job(make_board: Callable[..., JobQueue]) -> None:
    board = make_board()
    n_exposures, names = 6, [f"w{i}" for i in range(8)]
    done: list[str] = []
    lock = threading.Lock()

    def work(name: str) -> None:
        own = make_board()

        def work_until_idle() -> bool:
            job = own.claim(worker(name), timeout_s=0.1)
            while job is not None:
                with lock:
                    done.append(job.job_id)
                job = own.complete(job, {}, claim_next=True)
            return len(done) >= n_exposures * 40

        wait_until(work_until_idle, "all jobs are done", interval_s=0)

    with ThreadPoolExecutor(len(names)) as pool:
        futures = [pool.submit(work, name) for name in names]
        for seq_num in range(n_exposures):
            board.post(make_spec(seq_num + 1, range(40)))
        for future in futures:
            future.result(timeout=TIMEOUT_S)
    assert len(done) == len(set(done)) == n_exposures * 40
