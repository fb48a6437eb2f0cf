"""Decode a raw for one of the two engines of signature removal.

The fused kernels (`payloads.isr.fused`) take nearly all raws. The others are calibrated step by step (`payloads.isr.steps`).
With either, the counts can be sampled before the calibs are chosen and applied.
"""

import threading
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.array_pool import ArrayPool
from payloads.isr.fused import PlanePool, calibrate_readout, measure_overscans
from payloads.isr.inputs import IsrInputs, IsrPlanes
from payloads.isr.overscan_noise import measure_parallel_noise
from payloads.isr.pixel_sample import Sample, SampleGrid, read_counts
from payloads.isr.pixel_values import interpret_level, scale_to_counts
from payloads.isr.readout import ReadoutPixels, read_float_segments, read_segments
from payloads.isr.steps import place_amps, run_steps
from payloads.isr.strips import segment_rows
from payloads.plugin import Frame
from payloads.raw.segments import SegmentReader, UndecodedSegments


class _Buffers(threading.local):
    """The large buffers of signature removal, 200 MB for an LSSTCam CCD.

    All `Isr` objects of a thread share them, because a worker has one for each pipeline and runs one at a time. Planes
    that a frame still uses are never handed out again.
    """

    def __init__(self) -> None:
        self.pool, self.strip_pool = PlanePool(), PlanePool()
        self.scratch = ArrayPool()


buffers = _Buffers()


@dataclass(frozen=True)
class DecodedReadout:
    """A raw for the fused kernels, whose overscans were measured with the corrections ``inputs``."""

    inputs: IsrInputs
    planes: IsrPlanes
    readout: ReadoutPixels

    @property
    def counts(self) -> NDArray[Any]:
        """The counts of the image, in the order in which each amplifier has read its rows [ADU]."""
        return self.readout.values

    def read_counts(self, grid: SampleGrid) -> Sample:
        """Return a sample of the counts above the overscan [ADU]."""
        return read_counts(grid, counts=self.counts, inputs=self.inputs, planes=self.planes, is_in_readout_order=True)

    def calibrate(self, inputs: IsrInputs, frame: Frame) -> tuple[IsrInputs, IsrPlanes]:
        """Apply corrections, and return them with their result."""
        planes = self.planes
        planes.parallel_levels *= (inputs.gain / self.inputs.gain)[:, None]  # Another flat may bring other gains.
        inputs = interpret_level(inputs, self.readout.values, frame)

        calibrate_readout(self.readout, inputs, planes)
        _measure_noise_without_serial_overscan(inputs, planes, self.readout.parallel)
        return inputs, planes


@dataclass(frozen=True)
class DecodedStack:
    """A raw that was calibrated step by step with the corrections ``inputs``, with its segments and assembled counts."""

    inputs: IsrInputs
    planes: IsrPlanes
    stack: NDArray[Any]
    counts: NDArray[np.float32]

    def read_counts(self, grid: SampleGrid) -> Sample:
        """Return a sample of the counts above the overscan [ADU]."""
        return read_counts(grid, counts=self.counts, inputs=self.inputs, planes=self.planes, is_in_readout_order=False)

    def calibrate(self, inputs: IsrInputs, frame: Frame) -> tuple[IsrInputs, IsrPlanes]:
        """Apply corrections, and return them with their result."""
        planes = self.planes
        if inputs is not self.inputs:
            inputs = interpret_level(inputs, self.stack, frame)
            planes = run_steps(self.stack, inputs.with_calibs_cut_to_strips())

        layout = inputs.layout
        overscan_rows = self.stack[:, slice(*layout.parallel_rows or (0, 0)), layout.data.x0 : layout.data.x1]
        _measure_noise_without_serial_overscan(inputs, planes, overscan_rows)
        return inputs, planes


def decode_raw(segments: UndecodedSegments, inputs: IsrInputs, frame: Frame) -> DecodedReadout | DecodedStack:
    """Decode all rows of a raw, or only the frame's strips, and measure its overscans."""
    strips = frame.strips
    n_rows, n_columns = segments.shape
    pool = buffers.pool
    rows = np.arange(n_rows)
    if strips is not None:
        pool = buffers.strip_pool
        rows = segment_rows(segments.amps[0].data, strips, n_rows)
    planes, readout = pool.acquire(inputs.layout, len(rows), n_columns)

    if _read_for_fused_kernels(segments, inputs, readout, rows=None if strips is None else rows):
        scale_to_counts(readout.values, frame)
        measure_overscans(readout, inputs, planes)
        return DecodedReadout(inputs, planes, readout)

    stack = SegmentReader().read_all(segments).pixels.take(rows, axis=1)
    scale_to_counts(stack, frame)
    inputs = interpret_level(inputs, stack, frame)
    counts = planes.image
    place_amps(stack[:, *inputs.layout.data.slices], inputs.layout, counts)
    return DecodedStack(inputs, run_steps(stack, inputs.with_calibs_cut_to_strips()), stack, counts)


def _read_for_fused_kernels(
    segments: UndecodedSegments, inputs: IsrInputs, readout: ReadoutPixels, *, rows: NDArray[Any] | None
) -> bool:
    """Fill ``readout``; return False if the kernels cannot take the raw."""
    # The kernels for these corrections do not expect values that are not finite.
    accepts_floats = inputs.crosstalk is None and inputs.quadratic_crosstalk is None and inputs.linearity is None
    if accepts_floats and read_float_segments(segments, inputs.layout, readout, rows=rows):
        return True
    return read_segments(segments, inputs.layout, readout, buffers.scratch, rows=rows)


def _measure_noise_without_serial_overscan(inputs: IsrInputs, planes: IsrPlanes, overscan_rows: NDArray[Any]) -> None:
    if inputs.layout.serial_columns is None and inputs.parallel_overscan:
        planes.overscan_noise[:] = [measure_parallel_noise(amp_rows) for amp_rows in overscan_rows]
