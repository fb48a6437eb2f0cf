"""Find the rows of a log that describe exposures which are already stored under other ids.

A log has no ids, and its times differ from those in the headers: they are rounded, or are those of the exposure's end.
"""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from typing import NamedTuple

ROUNDING_S = 1.0
"""Difference by which two records of the same time may differ."""
JITTER_S, MAX_DELAY_S = 3.0, 60.0
"""Scatter of the delay with which a program logs an exposure, and the longest delay after the exposure's end."""


class Interval(NamedTuple):
    """The start and the length of an exposure [s]. Its true start may be later by ``slack_s``, if the time was cut."""

    begin_s: float
    length_s: float
    slack_s: float = 0.0


def find_known(rows: Mapping[int, Interval], stored: Sequence[Interval]) -> set[int]:
    """Return the keys of the rows that are stored exposures.

    A camera takes one exposure at a time, so a row is a stored exposure if the two overlap. It also is if the whole log
    repeats the stored series with a constant delay, unless it begins with a later stored exposure and so continues them.

    Examples
    --------
    >>> stored = [Interval(0, 30), Interval(40, 30)]
    >>> find_known({1: Interval(43, 30), 2: Interval(83, 30)}, stored)
    {1}
    >>> find_known({1: Interval(33, 30), 2: Interval(73, 30)}, stored)
    {1, 2}
    """
    if not (rows and stored):
        return set()
    stored = sorted(stored)
    starts_s, known = [one.begin_s for one in stored], set()
    for key, row in rows.items():
        # Only the last exposure that starts before the row's end can overlap it, because they do not overlap each other.
        index = bisect_left(starts_s, row.begin_s + row.slack_s + max(row.length_s - ROUNDING_S, ROUNDING_S)) - 1
        if index >= 0 and row.begin_s < starts_s[index] + max(stored[index].length_s - ROUNDING_S, ROUNDING_S):
            known.add(key)
    row_starts_s = sorted(row.begin_s for row in rows.values())
    delay_s, max_delay_s = row_starts_s[0] - starts_s[0], stored[0].length_s + MAX_DELAY_S
    continues = any(abs(row_starts_s[0] - start_s) <= JITTER_S for start_s in starts_s[1:])
    if not continues and len(rows) == len(stored) > 1 and abs(delay_s) <= max_delay_s and (known or len(rows) > 3):
        delays_s = [row_s - start_s for row_s, start_s in zip(row_starts_s, starts_s, strict=True)]
        return set(rows) if max(delays_s) - min(delays_s) <= JITTER_S else known
    return known
