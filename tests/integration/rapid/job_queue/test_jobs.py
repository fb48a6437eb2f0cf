"""The life cycle of a job: claims, completions and failures."""

from collections.abc import Callable

import pytest

from rapid.errors import LeaseLostError, NotFoundError, RefusedError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, EventKind, Priority, WorkerMode
from rapid.stores.results.models import DetectorState
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.job_queue.working import run_all
from tests.support.waiting import TIMEOUT_S

LEASE_MS = 10_000


def test_a_job_says_what_to_run_and_for_how_long(job_queue: JobQueue) -> None:
    receipt = job_queue.post(make_spec(7, [94], config={"isr": {"flat": False}}, inputs=(1, 2), time_limit_ms=5_000))
    assert (receipt.created, receipt.queued, receipt.started, receipt.priority) == (True, 1, 0, Priority.CURRENT)
    job = job_queue.claim(worker())
    assert job.job_id == "prompt.2026112000007.quicklook.094"
    assert (job.detector, job.raw_uri, job.camera) == (94, "/raws/7/94.fits", "LSSTCam")
    assert (job.config, job.inputs, job.time_limit_ms) == ({"isr": {"flat": False}}, (1, 2), 5_000)
    assert (job.attempt, job.priority, job.lease_ms) == (1, Priority.CURRENT, LEASE_MS)
    assert 0 <= job.claimed_ms - job.posted_ms < 5_000


def test_an_urgent_batch_goes_before_newer_exposures_which_stay_current(job_queue: JobQueue) -> None:
    pair = [BatchKey(run="prompt", exposure_id=2026112000000 + n, pipeline="wavefront_fam") for n in (1, 2)]
    for seq_num, key in enumerate(pair, 1):
        job_queue.post(make_spec(seq_num, [94, 95], arrived=[94], key=key, is_urgent=True))
        job_queue.post(make_spec(seq_num, [94]))
    assert job_queue.post(make_spec(3, [94])).priority is Priority.CURRENT
    assert job_queue.post(make_spec(1, [94, 95], key=pair[0], is_urgent=True)).priority is Priority.CURRENT
    order = [job.removeprefix("prompt.20261120").rpartition(".")[0] for job in run_all(job_queue)]
    assert order == [f"0000{n}.wavefront_fam" for n in (2, 1, 1)] + [f"0000{n}.quicklook" for n in (3, 2, 1)]


def test_posting_is_idempotent(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1))
    again = job_queue.post(make_spec(1))
    assert (again.created, again.queued) == (False, 0)
    assert len(run_all(job_queue)) == 3
    assert job_queue.post(make_spec(1)).queued == 0
    assert job_queue.claim(worker()) is None


def test_a_raw_that_comes_late_is_queued_once(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1, 2], arrived=[0]))
    assert job_queue.arrive(make_key(1), {1: "/late/1"}) == 1
    assert job_queue.arrive(make_key(1), {1: "/late/1"}) == 0
    assert job_queue.post(make_spec(1, [0, 1, 2], arrived=[0, 1, 2])).queued == 1
    assert len(run_all(job_queue)) == 3
    assert job_queue.arrive(make_key(9), {1: "/late/1"}) == -1


def test_a_raw_outside_the_pattern_is_reported_and_not_queued(job_queue: JobQueue) -> None:
    receipt = job_queue.post(make_spec(1, [0, 1], arrived=[0, 1, 5]))
    assert receipt.unexpected == (5,)
    assert len(run_all(job_queue)) == 2


def test_newest_exposure_goes_first_whatever_the_order_of_posting(job_queue: JobQueue) -> None:
    for seq_num in (5, 3, 9, 4):
        job_queue.post(make_spec(seq_num, [0, 1]))
    job_queue.post(make_spec(20, [0]))
    job_queue.post(make_spec(19, [0]))
    first = job_queue.claim(worker())
    assert first.batch == make_key(20)
    assert first.priority is Priority.CURRENT
    second = job_queue.complete(first, {}, claim_next=True)
    assert (second.batch, second.priority) == (make_key(19), Priority.BACKLOG)
    job_queue.complete(second, {})


def test_jobs_come_newest_exposure_first(job_queue: JobQueue) -> None:
    for seq_num in (5, 3, 9, 4):
        job_queue.post(make_spec(seq_num, [0, 1]))
    order = [int(name.split(".")[1]) % 100_000 for name in run_all(job_queue)]
    assert order == [9, 9, 5, 5, 4, 4, 3, 3]


