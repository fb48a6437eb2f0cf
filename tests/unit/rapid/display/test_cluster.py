"""The worker conditions and latencies on the Cluster page."""

import pytest

from rapid.display.api.cluster.assemble import get_worker_condition
from rapid.display.api.cluster.latencies import MAX_SAMPLES, LatencyTracker
from rapid.job_queue.models import Event, EventKind, WorkerState
from rapid.job_queue.worker_stats import WorkerStats

BATCH = "prompt.2026112000012.quicklook"


def make_event(kind, at_ms, detector=None, batch=BATCH, **data):
    return Event(
        event_id=f"{at_ms}-0", kind=kind, at_ms=at_ms, batch_id=batch, exposure_id=1, detector=detector, data=data
    )


def compute_latency_statistics(*events):
    latencies = LatencyTracker()
    latencies.add_events(events)
    return {(item.name, item.step): item for item in latencies.compute_statistics()}


def test_waiting_time_run_time_and_total_latency_are_measured():
    actual = compute_latency_statistics(
        make_event(EventKind.EXPOSURE_POSTED, 1000),
        make_event(EventKind.JOB_STARTED, 1200, 3),
        make_event(EventKind.JOB_FINISHED, 2700, 3),
        make_event(EventKind.SUMMARY_READY, 4000, version=1),
        make_event(EventKind.SUMMARY_READY, 9000, version=2),
    )
    assert {step: item.p50_s for (_, step), item in actual.items()} == {"wait": 0.2, "run": 1.5, "total": 3.0}


def test_a_returned_job_is_timed_from_its_next_start():
    actual = compute_latency_statistics(
        make_event(EventKind.JOB_STARTED, 1000, 3),
        make_event(EventKind.JOB_RETURNED, 5000, 3),
        make_event(EventKind.JOB_STARTED, 6000, 3),
        make_event(EventKind.JOB_FAILED, 6500, 3),
    )
    assert actual["quicklook", "run"].max_s == 0.5


def test_the_99th_percentile_covers_only_recent_jobs():
    events = []
    for n in range(MAX_SAMPLES + 50):
        events += [
            make_event(EventKind.JOB_STARTED, n * 10, n),
            make_event(EventKind.JOB_FINISHED, n * 10 + (9000 if n < 50 else 100), n),
        ]
    actual = compute_latency_statistics(*events)["quicklook", "run"]
    assert (actual.n, actual.p99_s, actual.max_s) == (MAX_SAMPLES, 0.1, 0.1)


def test_a_job_without_a_start_event_is_not_timed():
    assert compute_latency_statistics(make_event(EventKind.JOB_FINISHED, 5000, 3)) == {}


@pytest.mark.parametrize(
    ("state", "jobs", "facts", "condition"),
    [
        ("parked", (), WorkerStats(), "free"),
        ("idle", (), WorkerStats(n_own=2), "queued"),
        ("busy", ("a.1.b.001",), WorkerStats(), "busy"),
        ("busy", ("a.1.b.001",), WorkerStats(is_restarting=True), "restarting"),
        ("silent", ("a.1.b.001",), WorkerStats(is_restarting=True), "missing"),
    ],
)
def test_the_condition_of_a_worker_follows_its_state(state, jobs, facts, condition):
    worker = WorkerState(worker_id="w", state=state, jobs=jobs, seen_ms=0)
    assert get_worker_condition(worker, facts) == condition
