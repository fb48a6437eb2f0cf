"""Short jobs are claimed and completed several at a time."""

import pytest

from rapid.errors import LeaseLostError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind, Priority
from tests.support.job_queue.jobs import make_key, make_spec, worker


def test_a_worker_takes_no_more_than_it_asked_for_and_no_more_than_its_share(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(40)))
    assert len(job_queue.claim_many(worker("w0"), 5)) == 5
    # 35 jobs wait for two workers. Each gets half of an equal share, so that none finishes long after the other.
    assert len(job_queue.claim_many(worker("w1"), 1000)) == 9


def test_jobs_claimed_together_belong_to_the_newest_exposure(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(3)))
    job_queue.post(make_spec(2, range(3)))
    jobs = job_queue.claim_many(worker("w0"), 100)
    assert {job.batch for job in jobs} == {make_key(2)}
    assert len({job.token for job in jobs}) == len(jobs)


def test_backlog_jobs_are_claimed_singly_so_that_they_can_be_preempted_singly(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(20), priority=Priority.BACKLOG))
    assert len(job_queue.claim_many(worker("w0"), 100)) == 1


def test_a_repeated_claim_returns_all_jobs_that_the_worker_holds(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(40)))
    first = job_queue.claim_many(worker("w0"), 4)
    again = job_queue.claim_many(worker("w0"), 1)
    assert [job.token for job in again] == [job.token for job in first]


def test_one_lost_lease_does_not_spoil_the_other_results(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(40)))
    jobs = job_queue.claim_many(worker("w0"), 4)
    job_queue.release(jobs[1], reason="given back meanwhile")
    answer = job_queue.complete_many([(job, {"n": 1.0}) for job in jobs])
    assert answer.refused == {jobs[1].job_id}
    state = job_queue.state(make_key(1))
    assert state is not None
    assert state.finished == {job.detector for job in jobs} - {jobs[1].detector}
    with pytest.raises(LeaseLostError):
        job_queue.complete(jobs[1], {})


def test_the_same_result_twice_in_one_call_counts_once(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(4)))
    (job,) = job_queue.claim_many(worker("w0"), 1)
    job_queue.complete_many([(job, {"n": 1.0}), (job, {"n": 1.0})])
    assert job_queue.status().counters["finished"] == 1


def test_a_partial_completion_keeps_the_other_jobs_leased(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(40)))
    jobs = job_queue.claim_many(worker("w0"), 4)
    answer = job_queue.complete_many([(jobs[0], {})], claim_limit=10)
    assert {job.job_id for job in answer.following} == {job.job_id for job in jobs[1:]}
    (state,) = job_queue.workers()
    assert set(state.jobs) == {job.job_id for job in jobs[1:]}


def test_a_silent_worker_loses_all_it_holds_and_a_heartbeat_keeps_all(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(40)))
    jobs = job_queue.claim_many(worker("w0"), 3)
    job_queue.advance_clock(6_000)
    assert job_queue.heartbeat("w0", *jobs).held
    job_queue.advance_clock(6_000)
    job_queue.tick()
    assert job_queue.status().running == 3
    assert job_queue.heartbeat("w0", *jobs[:2]).held
    job_queue.advance_clock(6_000)
    job_queue.tick()
    assert job_queue.heartbeat("w0", *jobs).lost == {jobs[2].job_id}


def test_every_detector_has_events_of_its_own(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(40)))
    jobs = job_queue.claim_many(worker("w0"), 3)
    job_queue.complete_many([(job, {"n": float(job.detector)}) for job in jobs])
    events = job_queue.events("0-0", timeout_s=0)
    for kind in (EventKind.JOB_STARTED, EventKind.JOB_FINISHED):
        assert {e.detector for e in events if e.kind is kind} == {job.detector for job in jobs}
    counts = {e.detector: e.data["n"] for e in events if e.kind is EventKind.JOB_FINISHED}
    assert counts == {job.detector: float(job.detector) for job in jobs}


def test_a_waiting_worker_is_handed_its_own_jobs_at_once(job_queue: JobQueue):
    job_queue.post(make_spec(1, range(6)))
    jobs = job_queue.claim_many(worker("w0"), 100)
    while jobs:
        jobs = job_queue.complete_many([(job, {}) for job in jobs], claim_limit=100).following
    assert not job_queue.claim_many(worker("w0"), 100), "it waits now"
    job_queue.post(make_spec(2, range(6)))
    (state,) = job_queue.workers()
    assert len(state.jobs) == 6
    assert len(job_queue.claim_many(worker("w0"), 100)) == 6
