"""Readers are throttled only within a long run of job events."""

from types import SimpleNamespace

from rapid.job_queue.event_pace import EventThrottle
from rapid.job_queue.models import EventKind


def test_first_results_and_summaries_are_read_at_once_and_so_is_a_backlog():
    job, summary = (SimpleNamespace(kind=kind) for kind in (EventKind.JOB_FINISHED, EventKind.SUMMARY_READY))
    reads = ([job] * 30, [job] * 30, [job], [job] * 500, [job, summary], [job])
    assert list(map(EventThrottle().needs_pause, reads)) == [False, True, True, False, False, False]
