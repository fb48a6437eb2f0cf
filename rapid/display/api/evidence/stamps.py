"""Choose nine stars across the field, and cut out their images (postage stamps)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.focal_plane.mosaic import orient_for_display
from payloads.quality.cutouts import cut_star
from rapid.definitions.camera.geometry import detector_to_focal_plane
from rapid.definitions.camera.models import Detector

N_CELLS_PER_SIDE = 3


@dataclass(frozen=True)
class FieldNinth:
    """One ninth of the field, and the CCD that is nearest to its centre."""

    row: int
    column: int
    detector: Detector
    x_mm: float
    y_mm: float
    half_width_mm: float
    half_height_mm: float


def divide_field(detectors: Sequence[Detector]) -> list[FieldNinth]:
    """Divide the rectangle around some CCDs into 3 x 3 cells, from the upper left."""
    centres = np.array([(detector.x_mm, detector.y_mm) for detector in detectors])
    half_sizes = np.array([detector.focal_plane_size_mm for detector in detectors]) / 2
    (left, bottom), (right, top) = (centres - half_sizes).min(axis=0), (centres + half_sizes).max(axis=0)
    width, height = (right - left) / N_CELLS_PER_SIDE, (top - bottom) / N_CELLS_PER_SIDE
    cells = []
    for row, column in product(range(N_CELLS_PER_SIDE), repeat=2):
        x_mm, y_mm = left + (column + 0.5) * width, top - (row + 0.5) * height
        nearest = detectors[int(np.hypot(*(centres - (x_mm, y_mm)).T).argmin())]
        cells.append(FieldNinth(row, column, nearest, x_mm, y_mm, width / 2, height / 2))
    return cells


def choose_star(stars: Mapping[str, Any], cell: FieldNinth, *, half_side_px: int) -> int | None:
    """Return the index of the star in a cell with the highest S/N whose stamp lies within the CCD.

    Stars that were used to measure the PSF are preferred.
    """
    if not stars.get("x"):
        return None
    x, y = np.array(stars["x"], dtype=float), np.array(stars["y"], dtype=float)
    x_mm, y_mm = detector_to_focal_plane(cell.detector, x, y)
    margin = half_side_px + 1
    is_usable = (np.abs(x_mm - cell.x_mm) <= cell.half_width_mm) & (np.abs(y_mm - cell.y_mm) <= cell.half_height_mm)
    is_usable &= (x > margin) & (x < cell.detector.width - margin) & (y > margin) & (y < cell.detector.height - margin)
    is_psf_star = is_usable & np.array(stars.get("is_psf_star", True), dtype=bool)
    candidates = np.flatnonzero(is_psf_star if is_psf_star.any() else is_usable)
    snr = np.nan_to_num(np.array(stars.get("snr", np.zeros(len(x))), dtype=float))
    return int(candidates[snr[candidates].argmax()]) if len(candidates) else None


def cut_stamp(image: NDArray[np.float32], detector: Detector, x: float, y: float, half_side_px: int) -> list[list[int]]:
    """Return a star as grey levels, oriented like the mosaic."""
    pixels: list[list[int]] = orient_for_display(cut_star(image, x, y, half_side_px), detector).tolist()
    return pixels
