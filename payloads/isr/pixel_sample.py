"""Apply calibs to a sample of a detector's pixels, so that several can be tried before one is applied to all of them."""

from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.calib_pixels import CalibPixels, as_pixels
from payloads.gaussian import MAD_TO_SIGMA
from payloads.isr.inputs import AmpLayout, IsrInputs, IsrPlanes

Sample = NDArray[np.float32]
"""Values at the pixels of a `SampleGrid`, of shape (n_rows, n_columns). NaN marks a pixel to ignore."""

ROWS_PER_CELL = 4
MIN_COLUMNS_PER_CELL, MAX_COLUMNS_PER_CELL = 8, 20
MIN_CELLS = 8
"""Minimum number of cells along each axis. Calibs are not compared on smaller images."""

MIN_RESPONSE = 0.1
"""Response below which a pixel is ignored. Dividing by the flat would magnify its noise beyond all other errors."""

SHARPENED_VARIANCE = 1.5
"""Factor by which `SampleGrid.sharpen` raises the variance of independent pixels."""

MAX_PIXEL_ERROR_SIGMA = 10.0
"""Error at which a pixel counts as lost, in units of the noise. However hot it is, it spoils only about one star's area."""


@dataclass(frozen=True)
class SampleGrid:
    """Cells that are spread evenly over an image. Each has a few rows, and a run of adjacent columns.

    The rows are even, and the runs start at even columns, so that a colour sensor has the same colours in every cell.
    """

    rows: NDArray[np.intp]
    columns: NDArray[np.intp]
    cell_width: int

    @classmethod
    def of(cls, layout: AmpLayout, *, max_cells: int) -> "SampleGrid | None":
        """Return a grid with up to ``max_cells`` along each axis; None if the image is too small."""
        n_down = min(max_cells, layout.height // (2 * ROWS_PER_CELL))
        n_across = min(max_cells, layout.width // MIN_COLUMNS_PER_CELL)
        if min(n_down, n_across) < MIN_CELLS:
            return None

        rows = 2 * np.linspace(0, layout.height // 2 - 1, n_down * ROWS_PER_CELL).astype(np.intp)
        cell_width = min(MAX_COLUMNS_PER_CELL, 2 * (layout.width // n_across // 2))
        starts = 2 * np.linspace(0, (layout.width - cell_width) // 2, n_across).astype(np.intp)
        return cls(rows, np.add.outer(starts, np.arange(cell_width)).ravel(), cell_width)

    @property
    def shape(self) -> tuple[int, int]:
        """The shape of a sample."""
        return len(self.rows), len(self.columns)

    def locate_amp(self, layout: AmpLayout, amp: int) -> tuple[slice, slice]:
        """Return the part of a sample that an amplifier reads."""
        rows, columns = layout.region(amp)
        return (
            slice(*self.rows.searchsorted((rows.start, rows.stop))),
            slice(*self.columns.searchsorted((columns.start, columns.stop))),
        )

    def measure_levels(self, sample: Sample) -> Sample:
        """Return the level of each cell, as an image. It is NaN if most of the cell's pixels are.

        Even and odd columns have their own medians. A common one would fall into the gap between two colours.
        """
        n_down, size = len(self.rows) // ROWS_PER_CELL, ROWS_PER_CELL * self.cell_width // 2
        cells = sample.reshape(n_down, ROWS_PER_CELL, -1, self.cell_width // 2, 2).transpose(0, 2, 4, 1, 3)
        pixels = np.sort(cells.reshape(-1, size), axis=1)  # NaN comes last.
        n_valid, cell = size - np.isnan(pixels).sum(axis=1), np.arange(len(pixels))
        levels = np.float32(0.5) * (pixels[cell, (n_valid - 1) // 2] + pixels[cell, n_valid // 2])
        levels[2 * n_valid <= size] = np.nan
        return np.asarray(levels.reshape(n_down, -1, 2).mean(axis=2), dtype=np.float32)

    def sharpen(self, sample: Sample) -> Sample:
        """Return each pixel minus the mean of its two neighbours in the row that have the same colour."""
        sharpened = np.empty_like(sample)
        sharpened[:, 2:-2] = sample[:, 2:-2] - np.float32(0.5) * (sample[:, :-4] + sample[:, 4:])
        sharpened.reshape(-1, self.cell_width)[:, [0, 1, -2, -1]] = np.nan
        return sharpened


def read_counts(
    grid: SampleGrid, counts: NDArray[Any], inputs: IsrInputs, planes: IsrPlanes, *, is_in_readout_order: bool
) -> Sample:
    """Return the counts above the overscan levels of ``planes`` [ADU]. Saturated pixels and gaps are NaN."""
    layout, box = inputs.layout, inputs.layout.data
    sample = np.full(grid.shape, np.nan, dtype=np.float32)
    for amp, (x0, y0, flip_x, flip_y) in enumerate(layout.placements.tolist()):
        part = grid.locate_amp(layout, amp)
        rows, columns = grid.rows[part[0]], grid.columns[part[1]]
        amp_rows = y0 + box.height - 1 - rows if flip_y else rows - y0
        amp_columns = x0 + box.width - 1 - columns if flip_x else columns - x0
        if is_in_readout_order:
            columns = x0 + amp_columns

        raw = counts.take(rows[:, None] * layout.width + columns).astype(np.float32)
        adu = raw - planes.serial_levels[amp, box.y0 + amp_rows, None]
        adu[(adu >= inputs.suspect[amp]) | (raw >= inputs.adc_max) | np.isinf(raw)] = np.nan
        sample[part] = adu - planes.parallel_levels[amp, amp_columns] / inputs.gain[amp]
    return sample


@dataclass(frozen=True)
class SampledCalibs:
    """The corrections of one exposure at the pixels of a grid. None stands for a calib that it does not get.

    Attributes
    ----------
    gain
        The gains [electron/ADU]; NaN for defects and faulty amplifiers.
    bias, dark
        What is subtracted [electron].
    """

    gain: Sample
    bias: Sample | None
    dark: Sample | None
    flat: Sample | None

    @classmethod
    def of(cls, grid: SampleGrid, inputs: IsrInputs, *, faulty_amps: frozenset[str]) -> "SampledCalibs":
        """Read the calibs at the pixels of a grid."""
        layout = inputs.layout
        rows = grid.rows if inputs.calib_rows is None else inputs.calib_rows[grid.rows]
        indices = rows[:, None] * layout.width + grid.columns

        def read(plane: NDArray[np.float32] | CalibPixels | None, factor: float = 1.0) -> Sample | None:
            if plane is None:
                return None
            pixels = as_pixels(plane).multiply(factor)
            return replace(pixels, stored=pixels.stored.take(indices))[:, :]

        gain = np.full(grid.shape, np.nan, dtype=np.float32)
        for amp, name in enumerate(layout.names):
            if name not in faulty_amps:
                gain[grid.locate_amp(layout, amp)] = inputs.gain[amp]
        if inputs.defect_bits is not None:
            gain[np.unpackbits(inputs.defect_bits[rows], axis=1).take(grid.columns, axis=1) != 0] = np.nan
        elif inputs.defects is not None:
            gain[inputs.defects.take(indices) != 0] = np.nan

        flat = read(inputs.flat)
        if flat is not None:
            flat[flat < MIN_RESPONSE] = np.nan
        return cls(gain, read(inputs.bias), read(inputs.dark, inputs.dark_scale), flat)

    @property
    def offset(self) -> Sample:
        """All that is subtracted [electron]."""
        offset = np.float32(0) * self.gain
        for calib in (self.bias, self.dark):
            if calib is not None:
                offset += calib
        return offset

    @property
    def response(self) -> Sample:
        """The counts that one electron of the calibrated image stands for [ADU]."""
        return (np.float32(1) if self.flat is None else self.flat) / self.gain

    def calibrate(self, counts: Sample) -> Sample:
        """Return the calibrated image [electron] for the result of `read_counts`."""
        return np.asarray((counts - self.offset / self.gain) / self.response, dtype=np.float32)


def fit_plane(levels: Sample, is_used: NDArray[np.bool_]) -> Sample:
    """Return the best plane through the ``levels`` of those cells of an image that are used, at these cells."""
    design = np.column_stack([np.ones(len(levels)), *np.nonzero(is_used)])
    return np.asarray(design @ np.linalg.lstsq(design, levels, rcond=None)[0], dtype=np.float32)


def measure_median(values: NDArray[Any]) -> float:
    """Return the median of the finite values; 0 without any."""
    finite = values[np.isfinite(values)]
    return quantiles.median(finite) if finite.size else 0.0


def measure_scatter(values: NDArray[Any]) -> float:
    """Return the robust standard deviation of the finite values about zero."""
    return MAD_TO_SIGMA * measure_median(np.abs(values))


def measure_mean_square(errors: NDArray[Any], *, noise: float = np.inf) -> float:
    """Return the mean square of the finite errors. None counts for more than a lost pixel, given the ``noise``."""
    squares = np.square(errors[np.isfinite(errors)])
    return float(np.minimum(squares, (MAX_PIXEL_ERROR_SIGMA * noise) ** 2).mean()) if squares.size else 0.0
