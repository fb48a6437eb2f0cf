"""Check on a sample of an image's rows that its calibs improve it.

Headers do not tell everything: light may have leaked into the darks, the camera may have been turned since the flats, or
a setting may be missing. The sample is corrected with one calib after the other, and compared before and after each.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.isr.inputs import IsrInputs, IsrPlanes

N_CELLS = 32
"""Number of cells along each axis of the image, in which the sky level is measured."""
ROWS_PER_CELL = 4
MAX_COLUMNS_PER_CELL = 20
MIN_CELLS = 8
"""Minimum number of cells along each axis. Smaller images are not checked."""

OFFSET_DRIFT_E = 3.0
"""Negative sky level that the usual drift of a camera's offset explains [electron]."""
MAX_OFFSET_DRIFT_E = 20.0
"""Negative sky level that a large drift explains [electron]. The calibs still remove their patterns, so they are kept."""
MAX_DEFICIT_SIGMA = {"bias": 3.0, "dark": 1.0}
"""Negative sky level, in units of a pixel's noise, from which a calib is refused. Up to it, the calib is only reported.

The limit is wider for a calib that removes the offset, because the image would be further from the truth without it.
"""


@dataclass(frozen=True)
class _StructureLimit:
    """A calib adds structure if it raises the scatter of the sky by a factor, and by an amount that matters."""

    factor: float
    noise_fraction: float
    sky_fraction: float


CURVED_STRUCTURE = _StructureLimit(factor=1.5, noise_fraction=0.5, sky_fraction=0.015)
TILTED_STRUCTURE = _StructureLimit(factor=3.0, noise_fraction=1.0, sky_fraction=0.03)
"""The limit is wider if the tilt counts, because the gradient of the real sky may happen to cancel that of a good calib."""

MAX_NOISE_FACTOR = 2.0
"""Factor by which a dark may raise the noise of a pixel, in return for the patterns that it removes."""

HOT_PIXEL_SIGMA = 5.0
MIN_HOT_PIXELS = 20
MAX_HOT_FRACTION_OF_COLUMN = 0.1
"""A column with more hot pixels is a defect of the readout, whose level says nothing about the dark current."""
MIN_HOT_PIXEL_RATIO = 0.5
"""Minimum strength of a dark's hot pixels in the image. Below it, subtracting them leaves holes deeper than they were high."""

Sample = NDArray[np.float32]


@dataclass(frozen=True)
class CalibProblem:
    """The harm that a calib does to an image.

    Attributes
    ----------
    effect
        A clause that completes "it ...".
    is_refused
        Whether the image is better without the calib.
    """

    kind: str
    effect: str
    is_refused: bool


