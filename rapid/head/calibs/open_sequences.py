"""Decide when a calibration sequence of unknown length is over. Pure functions."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from itertools import pairwise

from rapid.stores.results.models import ExposureSummary

SETTLING_TIME = timedelta(seconds=8)
"""Time after the last result of a sequence during which further results are awaited."""


def find_end_time(
    sequence: Sequence[ExposureSummary], *, is_followed: bool, now: datetime, pause: timedelta = timedelta(0)
) -> datetime:
    """Return the time from which no further exposure of a sequence is expected [UTC].

    Parameters
    ----------
    is_followed
        Whether an exposure that does not belong to it was taken afterwards.
    pause
        The longest time that is expected between two of its exposures.
    """
    last_summary_at = max((summary.gathered_at for summary in sequence if summary.gathered_at is not None), default=now)
    last_summary_at = last_summary_at.replace(tzinfo=last_summary_at.tzinfo or UTC)
    if is_followed:
        return last_summary_at + SETTLING_TIME

    # For a live sequence, wait for the next exposure from the end of the last one. For archival raws that time is long
    # past, so only `SETTLING_TIME` applies.
    exposure_time = get_exposure_time(sequence[-1])
    ended_at = last_summary_at
    if (begin := sequence[-1].metadata.begin) is not None:
        ended_at = min(last_summary_at, begin.replace(tzinfo=UTC) + exposure_time)
    return max(last_summary_at, ended_at + pause + 1.5 * exposure_time) + SETTLING_TIME


def find_longest_interval(sequence: Sequence[ExposureSummary]) -> timedelta:
    """Return the longest time between the starts of two successive exposures."""
    starts = filter(None, (summary.metadata.begin for summary in sequence))
    return max((later - earlier for earlier, later in pairwise(starts)), default=timedelta(0))


def get_exposure_time(summary: ExposureSummary) -> timedelta:
    """Return the exposure time; zero if it is unknown."""
    return timedelta(seconds=summary.metadata.exposure_time_s or 0.0)
