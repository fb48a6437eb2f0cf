"""Fast instrument signature removal: measure the overscans, then correct all pixels in one pass.

The corrections are *fused*: one loop applies them all. `payloads.isr.readout` first copies the counts into position,
and `payloads.isr.kernels` implements the loop. Planes and buffers are reused for the next image. `payloads.isr.steps`
does the same in numpy.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.array_pool import ArrayPool
from payloads.calib_pixels import CalibPixels
from payloads.isr.calib_rows import make_calib_rows
from payloads.isr.inputs import AmpLayout, IsrInputs, IsrPlanes
from payloads.isr.kernel_arguments import Electronics, Outputs, PixelCalibs, RowGeometry, Splines
from payloads.isr.kernels import BIN_FACTOR, calibrate_rows, make_buffers
from payloads.isr.linearity import Linearity
from payloads.isr.overscan import (
    column_medians,
    correct_parallel_rows,
    make_decrosstalk_matrix,
    measure_serial_overscan,
)
from payloads.isr.readout import ReadoutPixels, parallel_shape, read_stack, serial_shape
from payloads.isr.sorting import sorting_network
from payloads.isr.steps import (
    GROW_SATURATED_PX,
    MAX_INTERPOLATED_PX,
    NO_DATA_VARIANCE,
    fill_long_runs,
    image_median,
    parallel_levels,
)
from payloads.isr.trails import fix_trailed_levels, measure_trail_excess
from payloads.mask import NO_DATA
from payloads.small_blocks import BLOCK_SIDE_PX, SmallBlocks
from payloads.vectors import N_LANES


def readonly(values: NDArray | CalibPixels | None, dtype: type, ndim: int) -> NDArray:  # type: ignore[type-arg]
    """Return values as a contiguous read-only array, empty for None, so that only one kernel signature is compiled."""
    if values is None:
        values = np.empty((0,) * ndim, dtype=dtype)
    view = np.ascontiguousarray(values, dtype=dtype).view(np.ndarray)[...]
    view.flags.writeable = False
    return view


class PlanePool(ArrayPool):
    """Planes and readout buffers that are reused once the previous image has released them."""

    def acquire(self, layout: AmpLayout, raw_height: int, raw_width: int) -> tuple[IsrPlanes, ReadoutPixels]:
        """Return planes for one image, and the read-out buffers for them."""
        shape = (layout.height, layout.width)
        n_amps = len(layout.names)
        image = self.array("image", shape, np.float32)
        block_grid_shape = shape[0] // BLOCK_SIDE_PX, shape[1] // BLOCK_SIDE_PX
        planes = IsrPlanes(
            image=image,
            mask=self.array("mask", shape, np.int32),
            variance=self.array("variance", shape, np.float32),
            binned=np.empty((shape[0] // BIN_FACTOR, shape[1] // BIN_FACTOR), dtype=np.float32),
            serial_levels=np.empty((n_amps, raw_height), dtype=np.float32),
            overscan_noise=np.empty(n_amps, dtype=np.float64),
            parallel_levels=np.empty((n_amps, layout.data.width), dtype=np.float32),
            flag_counts=np.empty((n_amps, 3), dtype=np.int64),
            block_means=SmallBlocks(
                image,
                self.array("means", block_grid_shape, np.float32),
                self.array("flagged blocks", block_grid_shape, np.uint8),
            ),
        )
        readout = ReadoutPixels(
            counts=planes.image.view(np.int32),
            serial=self.array("serial", serial_shape(layout, raw_height), np.int32),
            parallel=self.array("parallel", parallel_shape(layout), np.int32),
            row=self.array("row", (N_LANES, raw_width), np.int32),
            raw_height=raw_height,
        )
        return planes, readout


def calibrate_stack(stack: NDArray[np.int32], inputs: IsrInputs) -> IsrPlanes:
    """Remove the signature of one detector into new planes, as `payloads.isr.steps.run_steps` does.

    Parameters
    ----------
    stack : ndarray of shape (n_amps, raw_height, raw_width), int32, ADU
        The untrimmed segments of the raw, one for each amplifier.
    """
    planes, readout = PlanePool().acquire(inputs.layout, *stack.shape[1:])
    read_stack(stack, inputs.layout, readout)
    run_kernels(readout, inputs, planes)
    return planes


def _measure_parallel(readout: ReadoutPixels, inputs: IsrInputs, levels: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the parallel overscan level of every column."""
    layout, counts = inputs.layout, readout.counts
    imaging_box = layout.data
    y0, y1 = layout.parallel_rows or (0, 0)
    gain = readonly(inputs.gain, np.float32, 1)
    rows = np.empty(readout.parallel.shape, dtype=np.float32)
    decrosstalk = make_decrosstalk_matrix(inputs.crosstalk, inputs.quadratic_crosstalk)
    correct_parallel_rows(readout.parallel, np.ascontiguousarray(levels[:, y0:y1]), gain, decrosstalk, rows)

    def imaging_pixels(amp: int) -> NDArray[np.int32]:
        pixels, flip_y = counts[layout.region(amp)], layout.placements[amp, 3]
        return pixels[::-1] if flip_y else pixels

    last_row_slice = slice(imaging_box.height - min(GROW_SATURATED_PX, imaging_box.height), None)
    data_levels = levels[:, imaging_box.y0 : imaging_box.y1]
    last_rows = np.stack(
        [
            (imaging_pixels(amp)[last_row_slice] - data_levels[amp, last_row_slice, None]) * inputs.gain[amp]
            for amp in range(len(layout.names))
        ]
    )
    return parallel_levels(
        rows,
        last_rows,
        gain=inputs.gain,
        saturation=inputs.saturation * inputs.gain,
        image_median=lambda amp: image_median(imaging_pixels(amp), data_levels[amp], inputs.gain[amp]),
        medians=column_medians,
    )


