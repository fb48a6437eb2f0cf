"""Find the rows of a log that describe exposures which are already stored under other ids.

A log's times differ from those in the headers: they are rounded, are those of the exposure's end, or are local times.
"""

import math
from bisect import bisect_left
from collections.abc import Mapping
from datetime import UTC, datetime
from itertools import pairwise
from typing import NamedTuple

ROUNDING_S = 1.0
"""Difference by which two records of the same time may differ."""
JITTER_S, MAX_DELAY_S = 3.0, 60.0
"""Scatter of the delay with which a program logs an exposure, and the longest delay after the exposure's end."""
MIN_REPEATED_FRACTION = 0.8
"""Fraction of the shorter series that the other one must repeat. A log may lack a few exposures, and so may the store."""
ZONES_H = (*range(-12, 15), -9.5, -3.5, -2.5, 3.5, 4.5, 5.5, 5.75, 6.5, 8.75, 9.5, 10.5, 12.75, 13.75)
"""The offsets of civil times from UTC."""


class ExposureSpan(NamedTuple):
    """The start and the length of an exposure [s]. The length is 0 if it is unknown."""

    begin_s: float
    length_s: float

    @classmethod
    def of(cls, begin: datetime, exposure_s: float | None) -> "ExposureSpan":
        """Return the interval of an exposure."""
        return cls(begin.replace(tzinfo=UTC).timestamp(), exposure_s or 0.0)


class KnownRows(NamedTuple):
    """The id of the stored exposure by the key of its row, and the hours by which the log's clock is ahead."""

    ids: dict[int, int]
    zone_h: float = 0.0


def find_known(
    rows: Mapping[int, ExposureSpan],
    stored: Mapping[int, ExposureSpan],
    *,
    slack_s: float = 0.0,
    may_be_local: bool = False,
) -> KnownRows:
    """Return the rows that are stored exposures. Their true starts may be later by ``slack_s``, if the times were cut.

    A camera takes one exposure at a time, so a row is a stored exposure if the two overlap. It also is if the log repeats
    the stored series with a constant delay, to which a time zone may add.

    Examples
    --------
    >>> stored = {7: ExposureSpan(0, 30), 8: ExposureSpan(40, 30)}
    >>> find_known({1: ExposureSpan(43, 30), 2: ExposureSpan(83, 30)}, stored).ids
    {1: 8}
    >>> find_known({1: ExposureSpan(7233, 30), 2: ExposureSpan(7273, 30)}, stored, may_be_local=True)
    KnownRows(ids={1: 7, 2: 8}, zone_h=2)
    """
    ids, overlapping = sorted(stored, key=stored.__getitem__), {}
    starts_s = [stored[exposure].begin_s for exposure in ids]
    for key, row in rows.items():
        # Only the last exposure that starts before the row's end can overlap it, because they do not overlap each other.
        index = bisect_left(starts_s, row.begin_s + slack_s + max(row.length_s - ROUNDING_S, ROUNDING_S)) - 1
        if index >= 0 and row.begin_s < starts_s[index] + max(stored[ids[index]].length_s - ROUNDING_S, ROUNDING_S):
            overlapping[key] = ids[index]
    lengths_s = {round(row.length_s) for row in rows.values()}
    alike = [exposure for exposure in ids if lengths_s == {0} or round(stored[exposure].length_s) in lengths_s]
    if not (rows and alike):
        return KnownRows(overlapping)
    series = _Series(rows, {exposure: stored[exposure] for exposure in alike}, slack_s)
    repeats = (series.find_repeated(zone_h) for zone_h in (ZONES_H if may_be_local else (0,)))
    best = max(repeats, key=lambda known: (len(known.ids), -abs(known.zone_h)))
    if len(best.ids) <= len(series.match(0.0)):
        return KnownRows(overlapping)
    return best if best.zone_h else KnownRows(overlapping | best.ids)


class _Series:
    """Compares the starts of rows with those of stored exposures, which are given in their order."""

    def __init__(self, rows: Mapping[int, ExposureSpan], stored: Mapping[int, ExposureSpan], slack_s: float) -> None:
        self._rows, self._ids, self._slack_s = rows, list(stored), slack_s
        self._starts_s = starts_s = [interval.begin_s for interval in stored.values()]
        self._step_s = min((second - first for first, second in pairwise(starts_s)), default=math.inf)
        # With a delay of a whole step, a log that continues the series would seem to repeat it.
        self._max_delay_s = min(
            max(interval.length_s for interval in stored.values()) + MAX_DELAY_S, self._step_s - JITTER_S
        )
        self._end_shifts_s = min(rows.values()).begin_s - starts_s[0], max(rows.values()).begin_s - starts_s[-1]

    def match(self, shift_s: float) -> dict[int, int]:
        """Return the exposures that start a given time before a row."""
        tolerance_s, matches = JITTER_S + self._slack_s, {}
        for key, row in self._rows.items():
            index = bisect_left(self._starts_s, row.begin_s - shift_s - tolerance_s)
            if index < len(self._ids) and self._starts_s[index] <= row.begin_s - shift_s + tolerance_s:
                matches[key] = self._ids[index]
        return matches

    def find_repeated(self, zone_h: float) -> KnownRows:
        """Return the rows that repeat the series in a time zone.

        Exposures at equal steps fit many shifts by chance. So the two must share an end, or fit no neighbouring shift.
        """
        zone_s, n_shorter = 3600.0 * zone_h, min(len(self._rows), len(self._ids))
        margin_s = max(self._max_delay_s * (n_shorter > 1 and not self._slack_s), JITTER_S) + self._slack_s * bool(
            zone_h
        )
        candidates = [self.match(shift_s) for shift_s in self._end_shifts_s if abs(shift_s - zone_s) <= margin_s]
        if len(exact := self.match(zone_s)) > 3 + 2 * len(self.match(zone_s + self._step_s)):
            candidates.append(exact)
        matches = max(candidates, key=len, default={})
        return KnownRows(matches if len(matches) >= MIN_REPEATED_FRACTION * n_shorter else {}, zone_h)
