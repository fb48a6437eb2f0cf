"""Finished and old batches lose the entries of their ended jobs, and still do all their work."""

import pytest
import redis

from rapid.display.live.follower import N_RECENT_BATCHES
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, EventKind, GatherJob, Priority, WorkerMode
from rapid.job_queue.redo import redo
from rapid.job_queue.settings import BACKLOG_AGE_MS, BATCH_TTL_MS
from rapid.job_queue.waiting import list_newly_quarantined
from rapid.stores.results.models import DetectorState
from tests.support.job_queue.jobs import make_key, make_spec, worker

HOUR_MS = 3_600_000
METRICS = {"n_stars": 7}
FAILURE = {"code": "no_stars", "retry": "never"}


@pytest.fixture
def list_detector_keys(valkey):
    """Return a function that lists the kinds of a batch's keys that have an entry for each job."""
    with redis.Redis.from_url(valkey.url) as client:

        def list_kinds(key: BatchKey) -> list[str]:
            kinds = ("metrics", "raws", "leases", "attempts")
            return [kind for kind in kinds if client.exists(f"rapid:{{LSSTCam}}:{kind}:{key.id}")]

        yield list_kinds


def run_jobs(job_queue: JobQueue) -> list[str]:
    """Complete all jobs that a worker can take, and return their raws."""
    raws = []
    while job := job_queue.claim(worker(pools=("science", "build"))):
        job_queue.complete(job, METRICS)
        raws.append(job.raw_uri)
    return raws


def run_gathers(job_queue: JobQueue) -> list[GatherJob]:
    gathers = []
    while gather := job_queue.next_gather("g0", timeout_s=0):
        job_queue.complete_gather(gather)
        gathers.append(gather)
    return gathers


def pass_time(job_queue: JobQueue, duration_ms: int) -> None:
    job_queue.advance_clock(duration_ms)
    while job_queue.tick() == 0:
        pass


def post_newer_batches(job_queue: JobQueue, n_batches: int = N_RECENT_BATCHES, *, first: int = 1000) -> None:
    """Enqueue batches that wait for their raws for ever."""
    for seq_num in range(first, first + n_batches):
        job_queue.advance_clock(1)
        job_queue.post(make_spec(seq_num, [0], arrived=[], deadline_ms=10 * BATCH_TTL_MS))


def process(job_queue: JobQueue, seq_num: int = 1, **fields: object) -> BatchKey:
    """Enqueue a batch, run its jobs, and make its summary, however many of its raws are missing."""
    spec = make_spec(seq_num, **fields)
    job_queue.post(spec)
    run_jobs(job_queue)
    job_queue.advance_clock(spec.gather_timeout_ms)
    run_gathers(job_queue)
    return spec.key


def test_a_finished_batch_is_trimmed_with_its_summary(job_queue, list_detector_keys):
    job_queue.post(make_spec(1))
    run_jobs(job_queue)
    whole = job_queue.state(make_key(1))

    (gather,) = run_gathers(job_queue)

    assert gather.results == dict.fromkeys(range(3), METRICS)
    assert list_detector_keys(make_key(1)) == ["raws", "leases"]
    assert job_queue.state(make_key(1)) == whole.model_copy(update={"metrics": {}, "version": 1, "changed": False})


def test_a_batch_that_lacks_a_raw_is_trimmed_when_a_new_display_no_longer_reads_it(job_queue, list_detector_keys):
    key = process(job_queue, arrived=[0, 1])
    post_newer_batches(job_queue, N_RECENT_BATCHES - 1)
    whole = job_queue.state(key)
    assert whole.metrics == dict.fromkeys(range(2), METRICS)

    post_newer_batches(job_queue, 1, first=2000)

    assert list_detector_keys(key) == []
    assert job_queue.state(key) == whole.model_copy(update={"metrics": {}})


def test_the_newest_exposure_stays_for_the_status_while_older_ones_are_enqueued(job_queue):
    key = process(job_queue, 5000)
    post_newer_batches(job_queue)
    pass_time(job_queue, 48 * HOUR_MS)
    assert job_queue.newest() == [key]


def test_the_backlog_leaves_no_metrics_behind_even_without_a_gather(job_queue, list_detector_keys):
    job_queue.post(make_spec(1))
    post_newer_batches(job_queue)
    assert len(run_jobs(job_queue)) == 3
    assert "metrics" not in list_detector_keys(make_key(1))

    (gather,) = run_gathers(job_queue)

    assert gather.finished == {0, 1, 2}
    assert list_detector_keys(make_key(1)) == []


def test_the_time_of_the_last_result_outlives_the_leases(job_queue):
    job_queue.post(make_spec(1))
    job_queue.complete(job_queue.claim(worker()), METRICS)
    last_ms = job_queue.advance_clock(1000)
    run_jobs(job_queue)
    post_newer_batches(job_queue)
    assert job_queue.state(make_key(1)).last_result_ms == last_ms


def test_a_duplicate_of_a_trimmed_batch_repeats_nothing(job_queue):
    process(job_queue)
    post_newer_batches(job_queue)

    assert job_queue.post(make_spec(1)).queued == 0
    assert (run_jobs(job_queue), run_gathers(job_queue)) == ([], [])


