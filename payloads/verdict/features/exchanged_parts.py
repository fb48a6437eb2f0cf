"""Recognise from its stars that two parts of an image have changed places in the transfer from the camera."""

from collections.abc import Iterable, Sequence
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from payloads.verdict.features.inputs import DetectorLike, ReferenceExposure
from rapid.definitions.camera.models import Camera

N_STARS, MIN_STARS_PER_PART, TOLERANCE_PX = 24, 3, 2.5
"""Number of brightest stars that give the main shift, how many stars each part must have, and their position error."""


def has_exchanged_parts(rows: Sequence[DetectorLike], references: Iterable[ReferenceExposure], camera: Camera) -> bool:
    """Return whether the image of a camera with one CCD has exchanged parts, according to two earlier exposures.

    One would not do, because the fault could be its own.
    """
    if len(rows) != 1:
        return False
    detector, n_agreeing = camera.by_id[rows[0].detector], 0
    for reference in islice(references, 2):
        earlier = [row for row in reference.rows if row.detector == detector.id]
        if not _have_parts_changed_places(
            _read_stars(rows), _read_stars(earlier), width=detector.width, height=detector.height
        ):
            break
        n_agreeing += 1
    return n_agreeing == 2


def _read_stars(rows: Sequence[DetectorLike]) -> NDArray[np.complex128]:
    x, y, mag = (
        np.array([value for row in rows for value in row.areas.get(name, ())], dtype=np.float64)
        for name in ("star_x", "star_y", "star_core_mag")
    )
    return np.asarray((x + 1j * y)[np.argsort(mag)])


def _have_parts_changed_places(
    stars: NDArray[np.complex128], reference: NDArray[np.complex128], *, width: int, height: int
) -> bool:
    """Return whether two groups of stars have shifts that differ by exactly the width or the height of the detector.

    No motion of the telescope does that. Positions are x + 1j * y [px], brightest first.
    """
    shifts = (stars[:N_STARS, None] - reference[:N_STARS]).ravel()
    if len(shifts) < (2 * MIN_STARS_PER_PART) ** 2:
        return False
    # Only neighbours in a list that is sorted by x can agree, which saves comparing all pairs.
    order = np.argsort(shifts.real)
    ordered, votes = shifts[order], np.zeros(len(shifts), dtype=np.intp)
    for gap in range(1, len(shifts)):
        differences = ordered[gap:] - ordered[:-gap]
        if not (differences.real < TOLERANCE_PX).any():
            break
        agrees = np.abs(differences) < TOLERANCE_PX
        votes[gap:] += agrees
        votes[:-gap] += agrees
    most_voted = shifts[order[votes == votes.max()].min()]
    main_shift = shifts[np.abs(shifts - most_voted) < TOLERANCE_PX].mean()
    other_shifts = main_shift + np.array([width, -width, 1j * height, -1j * height])
    # The smaller part may have only faint stars.
    all_shifts = (stars[:, None] - reference).ravel()
    n_pairs = (np.abs(all_shifts - other_shifts[:, None]) < TOLERANCE_PX).sum(axis=1).max()
    chance = len(all_shifts) * np.pi * TOLERANCE_PX**2 / (2 * width * height)
    n_agreeing = votes.max() + 1  # a shift agrees with itself too
    return bool(n_agreeing >= MIN_STARS_PER_PART and n_pairs >= MIN_STARS_PER_PART + 4.0 * chance)
