"""Find the empty margin of an image that another program has shifted or rotated, to align it with others."""

from itertools import product

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.mask import NO_DATA, NOT_FOR_STATISTICS, SAT
from payloads.plugin import Frame
from rapid.definitions.exposure.processed_files import count_processing_indications

MAX_MARGIN_FRACTION, MAX_HOLE_FRACTION = 0.4, 0.02
"""Maximum fractions of the image that are empty outside and inside the outline of an aligned image."""


def _find_fill_value(image: NDArray[np.float32]) -> float:
    """Return the value of a margin: 0, unless a pedestal was added to it, which leaves a corner even and lowest."""
    for rows, columns in product((slice(3), slice(-3, None)), repeat=2):
        corner = image[rows, columns]
        if np.ptp(corner) == 0 and np.mean(image[::8, ::8] < corner[0, 0]) < MAX_HOLE_FRACTION:
            return float(corner[0, 0])
    return 0.0


def find_margin(
    image: NDArray[np.float32], mask: NDArray[np.int32], *, is_processed: bool, is_part: bool = False
) -> NDArray[np.bool_] | None:
    """Return the pixels that an alignment has left empty; None if there is no such margin.

    A shifted or rotated image fills a convex part of its frame. A failed readout leaves only whole rows or only whole
    columns empty, so such a margin counts only if the header says that the image was processed. If the image ``is_part``
    of a mosaic, it may hold most of the margin, and a slightly slanted piece of its edge.
    """
    no_data = NOT_FOR_STATISTICS & ~SAT
    corners = np.ix_((0, -1), (0, -1))
    fill = _find_fill_value(image)
    if not ((image[corners] == fill) | (mask[corners] & no_data != 0)).any():
        return None
    has_data = (image != fill) & (mask & no_data == 0)
    if has_data.mean() < 1.0 - MAX_MARGIN_FRACTION * (2 if is_part else 1):
        return None
    outlines, _ = cv2.findContours(has_data.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    is_inside = cv2.fillConvexPoly(np.zeros(image.shape, np.uint8), cv2.convexHull(np.concatenate(outlines)), (1,)) > 0
    # A readout can stop within a row, so one row or column is no margin.
    n_in_rows = np.count_nonzero(~is_inside[is_inside.any(axis=1)])
    n_in_columns, width = np.count_nonzero(~is_inside[:, is_inside.any(axis=0)]), is_inside.any(axis=0).sum()
    is_aligned = is_processed or (n_in_rows >= width and n_in_columns >= (1 if is_part else width))
    if not is_aligned or np.mean(is_inside & ~has_data) > MAX_HOLE_FRACTION:
        return None
    # The outline is accurate to a pixel, and so misses the tips of narrow wedges.
    is_well_inside = cv2.erode(is_inside.view(np.uint8), np.ones((3, 3), np.uint8), borderValue=(0,)) > 0
    return np.asarray(~has_data & ~is_well_inside)


def mask_margin(frame: Frame) -> None:
    """Mask the margin of an aligned image, fill it with the sky, and add ``margin_fraction``. A raw stays as it is."""
    if frame.image is None or frame.mask is None or frame.detector.amps[0].has_overscan:
        return
    is_processed = count_processing_indications(frame.header, "") > 0
    margin = find_margin(frame.image, frame.mask, is_processed=is_processed, is_part=len(frame.camera.detectors) > 1)
    if margin is None or not margin.any():
        return
    # Interpolation has mixed the outermost pixels with the margin.
    margin = cv2.dilate(margin.view(np.uint8), np.ones((5, 5), np.uint8)) > 0
    frame.image[margin] = level = np.nanmedian(frame.image[::4, ::4][~margin[::4, ::4]])
    frame.mask[margin] |= NO_DATA
    frame.blocks, frame.metrics["margin_fraction"] = None, float(margin.mean())
    for amp_metrics in frame.amps.values():
        amp_metrics.pop("partly_dead", None)
        if margin.mean() > MAX_MARGIN_FRACTION:  # The amplifier's median is that of the margin.
            amp_metrics[f"image_median_{frame.unit.lower()}"] = float(level)