def test_a_late_raw_of_a_trimmed_batch_gets_a_summary_with_all_detectors(job_queue, list_detector_keys):
    key = process(job_queue, arrived=[0, 1])
    post_newer_batches(job_queue)
    pass_time(job_queue, 48 * HOUR_MS)

    job_queue.arrive(key, {2: "/late.fits"})

    assert run_jobs(job_queue) == ["/late.fits"]
    (gather,) = run_gathers(job_queue)
    assert (gather.version, gather.finished) == (2, {0, 1, 2})
    assert list_detector_keys(key) == []


def test_running_failed_and_deferred_jobs_keep_their_raws(make_job_queue):
    job_queue = make_job_queue(lease_ms=HOUR_MS)
    job_queue.post(make_spec(1, range(4), superseded={0: "not in the pattern"}))
    job_queue.complete(job_queue.claim(worker()), METRICS)
    job_queue.fail(failed := job_queue.claim(worker()), FAILURE)
    running = job_queue.claim(worker("w1"))

    post_newer_batches(job_queue)

    assert job_queue.heartbeat("w1", running).held
    job_queue.complete(running, METRICS)
    job_queue.retry_dead_letter(failed.job_id)
    assert sorted(run_jobs(job_queue)) == ["/raws/1/0.fits", failed.raw_uri]


def test_jobs_that_have_left_the_backlog_are_trimmed(job_queue, list_detector_keys):
    job_queue.set_mode(WorkerMode.WAITING)
    key = process(job_queue, superseded={0: "not in the pattern"})
    post_newer_batches(job_queue)
    assert list_detector_keys(key) == ["raws"]

    pass_time(job_queue, BACKLOG_AGE_MS)

    assert list_detector_keys(key) == []
    assert job_queue.state(key).detectors[0].state is DetectorState.SUPERSEDED


def test_a_detector_of_a_trimmed_batch_is_processed_again(job_queue):
    key = process(job_queue)
    post_newer_batches(job_queue)

    job_queue.execute(redo, key, {1: "/new.fits"})

    assert run_jobs(job_queue) == ["/new.fits"]
    assert [(gather.version, gather.finished) for gather in run_gathers(job_queue)] == [(2, {0, 1, 2})]


def test_a_completion_whose_reply_was_lost_is_recognised_after_the_summary_and_never_counts_twice(job_queue):
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker())
    job_queue.complete(job, METRICS)
    run_gathers(job_queue)
    assert not job_queue.complete_many([(job, METRICS)]).refused

    post_newer_batches(job_queue)

    assert job_queue.complete_many([(job, METRICS)]).refused
    assert job_queue.state(make_key(1)).finished == {0}
    assert job_queue.status().counters["finished"] == 1


@pytest.mark.parametrize(
    ("fields", "n_hours"),
    [
        ({}, 24),
        ({"excluded": {0: "it is dead"}}, 24),
        ({"ttl_ms": 2 * HOUR_MS}, 2),
        ({"arrived": [0, 1]}, 60),
        ({"pool": "build", "priority": Priority.BACKLOG}, 60),
        ({"key": make_key(1).model_copy(update={"run": "request-1-0"})}, 60),
    ],
    ids=["finished", "with an excluded detector", "with a shorter retention", "with a missing raw", "build", "request"],
)
def test_only_a_finished_batch_of_the_night_expires_within_a_day(job_queue, fields, n_hours):
    key = process(job_queue, **fields)
    post_newer_batches(job_queue)

    pass_time(job_queue, n_hours * HOUR_MS - 60_000)
    assert job_queue.has_batch(key)
    pass_time(job_queue, 120_000)
    assert not job_queue.has_batch(key)


def test_a_failed_job_can_be_retried_after_two_days(job_queue):
    job_queue.post(make_spec(1, [0]))
    job_queue.fail(job := job_queue.claim(worker()), FAILURE)
    run_gathers(job_queue)
    post_newer_batches(job_queue)
    pass_time(job_queue, 48 * HOUR_MS)

    job_queue.retry_dead_letter(job.job_id)

    assert run_jobs(job_queue) == [job.raw_uri]


def test_a_summary_that_is_due_waits_for_two_days(job_queue):
    job_queue.post(make_spec(1))
    run_jobs(job_queue)
    post_newer_batches(job_queue)
    pass_time(job_queue, 48 * HOUR_MS)
    assert [gather.batch for gather in run_gathers(job_queue)] == [make_key(1)]


def test_a_mended_raw_is_not_reported_as_quarantined_once_its_batch_is_trimmed(job_queue):
    for uri in ("/raws/1/0.fits", "/raws/broken.fits"):
        job_queue.publish(EventKind.RAW_QUARANTINED, data={"uri": uri, "reason": "it is empty"})
    process(job_queue)
    post_newer_batches(job_queue)
    assert [event.data["uri"] for event in job_queue.execute(list_newly_quarantined, job_queue.status())] == [
        "/raws/broken.fits"
    ]


def test_large_results_that_are_completed_together_do_not_share_an_entry_of_the_stream(job_queue, valkey):
    job_queue.post(make_spec(1, range(40)))
    jobs = job_queue.claim_many(worker(), 20)
    metrics = {job.detector: {"note": str(job.detector) * 700} for job in jobs}

    job_queue.complete_many([(job, metrics[job.detector]) for job in jobs])

    events = job_queue.events("0", timeout_s=0)
    assert {event.detector: event.data for event in events if event.kind is EventKind.JOB_FINISHED} == metrics
    with redis.Redis.from_url(valkey.url) as client:
        assert max(len(fields[b"data"]) for _, fields in client.xrange(f"{job_queue.prefix}events")) < 5000