def run_kernels(readout: ReadoutPixels, inputs: IsrInputs, planes: IsrPlanes) -> None:
    """Remove the signature of one detector.

    Parameters
    ----------
    readout
        The raw counts, which share their memory with the image plane of ``planes``.
    inputs
        Corrections to apply.
    planes
        Overwritten; C-contiguous.
    """
    measure_overscans(readout, inputs, planes)
    calibrate_readout(readout, inputs, planes)


def measure_overscans(readout: ReadoutPixels, inputs: IsrInputs, planes: IsrPlanes) -> None:
    """Do the first part of `run_kernels`: fill in the overscan levels and their noise. The imaging pixels stay as they are."""
    layout = inputs.layout
    imaging_box = layout.data
    if inputs.serial_overscan and layout.serial_columns is not None:
        network = sorting_network(readout.serial.shape[2])
        # Trailed charge is measured in readout order, so this must precede `measure_serial_overscan`, which sorts each row.
        trail_excess = measure_trail_excess(readout.serial, axis=2).reshape(len(planes.serial_levels), -1)[
            :, : readout.raw_height
        ]
        measure_serial_overscan(
            readout.serial, network, imaging_box.y0, imaging_box.y1, planes.serial_levels, planes.overscan_noise
        )
        fix_trailed_levels(planes.serial_levels, trail_excess)
    else:
        planes.serial_levels[...] = inputs.pedestal_adu
        planes.overscan_noise[...] = np.nan
    with_parallel = inputs.parallel_overscan and layout.parallel_rows is not None
    planes.parallel_levels[...] = _measure_parallel(readout, inputs, planes.serial_levels) if with_parallel else 0.0


