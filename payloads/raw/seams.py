"""Recognise a raw whose two parts have changed places in the transfer from the camera.

The opposite edges of an image differ more than any two adjacent rows. After an exchange, those edges meet in a *seam*
within the image, and its first row continues its last. A shadow, a bias jump or a band has a second step, or differing
edges. The counts are searched before any calib is applied, because a calib would add the steps of its own edges.
"""

from typing import Any

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from payloads.isr.sorting import average_ranks
from payloads.measured import Metric
from payloads.raw.segments import SegmentReader, UndecodedSegments
from rapid.base.runtime.mappings import drop_none
from rapid.definitions.camera.models import Detector
from rapid.image_files.fits_header import scan

N_SEGMENTS, N_SEGMENT_SAMPLES = 5, 128
"""Number of segments of a row, most of which a seam must cross, and the maximum number of pixels sampled in each."""
SHARP_ROWS, LASTING_ROWS = 7, 41
"""Numbers of rows on each side over which a step is measured. It must be sharp, and it must last, unlike a streak."""
MIN_SEAM_RATIO = 2.5
"""Minimum height of a seam relative to every other step. Intact real frames reach 1.5 to 2."""
PREVIEW_BINNING, MIN_PREVIEW_RATIO = 4, 1.5
"""An image is searched only if its binned copy has a step of this relative height."""
PREVIEW_SIDES_PX = (400, 2100)
"""The smallest side of an image that is worth that copy, and the largest of one whose pixels are all binned."""


def _find_medians(values: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the medians along the middle one of three axes, whose length is odd."""
    return average_ranks(values, values.shape[1] // 2, values.shape[1] // 2 + 1)[0]


def _measure_steps(levels: NDArray[np.float32], n_rows: int) -> NDArray[np.float32]:
    """Return the step before each row. The first row is compared with the last."""
    padded = np.concatenate((levels, levels[:, : n_rows - 1]), axis=1)
    windows = sliding_window_view(padded, levels.shape[1], axis=1)
    after = _find_medians(windows)
    steps = after - np.roll(after, n_rows, axis=1)
    return np.asarray(_find_medians(np.abs(steps)[None])[0])


def _copy_columns(counts: NDArray[Any], columns: NDArray[np.intp]) -> NDArray[Any]:
    """Return some columns as contiguous rows: of int16 if the counts have 16 bits, and otherwise of float32."""
    dtype = np.int16 if counts.dtype.str[1:] == "i2" else np.float32
    if abs(counts.strides[0]) < abs(counts.strides[1]):  # a transposed image
        return np.ascontiguousarray(counts.T[columns], dtype)
    sampled = counts.take(columns, axis=1) if counts.flags.c_contiguous else counts[:, columns]
    return cv2.transpose(np.ascontiguousarray(sampled, dtype))


def find_seam(counts: NDArray[Any], *, binning: int = 1, min_ratio: float = MIN_SEAM_RATIO) -> int | None:
    """Return the row at which an image really begins, to within a few rows; None if it shows no seam."""
    n_sharp, n_lasting = (n_rows // binning | 1 for n_rows in (SHARP_ROWS, LASTING_ROWS))
    n_samples = min(counts.shape[1] // N_SEGMENTS, N_SEGMENT_SAMPLES)
    if n_samples < 4 or len(counts) < 4 * n_lasting:
        return None
    columns = np.linspace(0, counts.shape[1] - 1, N_SEGMENTS * n_samples).astype(np.intp)
    samples = _copy_columns(counts, columns).reshape(N_SEGMENTS, n_samples, len(counts))
    levels, varies = average_ranks(samples, n_samples // 4, n_samples - n_samples // 4)
    rows = np.flatnonzero(varies.any(axis=0))  # Empty rows have no level.
    if len(rows) < 4 * n_lasting:
        return None
    levels = np.where(np.isfinite(levels), levels, np.float32(0)).take(rows, axis=1)
    steps = np.minimum(_measure_steps(levels, n_sharp), _measure_steps(levels, n_lasting))
    index = int(np.argmax(steps))
    others = np.roll(steps, -index)[n_lasting // 2 : -(n_lasting // 2)]
    is_inside = n_lasting < index < len(rows) - n_lasting
    return int(rows[index]) if is_inside and steps[index] > min_ratio * others.max() else None


def _bin_sampled_columns(counts: NDArray[Any]) -> NDArray[Any]:
    """Return a sample of the columns, with the rows binned."""
    columns = np.linspace(0, counts.shape[1] - 1, N_SEGMENTS * N_SEGMENT_SAMPLES).astype(np.intp)
    size = (len(counts) // PREVIEW_BINNING, len(columns))
    return cv2.resize(_copy_columns(counts, columns), size, interpolation=cv2.INTER_AREA).T


def may_have_seam(counts: NDArray[Any]) -> bool:
    """Return False if a binned copy of an image shows that it has no seam in either direction."""
    if min(counts.shape) < PREVIEW_SIDES_PX[0]:
        return True
    height, width = (side // PREVIEW_BINNING for side in counts.shape)
    whole_blocks = counts[: height * PREVIEW_BINNING, : width * PREVIEW_BINNING]
    if max(counts.shape) <= PREVIEW_SIDES_PX[1]:
        preview = cv2.resize(whole_blocks.astype(np.float32), (width, height), interpolation=cv2.INTER_AREA)
        previews = preview, preview.T
    else:
        previews = _bin_sampled_columns(whole_blocks), _bin_sampled_columns(whole_blocks.T)
    return any(find_seam(image, binning=PREVIEW_BINNING, min_ratio=MIN_PREVIEW_RATIO) for image in previews)


def measure_seams(raw: bytes, detector: Detector) -> dict[str, Metric]:
    """Return the metrics of the seams in the raw of a detector with one amplifier; usually there is none."""
    segments = UndecodedSegments(scan(raw), detector)
    stored = segments.view(0)  # its offset does not change any step
    pixels = SegmentReader().read_all(segments).pixels[0] if stored is None else stored.values
    counts = pixels[segments.amps[0].data.slices]
    if not may_have_seam(counts):
        return {}
    seams = {"seam_row_px": find_seam(counts), "seam_column_px": find_seam(counts.T)}
    return drop_none(seams)
