"""Give the times of announced visits to the code that decides when an image is overdue."""

from collections.abc import Iterable
from datetime import datetime, timedelta

from rapid.alerts.rhythm import AnnouncedVisit
from rapid.coordination.next_visit.models import NextVisit
from rapid.definitions.exposure.times import tai_to_utc

N_ANNOUNCED_VISITS = 20
"""Number of the newest announced visits that are compared with the exposures."""


def make_schedule(
    announcements: Iterable[tuple[NextVisit, int]], *, queue_now_ms: int, now: datetime
) -> list[AnnouncedVisit]:
    """Return the visits that `get_announced` has read, with their times converted from the job queue's clock to UTC."""
    return [
        AnnouncedVisit(
            visit.group_id,
            announced_at=now - timedelta(milliseconds=queue_now_ms - announced_ms),
            begins_at=tai_to_utc(visit.begin),
            duration_s=visit.duration,
        )
        for visit, announced_ms in announcements
    ]
