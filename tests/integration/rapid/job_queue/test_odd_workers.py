"""A job that one worker fails goes to another, and a worker that fails or dawdles where others succeed steps back."""

import pytest
import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Job, WorkerSpec
from tests.support.job_queue.jobs import make_spec
from tests.support.worker_judge import judge

BROKEN = {"code": "payload_crashed", "message": "no such library", "retry": "never"}
AWAY = {"code": "store_failed", "message": "refused", "retry": "wait", "store": "results store"}


def worker(name: str, *pinned: int, host: str = "") -> WorkerSpec:
    return WorkerSpec(worker_id=name, host=host or name, pinned=frozenset(pinned), is_judged=True)


def join(job_queue: JobQueue, *workers: WorkerSpec) -> None:
    for spec in workers:
        assert job_queue.claim(spec) is None


def read_states(job_queue: JobQueue) -> dict[str, str]:
    return {state.worker_id: state.state for state in job_queue.workers()}


def list_odd(job_queue: JobQueue) -> dict[str, str]:
    return {odd.id: odd.reason for odd in judge(job_queue).odd_workers}


def make_suspect(job_queue: JobQueue, odd: WorkerSpec, sound: WorkerSpec, seq_num: int = 1) -> Job:
    """Let a job fail in one worker and succeed in another, and return the trial of the first."""
    join(job_queue, odd)
    job_queue.post(make_spec(seq_num, [0]))
    job = job_queue.claim(odd)
    join(job_queue, sound)
    assert job_queue.fail(job, BROKEN) == "queued"
    job_queue.complete(job_queue.claim(sound), {})
    judge(job_queue)
    return job_queue.claim(odd)


@pytest.mark.parametrize("error", [BROKEN, AWAY, BROKEN | {"retry": "later"}], ids=["never", "wait", "later"])
def test_a_failed_job_goes_at_once_to_a_worker_on_another_host(job_queue, error):
    first, neighbour, distant = worker("a", host="one"), worker("b", host="one"), worker("c", host="two")
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(first)
    join(job_queue, neighbour, distant)
    assert job_queue.fail(job, error) == "queued"
    assert [job_queue.claim(spec) is not None for spec in (first, neighbour, distant)] == [False, False, True]


def test_a_bad_raw_ends_after_two_workers_that_work_and_nobody_rests(job_queue):
    workers = [worker(name) for name in "abc"]
    job_queue.post(make_spec(1, [0, 1]))
    job_queue.complete(job_queue.claim(workers[0]), {})
    job = job_queue.claim(workers[0])
    join(job_queue, *workers[1:])
    assert [job_queue.fail(job, BROKEN), job_queue.fail(job_queue.claim(workers[1]), BROKEN)] == ["queued", "dead"]
    judge(job_queue)
    join(job_queue, *workers)
    assert set(read_states(job_queue).values()) == {"parked"}


def fail_in_two_pods(job_queue: JobQueue, sound: WorkerSpec) -> Job:
    """Let two workers fail a job while a third is busy, and return the job of the third."""
    job_queue.post(make_spec(1, [0, 1]))
    own = job_queue.claim(sound)
    for name in ("a", "b"):
        assert job_queue.fail(job_queue.claim(worker(name)), BROKEN) == "queued"
    return own


def test_two_broken_workers_do_not_confirm_each_other_while_a_third_is_busy(job_queue):
    own = fail_in_two_pods(job_queue, worker("sound"))
    for _ in range(8):
        job_queue.advance_clock(4000)
        job_queue.heartbeat("sound", own)
        join(job_queue, worker("a"), worker("b"))
    job_queue.complete(job_queue.complete(own, {}, claim_next=True), {})
    assert job_queue.dead_letters() == []


def test_a_job_waits_for_a_busy_worker_only_until_a_deadline(job_queue):
    own, waited_s = fail_in_two_pods(job_queue, worker("sound")), 0
    while not (job := job_queue.claim(worker("a"))):
        job_queue.advance_clock(5000)
        job_queue.heartbeat("sound", own)
        waited_s += 5
    assert (waited_s, job_queue.fail(job, BROKEN)) == (120, "dead")


def test_a_worker_that_works_gets_its_failed_job_back_while_the_other_stays_busy(job_queue):
    job_queue.post(make_spec(1, [0, 1, 2]))
    own = job_queue.claim(worker("busy"))
    job_queue.fail(job_queue.claim(worker("a")), BROKEN | {"retry": "later"})
    job_queue.complete(job_queue.claim(worker("a")), {})
    for is_back in (False, True):
        job_queue.advance_clock(5000)
        job_queue.heartbeat("busy", own)
        assert (job_queue.claim(worker("a")) is not None) == is_back


def test_the_jobs_that_were_given_up_run_again_when_their_worker_turns_out_to_be_odd(job_queue):
    job_queue.post(make_spec(1, [5]))
    assert job_queue.fail(job_queue.claim(worker("odd")), BROKEN) == "dead"
    make_suspect(job_queue, worker("odd"), worker("sound"), seq_num=2)
    job_queue.end_trial("odd", error="still no library")
    judge(job_queue)
    assert (job_queue.claim(worker("sound")).detector, job_queue.dead_letters()) == (5, [])


