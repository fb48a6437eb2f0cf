"""Explain from the job queue alone why exposures have no verdict (quality grade): waiting jobs and unusable raw files."""

from rapid.errors import Retry
from rapid.job_queue.models import Event, EventKind, JobQueueStatus, WorkerMode
from rapid.job_queue.redis_operation import Command, RedisOperation
from rapid.job_queue.replies import decode_events

MAX_RETRY_AGE_MS = 120_000
"""Maximum age of a requeued job's event that is reported [ms]. It is several times the maximum retry backoff."""

MAX_QUARANTINE_AGE_MS = 12 * 3_600_000
"""Maximum age of a quarantined raw that counts as tonight's."""

N_EVENTS_SEARCHED = 2000
"""Number of recent events to search, enough for a night of one CCD or several exposures of the largest camera."""

MAX_ERRORS_SHOWN = 5


def explain_waiting_jobs(
    prefix: str, status: JobQueueStatus, *, only_faults: bool = False
) -> RedisOperation[list[str]]:
    """Return a sentence for each reason why jobs wait. With ``only_faults``, leave out that they wait for their turn."""
    reasons = []
    pools_with_workers = {
        pool for worker in status.workers if worker.state != "silent" for pool in worker.pools.split(",")
    }
    for queue in status.queues:
        if not queue.current + queue.backlog:
            continue
        if queue.pool not in pools_with_workers:
            reasons.append(
                f"no worker of pool {queue.pool} is ready; start one with `rapid worker --pools {queue.pool}`"
            )
        elif not queue.current and status.mode is WorkerMode.WAITING:
            reasons.append(
                "in mode waiting, workers take no backlog; `rapid control set worker_mode=consuming` changes that"
            )
        elif only_faults:
            continue
        elif queue.parked:
            reasons.append(f"jobs of pool {queue.pool} are reserved for the workers of their detectors")
        else:
            reasons.append(f"all workers of pool {queue.pool} are busy; newer exposures go first")
    if status.delayed or status.running:
        events = yield from _read_recent_events(prefix, {EventKind.JOB_RETURNED}, status.now_ms - MAX_RETRY_AGE_MS)
        if not status.delayed:  # A job that fails again and again may be in the middle of an attempt.
            events = [event for event in events if event.data.get("retry") == Retry.WAIT and _is_running(event, status)]
        errors = dict.fromkeys(event.data.get("message") for event in events)
        reasons += [f"a job will be retried after this error: {error}" for error in errors if error][:MAX_ERRORS_SHOWN]
    return list(dict.fromkeys(reasons))


def list_newly_quarantined(prefix: str, status: JobQueueStatus) -> RedisOperation[list[Event]]:
    """Return the events of raws that were quarantined tonight and have not been replaced, newest first."""
    kinds = {EventKind.RAW_QUARANTINED, EventKind.JOB_STARTED, EventKind.JOB_FINISHED}
    events = yield from _read_recent_events(prefix, kinds, status.now_ms - MAX_QUARANTINE_AGE_MS)

    uris_by_job: dict[tuple[str | None, int | None], object] = {}
    quarantined: dict[object, Event] = {}
    for event in reversed(events):
        job = event.batch_id, event.detector
        if event.kind is EventKind.JOB_STARTED:
            uris_by_job[job] = event.data.get("raw_uri")
        elif event.kind is EventKind.JOB_FINISHED:
            quarantined.pop(uris_by_job.get(job), None)
        else:
            quarantined.pop(event.data.get("uri"), None)  # The newest event takes the last place.
            quarantined[event.data.get("uri")] = event
    return list(reversed(quarantined.values()))


def _read_recent_events(prefix: str, kinds: set[EventKind], since_ms: int) -> RedisOperation[list[Event]]:
    entries = yield Command(("XREVRANGE", f"{prefix}events", "+", "-", "COUNT", N_EVENTS_SEARCHED))
    events = (event for event_id, keys_and_values in entries for event in decode_events(event_id, keys_and_values))
    return [event for event in events if event.kind in kinds and event.at_ms >= since_ms]


def _is_running(event: Event, status: JobQueueStatus) -> bool:
    job_id = f"{event.batch_id}.{event.detector:03d}"
    return any(job_id in worker.jobs for worker in status.workers)
