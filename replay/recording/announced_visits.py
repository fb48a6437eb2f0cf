"""Read the night's announcements of upcoming visits (nextVisit events) from Redis, and convert them for a recording.

The observatory's fan-out service announces each detector separately. Those of one visit are merged into one event.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from rapid.coordination.next_visit.models import NextVisit
from rapid.coordination.next_visit.store import VisitUpdate
from replay.playing.night_time import NightTime
from replay.recording.events import VisitCanceledEvent, VisitEvent

MAX_LEAD_TIME_S = 300.0
"""Maximum time from the start of a night to its first raw. Earlier announcements are moved to the start."""

MERGE_WINDOW_S = 10.0
"""Time within which a fan-out service announces all detectors of a visit."""


class RecordedAnnouncement(NamedTuple):
    """An announcement of a visit, or its cancellation if ``visit`` is None.

    Attributes
    ----------
    at_s
        Real time, seconds since the Unix epoch.
    """

    at_s: float
    group: str
    visit: NextVisit | None

    @property
    def until_s(self) -> float:
        """Time at which the announcement expires."""
        return self.at_s + (self.visit.remaining_validity_s(now_s=self.at_s) if self.visit is not None else 0.0)


def read_announcements(entries: Iterable[VisitUpdate]) -> Iterator[RecordedAnnouncement]:
    """Yield the announcements on the broker's stream. The id of an entry contains its time."""
    for entry in entries:
        written_ms = entry.entry_id.partition("-")[0]
        if written_ms.isdecimal():
            yield RecordedAnnouncement(int(written_ms) / 1000, entry.group_id, entry.visit)


def select_night_visits(
    announcements: Iterable[RecordedAnnouncement], first_s: float, last_s: float
) -> list[RecordedAnnouncement]:
    """Return the announcements that were valid during a night.

    Examples
    --------
    >>> visit = NextVisit(groupId="g", instrument="LSSTCam")
    >>> [v.at_s for v in select_night_visits([RecordedAnnouncement(t, "g", visit) for t in (0.0, 900.0, 2000.0)], 1000.0, 1500.0)]
    [900.0]
    """
    selected: list[RecordedAnnouncement] = []
    for announcement in sorted(announcements, key=lambda announcement: announcement.at_s):
        if announcement.at_s > last_s:
            continue
        if announcement.visit is not None:
            if announcement.until_s >= first_s:
                selected.append(announcement)
        elif announcement.at_s < first_s:
            selected = [other for other in selected if other.group != announcement.group]
        elif any(other.group == announcement.group for other in selected):
            selected.append(announcement)
    return selected


def visit_events(
    announcements: Iterable[RecordedAnnouncement], times: NightTime, begin_s: float
) -> list[VisitEvent | VisitCanceledEvent]:
    """Return the events of announcements, in order of time.

    Parameters
    ----------
    begin_s
        The night's start by the job queue's clock [s since the epoch].
    """
    events: list[VisitEvent | VisitCanceledEvent] = []
    latest_by_group: dict[str, tuple[int, float]] = {}
    for announcement in announcements:
        at_s = round(max(times.to_queue_time_s(announcement.at_s) - begin_s, 0.0), 3)
        if announcement.visit is None:
            latest_by_group.pop(announcement.group, None)
            events.append(VisitCanceledEvent(at_s=at_s, group=announcement.group))
            continue
        index, first_announced_s = latest_by_group.get(announcement.group, (-1, 0.0))
        previous_event = (
            events[index] if index >= 0 and announcement.at_s - first_announced_s <= MERGE_WINDOW_S else None
        )
        if (
            isinstance(previous_event, VisitEvent)
            and previous_event.visit.identity_json == announcement.visit.identity_json
        ):
            events[index] = previous_event.model_copy(
                update={"visit": announcement.visit.merge_detectors(previous_event.visit)}
            )
            continue
        latest_by_group[announcement.group] = (len(events), announcement.at_s)
        events.append(
            VisitEvent(at_s=at_s, visit=announcement.visit, life_s=round(announcement.until_s - announcement.at_s, 3))
        )
    return events