def test_a_reprocessing_of_the_newest_exposure_waits_behind_it(job_queue: JobQueue) -> None:
    rerun = make_key(2).model_copy(update={"run": "rerun"})
    job_queue.post(make_spec(2, [0], key=rerun, priority=Priority.BACKLOG))
    job_queue.post(make_spec(2, [0]))
    first, second = run_all(job_queue)
    assert first.startswith("prompt.")
    assert second.startswith("rerun.")


def test_the_millennium_offset_does_not_make_a_simulated_exposure_newer(job_queue: JobQueue) -> None:
    simulated = make_key(1).model_copy(update={"exposure_id": 3026112000001})
    job_queue.post(make_spec(1, [0], key=simulated))
    assert job_queue.post(make_spec(2, [0])).priority is Priority.CURRENT


def test_a_completion_counts_once_and_may_be_repeated(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    job = job_queue.claim(worker())
    following = job_queue.complete(job, {"n": 1}, claim_next=True)
    # The reply was lost, so the worker repeats the call and gets the same next job.
    assert job_queue.complete(job, {"n": 1}, claim_next=True) == following
    assert job_queue.status().counters["finished"] == 1
    assert job_queue.state(make_key(1)).metrics == {0: {"n": 1}} or job_queue.state(make_key(1)).metrics == {
        1: {"n": 1}
    }


def test_the_completion_of_a_lost_lease_is_refused(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    frozen = job_queue.claim(worker("frozen"))
    job_queue.advance_clock(LEASE_MS + 1)
    job_queue.tick()
    job = job_queue.claim(worker("other"))
    assert (job.job_id, job.attempt) == (frozen.job_id, 2)
    assert job.token > frozen.token
    with pytest.raises(LeaseLostError):
        job_queue.complete(frozen, {"who": "frozen"})
    with pytest.raises(LeaseLostError):
        job_queue.fail(frozen, {"code": "x"})
    with pytest.raises(LeaseLostError):
        job_queue.release(frozen)
    assert not job_queue.heartbeat("frozen", frozen).held
    job_queue.complete(job, {"who": "other"})
    with pytest.raises(LeaseLostError):
        job_queue.complete(frozen, {"who": "frozen"})
    assert job_queue.state(make_key(1)).metrics == {0: {"who": "other"}}


def test_a_token_from_before_a_flush_is_not_valid_after_it(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    before = job_queue.claim(worker("old"))
    job_queue.connection._client.flushall()
    job_queue.post(make_spec(1, [0]))
    after = job_queue.claim(worker("new"))
    assert after.token > before.token
    with pytest.raises(LeaseLostError):
        job_queue.complete(before, {})
    job_queue.complete(after, {})


def test_a_job_longer_than_any_timeout_survives_while_its_worker_sends_heartbeats(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker())
    for _ in range(20):
        job_queue.advance_clock(LEASE_MS - 100)
        assert job_queue.heartbeat("w0", job).held
        job_queue.tick()
    job_queue.complete(job, {})


def test_completions_count_as_heartbeats(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, range(12)))
    job = job_queue.claim(worker())
    for _ in range(11):
        # Each short job comes with the completion of the last, so for over three leases there is no heartbeat or claim.
        job_queue.advance_clock(LEASE_MS // 3)
        job_queue.tick()
        (job,) = job_queue.complete_many([(job, {})], claim_limit=1).following
    job_queue.complete(job, {})
    assert [state.worker_id for state in job_queue.workers()] == ["w0"]
    assert job_queue.status().counters.get("workers_lost", 0) == 0


@pytest.mark.parametrize("end", ["fail", "release"])
def test_a_released_job_counts_as_a_heartbeat(job_queue: JobQueue, end: str) -> None:
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker())
    job_queue.advance_clock(LEASE_MS // 3)
    if end == "fail":
        job_queue.fail(job, {"code": "no_data", "message": "nothing there", "retry": "ignore"})
    else:
        job_queue.release(job)
    job_queue.advance_clock(3 * LEASE_MS - LEASE_MS // 3 + 1)
    job_queue.tick()
    assert [state.worker_id for state in job_queue.workers()] == ["w0"]


def test_a_heartbeat_renews_only_the_job_it_names(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue = make_job_queue()
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker())  # the reply was lost, so the worker does not know of the job
    job_queue.advance_clock(LEASE_MS - 100)
    job_queue.heartbeat("w0")
    job_queue.advance_clock(200)
    job_queue.tick()
    assert make_job_queue().claim(worker("w1")).attempt == 2


def test_a_dead_worker_leaves_and_its_job_returns(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker("dead"))
    job_queue.advance_clock(3 * LEASE_MS + 1)
    job_queue.tick()
    assert [state.worker_id for state in job_queue.workers()] == []
    assert job_queue.claim(worker("w1")).job_id == make_key(1).job_id(0)


def test_a_worker_that_missed_the_reply_gets_its_job_again(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    job = job_queue.claim(worker())
    again = job_queue.claim(worker())
    assert (again.job_id, again.token, again.attempt) == (job.job_id, job.token, 1)


def test_a_worker_that_restarts_under_its_old_name_has_lost_its_job(make_job_queue: Callable[..., JobQueue]) -> None:
    first, second = make_job_queue(), make_job_queue()
    first.post(make_spec(1, [0]))
    job = first.claim(worker())
    again = second.claim(worker())
    assert (again.job_id, again.attempt) == (job.job_id, 2)
    with pytest.raises(LeaseLostError):
        first.complete(job, {})


def test_a_transient_failure_is_retried_after_a_backoff(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0], retry_backoff_ms=1_000))
    job = job_queue.claim(worker())
    assert job_queue.fail(job, {"code": "calib_missing", "retry": "later"}) == "queued"
    assert job_queue.claim(worker()) is None
    assert job_queue.status().delayed == 1
    job_queue.advance_clock(1_000)
    assert job_queue.claim(worker()).attempt == 2


def test_repeated_failures_end_as_a_failed_job_with_all_details(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [94], retry_backoff_ms=0, max_attempts=3, config={"isr": {"a": 1}}))
    error = {"code": "payload_crashed", "message": "boom", "traceback": "Traceback...", "retry": "later"}
    outcomes = [job_queue.fail(job_queue.claim(worker()), error) for _ in range(3)]
    assert outcomes == ["queued", "queued", "dead"]
    (letter,) = job_queue.dead_letters()
    assert (letter.job_id, letter.attempts, letter.raw_uri) == (make_key(1).job_id(94), 3, "/raws/1/94.fits")
    assert letter.error == error
    assert letter.spec["config"] == {"isr": {"a": 1}}
    assert (letter.batch, letter.detector) == (make_key(1), 94)
    assert job_queue.state(make_key(1)).detectors[94].state is DetectorState.FAILED
    assert job_queue.state(make_key(1)).detectors[94].reason == "boom"


def test_a_permanent_error_is_not_retried(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    assert job_queue.fail(job_queue.claim(worker()), {"code": "bad", "message": "bad", "retry": "never"}) == "dead"
    assert job_queue.claim(worker()) is None


def test_an_error_to_ignore_settles_without_a_failed_job(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    assert (
        job_queue.fail(job_queue.claim(worker()), {"code": "x", "message": "not needed", "retry": "ignore"})
        == "settled"
    )
    assert job_queue.dead_letters() == []
    assert job_queue.state(make_key(1)).detectors[0].state is DetectorState.EXCLUDED


def test_a_failed_job_is_retried_or_dropped(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    for _ in range(2):
        job_queue.fail(job_queue.claim(worker()), {"code": "bad", "retry": "never"})
    first, second = (letter.job_id for letter in job_queue.dead_letters())
    job_queue.retry_dead_letter(first)
    job = job_queue.claim(worker())
    assert (job.job_id, job.attempt) == (first, 1)
    job_queue.complete(job, {})
    assert job_queue.discard_dead_letter(second)
    assert not job_queue.discard_dead_letter(second)
    assert job_queue.dead_letters() == []
    with pytest.raises(NotFoundError):
        job_queue.retry_dead_letter(first)


def test_a_failed_job_of_an_expired_batch_cannot_be_retried(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0], ttl_ms=60_000))
    job = job_queue.claim(worker())
    job_queue.fail(job, {"code": "bad", "retry": "never"})
    job_queue.complete_gather(job_queue.next_gather("g", timeout_s=TIMEOUT_S), {})
    job_queue.advance_clock(60_001)
    job_queue.tick()
    with pytest.raises(RefusedError):
        job_queue.retry_dead_letter(job.job_id)


def test_a_batch_has_the_default_ttl_unless_it_sets_its_own(
    make_job_queue: Callable[..., JobQueue],
) -> None:
    job_queue = make_job_queue(batch_ttl_ms=60_000)
    job_queue.post(make_spec(1, [0]))
    job_queue.post(make_spec(2, [0], ttl_ms=90_000))
    for _ in range(2):
        job_queue.complete(job_queue.claim(worker()), {})
    for _ in range(2):
        job_queue.complete_gather(job_queue.next_gather("g", timeout_s=TIMEOUT_S), {})
    job_queue.advance_clock(60_001)
    job_queue.tick()
    assert [key.exposure_id for key in job_queue.recent(9)] == [make_key(2).exposure_id]
    job_queue.advance_clock(30_000)
    job_queue.tick()
    assert job_queue.recent(9) == []


def test_a_waiting_job_is_kept_until_it_leaves_the_backlog(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue = make_job_queue(batch_ttl_ms=60_000, backlog_age_ms=600_000)
    job_queue.post(make_spec(1, [0, 1]))
    job = job_queue.claim(worker())
    job_queue.complete(job, {})
    for _ in range(5):
        job_queue.advance_clock(100_000)
        job_queue.tick()
        assert [key.exposure_id for key in job_queue.recent(9)] == [make_key(1).exposure_id]
    job_queue.advance_clock(100_001)
    job_queue.tick()
    assert {status.state for status in job_queue.state(make_key(1)).detectors.values()} >= {DetectorState.FAILED}
    job_queue.complete_gather(job_queue.next_gather("g", timeout_s=TIMEOUT_S), {})
    job_queue.advance_clock(60_001)
    job_queue.tick()
    assert job_queue.recent(9) == []


def test_a_released_job_goes_back_with_its_attempt_not_counted(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0], max_attempts=1))
    for _ in range(5):
        job = job_queue.claim(worker())
        assert job.attempt == 1
        assert job_queue.release(job, reason="the worker stops") == "queued"
    job = job_queue.claim(worker())
    assert job_queue.release(job, count_attempt=True) == "dead"


def test_a_worker_that_leaves_gives_its_job_back(make_job_queue: Callable[..., JobQueue]) -> None:
    first, second = make_job_queue(), make_job_queue()
    first.post(make_spec(1, [0]))
    first.claim(worker("w0"))
    first.leave("w0")
    job = second.claim(worker("w1"))
    assert job.attempt == 1
    assert [state.worker_id for state in second.workers()] == ["w1"]


def test_a_missing_metric_of_a_completion_is_none(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job_queue.complete(job_queue.claim(worker()), {"fwhm": float("nan"), "n": 3})
    assert job_queue.state(make_key(1)).metrics == {0: {"fwhm": None, "n": 3}}


def test_events_are_published_in_order(job_queue: JobQueue) -> None:
    last = job_queue.last_event_id()
    job_queue.post(make_spec(1, [0, 1]))
    job = job_queue.claim(worker())
    job_queue.complete(job, {"n": 1})
    job_queue.fail(job_queue.claim(worker()), {"code": "bad", "message": "bad", "retry": "never"})
    events = job_queue.events(last)
    assert [event.kind for event in events] == [
        EventKind.EXPOSURE_POSTED,
        EventKind.WORKER_JOINED,
        EventKind.JOB_STARTED,
        EventKind.JOB_FINISHED,
        EventKind.JOB_STARTED,
        EventKind.JOB_FAILED,
    ]
    assert events[3].data == {"n": 1}
    assert (events[3].exposure_id, events[3].detector) == (2026112000001, job.detector)
    assert job_queue.events(events[-1].event_id, timeout_s=0.01) == []
    assert job_queue.events(events[2].event_id) == events[3:]


def test_status_gives_queue_depths_by_class_and_the_oldest_exposure(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    job_queue.post(make_spec(2, [0, 1, 2]))
    job_queue.set_mode(WorkerMode.WAITING)
    job = job_queue.claim(worker())
    status = job_queue.status()
    (queue,) = status.queues
    assert (queue.current, queue.backlog, queue.oldest) == (2, 2, 26112000001)
    assert (status.running, status.mode) == (1, WorkerMode.WAITING)
    assert (status.workers[0].state, status.workers[0].job_id) == ("busy", job.job_id)


def test_a_failed_job_expires_after_ten_days_and_a_new_one_of_the_same_job_has_its_own_expiry(
    job_queue: JobQueue,
) -> None:
    day_ms = 86_400_000
    job_queue.post(make_spec(1, [0], ttl_ms=30 * day_ms))
    bad = {"code": "bad", "message": "bad", "retry": "never"}
    job_queue.fail(job_queue.claim(worker()), bad)
    (letter,) = job_queue.dead_letters()
    job_queue.advance_clock(6 * day_ms)
    job_queue.retry_dead_letter(letter.job_id)
    job_queue.fail(job_queue.claim(worker()), bad)
    job_queue.advance_clock(6 * day_ms)
    job_queue.tick()
    assert [remaining.job_id for remaining in job_queue.dead_letters()] == [letter.job_id]
    job_queue.advance_clock(5 * day_ms)
    job_queue.tick()
    assert job_queue.dead_letters() == []
    assert job_queue.status().dead_letters == 0
