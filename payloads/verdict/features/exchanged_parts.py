"""Recognise from its stars that two parts of an image have changed places in the transfer from the camera."""

from collections.abc import Iterable, Sequence
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.neighbours import NeighbourSearch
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
        earlier = next((row for row in reference.rows if row.detector == detector.id), None)
        if earlier is None or not _have_parts_changed_places(
            _read_stars(rows[0]), _read_stars(earlier), width=detector.width, height=detector.height
        ):
            break
        n_agreeing += 1
    return n_agreeing == 2


def _read_stars(row: DetectorLike) -> NDArray[np.complex128]:
    x, y, mag = (np.array(row.areas.get(name, ()), dtype=np.float64) for name in ("star_x", "star_y", "star_core_mag"))
    stars = (x + 1j * y)[np.argsort(mag)]
    return stars[np.isfinite(stars)]


def _have_parts_changed_places(
    stars: NDArray[np.complex128], reference: NDArray[np.complex128], *, width: int, height: int
) -> bool:
    """Return whether two groups of stars have shifts that differ by exactly the width or the height of the detector.

    No motion of the telescope does that. Positions are x + 1j * y [px], brightest first.
    """
    shifts = (stars[:N_STARS, None] - reference[:N_STARS]).ravel()
    if len(shifts) < (2 * MIN_STARS_PER_PART) ** 2:
        return False
    points = np.column_stack((shifts.real, shifts.imag))
    votes = NeighbourSearch(points, TOLERANCE_PX).count(points)
    most_voted = shifts[votes.argmax()]
    main_shift = shifts[np.abs(shifts - most_voted) < TOLERANCE_PX].mean()
    # The smaller part may have only faint stars, so all are moved back. Few of them land on the detector.
    moved = stars - (main_shift + np.array([[width], [-width], [1j * height], [-1j * height]]))
    is_inside = (np.abs(moved.real - width / 2) < width / 2 + TOLERANCE_PX) & (
        np.abs(moved.imag - height / 2) < height / 2 + TOLERANCE_PX
    )
    n_pairs = max(
        np.count_nonzero(np.abs(positions[inside, None] - reference) < TOLERANCE_PX)
        for positions, inside in zip(moved, is_inside, strict=True)
    )
    chance = len(stars) * len(reference) * np.pi * TOLERANCE_PX**2 / (2 * width * height)
    return bool(votes.max() >= MIN_STARS_PER_PART and n_pairs >= MIN_STARS_PER_PART + 4.0 * chance)
