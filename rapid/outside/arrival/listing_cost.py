"""Estimate how long listing the raws takes, so that the pauses between listings can grow with the number of files."""

from collections import deque

N_RECENT_LISTINGS = 4
"""Number of consecutive listings that must be slow before the pauses grow."""


class ListingDurationEstimator:
    """Estimates the usual duration of a listing as the minimum of the last few.

    The pause between listings is a multiple of this estimate. Using the minimum ensures that one listing that waited for
    a stalled server does not delay the next one for hours.
    """

    def __init__(self) -> None:
        self._recent_durations_s = deque([0.0], maxlen=N_RECENT_LISTINGS)

    def record_and_estimate_s(self, *, duration_s: float) -> float:
        """Record a listing that took ``duration_s``, and return the minimum duration of the recent ones.

        Examples
        --------
        >>> cost = ListingDurationEstimator()
        >>> [cost.record_and_estimate_s(duration_s=seconds) for seconds in (600.0, 3.0, 2.0, 3.0, 600.0)]
        [0.0, 0.0, 0.0, 2.0, 2.0]
        """
        self._recent_durations_s.append(duration_s)
        return min(self._recent_durations_s)
