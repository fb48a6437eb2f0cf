"""The assignment of jobs: waiting workers, affinity, pinned detectors, pools, worker modes and preemption."""

import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Priority, WorkerCommand, WorkerMode
from tests.support.job_queue.jobs import expect_wake_up, make_key, make_spec, worker
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, wait_until

GRACE_MS = 1_500


def test_a_waiting_worker_is_handed_a_job_by_the_post_itself(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue, waiting = make_job_queue(), make_job_queue()
    with ThreadPoolExecutor() as pool:
        claimed = pool.submit(waiting.claim, worker(), timeout_s=BEYOND_TIMEOUT_S)
        wait_until_parked(job_queue, 1)
        receipt = job_queue.post(make_spec(1, [0, 1]))
        assert (receipt.started, receipt.queued) == (1, 2)
        job = claimed.result()
    assert job.batch == make_key(1)
    assert waiting.complete(job, {}, claim_next=True).batch == make_key(1)


def wait_until_parked(job_queue: JobQueue, n: int) -> None:
    """Wait until the event stream shows that n workers have joined."""
    last, joined = "0", 0
    while joined < n:
        events = job_queue.events(last, timeout_s=TIMEOUT_S)
        assert events, "the workers did not join"
        last = events[-1].event_id
        joined += sum(event.kind.value == "worker_joined" for event in events)


def test_overflow_spreads_over_all_waiting_workers(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue = make_job_queue()
    names = [f"w{i}" for i in range(6)]
    for name in names:
        assert job_queue.claim(worker(name)) is None
    receipt = job_queue.post(make_spec(1, range(20)))
    assert (receipt.started, receipt.queued) == (6, 20)
    jobs = [job_queue.claim(worker(name)) for name in names]
    assert len({job.detector for job in jobs}) == 6


def test_a_worker_gets_the_detectors_whose_calibs_it_has(job_queue: JobQueue) -> None:
    had = run_once(job_queue, 1, ["a", "b"], range(8))
    assert job_queue.claim(worker("a")) is None
    assert job_queue.claim(worker("b")) is None
    job_queue.post(make_spec(2, range(8)))
    for name in ("a", "b"):
        job, got = job_queue.claim(worker(name)), set()
        while job is not None:
            got.add(job.detector)
            job = job_queue.complete(job, {}, claim_next=True)
        assert got == had[name]


def run_once(job_queue: JobQueue, seq_num: int, names: list[str], detectors: range) -> dict[str, set[int]]:
    """Run an exposure with workers in turn; return which detectors each ran."""
    job_queue.post(make_spec(seq_num, detectors))
    had: dict[str, set[int]] = {name: set() for name in names}
    jobs = {name: job_queue.claim(worker(name)) for name in names}
    while any(jobs.values()):
        for name, job in jobs.items():
            if job is not None:
                had[name].add(job.detector)
                jobs[name] = job_queue.complete(job, {}, claim_next=True)
    return had


def test_anyone_takes_a_preferred_workers_job_after_the_grace_time(job_queue: JobQueue) -> None:
    had = run_once(job_queue, 1, ["a", "b"], range(4))
    job_queue.post(make_spec(2, range(4)))
    job_queue.claim(worker("a"))  # a runs a long job; its other detector waits for it
    job, got = job_queue.claim(worker("b")), set()
    while job is not None:
        got.add(job.detector)
        job = job_queue.complete(job, {}, claim_next=True)
    assert got == had["b"]
    job_queue.advance_clock(GRACE_MS)
    job = job_queue.claim(worker("b"))
    assert job is not None
    assert job.detector in had["a"]


def test_a_newer_image_goes_before_an_older_one_with_cached_calibs(job_queue: JobQueue) -> None:
    run_once(job_queue, 1, ["a"], range(2))
    job_queue.post(make_spec(2, [0]))
    job_queue.post(make_spec(3, [7]))
    assert job_queue.claim(worker("a")).batch == make_key(3)


def test_the_jobs_of_a_worker_that_dies_go_to_anyone(job_queue: JobQueue) -> None:
    run_once(job_queue, 1, ["a", "b"], range(4))
    job_queue.advance_clock(25_000)
    job_queue.heartbeat("b")
    job_queue.post(make_spec(2, range(4)))
    job_queue.advance_clock(6_000)
    job_queue.tick()
    assert [state.worker_id for state in job_queue.workers()] == ["b"]
    job, got = job_queue.claim(worker("b")), set()
    while job is not None:
        got.add(job.detector)
        job = job_queue.complete(job, {}, claim_next=True)
    assert got == set(range(4))


def test_a_pinned_worker_owns_its_detectors_and_takes_no_others(job_queue: JobQueue) -> None:
    pinned = worker("p", pinned=frozenset({3, 4}))
    assert job_queue.claim(pinned) is None
    job_queue.post(make_spec(1, range(6)))
    job, others = job_queue.claim(worker("any")), set()
    while job is not None:
        others.add(job.detector)
        job = job_queue.complete(job, {}, claim_next=True)
    assert others == {0, 1, 2, 5}
    job, own = job_queue.claim(pinned), set()
    while job is not None:
        own.add(job.detector)
        job = job_queue.complete(job, {}, claim_next=True)
    assert own == {3, 4}


def test_a_pinned_worker_that_joins_late_finds_its_jobs(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, range(6)))
    assert job_queue.claim(worker("p", pinned=frozenset({4}))).detector == 4


def test_the_detectors_of_a_pinned_worker_that_dies_go_to_anyone(job_queue: JobQueue) -> None:
    job_queue.claim(worker("p", pinned=frozenset({1})))
    job_queue.post(make_spec(1, [1]))  # assigned to it, but never read
    assert job_queue.claim(worker("any")) is None
    job_queue.advance_clock(30_001)
    job_queue.tick()
    job = job_queue.claim(worker("any"))
    assert (job.detector, job.attempt) == (1, 1)


def test_workers_take_jobs_of_their_pools_only(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job_queue.post(make_spec(1, [191], key=make_key(1, "donut"), pool="wavefront"))
    assert job_queue.claim(worker("w", pools=("wavefront",))).detector == 191
    assert job_queue.claim(worker("b", pools=("build",))) is None
    assert job_queue.claim(worker("both", pools=("wavefront", "science"))).detector == 0


def test_the_last_images_of_a_night_go_before_its_builds_of_calibs(job_queue: JobQueue) -> None:
    both = worker("w", pools=("science", "build"))
    yesterday = 7 - 100_000
    job_queue.post(make_spec(yesterday, [0]))
    job_queue.post(make_spec(1, [0, 1, 2], superseded={2: "not in the pattern"}))
    job_queue.post(make_spec(2, [0]))
    job_queue.post(make_spec(2, [0], key=make_key(2, "build_bias"), pool="build"))
    job_queue.post(make_spec(3, [0]))
    order, job = [], job_queue.claim(both)
    while job is not None:
        order.append((job.batch, job.detector))
        job = job_queue.complete(job, {}, claim_next=True)
    images = [(make_key(3), 0), (make_key(2), 0), (make_key(1), 1), (make_key(1), 0)]
    assert order == [*images, (make_key(2, "build_bias"), 0), (make_key(1), 2), (make_key(yesterday), 0)]


def test_mode_waiting_takes_current_jobs_only_and_can_be_switched_at_run_time(job_queue: JobQueue) -> None:
    assert job_queue.set_mode(WorkerMode.WAITING) is WorkerMode.WAITING
    job_queue.post(make_spec(1, [0]))
    job_queue.post(make_spec(2, [0]))
    assert job_queue.claim(worker()).batch == make_key(2)
    assert job_queue.claim(worker("w1")) is None
    job_queue.set_mode(WorkerMode.CONSUMING)
    assert job_queue.claim(worker("w1")).batch == make_key(1)


def test_a_switch_of_mode_wakes_waiting_workers(valkey, make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue, waiting = make_job_queue(), make_job_queue()
    job_queue.set_mode(WorkerMode.WAITING)
    job_queue.post(make_spec(1, [0, 5]))
    job_queue.post(make_spec(2, []))
    with ThreadPoolExecutor() as pool:
        anyone = pool.submit(waiting.claim, worker("w0"), timeout_s=BEYOND_TIMEOUT_S)
        pinned = pool.submit(make_job_queue().claim, worker("w1", pinned=frozenset({5})), timeout_s=BEYOND_TIMEOUT_S)
        with expect_wake_up(valkey, 2):
            job_queue.set_mode(WorkerMode("MURDEROUS"))
        assert anyone.result(timeout=TIMEOUT_S).detector == 0
        assert pinned.result(timeout=TIMEOUT_S).detector == 5


@pytest.fixture
def preempting(job_queue: JobQueue) -> JobQueue:
    job_queue.set_mode(WorkerMode.PREEMPTING)
    job_queue.post(make_spec(5, []))
    return job_queue


def test_a_current_job_preempts_a_backlog_job(preempting: JobQueue) -> None:
    job_queue = preempting
    job_queue.post(make_spec(1, [0, 1]))
    job = job_queue.claim(worker())
    assert job.priority is Priority.BACKLOG
    assert job_queue.wait_for_instruction("w0", timeout_s=0.01) is None
    job_queue.post(make_spec(6, [0]))
    assert job_queue.heartbeat("w0", job).preempt
    order = job_queue.wait_for_instruction("w0", timeout_s=TIMEOUT_S)
    assert (order.order, order.job_id, order.token) == (WorkerCommand.PREEMPT, job.job_id, job.token)
    current = job_queue.preempted(job)
    assert (current.batch, current.priority) == (make_key(6), Priority.CURRENT)
    assert not job_queue.heartbeat("w0", current).preempt
    # The abandoned one is back at once, its attempt not counted.
    following = job_queue.complete(current, {}, claim_next=True)
    assert {following.job_id, job.job_id} <= {make_key(1).job_id(0), make_key(1).job_id(1)}
    assert following.attempt == 1


def test_a_current_job_is_never_preempted(preempting: JobQueue) -> None:
    job_queue = preempting
    job_queue.post(make_spec(6, [0]))
    job = job_queue.claim(worker())
    assert job.priority is Priority.CURRENT
    job_queue.post(make_spec(7, [0]))
    assert not job_queue.heartbeat("w0", job).preempt
    assert job_queue.wait_for_instruction("w0", timeout_s=0.01) is None


def test_no_more_workers_are_preempted_than_current_jobs_wait(preempting: JobQueue) -> None:
    job_queue = preempting
    job_queue.post(make_spec(1, range(4)))
    jobs = {name: job_queue.claim(worker(name)) for name in ("a", "b", "c", "d")}
    job_queue.post(make_spec(6, [10, 11], arrived=[10]))
    job_queue.arrive(make_key(6), {10: "again"})
    job_queue.arrive(make_key(6), {11: "x"})
    preempted = [name for name, job in jobs.items() if job_queue.heartbeat(name, job).preempt]
    assert len(preempted) == 2
    assert job_queue.status().counters["preemptions"] == 2


def test_a_free_worker_goes_before_a_preemption(preempting: JobQueue) -> None:
    job_queue = preempting
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker("busy"))
    assert job_queue.claim(worker("free")) is None
    job_queue.post(make_spec(6, [9]))
    assert not job_queue.heartbeat("busy", job).preempt
    assert job_queue.claim(worker("free")).batch == make_key(6)


def test_the_worker_with_the_calibs_is_preempted_for_its_detector(preempting: JobQueue) -> None:
    job_queue = preempting
    run_once(job_queue, 6, ["a", "b"], range(2))
    job_queue.post(make_spec(1, range(20, 24)))
    jobs = {name: job_queue.claim(worker(name)) for name in ("a", "b")}
    job_queue.post(make_spec(7, range(2)))
    assert all(job_queue.heartbeat(name, job).preempt for name, job in jobs.items())
    assert {job_queue.preempted(job).batch for job in jobs.values()} == {make_key(7)}


def test_an_order_for_a_job_that_has_ended_is_gone(preempting: JobQueue) -> None:
    job_queue = preempting
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker())
    job_queue.post(make_spec(6, [0]))
    current = job_queue.complete(job, {}, claim_next=True)
    assert current.batch == make_key(6)
    assert job_queue.wait_for_instruction("w0", timeout_s=0.01) is None


def test_in_other_modes_nobody_is_preempted(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(5, []))
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker())
    job_queue.post(make_spec(6, [0]))
    assert not job_queue.heartbeat("w0", job).preempt


