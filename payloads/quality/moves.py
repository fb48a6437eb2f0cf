"""Detect a telescope that moved far during the exposure, so that every star is a long trail or a double image.

Such sources have no measurable PSF shape, so the usual metrics do not show the cause.
"""

import math

import numpy as np

from payloads.measured import Metric
from payloads.quality.morphology import Morphology
from payloads.quality.sky import Sources
from payloads.quantiles import median, medians

N_BRIGHT = 100
"""Number of brightest sources that are compared."""
MIN_SOURCES = 8
MIN_SEPARATION_ARCSEC, MAX_SEPARATION_ARCSEC = 1.2, 30.0
"""Range of separations searched for double images. Closer images look like one elongated star."""
MIN_SEPARATION_RATIO = 1.3
"""Minimum separation relative to the length of the sources."""
VOTE_CELL_ARCSEC = 0.6
"""Size of the cells in which pairs of sources vote for a move, two at a time along each axis."""
MIN_VOTE_CELL_PX = 0.5
"""Minimum size of those cells. With larger pixels, the cells and the searched distance grow in proportion."""
CHANCE_SIGMA, CHANCE_VOTES = 5.0, 2.0
"""Votes above the mean that the best cell gets by chance: in standard deviations, and as a constant."""


def find_moves(sources: Sources, *, scale_arcsec: float, morphology: Morphology | None = None) -> dict[str, Metric]:
    """Return how long the sources are, and how many have a companion at the same distance and direction.

    Parameters
    ----------
    morphology
        If the sources are trails, their length replaces that of the detected pieces. Pieces of rings and trails are not
        doubles.

    Returns
    -------
    metrics
        ``source_length_arcsec`` and ``source_axis_ratio``: medians of the full length, as of an evenly lit line, and of its
        ratio to the width. ``double_part``: fraction of the bright sources with the same companion; ``double_distance_arcsec``.
        None with too few sources, the distance also without doubles.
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
    if morphology is not None and (morphology.is_trailed or morphology.is_defocused):
        trails = morphology.trails
        if trails.length_px and trails.width_px:
            moves["source_length_arcsec"] = trails.length_px * scale_arcsec
            moves["source_axis_ratio"] = math.hypot(trails.length_px / trails.width_px / math.sqrt(12.0), 1.0)
        return moves | {"double_part": 0.0}
    cell_arcsec = max(VOTE_CELL_ARCSEC, MIN_VOTE_CELL_PX * scale_arcsec)
    max_separation_arcsec = MAX_SEPARATION_ARCSEC * cell_arcsec / VOTE_CELL_ARCSEC
    # The fainter of two images may be below the brightest sources, so companions are sought among twice as many.
    x, y = sources.x[: 2 * n] * scale_arcsec, sources.y[: 2 * n] * scale_arcsec
    separation2 = (x[:n, None] - x) ** 2 + (y[:n, None] - y) ** 2
    # Wide and uneven images of single stars fall into pieces.
    min_separation = max(MIN_SEPARATION_ARCSEC, MIN_SEPARATION_RATIO * length_arcsec)
    is_pair = (
        (separation2 > min_separation**2)
        & (separation2 < max_separation_arcsec**2)
        & (np.arange(n)[:, None] < np.arange(len(x)))
    )
    first, second = np.nonzero(is_pair)
    shifts = np.column_stack((x[second] - x[first], y[second] - y[first]))
    # In both directions, because of two equal images either may come first.
    side = 2 * round(MAX_SEPARATION_ARCSEC / VOTE_CELL_ARCSEC) + 1
    shifts = np.concatenate((shifts, -shifts))
    cells = np.rint(shifts / cell_arcsec).astype(np.int64) + side // 2
    votes = np.bincount(cells @ (side, 1), minlength=side * side).reshape(side, side)
    votes = votes[:-1] + votes[1:]
    votes = votes[:, :-1] + votes[:, 1:]
    peak = np.unravel_index(int(np.argmax(votes)), votes.shape)
    mean_votes = float(votes.mean())
    # In a cluster, close pairs are more frequent than distant ones, so chance is judged from the cells nearby.
    nearby = float(votes[tuple(slice(max(int(index) - 8, 0), int(index) + 9) for index in peak)].mean())
    is_chance = votes[peak] <= nearby + CHANCE_SIGMA * math.sqrt(nearby) + CHANCE_VOTES
    moves["double_part"] = 0.0 if is_chance else min(2.0 * (float(votes[peak]) - mean_votes) / n, 1.0)
    # The cells give the move only to their own size; the pairs that voted for it give it exactly.
    voters = shifts[((cells >= peak) & (cells <= np.add(peak, 1))).all(axis=1)]
    if len(voters) and not is_chance:
        moves["double_distance_arcsec"] = float(np.hypot(*medians(voters.T)))
    return moves
