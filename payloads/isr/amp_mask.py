"""Mask amps without signal and fully saturated amps, whose pixels would otherwise count as sky."""

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.isr.assemble import bin_image
from payloads.isr.inputs import BAD_COUNT_INDEX, SAT_COUNT_INDEX, AmpLayout, IsrPlanes
from payloads.isr.steps import NO_DATA_VARIANCE
from payloads.mask import BAD, INTRP, SAT

ADC_MAXIMA = tuple(2**bits - 1 for bits in (12, 14, 15, 16, 18, 20))
"""Maximum counts of common analogue-to-digital converters [ADU]."""

MIN_UNLIT_FRACTION = 0.02
"""Minimum unlit fraction of an amplifier that indicates a readout fault rather than a few bad columns."""
MIN_RECTANGULAR_FRACTION = 0.9
"""Minimum fraction of a row, a column or a box that must be unlit, and of the unlit pixels that must lie in those."""


def find_saturated_amps(planes: IsrPlanes, layout: AmpLayout) -> NDArray[np.bool_]:
    """Return, for each amplifier, whether it is fully saturated.

    Either all its pixels are flagged as saturated, or its overscan is at the converter's maximum too. In that case the
    image is zero after the overscan is subtracted. Such an overscan is recognised by that count and its lack of noise.
    """
    imaging_box = layout.data
    levels = planes.serial_levels[:, imaging_box.y0 : imaging_box.y1]
    first_row_level = levels[:, 0]
    is_at_maximum = (
        np.isin(first_row_level, ADC_MAXIMA)
        & (levels == first_row_level[:, None]).all(axis=1)
        & (planes.overscan_noise == 0.0)
    )
    return np.asarray(
        is_at_maximum | (planes.flag_counts[:, SAT_COUNT_INDEX] == imaging_box.width * imaging_box.height)
    )


def mask_amp(planes: IsrPlanes, layout: AmpLayout, amp: int, *, value: float | None, plane: int = BAD) -> None:
    """Mask a whole amplifier, in place.

    Parameters
    ----------
    amp
        Index of the amplifier in the layout.
    value
        New value of its pixels; None leaves them unchanged.
    plane
        The mask plane to set: BAD or SAT.
    """
    x0, y0 = (int(start) for start in layout.placements[amp, :2])
    x1, y1 = x0 + layout.data.width, y0 + layout.data.height
    planes.flag_counts[amp, SAT_COUNT_INDEX if plane == SAT else BAD_COUNT_INDEX] = (
        layout.data.width * layout.data.height
    )
    planes.mask[y0:y1, x0:x1] |= plane
    if planes.block_means is not None:
        planes.block_means.flag_box(x0, y0, x1, y1)
    if value is None:
        return
    planes.mask[y0:y1, x0:x1] |= INTRP
    planes.image[y0:y1, x0:x1] = value
    planes.variance[y0:y1, x0:x1] = NO_DATA_VARIANCE
    # Update the 8x8-binned image where it overlaps the amplifier.
    rows, columns = slice(y0 // 8, -(-y1 // 8)), slice(x0 // 8, -(-x1 // 8))
    rebinned = bin_image(planes.image[8 * rows.start : 8 * rows.stop, 8 * columns.start : 8 * columns.stop], 8)
    planes.binned[rows, columns] = rebinned


def _follows_readout(is_unlit: NDArray[np.bool_]) -> bool:
    """Return whether a region consists of rows, columns and boxes. The dark sky around the moon, say, does not."""
    _, labels, boxes, _ = cv2.connectedComponentsWithStats(is_unlit.astype(np.uint8))
    box_area = boxes[:, cv2.CC_STAT_WIDTH] * boxes[:, cv2.CC_STAT_HEIGHT]
    is_aligned = (boxes[:, cv2.CC_STAT_AREA] >= MIN_RECTANGULAR_FRACTION * box_area)[labels]
    for axis in (0, 1):
        is_aligned |= is_unlit.mean(axis=axis, keepdims=True) >= MIN_RECTANGULAR_FRACTION
    return bool(is_aligned[is_unlit].mean() >= MIN_RECTANGULAR_FRACTION)


def mask_unlit_region(
    planes: IsrPlanes, layout: AmpLayout, amp: int, *, min_level: float | None, fill_pixels: bool
) -> int:
    """Mask the unlit region of an amplifier in place, and return its number of pixels.

    A region that is small, or does not have the shape of a readout fault, is not masked.

    Parameters
    ----------
    min_level
        Pixels of the 8x8-binned image below this level count as unlit, in the unit of the image. With None, the level says
        nothing, and those without any noise count.
    fill_pixels
        Whether to replace the masked pixels by the median of the lit part.
    """
    x0, y0 = (int(start) for start in layout.placements[amp, :2])
    x1, y1 = x0 + layout.data.width, y0 + layout.data.height
    rows, columns = slice(-(-y0 // 8), y1 // 8), slice(-(-x0 // 8), x1 // 8)
    binned_amp = planes.binned[rows, columns]
    if min_level is None and binned_amp.size:
        is_unlit = cv2.morphologyEx(binned_amp, cv2.MORPH_GRADIENT, np.ones((3, 3))) == 0
        is_unlit = cv2.dilate(is_unlit.view(np.uint8), np.ones((3, 3))) > 0
    else:
        is_unlit = binned_amp < (min_level or 0.0)
    if np.count_nonzero(is_unlit) < max(MIN_UNLIT_FRACTION * is_unlit.size, 1) or not _follows_readout(is_unlit):
        return 0
    fill_value = float(np.median(binned_amp[~is_unlit])) if not is_unlit.all() else 0.0
    # Grow the region by one binned pixel on each side, because its true edge lies within that binned pixel.
    grown_unlit = cv2.dilate(is_unlit.astype(np.uint8), np.ones((3, 3), np.uint8))
    is_in_region = np.pad(
        np.repeat(np.repeat(grown_unlit.astype(bool), 8, axis=0), 8, axis=1),
        ((8 * rows.start - y0, y1 - 8 * rows.stop), (8 * columns.start - x0, x1 - 8 * columns.stop)),
        mode="edge",
    )
    planes.mask[y0:y1, x0:x1][is_in_region] |= BAD
    if planes.block_means is not None:
        planes.block_means.flag_box(x0, y0, x1, y1)
    n_unlit = int(np.count_nonzero(is_in_region))
    planes.flag_counts[amp, BAD_COUNT_INDEX] += n_unlit
    if fill_pixels:
        planes.mask[y0:y1, x0:x1][is_in_region] |= INTRP
        planes.image[y0:y1, x0:x1][is_in_region] = fill_value
        planes.variance[y0:y1, x0:x1][is_in_region] = NO_DATA_VARIANCE
        binned_amp[grown_unlit.astype(bool)] = fill_value
    return n_unlit
