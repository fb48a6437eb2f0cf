"""The rules of a cleanup that a role runs by itself: when it may work, and what it logs."""

import socket
import time
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

import structlog

from rapid.definitions.exposure.times import as_utc

if TYPE_CHECKING:
    from rapid.stores.results.store import ResultsStore
    from rapid.stores.retention.cleanup import Cleanup
    from rapid.stores.retention.models import Survey

log = structlog.get_logger()

MIN_IDLE_TIME = timedelta(hours=1)
"""Time without an exposure after which the cleanup may use the disk and the role's processor."""
CLEANUP_INTERVAL_S = 900.0
"""Interval at which a role checks whether there is anything to clean up."""
ELAPSED_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
"""A monotonic clock that, where there is one, keeps running while the computer is suspended."""


def read_elapsed() -> timedelta:
    """Return the reading of `ELAPSED_CLOCK`."""
    return timedelta(seconds=time.clock_gettime(ELAPSED_CLOCK))


def is_idle(results: "ResultsStore", camera: str, now: datetime) -> bool:
    """Return whether no exposure has been summarised within `MIN_IDLE_TIME`."""
    return not any(
        summary.gathered_at and now - as_utc(summary.gathered_at) < MIN_IDLE_TIME
        for summary in results.last_gathered(camera, limit=1)
    )


def carry_out(cleanup: "Cleanup", survey: "Survey", now: datetime, *, role: str) -> bool:
    """Delete the files that a survey allows, and log those that it reports; return whether nothing failed."""
    errors = list(survey.errors)
    for batch in survey.batches:
        deletion = cleanup.delete(batch, now, author=f"{role} on {socket.gethostname()}")
        errors += deletion.errors
        if files := deletion.deleted.files:
            log.info(
                "Files were deleted; `rapid cleanup --history` lists them",
                n_files=len(files),
                size_bytes=deletion.deleted.size_bytes,
                category=batch.category.value,
                day_obs=batch.day_obs,
            )
    if counts := {reason.value: len(files) for reason, files in survey.kept.items()}:
        log.warning("Files are left alone; `rapid cleanup` says why", day_obs=survey.day_obs, **counts)
    if errors:
        log.warning("Files could not be checked or deleted", error=errors[0], day_obs=survey.day_obs)
    return not errors