@pytest.mark.parametrize("role", ["any", "owner", "pinned"])
def test_in_every_mode_an_afterburner_gives_way(job_queue: JobQueue, role: str) -> None:
    run_once(job_queue, 5, ["w0"], range(1))
    job_queue.post(make_spec(5, [0], key=make_key(5, "quicklook_after"), priority=Priority.BACKLOG))
    job = job_queue.claim(worker(pinned=frozenset({0})) if role == "pinned" else worker())
    job_queue.post(make_spec(6, [7 if role == "any" else 0]))
    assert job_queue.heartbeat("w0", job).preempt
    assert job_queue.preempted(job).batch == make_key(6)


def test_an_afterburner_goes_on_if_another_worker_is_free(job_queue: JobQueue) -> None:
    run_once(job_queue, 5, ["busy"], range(1))
    job_queue.post(make_spec(5, [0], key=make_key(5, "quicklook_after"), priority=Priority.BACKLOG))
    job = job_queue.claim(worker("busy"))
    assert job_queue.claim(worker("free")) is None
    job_queue.post(make_spec(6, [0]))
    assert not job_queue.heartbeat("busy", job).preempt
    job_queue.advance_clock(GRACE_MS)
    assert job_queue.claim(worker("free")).batch == make_key(6)


def test_concurrent_workers_lose_and_duplicate_no_job(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue = make_job_queue()
    n_exposures, names = 6, [f"w{i}" for i in range(8)]
    done: list[str] = []
    lock = threading.Lock()

    def work(name: str) -> None:
        own = make_job_queue()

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
            job_queue.post(make_spec(seq_num + 1, range(40)))
        for future in futures:
            future.result(timeout=TIMEOUT_S)
    assert len(done) == len(set(done)) == n_exposures * 40
