"""Decide when a calibration sequence of unknown length is over. Pure functions."""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from itertools import pairwise
from statistics import median_low

from rapid.definitions.exposure.times import as_utc
from rapid.stores.results.models import ExposureSummary

SETTLING_TIME = timedelta(seconds=8)
"""Time after the last result of a sequence during which further results are awaited."""

PACE_MARGIN = 1.5
"""Factor by which the next interval of a sequence may exceed the longest so far."""

MIN_BREAK, MIN_BREAK_RATIO = timedelta(seconds=60), 5
"""An interval that is this long, and this many times the usual one, is an observer's break. It says nothing of the pace."""


def find_end_time(
    sequence: Sequence[ExposureSummary], *, is_followed: bool, now: datetime, pause: timedelta = timedelta(0)
) -> datetime:
    """Return the time from which no further exposure of a sequence is expected [UTC].

    Parameters
    ----------
    is_followed
        Whether a later exposure shows that it is over.
    pause
        Time by which its next exposure may come later than its pace suggests.
    """
    summary_times = [as_utc(summary.gathered_at or now) for summary in sequence]
    last_summary_at = max(summary_times)
    if is_followed:
        return last_summary_at + SETTLING_TIME

    starts = [as_utc(begin) for summary in sequence if (begin := summary.metadata.begin)] or summary_times
    pace = max(_measure_pace(starts), get_exposure_time(sequence[-1]))

    # By the camera's clock, the next exposure of archival raws is long overdue.
    delivered_at = min(last_summary_at, starts[-1] + pace)
    due_by_clock = delivered_at + PACE_MARGIN * pace + pause

    # That clock may be wrong, or the files may come late. Then their arrival shows that the sequence is live.
    arrival_pace = _measure_pace(summary_times)
    due_by_arrival = last_summary_at + PACE_MARGIN * min(pace, arrival_pace)
    return max(due_by_clock, due_by_arrival) + SETTLING_TIME


def _measure_pace(times: Iterable[datetime]) -> timedelta:
    """Return the longest interval between successive times, apart from any breaks."""
    intervals = [later - earlier for earlier, later in pairwise(sorted(times))]
    if not intervals:
        return timedelta(0)
    limit = max(MIN_BREAK, MIN_BREAK_RATIO * median_low(intervals))
    return max(interval for interval in intervals if interval <= limit)


def get_exposure_time(summary: ExposureSummary) -> timedelta:
    """Return the exposure time; zero if it is unknown."""
    return timedelta(seconds=summary.metadata.exposure_time_s or 0.0)
