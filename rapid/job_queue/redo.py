"""Change an existing batch of jobs, because a calibration was bad, a raw has changed, or Redis lost results.

The other detectors do not change. If the batch has expired from Redis, the caller enqueues it again, with the stored
results of the other detectors (`BatchSpec.finished`).

Redis writes to disk once a second. A power cut or a failover loses the last writes, including the jobs and results of
raw files that arrived late or were repaired. The results database still has those results.
"""

from collections.abc import Mapping
from enum import Enum

from rapid.job_queue.library import call_function
from rapid.job_queue.models import BatchKey
from rapid.job_queue.redis_operation import Command, RedisOperation, to_json
from rapid.stores.results.models import Scalar


class RedoSkipped(Enum):
    """The reasons why nothing was queued."""

    BATCH_NOT_FOUND = -1
    """The batch has expired from Redis, or was never enqueued."""

    SUMMARY_IN_PROGRESS = -2
    """Its results are being combined into a summary. Try again when the summary is ready."""


def redo(prefix: str, key: BatchKey, raws: Mapping[int, str]) -> RedisOperation[int | RedoSkipped]:
    """Queue finished or failed detectors of a batch again, as backlog (low-priority) jobs.

    Parameters
    ----------
    raws
        URI of the raw, by detector. Queued and running detectors do not change. The caller must leave out detectors that
        are excluded.

    Returns
    -------
    queued
        Number of queued detectors, or the reason for which none was queued.

    Raises
    ------
    StoreError
        Raised if the server does not answer.
    """
    return _call_function(prefix, "redo", key, raws)


def remove_outdated_batch(
    prefix: str, key: BatchKey, *, revision: int | None = None, n_kept: int = 0
) -> RedisOperation[int]:
    """Remove a batch with all its jobs. With ``revision``, do so only if it is for an earlier revision of the raws.

    Parameters
    ----------
    n_kept
        Number of its stored results that stay valid, for the counters.

    Returns
    -------
    version
        The last version of a summary that it has made or begun; 0 if it is unknown or stays.
    """
    return int((yield call_function("remove_outdated", prefix, key.id, revision or "", n_kept)))


def discard_jobs(prefix: str, key: BatchKey, detector: int | None) -> RedisOperation[int]:
    """Fail the open job of a detector, or with None those of a whole batch; return their number."""
    return int((yield call_function("discard", prefix, key.id, "" if detector is None else detector)))


def list_delayed_jobs(prefix: str) -> RedisOperation[list[str]]:
    """Return the ids of the jobs that wait for another attempt."""
    timers = yield Command(("ZRANGE", f"{prefix}timers", 0, -1))
    return sorted(timer.decode()[1:] for timer in timers if timer.startswith(b"R"))


def request_summary(prefix: str, key: BatchKey) -> RedisOperation[bool]:
    """Have a batch summarised again once its jobs have ended; return False if it is unknown."""
    return bool((yield call_function("regather", prefix, key.id)))


def _call_function(
    prefix: str, function: str, key: BatchKey, by_detector: Mapping[int, str], *extra_args: object
) -> RedisOperation[int | RedoSkipped]:
    n_changed = int((yield call_function(function, prefix, key.id, to_json(dict(by_detector)), *extra_args)))
    return n_changed if n_changed >= 0 else RedoSkipped(n_changed)


def find_batches_without_raws(prefix: str, *, limit: int) -> RedisOperation[list[BatchKey]]:
    """Return those of the last ``limit`` batches in which a detector's raw file is missing or quarantined."""
    reply = yield call_function("unread", prefix, limit)
    return [BatchKey.parse(batch.decode()) for batch in reply]


def restore_results(
    prefix: str, key: BatchKey, results: Mapping[int, Mapping[str, Scalar]], *, version: int, n_finished: int
) -> RedisOperation[int | RedoSkipped]:
    """Record the stored results of detectors that the job queue lists as quarantined or waiting for a raw.

    Parameters
    ----------
    results
        Metrics by detector.
    version, n_finished
        Version of the newest stored summary, and the number of its finished detectors; 0 without a summary.

    Returns
    -------
    restored
        Number of restored detectors, or the reason why nothing could be restored.
    """
    encoded = {detector: to_json(metrics) for detector, metrics in results.items()}
    return _call_function(prefix, "restore", key, encoded, version, n_finished)
