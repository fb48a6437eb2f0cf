"""Recognise a telescope that moved far while the shutter was open: every star is a long trail, or there twice.

Such sources have no measurable star shapes, so the numbers of a normal image do not show the reason.
"""

import numpy as np

from payloads.measured import Metric
from payloads.quality.sky import Sources
from payloads.quantiles import median, medians

N_BRIGHT = 100
"""Brightest sources that are compared."""
MIN_SOURCES = 8
MIN_APART_ARCSEC, MAX_APART_ARCSEC = 1.2, 30.0
"""Distances of the two images of a star that are searched. Nearer ones look like a long star."""
WIDTHS_APART = 1.3
"""Least distance relative to the length of the sources."""
SAME_ARCSEC = 0.6
"""Size of the cells in which pairs of sources vote for a move, two at a time along each axis."""


def find_moves(sources: Sources, *, scale_arcsec: float) -> dict[str, Metric]:
    """Return how long the sources are, and how many have a companion at the same distance and direction.

    Returns
    -------
    metrics
        ``source_length_arcsec`` and ``source_axis_ratio``: medians of the full length, as of an evenly lit line, and of its
        ratio to the width. ``double_part``: part of the bright sources with the same companion; ``double_distance_arcsec``.
        None with too few sources, the distance also without any pair.
    """
    names = ("source_length_arcsec", "source_axis_ratio", "double_part", "double_distance_arcsec")
    moves: dict[str, Metric] = dict.fromkeys(names)
    n = min(len(sources), N_BRIGHT)
    if n < MIN_SOURCES:
        return moves
    major, width = sources.major_px[:n], np.maximum(sources.sigma_px[:n], 0.3)
    length_arcsec = median(major) * scale_arcsec * 12.0**0.5
    moves["source_length_arcsec"] = length_arcsec
    moves["source_axis_ratio"] = median((major / width) ** 2)
    # The fainter of two images may be below the brightest sources, so companions are sought among twice as many.
    x, y = sources.x[: 2 * n] * scale_arcsec, sources.y[: 2 * n] * scale_arcsec
    apart2 = (x[:n, None] - x) ** 2 + (y[:n, None] - y) ** 2
    # Wide and uneven images of single stars fall into pieces.
    least = max(MIN_APART_ARCSEC, WIDTHS_APART * length_arcsec)
    is_pair = (apart2 > least**2) & (apart2 < MAX_APART_ARCSEC**2) & (np.arange(n)[:, None] < np.arange(len(x)))
    first, second = np.nonzero(is_pair)
    shifts = np.column_stack((x[second] - x[first], y[second] - y[first]))
    # In both directions, because of two equal images either may come first.
    side = 2 * round(MAX_APART_ARCSEC / SAME_ARCSEC) + 1
    shifts = np.concatenate((shifts, -shifts))
    cells = np.rint(shifts / SAME_ARCSEC).astype(np.int64) + side // 2
    votes = np.bincount(cells @ (side, 1), minlength=side * side).reshape(side, side)
    votes = votes[:-1] + votes[1:]
    votes = votes[:, :-1] + votes[:, 1:]
    place = np.unravel_index(int(np.argmax(votes)), votes.shape)
    usual = float(votes.mean())
    moves["double_part"] = float(min(2.0 * max(float(votes[place]) - usual, 0.0) / n, 1.0))
    # The cells give the move only to their own size; the pairs that voted for it give it exactly.
    voters = shifts[((cells >= place) & (cells <= np.add(place, 1))).all(axis=1)]
    if len(voters):
        moves["double_distance_arcsec"] = float(np.hypot(*medians(voters.T)))
    return moves
