"""Compare the starts of raws. Everything that asks whether two raws are of one take asks here."""

from collections.abc import Mapping
from datetime import datetime

SAME_START_S = 1.0
"""Difference below which two starts are the same [s]. Some programs cut or round the fraction in a copy."""


def match_start(
    start: datetime | None, others: Mapping[int, datetime | None], tolerance_s: float = SAME_START_S
) -> int | None:
    """Return the key of the nearest other start, the highest of equals; None if none is within the tolerance.

    An unknown start matches nothing.
    """
    gaps_s = {key: abs(other - start).total_seconds() for key, other in others.items() if start and other}
    near = [key for key, gap_s in gaps_s.items() if gap_s < tolerance_s]
    return max(near, key=lambda key: (-gaps_s[key], key), default=None)


def is_same_start(start: datetime | None, other: datetime | None) -> bool:
    """Return whether two starts are known and the same."""
    return match_start(start, {0: other}) is not None
