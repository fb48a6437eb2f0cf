"""Check on a sample of an image's pixels that its calibs improve it.

Headers do not tell everything: light may have leaked into the darks, the camera may have been turned since the flats, or
a setting may be missing. The sample is corrected with one calib after the other, and compared before and after each.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from payloads import quantiles
from payloads.isr.calib_difference import MAX_SKY_GRADIENT
from payloads.isr.pixel_sample import (
    ROWS_PER_CELL,
    SHARPENED_VARIANCE,
    Sample,
    SampledCalibs,
    SampleGrid,
    fit_plane,
    measure_mean_square,
    measure_scatter,
)
from rapid.definitions.calib_admission import HARMLESS_NOISE_FRACTION

MAX_CELLS = 16
"""Number of cells along each axis of the image, in which the sky level is measured. Every exposure pays for them."""

OFFSET_DRIFT_E = 3.0
"""Negative sky level that the usual drift of a camera's offset explains [electron]."""
MAX_OFFSET_DRIFT_E = 20.0
"""Negative sky level that a large drift explains [electron]. The calibs still remove their patterns, so they are kept."""
MAX_DEFICIT_SIGMA = {"bias": 3.0, "dark": 1.0}
"""Negative sky level, in units of a pixel's noise, from which a calib is refused. Up to it, the calib is only reported.

The limit is wider for a calib that removes the offset, because the image would be further from the truth without it.
"""

MAX_UNEVENNESS_RATIO, MIN_ADDED_SKY_FRACTION = 1.5, 0.015
"""A calib adds structure if it raises the scatter of the sky by this factor, and by more than a harmless amount."""

MAX_ERROR_RATIO = 1.04
"""Factor by which a calib may raise the error of a pixel. The sample misses most hot columns, which it would remove."""

HOT_PIXEL_SIGMA = 5.0
MIN_HOT_PIXELS = 10
MAX_HOT_FRACTION_OF_COLUMN = 0.1
"""A column with more hot pixels is a defect of the readout, whose level says nothing about the dark current."""
MIN_HOT_PIXEL_RATIO = 0.5
"""Minimum strength of a dark's hot pixels in the image. Below it, subtracting them leaves holes deeper than they were high."""


@dataclass(frozen=True)
class CalibProblem:
    """The harm that a calib does to an image.

    Attributes
    ----------
    effect
        A clause that completes "it ...".
    is_refused
        Whether the image is better without the calib.
    is_fault
        Whether the calib is wrong. Otherwise it is sound, but too noisy for this image.
    """

    kind: str
    effect: str
    is_refused: bool
    is_fault: bool = True


