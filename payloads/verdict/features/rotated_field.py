"""Match two lists of stars that differ by any rotation and shift.

The field of an alt-azimuth telescope without a derotator turns during the night, and a camera that was taken off is
rarely put back at the same angle. Neither shows in the header. Distances between stars stay the same, so every pair of
bright stars is tried against the equally long pairs of the other list.
"""

import numpy as np
from numpy.typing import NDArray

Positions = NDArray[np.complex128]

N_VOTERS = 18
"""Number of brightest stars of each list that propose and confirm a rotation. Some may be saturated in the other list."""
MIN_AGREEING, MIN_AGREEING_FRACTION = 6, 0.38
"""Number and fraction of these stars that must coincide. Two always do, and chance rarely adds more than one."""
MIN_PAIR_LENGTH = 20.0
"""Minimum distance between the stars of a proposing pair, in units of the tolerance. A shorter one gives a poor angle."""


def align_rotated(stars: Positions, reference: Positions, others: Positions, *, tolerance: float) -> Positions | None:
    """Return positions after the rotation and shift that move ``reference`` onto ``stars``; None if there is none.

    Parameters
    ----------
    stars, reference
        Positions as x + 1j * y, brightest first.
    others
        The positions to transform, in the system of ``reference``.
    tolerance
        Maximum distance between the two positions of one star.

    Examples
    --------
    >>> reference = np.array([0, 90, 40j, 70 + 80j, -60 + 10j, 25 - 75j])
    >>> aligned = align_rotated(reference * 1j + 5, reference, np.array([10 + 0j]), tolerance=1.0)
    >>> complex(aligned[0].round(6))
    (5+10j)
    """
    stars, reference = stars[:N_VOTERS], reference[:N_VOTERS]
    if min(len(stars), len(reference)) < MIN_AGREEING:
        return None
    spans, reference_spans = stars - stars[:, None], np.triu(reference - reference[:, None])
    has_same_length = np.abs(np.abs(spans)[:, :, None, None] - np.abs(reference_spans)) <= tolerance
    first, second, reference_first, reference_second = np.nonzero(
        has_same_length & (np.abs(reference_spans) >= MIN_PAIR_LENGTH * tolerance)
    )
    if not len(first):
        return None
    rotations = np.exp(1j * np.angle(spans[first, second] / reference_spans[reference_first, reference_second]))
    moved = stars[first, None] + rotations[:, None] * (reference - reference[reference_first, None])
    coincides = np.abs(moved[:, :, None] - stars) <= tolerance
    n_agreeing = coincides.any(axis=2).sum(axis=1)
    if n_agreeing.max() < max(MIN_AGREEING, MIN_AGREEING_FRACTION * min(len(stars), len(reference))):
        return None
    reference_indices, indices = np.nonzero(coincides[np.argmax(n_agreeing)])
    centre, reference_centre = stars[indices].mean(), reference[reference_indices].mean()
    angle = np.angle(np.vdot(reference[reference_indices] - reference_centre, stars[indices] - centre))
    return np.asarray(centre + np.exp(1j * angle) * (others - reference_centre))