@dataclass(frozen=True)
class RowSample:
    """The counts in some rows of a raw, at their positions in the trimmed image [ADU]."""

    rows: NDArray[np.intp]
    counts: Sample

    @classmethod
    def take(cls, counts: NDArray[Any], inputs: IsrInputs, *, is_in_readout_order: bool) -> "RowSample":
        """Copy the rows from an image. Only even rows are used, so that a colour sensor has the same colours in all."""
        layout = inputs.layout
        n_rows = min(N_CELLS, layout.height // (2 * ROWS_PER_CELL)) * ROWS_PER_CELL
        rows = 2 * np.linspace(0, layout.height // 2 - 1, n_rows).astype(np.intp)
        sample = counts[rows].astype(np.float32)
        for x0, y0, flip_x, _ in layout.placements if is_in_readout_order else ():
            if flip_x:
                region = (rows >= y0) & (rows < y0 + layout.data.height), slice(x0, x0 + layout.data.width)
                sample[region] = sample[region][:, ::-1]
        return cls(rows, sample)

    def to_electrons(self, inputs: IsrInputs, planes: IsrPlanes) -> Sample:
        """Return the sample without its overscan levels [electron]. Saturated pixels and gaps are NaN."""
        box, signal = inputs.layout.data, np.full_like(self.counts, np.nan)
        for amp, (x0, y0, flip_x, flip_y) in enumerate(inputs.layout.placements):
            is_in_amp = (self.rows >= y0) & (self.rows < y0 + box.height)
            amp_rows = y0 + box.height - 1 - self.rows[is_in_amp] if flip_y else self.rows[is_in_amp] - y0
            counts = self.counts[is_in_amp, x0 : x0 + box.width]
            adu = counts - planes.serial_levels[amp, box.y0 + amp_rows, None]
            adu[(adu >= inputs.suspect[amp]) | (counts >= inputs.adc_max)] = np.nan
            parallel_levels = planes.parallel_levels[amp, :: -1 if flip_x else 1]
            signal[is_in_amp, x0 : x0 + box.width] = adu * inputs.gain[amp] - parallel_levels
        return signal


class _Grid:
    """The cells of a sample. Those that are saturated or were not read out are left out: no calib is to blame for them."""

    def __init__(self, signal: Sample) -> None:
        self._shape = len(signal) // ROWS_PER_CELL, min(N_CELLS, signal.shape[1] // ROWS_PER_CELL)
        n_columns = self._shape[1] * min(MAX_COLUMNS_PER_CELL, signal.shape[1] // self._shape[1])
        self._columns = np.linspace(0, signal.shape[1] - 1, n_columns).astype(np.intp)
        pixels = self._split(signal)
        self._is_used = (np.isfinite(pixels).mean(axis=1) > 0.5) & (pixels.max(axis=1) != pixels.min(axis=1))
        self.is_usable = self._is_used.mean() > 0.5
        y, x = np.indices(self._shape).reshape(2, -1)[:, self._is_used]
        self._plane = np.column_stack([np.ones(len(x)), x, y])

    def _split(self, sample: Sample) -> Sample:
        cells = sample[:, self._columns].reshape(self._shape[0], ROWS_PER_CELL, self._shape[1], -1)
        return cells.transpose(0, 2, 1, 3).reshape(self._shape[0] * self._shape[1], -1)

    def measure_levels(self, sample: Sample) -> Sample:
        """Return the median of each cell. NaN counts as bright."""
        pixels = np.sort(self._split(sample)[self._is_used], axis=1)
        return np.asarray(np.nan_to_num(pixels[:, (pixels.shape[1] - 1) // 2]))

    def measure_scatter(self, levels: Sample, *, with_tilt: bool) -> float:
        """Return the scatter of the cells' levels.

        With the tilt, it is a robust value that ignores a galaxy or a glowing corner. Without it, it is the standard
        deviation about the best plane, which includes small features such as the shadows of dust.
        """
        if with_tilt:
            low, high = np.percentile(levels, (16, 84))
            return float(high - low) / 2
        return float(np.std(levels - self._plane @ np.linalg.lstsq(self._plane, levels, rcond=None)[0]))


def find_calib_problem(
    sample: RowSample, inputs: IsrInputs, planes: IsrPlanes, *, dark_includes_bias: bool
) -> CalibProblem | None:
    """Return the first calib that must be refused, or else one that leaves the sky slightly negative, or None."""
    if min(len(sample.rows), sample.counts.shape[1]) < MIN_CELLS * ROWS_PER_CELL:
        return None
    signal = sample.to_electrons(inputs, planes)
    grid = _Grid(signal)
    if not grid.is_usable:
        return None
    rows = sample.rows if inputs.calib_rows is None else inputs.calib_rows[sample.rows]
    bias, dark, flat = (None if plane is None else plane[rows] for plane in (inputs.bias, inputs.dark, inputs.flat))
    dark = None if dark is None else dark * np.float32(inputs.dark_scale)
    if dark is not None and bias is not None and dark_includes_bias:
        dark += bias
        bias = None
    flat = None if flat is None else np.where(flat > 0, flat, np.float32(1))
    noise = max(_measure_scatter(_sharpen(signal)) / np.sqrt(1.5), float(inputs.gain.max()) / 2)
    levels, warning = grid.measure_levels(signal), None
    for kind, calib in (("bias", bias), ("dark", dark)):
        if calib is None:
            continue
        removes_offset = kind == "bias" or dark_includes_bias
        corrected = signal - calib
        new_levels = grid.measure_levels(corrected)
        problem = _check_sign(kind, levels, new_levels, noise, MAX_DEFICIT_SIGMA["bias" if removes_offset else kind])
        if problem is not None and problem.is_refused:
            return problem
        warning = warning or problem
        # Vignetting would hide what a dark adds.
        response = 1.0 if flat is None or removes_offset else grid.measure_levels(flat)
        effect = _describe_structure(grid, levels / response, new_levels / response, noise)
        if effect := effect or (_describe_pixel_pattern(signal, calib) if kind == "dark" else None):
            return CalibProblem(kind, effect, is_refused=True)
        signal, levels = corrected, new_levels
    if flat is not None:
        # The flat is scaled to the sample, whose colours and vignetting need not average to 1.
        response = grid.measure_levels(flat)
        if effect := _describe_structure(grid, levels, grid.measure_levels(signal / flat) * response.mean(), noise):
            return CalibProblem("flat", effect, is_refused=True)
    return warning


def _check_sign(kind: str, before: Sample, after: Sample, noise: float, max_sigma: float) -> CalibProblem | None:
    """Return the problem if a calib makes the whole sky negative, or its darkest tenth."""
    (low_before, median_before), (low, median) = (np.percentile(levels, (10, 50)) for levels in (before, after))
    is_negative = median < min(median_before, 0.0) - OFFSET_DRIFT_E
    is_partly_negative = low < min(low_before, 0.0) - max(OFFSET_DRIFT_E, noise)
    if not (is_negative or is_partly_negative):
        return None
    effect = f"makes the sky negative ({median:.0f} e⁻)"
    if not is_negative:
        effect = f"makes a part of the sky negative ({low:.0f} e⁻)"
    return CalibProblem(kind, effect, is_refused=bool(low < -max(max_sigma * noise, MAX_OFFSET_DRIFT_E)))


def _describe_structure(grid: _Grid, before: Sample, after: Sample, noise: float) -> str | None:
    """Return a clause if a calib makes the sky less even."""
    sky = abs(float(np.median(after)))
    for limit, with_tilt in ((TILTED_STRUCTURE, True), (CURVED_STRUCTURE, False)):
        old, new = (grid.measure_scatter(levels, with_tilt=with_tilt) for levels in (before, after))
        min_added = max(limit.noise_fraction * noise, limit.sky_fraction * sky)
        if new > limit.factor * old and new**2 - old**2 > min_added**2:
            return f"adds structure to the sky (its unevenness rises from {old:.1f} to {new:.1f} e⁻)"
    return None


def _describe_pixel_pattern(signal: Sample, dark: Sample) -> str | None:
    """Return a clause if a dark adds much noise, or if the image lacks its hot pixels.

    Such a dark is too short, too warm, or belongs to other pixels.
    """
    in_image, in_dark = _sharpen(signal), _sharpen(dark)
    image_scatter, new_scatter = _measure_scatter(in_image), _measure_scatter(in_image - in_dark)
    if new_scatter > MAX_NOISE_FACTOR * image_scatter > 0:
        return f"raises the noise by a factor of {new_scatter / image_scatter:.1f}"
    is_hot = (in_dark > HOT_PIXEL_SIGMA * max(image_scatter, _measure_scatter(in_dark))) & np.isfinite(in_image)
    is_hot[:, is_hot.mean(axis=0) > MAX_HOT_FRACTION_OF_COLUMN] = False
    if np.count_nonzero(is_hot) < MIN_HOT_PIXELS:
        return None
    ratio = float(np.median(in_image[is_hot] / in_dark[is_hot]))
    if ratio >= MIN_HOT_PIXEL_RATIO:
        return None
    return f"adds dark spots (the exposure has its hot pixels at {100 * max(ratio, 0.0):.0f} % of their strength)"


def _sharpen(sample: Sample) -> Sample:
    """Return each pixel minus the mean of its two neighbours in the row that have the same colour."""
    return sample[:, 2:-2] - np.float32(0.5) * (sample[:, :-4] + sample[:, 4:])


def _measure_scatter(differences: Sample) -> float:
    """Return the robust standard deviation of values about zero."""
    values = np.abs(differences[::ROWS_PER_CELL])
    values = values[np.isfinite(values)]
    return MAD_TO_SIGMA * float(np.median(values)) if values.size else 0.0