def test_an_error_in_a_timer_loses_no_job(job_queue, valkey):
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker("a"))
    with redis.Redis.from_url(valkey.url) as client:
        client.set(f"{job_queue.prefix}outcomes", "This key has the wrong type.")
        job_queue.advance_clock(11_000)
        job_queue.tick()
        client.delete(f"{job_queue.prefix}outcomes")
    job_queue.advance_clock(5000)
    job_queue.tick()
    assert (job_queue.claim(worker("b")).detector, job_queue.status().counters["timer_errors"]) == (0, 1)


def test_a_new_worker_takes_no_job_before_the_leading_head_has_judged_it(job_queue):
    job_queue.acquire_leadership("head", ttl_ms=60_000)
    job_queue.post(make_spec(1, [0]))
    join(job_queue, worker("new"))
    judge(job_queue)
    assert job_queue.claim(worker("new")) is not None


def test_a_single_worker_fails_a_job_for_good_and_never_rests(job_queue):
    job_queue.post(make_spec(1, [0]))
    assert job_queue.fail(job_queue.claim(worker("a")), BROKEN) == "dead"


@pytest.mark.parametrize(("duration_s", "is_named"), [(0.5, False), (30.0, True)])
def test_a_suspect_is_named_if_its_trial_takes_much_longer_than_the_job(job_queue, duration_s, is_named):
    make_suspect(job_queue, worker("odd"), worker("sound"))
    job_queue.end_trial("odd", duration_s=duration_s)
    assert ("a job takes it 30.0 s" in list_odd(job_queue).get("odd", "")) == is_named


def test_a_suspect_is_named_after_a_failed_trial_and_rests_ever_longer_until_it_passes_one(job_queue):
    odd, sound = worker("odd"), worker("sound")
    trial = make_suspect(job_queue, odd, sound)
    assert (trial.is_trial, trial.detector, list_odd(job_queue)) == (True, 0, {})

    for rest_ms in (5000, 10_000):
        job_queue.end_trial("odd", error="still no library")
        assert list_odd(job_queue) == {"odd": "still no library"}
        job_queue.advance_clock(rest_ms - 1)
        judge(job_queue)
        join(job_queue, sound, odd)
        job_queue.advance_clock(1)
        judge(job_queue)
        assert job_queue.claim(odd).is_trial

    job_queue.end_trial("odd", duration_s=0.1)
    judge(job_queue)
    join(job_queue, odd)
    assert (list_odd(job_queue), read_states(job_queue)["odd"]) == ({}, "parked")


def test_the_detectors_of_a_resting_pinned_worker_go_to_one_that_is_pinned_to_others(job_queue):
    odd, sound = worker("odd", 0), worker("sound", 1)
    assert make_suspect(job_queue, odd, sound).is_trial
    job_queue.post(make_spec(2, [0]))
    assert job_queue.claim(sound).detector == 0


def test_a_resting_worker_returns_when_it_is_the_last(job_queue):
    odd = worker("odd")
    make_suspect(job_queue, odd, worker("sound"))
    job_queue.end_trial("odd", error="still no library")
    job_queue.leave("sound")
    job_queue.post(make_spec(2, [0]))
    assert not job_queue.claim(odd).is_trial


def test_the_only_unpinned_worker_never_rests(job_queue):
    assert make_suspect(job_queue, worker("odd"), worker("sound", 1)) is None
    job_queue.post(make_spec(2, [0]))
    assert not job_queue.claim(worker("odd")).is_trial


def test_a_pinned_worker_that_cannot_start_leaves_its_detectors_to_others(job_queue):
    assert job_queue.claim_many(worker("odd", 0), 0) == ()
    job_queue.post(make_spec(1, [0]))
    assert job_queue.claim(worker("sound", 1)).detector == 0


def test_the_end_of_a_common_outage_names_nobody(job_queue):
    workers = [worker(name) for name in "abc"]
    job_queue.post(make_spec(1, range(6)))
    for _ in range(20):
        for spec in workers:
            if job := job_queue.claim(spec):
                job_queue.fail(job, AWAY)
        job_queue.advance_clock(3000)
    for _ in range(20):
        for spec in workers:
            if (job := job_queue.claim(spec)) and job.is_trial:
                job_queue.end_trial(spec.worker_id, duration_s=0.1)
            elif job:
                job_queue.complete(job, {})
            assert not list_odd(job_queue)
        job_queue.advance_clock(3000)
    assert (job_queue.status().counters["finished"], set(read_states(job_queue).values())) == (6, {"parked"})


@pytest.mark.parametrize(
    ("peer_ms", "is_straggler"), [(200, True), (3000, False)], ids=["slow worker", "slow exposure"]
)
def test_only_a_worker_that_is_slower_than_its_peers_steps_back_and_is_left_out_of_the_mean(
    job_queue, peer_ms, is_straggler
):
    slow, quick = worker("slow"), worker("quick")
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(quick)
    job_queue.advance_clock(200)
    job_queue.complete(job, {})

    job_queue.post(make_spec(2, [1, 2]))
    slow_job, quick_job = job_queue.claim(slow), job_queue.claim(quick)
    job_queue.advance_clock(peer_ms)
    job_queue.complete(quick_job, {})
    job_queue.advance_clock(4000 - peer_ms)
    judge(job_queue)
    job_queue.complete(slow_job, {})
    judge(job_queue)

    assert (job_queue.claim(slow) is not None) == is_straggler
    load = job_queue.get_load("science", "quicklook")
    assert (load.workers == 1, load.job_s == pytest.approx(0.2)) == (is_straggler, is_straggler)