def calibrate_readout(readout: ReadoutPixels, inputs: IsrInputs, planes: IsrPlanes) -> None:
    """Do the rest of `run_kernels`."""
    layout = inputs.layout
    imaging_box = layout.data
    with_parallel = inputs.parallel_overscan and layout.parallel_rows is not None
    planes.flag_counts[...] = 0
    if not layout.covers_image:
        planes.mask[...] = NO_DATA
        planes.variance[...] = NO_DATA_VARIANCE
        blank_gaps(planes.image, layout)
    geometry = RowGeometry(
        placements=readonly(layout.placements, np.int64, 2),
        amp_order=np.lexsort((layout.placements[:, 0], layout.placements[:, 1])),
        bands=layout.bands if layout.bands_are_disjoint and layout.covers_image else np.empty((0, 2), dtype=np.int64),
        amp_width=int(imaging_box.width),
        amp_height=int(imaging_box.height),
    )
    variance_per_unit = np.float32(1) / inputs.electrons_per_unit
    amp_parameters = (inputs.gain, variance_per_unit, inputs.noise_variance, inputs.saturation, inputs.suspect)
    electronics = Electronics(
        serial_levels=np.ascontiguousarray(planes.serial_levels[:, imaging_box.y0 : imaging_box.y1]),
        parallel_levels=readonly(planes.parallel_levels if with_parallel else None, np.float32, 2),
        amp_parameters=np.stack(amp_parameters, axis=1).astype(np.float32),
        adc_max=np.int32(inputs.adc_max),
        decrosstalk=make_decrosstalk_matrix(inputs.crosstalk, inputs.quadratic_crosstalk),
        is_float=readout.is_float,
    )
    buffers = make_buffers(
        geometry.placements, geometry.bands, electronics.decrosstalk, amp_width=geometry.amp_width, width=layout.width
    )
    splines, calibs, outputs = _make_splines(inputs.linearity), _make_pixel_calibs(inputs), _make_outputs(planes)
    n_runs = calibrate_rows(
        readout.counts, geometry, electronics, splines, calibs, outputs, buffers, inputs.interpolate
    )
    if n_runs:
        fill_long_runs(planes, outputs.runs[:n_runs])


def _make_splines(linearity: Linearity | None) -> Splines:
    return Splines(
        knots=readonly(linearity.knots if linearity else None, np.float32, 2),
        pieces=readonly(linearity.pieces if linearity else None, np.float32, 3),
        piece_lookup=readonly(linearity.piece_lookup if linearity else None, np.int32, 2),
        bins_per_unit=readonly(linearity.bins_per_unit if linearity else None, np.float32, 1),
    )


def _make_pixel_calibs(inputs: IsrInputs) -> PixelCalibs:
    layout, defect_bits = inputs.layout, inputs.defect_bits
    if defect_bits is None:
        defects = readonly(inputs.defects, np.uint8, 2)
        defect_bits = np.packbits(defects if defects.size else np.zeros((1, layout.width), dtype=np.uint8), axis=1)
    return PixelCalibs(
        bias=make_calib_rows(inputs.bias, neutral=0.0, row_width=layout.data.width),
        dark=make_calib_rows(inputs.dark, neutral=0.0, row_width=layout.data.width),
        dark_scale=np.float32(inputs.dark_scale),
        flat=make_calib_rows(inputs.flat, neutral=1.0, row_width=layout.data.width),
        defect_bits=readonly(defect_bits, np.uint8, 2),
        rows=readonly(np.arange(layout.height) if inputs.calib_rows is None else inputs.calib_rows, np.int64, 1),
    )


def _make_outputs(planes: IsrPlanes) -> Outputs:
    height, width = planes.image.shape
    if (blocks := planes.block_means) is not None:
        means, flagged = blocks.means, blocks.flagged
        means[...], flagged[...] = 0.0, 0
    else:
        shape = height // BLOCK_SIDE_PX, width // BLOCK_SIDE_PX
        means, flagged = np.zeros(shape, np.float32), np.zeros(shape, np.uint8)
    return Outputs(
        image=planes.image,
        mask=planes.mask,
        variance=planes.variance,
        binned=planes.binned,
        flag_counts=planes.flag_counts,
        # A row has at most this many runs of masked pixels that are too long to interpolate.
        runs=np.empty((height * (1 + width // MAX_INTERPOLATED_PX), 3), dtype=np.int64),
        block_means=means,
        flagged_blocks=flagged,
    )


def blank_gaps(image: NDArray[np.float32], layout: AmpLayout) -> None:
    """Set pixels without an amp to 0."""
    gap = np.ones(image.shape, dtype=np.bool_)
    for amp in range(len(layout.names)):
        gap[layout.region(amp)] = False
    image[gap] = 0.0