class _Cells:
    """The cells of a sample. Those that are saturated or were not read out are left out: no calib is to blame for them."""

    def __init__(self, grid: SampleGrid, signal: Sample) -> None:
        self.grid = grid
        first_rows = signal[::ROWS_PER_CELL].reshape(len(signal) // ROWS_PER_CELL, -1, grid.cell_width)
        is_constant = (first_rows == first_rows[..., :1]).all(axis=2)
        levels = grid.measure_levels(signal)
        self.is_used = np.isfinite(levels) & ~is_constant
        self.signal_levels = levels[self.is_used]
        self.is_usable = self.is_used.mean() > 0.5

    def measure_levels(self, sample: Sample) -> Sample:
        """Return the median of each cell."""
        return np.asarray(self.grid.measure_levels(sample)[self.is_used])


@dataclass(frozen=True)
class _Stage:
    """The sample after some of its calibs: the levels of its cells, its sharpened pixels, and their variance."""

    levels: Sample
    sharpened: Sample
    variance: float

    @classmethod
    def of(cls, levels: Sample, sharpened: Sample, noise: float) -> "_Stage":
        return cls(levels, sharpened, measure_mean_square(sharpened, noise=noise) / SHARPENED_VARIANCE)


def find_calib_problems(
    grid: SampleGrid, counts: Sample, calibs: SampledCalibs, *, dark_includes_bias: bool
) -> Iterator[CalibProblem]:
    """Yield the harm that each calib does to the result of `read_counts`, in the order in which they are applied."""
    signal, flat = counts * calibs.gain, calibs.flat
    if flat is not None:
        signal[np.isnan(flat)] = np.nan
    cells = _Cells(grid, signal)
    if not cells.is_usable:
        return

    sharpened = grid.sharpen(signal)
    noise = measure_scatter(sharpened[::ROWS_PER_CELL]) / math.sqrt(SHARPENED_VARIANCE)
    noise = max(noise, float(np.nanmax(calibs.gain)) / 2)
    response = np.ones_like(cells.signal_levels) if flat is None else cells.measure_levels(flat)
    stages = [_Stage.of(cells.signal_levels, sharpened, noise)]

    offsets = {"dark": calibs.offset} if dark_includes_bias else {"bias": calibs.bias, "dark": calibs.dark}
    for kind, calib in offsets.items():
        if calib is None:
            continue
        signal = signal - calib
        before, after = stages[-1], _Stage.of(cells.measure_levels(signal), grid.sharpen(signal), noise)
        removes_offset = kind == "bias" or dark_includes_bias
        max_deficit_sigma = MAX_DEFICIT_SIGMA["bias" if removes_offset else kind]
        if problem := _check_sign(kind, before.levels, after.levels, noise, max_deficit_sigma):
            yield problem

        divisor = 1.0 if removes_offset else response  # Vignetting would hide what a dark adds.
        if effect := _describe_structure(cells, before.levels / divisor, after.levels / divisor, noise):
            yield CalibProblem(kind, effect, is_refused=True)
        if kind == "dark" and (effect := _describe_hot_pixels(before.sharpened, after.sharpened, noise)):
            yield CalibProblem(kind, effect, is_refused=True)
        # A dark contains the noise of the bias with the opposite sign, so the two are judged together.
        if kind == "dark" or calibs.dark is None:
            yield from _check_noise(kind, stages, after, noise)
        stages.append(after)

    if flat is not None:
        before, flattened = stages[-1], signal / flat
        after = _Stage.of(cells.measure_levels(flattened), grid.sharpen(flattened) * flat, noise)
        # The flat is scaled to the sample, whose colours and vignetting need not average to 1.
        if effect := _describe_structure(cells, before.levels, after.levels * response.mean(), noise):
            yield CalibProblem("flat", effect, is_refused=True)
        yield from _check_noise("flat", [before], after, noise)


def compare_errors(grid: SampleGrid, image: Sample, other: Sample) -> bool | None:
    """Return whether one calibration of an image has a smaller error, whichever has the right levels; None if not clear."""
    noise = measure_scatter(grid.sharpen(image)[::ROWS_PER_CELL]) / math.sqrt(SHARPENED_VARIANCE)
    first, second = (_Stage.of(grid.measure_levels(each), grid.sharpen(each), noise) for each in (image, other))
    better, worse = sorted((first, second), key=lambda stage: stage.variance)
    return better is first if noise > 0 and _measure_error_ratio([better], worse, noise) > MAX_ERROR_RATIO else None


def _measure_error_ratio(others: list[_Stage], stage: _Stage, noise: float) -> float:
    """Return a stage's error over the least of some others, to which any difference of the levels is charged."""
    best = min(other.variance + measure_mean_square(other.levels - stage.levels) for other in others)
    return math.sqrt(1.0 + max(stage.variance - best, 0.0) / noise**2)


def _check_noise(kind: str, earlier: list[_Stage], after: _Stage, noise: float) -> Iterator[CalibProblem]:
    """Yield a problem if an earlier stage has a smaller error, although it keeps the levels that the calib removes."""
    ratio = _measure_error_ratio(earlier, after, noise)
    if ratio > MAX_ERROR_RATIO:
        effect = f"adds more noise than it removes (the error of a pixel rises by {100 * (ratio - 1):.0f} %)"
        yield CalibProblem(kind, effect, is_refused=True, is_fault=False)


def _check_sign(kind: str, before: Sample, after: Sample, noise: float, max_sigma: float) -> CalibProblem | None:
    """Return the problem if a calib makes the whole sky negative, or its darkest tenth."""
    (low_before, median_before), (low, median) = (quantiles.percentiles(levels, 10, 50) for levels in (before, after))
    is_negative = median < min(median_before, 0.0) - OFFSET_DRIFT_E
    is_partly_negative = low < min(low_before, 0.0) - max(OFFSET_DRIFT_E, noise)
    if not (is_negative or is_partly_negative):
        return None
    effect = f"makes the sky negative ({median:.0f} e⁻)"
    if not is_negative:
        effect = f"makes a part of the sky negative ({low:.0f} e⁻)"
    return CalibProblem(kind, effect, is_refused=bool(low < -max(max_sigma * noise, MAX_OFFSET_DRIFT_E)))


def _describe_structure(cells: _Cells, before: Sample, after: Sample, noise: float) -> str | None:
    """Return a clause if a calib makes the sky less even."""
    sky = abs(quantiles.median(after))
    min_added = max(HARMLESS_NOISE_FRACTION * noise, MIN_ADDED_SKY_FRACTION * sky)
    if np.ptp(after) <= min_added:
        return None

    # The calib's tilt counts only as far as no gradient of the sky can have cancelled it in the raw.
    old_plane, new_plane = fit_plane(before, cells.is_used), fit_plane(after, cells.is_used)
    tilt = max(np.std(new_plane - old_plane) - MAX_SKY_GRADIENT * sky, 0.0)
    old, new = np.std(before - old_plane), np.std(after - new_plane)
    for smaller, larger in ((old, new), (np.std(before), math.hypot(new, tilt))):
        if larger > MAX_UNEVENNESS_RATIO * smaller and larger**2 - smaller**2 > min_added**2:
            return f"adds structure to the sky (its unevenness rises from {smaller:.1f} to {larger:.1f} e⁻)"
    return None


def _describe_hot_pixels(in_image: Sample, after: Sample, noise: float) -> str | None:
    """Return a clause if the image lacks the hot pixels of a dark, which is then too warm or belongs to other pixels."""
    in_dark = in_image - after
    scatter = max(math.sqrt(SHARPENED_VARIANCE) * noise, measure_scatter(in_dark[::ROWS_PER_CELL]))
    is_hot = in_dark > HOT_PIXEL_SIGMA * scatter
    is_hot[:, is_hot.mean(axis=0) > MAX_HOT_FRACTION_OF_COLUMN] = False
    if np.count_nonzero(is_hot) < MIN_HOT_PIXELS:
        return None
    ratio = float(np.median(in_image[is_hot] / in_dark[is_hot]))
    if ratio >= MIN_HOT_PIXEL_RATIO:
        return None
    return f"adds dark spots (the exposure has its hot pixels at {100 * max(ratio, 0.0):.0f} % of their strength)"
