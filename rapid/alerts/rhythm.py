"""Decide from the rhythm of a night when its next image is overdue. The alert and the display both use this module."""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import pairwise
from statistics import median, median_low
from typing import Any

from rapid.definitions.exposure.stored_metadata import StoredMetadata

MIN_PAUSE_S = 300.0
"""Pause between two exposures that is always ordinary [s]. LSSTCam's filter changes and a meridian flip take that long."""

MAX_LEARNED_PAUSE_S = 600.0
"""A longer pause is an interruption, even if the filter or the field was changed in it [s]."""

LEARNED_PAUSE_MARGIN = 1.1

MIN_SLEW_DEG = 1.0
"""A smaller change of the pointing is a dither."""

RHYTHM_WINDOW = timedelta(hours=3)
"""Time for which a long exposure or a slow filter change is expected to happen again."""

N_CADENCE_INTERVALS = 9
"""Number of the last intervals between exposures whose median is the usual one."""

VISIT_MARGIN = timedelta(minutes=2)
"""Time allowed after the announced end of a visit, for its readout and transfer."""


@dataclass(frozen=True)
class ExposureTiming:
    """What an exposure contributes to the rhythm. ``ended_at`` is in UTC."""

    ended_at: datetime
    is_sky: bool
    duration_s: float = 0.0
    physical_filter: str | None = None
    pointing_deg: tuple[float, float] | None = None
    group_id: str | None = None

    @classmethod
    def from_info(cls, info: Mapping[str, Any], *, ended_at: datetime, is_sky: bool) -> "ExposureTiming":
        """Return the timing of an exposure, given its stored metadata."""
        metadata = StoredMetadata(info)
        ra_deg, dec_deg = metadata.ra_deg, metadata.dec_deg
        pointing_deg = None if ra_deg is None or dec_deg is None else (ra_deg, dec_deg)
        duration_s = max(metadata.exposure_time_s or 0.0, 0.0)
        return cls(ended_at, is_sky, duration_s, metadata.physical_filter, pointing_deg, metadata.group_id)


@dataclass(frozen=True)
class AnnouncedVisit:
    """A visit that the observatory has announced. Its times are in UTC; ``begins_at`` is None if it is unknown."""

    group_id: str
    announced_at: datetime
    begins_at: datetime | None
    duration_s: float


def find_cadence_s(timings: Sequence[ExposureTiming]) -> float:
    """Return the usual time between the last exposures, which are given oldest first [s]; at least 1."""
    intervals_s = [
        (later.ended_at - earlier.ended_at).total_seconds()
        for earlier, later in pairwise(timings[-N_CADENCE_INTERVALS - 1 :])
    ]
    return max(median(intervals_s or [0.0]), timings[-1].duration_s, 1.0)


def find_overdue_time(
    timings: Sequence[ExposureTiming], *, arrived_at: datetime, visits: Iterable[AnnouncedVisit] = ()
) -> datetime:
    """Return the time from which the next image is overdue.

    It allows for the longest ordinary pause, followed by the longest recent exposure, or for an announced visit.

    Parameters
    ----------
    timings
        The exposures of the night, oldest first; at least one.
    arrived_at
        The time at which the newest one arrived.
    """
    newest = timings[-1]
    # The long darks of the afternoon say nothing about the exposures of the sky.
    recent = [
        timing
        for timing in timings
        if newest.ended_at - timing.ended_at <= RHYTHM_WINDOW and (timing.is_sky or not newest.is_sky)
    ]
    wait_s = _find_longest_ordinary_pause_s(recent) + max(timing.duration_s for timing in recent)
    overdue_at = _add_seconds(arrived_at, wait_s)
    visit = _find_next_visit(visits, {timing.group_id for timing in recent})
    if visit is None or visit.announced_at > overdue_at:  # Announcements go on when only the camera has stopped.
        return overdue_at
    begins_at = max(visit.begins_at or visit.announced_at, arrived_at)
    return max(overdue_at, _add_seconds(begins_at, visit.duration_s) + VISIT_MARGIN)


def _add_seconds(moment: datetime, seconds: float) -> datetime:
    return moment + timedelta(seconds=min(seconds, 86_400.0))  # Headers and announcements may give any number.


def _find_longest_ordinary_pause_s(timings: Sequence[ExposureTiming]) -> float:
    """Return the longest time without an open shutter that the usual pauses, filter changes and slews explain."""
    pauses_s, filter_changes_s, slews_s = [], [], []
    for earlier, later in pairwise(timings):
        pause_s = (later.ended_at - earlier.ended_at).total_seconds() - later.duration_s
        pauses_s.append(pause_s)
        if MIN_PAUSE_S / LEARNED_PAUSE_MARGIN < pause_s <= MAX_LEARNED_PAUSE_S:
            if earlier.physical_filter != later.physical_filter:
                filter_changes_s.append(pause_s)
            elif _has_slewed(earlier, later):
                slews_s.append(pause_s)
    # A survey slews after every fault too, so a slow slew counts only if it has happened twice.
    learned_s = max((*filter_changes_s, *sorted(slews_s)[:-1]), default=0.0)
    usual_s = median_low(pauses_s[-N_CADENCE_INTERVALS:] or [0.0])
    return max(MIN_PAUSE_S, LEARNED_PAUSE_MARGIN * learned_s, 2 * usual_s)


def _has_slewed(earlier: ExposureTiming, later: ExposureTiming) -> bool:
    if earlier.pointing_deg is None or later.pointing_deg is None:
        return False
    (ra_deg, dec_deg), (later_ra_deg, later_dec_deg) = earlier.pointing_deg, later.pointing_deg
    east_deg = ((later_ra_deg - ra_deg + 180) % 360 - 180) * math.cos(math.radians(dec_deg))
    return math.hypot(east_deg, later_dec_deg - dec_deg) > MIN_SLEW_DEG


def _find_next_visit(visits: Iterable[AnnouncedVisit], arrived_groups: set[str | None]) -> AnnouncedVisit | None:
    """Return the first visit that was announced after all those whose exposures have arrived."""
    next_visit = None
    for visit in sorted(visits, key=lambda visit: visit.announced_at, reverse=True):
        if visit.group_id in arrived_groups:
            break
        next_visit = visit
    return next_visit
