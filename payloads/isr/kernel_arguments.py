"""The arguments of `payloads.isr.kernels.calibrate_rows`, in groups whose fields are passed by name."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.isr.calib_rows import CalibRows


class RowGeometry(NamedTuple):
    """Where the rows of the amplifiers are in the image.

    Attributes
    ----------
    placements
        As in `payloads.isr.inputs.AmpLayout`.
    amp_order : ndarray of shape (n_amps,)
        The amps in their order along a row of the image, because continuous memory access is fast.
    bands : ndarray of shape (n_bands, 2)
        As in `AmpLayout`, if each band alone fills whole rows. Otherwise of shape (0, 2); the rows are then
        interpolated and binned at the end.
    amp_width, amp_height
        Size of an amp's imaging pixels.
    """

    placements: NDArray[np.int64]
    amp_order: NDArray[np.int64]
    bands: NDArray[np.int64]
    amp_width: int
    amp_height: int


class Electronics(NamedTuple):
    """The properties of the amplifiers. ``parallel_levels`` and ``decrosstalk`` of shape (0, 0) omit their step.

    Attributes
    ----------
    serial_levels : ndarray of shape (n_amps, amp_height), ADU
        Serial overscan levels of the imaging rows.
    parallel_levels : ndarray of shape (n_amps, amp_width)
        Parallel overscan level of every column.
    amp_parameters : ndarray of shape (n_amps, 5)
        For each amp: gain, variance per unit of signal, read noise variance, saturation level and suspect level.
    adc_max
        The largest count.
    decrosstalk : ndarray of shape (n_amps, n_amps or 2 n_amps)
        As from `payloads.isr.overscan.make_decrosstalk_matrix`.
    is_float
        Whether the counts are the bits of float32 values.
    """

    serial_levels: NDArray[np.float32]
    parallel_levels: NDArray[np.float32]
    amp_parameters: NDArray[np.float32]
    adc_max: np.int32
    decrosstalk: NDArray[np.float32]
    is_float: bool


class Splines(NamedTuple):
    """The fields of `payloads.isr.linearity.Linearity`. Empty arrays omit the correction."""

    knots: NDArray[np.float32]
    pieces: NDArray[np.float32]
    piece_lookup: NDArray[np.int32]
    bins_per_unit: NDArray[np.float32]


class PixelCalibs(NamedTuple):
    """The calibs that have a value for each pixel.

    Attributes
    ----------
    bias, dark, flat
        As from `payloads.isr.calib_rows.make_calib_rows`.
    dark_scale
        The factor of the dark.
    defect_bits : ndarray of shape (n, ceil(width / 8))
        The defects, packed along the rows as by `numpy.packbits`. A single row applies to all rows.
    rows : ndarray of shape (height,)
        Row of the calibs for each row of the image.
    """

    bias: CalibRows
    dark: CalibRows
    dark_scale: np.float32
    flat: CalibRows
    defect_bits: NDArray[np.uint8]
    rows: NDArray[np.int64]


class Outputs(NamedTuple):
    """The arrays that are filled.

    Attributes
    ----------
    image, mask, variance, binned, flag_counts
        As in `payloads.isr.inputs.IsrPlanes`.
    runs : ndarray of shape (n, 3)
        Runs of masked pixels that are too long to interpolate, left for `payloads.isr.steps.fill_long_runs`.
    block_means, flagged_blocks
        As in `payloads.small_blocks.SmallBlocks`. They must be zero on entry.
    """

    image: NDArray[np.float32]
    mask: NDArray[np.int32]
    variance: NDArray[np.float32]
    binned: NDArray[np.float32]
    flag_counts: NDArray[np.int64]
    runs: NDArray[np.int64]
    block_means: NDArray[np.float32]
    flagged_blocks: NDArray[np.uint8]
