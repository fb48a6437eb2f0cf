"""Signature removal step by step in numpy, as a readable definition of each correction.

The steps follow the order and units of lsst.ip.isr.IsrTaskLSST. `payloads.isr.kernels` does the same in one pass; tests
check that both agree within rounding. This version also processes the rare floating-point raws that the
kernels do not take: see `payloads.isr.readout.read_float_segments`.
"""

import warnings
from collections.abc import Callable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.isr import linearity
from payloads.isr.inputs import AmpLayout, IsrInputs, IsrPlanes
from payloads.isr.smoothing import running_median
from payloads.isr.trails import fix_trailed_levels, measure_trail_excess
from payloads.mask import BAD, INTRP, NO_DATA, SAT, SUSPECT, UNMASKEDNAN

FloatArray = NDArray[np.float32]

SIGMA_PER_IQR = 0.74
"""Ratio of a Gaussian's standard deviation to its interquartile range, with two digits as in lsst.ip.isr."""
MAX_DEVIATION_ADU = 1000
"""Maximum deviation of a valid overscan pixel from its amplifier's level [ADU]."""
N_FILL_ROWS = 5
"""Number of rows on both sides whose levels replace that of a row without a good overscan pixel."""
MAX_RESIDUAL_ADU = 1024
"""Maximum residual that is used for the noise [ADU]."""
CLIPPED_SIGMA_BIAS = 0.98658
"""Standard deviation of a unit Gaussian truncated at three sigma."""

SATURATED_OVERSCAN_FRACTION = 0.75
"""Fraction of saturation above which a column's parallel overscan contains a bleed trail and not the bias level."""
GROW_SATURATED_PX = 7
"""Number of columns on both sides of a bleed trail whose parallel overscan is not used. As many of the last imaging rows
are searched for saturation.
"""
PARALLEL_DEVIATION_ADU = 100.0
"""Maximum excess of a valid parallel overscan pixel over its amplifier's level [ADU]."""
COLUMN_EXCESS_ADU = 5.0
"""Excess of a column's parallel overscan over that of its neighbours at which the column counts as hot [ADU]."""
GROW_COLUMNS_PX = 2
"""Number of columns on both sides of a hot column whose parallel overscan is not used."""
MAX_OVERSCAN_FRACTION = 0.5
BRIGHT_IMAGE_ELECTRON = 10_000.0
"""In an image brighter than this [electron], an overscan above `MAX_OVERSCAN_FRACTION` of the image's level is invalid."""

MAX_INTERPOLATED_PX = 256
"""Maximum length of a run of masked pixels in a row that is interpolated [px]. A longer run, such as in a dead
amplifier, gets the image's median.
"""
NO_DATA_VARIANCE = 1e10
"""Variance of pixels without data: so large that they have no weight."""
INVALID_PIXEL_PLANES = BAD | SAT | UNMASKEDNAN | NO_DATA
"""Mask planes of pixels that have no valid value, and are interpolated."""


def clipped_moments_of_histogram(counts: NDArray[Any]) -> tuple[float, float]:
    """Return mean and standard deviation of a histogram's bin numbers, clipped three times at three sigma.

    The deviation is corrected for the tails that clipping takes from a Gaussian; NaN without counts.
    """
    total = 0
    for count in counts:  # `sum` would make numba import its array math module, which imports SciPy
        total += count
    if total == 0:
        return np.nan, np.nan
    n = counts.shape[0]
    cumulative = 0
    q1 = -1
    q2 = -1
    q3 = -1
    for bin_index in range(n):
        cumulative += counts[bin_index]
        if q1 < 0 and 4 * cumulative >= total:
            q1 = bin_index
        if q2 < 0 and 2 * cumulative >= total:
            q2 = bin_index
        if q3 < 0 and 4 * cumulative >= 3 * total:
            q3 = bin_index
            break
    mean = float(q2)
    sigma = max(0.74 * (q3 - q1), 1.0)
    clipped_sigma = sigma
    for _ in range(3):
        weight = 0.0
        first_moment = 0.0
        second_moment = 0.0
        low = max(0, int(np.ceil(mean - 3.0 * sigma)))
        high = min(n - 1, int(np.floor(mean + 3.0 * sigma)))
        for bin_index in range(low, high + 1):
            weight += counts[bin_index]
            first_moment += counts[bin_index] * (bin_index - mean)
            second_moment += counts[bin_index] * (bin_index - mean) ** 2
        if weight == 0.0:
            return mean, 0.0
        shift = first_moment / weight
        clipped_sigma = np.sqrt(max(0.0, second_moment / weight - shift * shift))
        mean += shift
        sigma = max(clipped_sigma / 0.98658, 0.5)
    return mean, clipped_sigma / 0.98658


def serial_levels(stack: NDArray[Any], columns: tuple[int, int]) -> FloatArray:
    """Measure the serial overscan level of every row.

    Pixels further than `MAX_DEVIATION_ADU` from the amp's level are left out, then those beyond three sigma of their
    row. The level is the median of the others. A row without pixels gets the median of its neighbours' levels.

    Parameters
    ----------
    stack : ndarray of shape (n_amps, raw_height, raw_width), ADU
        NaN is ignored.
    columns
        Overscan columns used, first and one past the last.

    Returns
    -------
    levels : ndarray of shape (n_amps, raw_height), float32, ADU
        NaN where neither a row nor its neighbours have a good pixel.

    Notes
    -----
    Source: fit type ``MEDIAN_PER_ROW`` of lsst.ip.isr.OverscanCorrectionTask with its masking of outliers.
    """
    overscan = stack[:, :, columns[0] : columns[1]].astype(np.float64)
    levels = np.empty(overscan.shape[:2], dtype=np.float32)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", RuntimeWarning)  # rows without a pixel give NaN, as intended
        for amp, rows in enumerate(overscan):
            amp_level = np.nanmedian(np.nanmedian(rows, axis=1))
            rows = np.where(np.abs(rows - amp_level) <= MAX_DEVIATION_ADU, rows, np.nan)
            # Without missing pixels both functions give the same result, but nanpercentile loops over rows in Python.
            percentile = np.nanpercentile if np.isnan(rows).any() else np.percentile
            q1, median, q3 = percentile(rows, [25, 50, 75], axis=1)
            sigma = SIGMA_PER_IQR * (q3 - q1)
            typical_sigma = np.nanmedian(sigma)
            sigma = np.where(sigma > 2.0 * typical_sigma, typical_sigma, sigma)
            inside = np.abs(rows - median[:, None]) <= 3.0 * sigma[:, None]
            clipped = np.nanmedian(np.where(inside, rows, np.nan), axis=1)
            level = np.where(np.isnan(clipped), median, clipped)
            filled = level.copy()
            for y in np.flatnonzero(np.isnan(level)):
                filled[y] = np.nanmedian(level[max(0, y - N_FILL_ROWS) : y + N_FILL_ROWS + 1])
            levels[amp] = filled
    return levels


def overscan_noise(stack: NDArray[Any], levels: FloatArray, layout: AmpLayout) -> NDArray[np.float64]:
    """Return each amp's clipped scatter of the overscan about its row levels, over the imaging rows [ADU]."""
    noise = np.full(len(stack), np.nan)
    if layout.serial_columns is None:
        return noise
    y0, y1 = layout.data.y0, layout.data.y1
    for amp, pixels in enumerate(stack):
        residual = pixels[y0:y1, layout.serial_columns[0] : layout.serial_columns[1]] - levels[amp, y0:y1, None]
        small_residuals = residual[np.abs(residual) <= MAX_RESIDUAL_ADU + 1]
        bins = np.rint(2.0 * small_residuals).astype(np.int64) + 2 * MAX_RESIDUAL_ADU
        n = 4 * MAX_RESIDUAL_ADU + 1
        counts = np.bincount(bins[(bins >= 0) & (bins < n)], minlength=n)
        noise[amp] = 0.5 * clipped_moments_of_histogram(counts)[1]
    return noise


def correct_crosstalk(
    signal: FloatArray, crosstalk: FloatArray | None, quadratic: FloatArray | None = None
) -> FloatArray:
    """Subtract the crosstalk of each amplifier's signal from the others, at the same position in the readout.

    Parameters
    ----------
    signal : ndarray of shape (n_amps, height, width), float32
        NaN if an amp's level is unknown; its crosstalk in the others is then not subtracted.
    crosstalk, quadratic : ndarray of shape (n_amps, n_amps), float32
        ``[target, source]``: coefficients for the signal and for its square.
    """
    corrected = signal
    source = np.where(np.isnan(signal), np.float32(0), signal)
    if crosstalk is not None:
        corrected = corrected - np.tensordot(crosstalk, source, axes=(1, 0))
    if quadratic is not None:
        corrected = corrected - np.tensordot(quadratic, source * source, axes=(1, 0))
    return corrected.astype(np.float32)


def _dilate(columns: NDArray[np.bool_], n: int) -> NDArray[np.bool_]:
    """Return the columns (last axis) extended by n columns on both sides."""
    grown = columns.copy()
    for shift in range(1, n + 1):
        grown[..., shift:] |= columns[..., :-shift]
        grown[..., :-shift] |= columns[..., shift:]
    return grown


def column_medians(pixels: FloatArray) -> FloatArray:
    """Return the median of every column of an array of shape (..., n_rows, width)."""
    return np.median(pixels, axis=-2)


def parallel_levels(
    rows: FloatArray,
    last_rows: FloatArray,
    *,
    gain: FloatArray,
    saturation: FloatArray,
    image_median: Callable[[int], float],
    medians: Callable[[FloatArray], FloatArray] = column_medians,
) -> FloatArray:
    """Measure the parallel overscan level of every column.

    Parameters
    ----------
    rows : ndarray of shape (n_amps, n_rows, width), float32
        Parallel overscan after serial overscan, gain and crosstalk.
    last_rows : ndarray of shape (n_amps, n, width), float32
        The last imaging rows, next to the overscan. Where they are saturated, the overscan contains a bleed trail.
    gain, saturation : ndarray of shape (n_amps,), float32
        Saturation is in the unit of ``rows``.
    image_median
        Returns the median of an amp's imaging pixels, to recognise an overscan with image signal. Called only if the
        overscan is bright.
    medians
        As `column_medians`. Its result for columns with pixels that are not finite does not matter.

    Returns
    -------
    levels : ndarray of shape (n_amps, width), float32
        Zeros for an amp with an invalid overscan.
    """
    n_amps, _, width = rows.shape
    levels = np.zeros((n_amps, width), dtype=np.float32)
    bleed_threshold = (SATURATED_OVERSCAN_FRACTION * saturation)[:, None, None]
    with np.errstate(invalid="ignore"):
        highest = np.fmax.reduce(rows, axis=1)
        saturated = (highest >= bleed_threshold[:, 0]) | (last_rows >= bleed_threshold).any(axis=1)
        is_bad_column = _dilate(saturated, GROW_SATURATED_PX)
        is_not_finite = ~np.isfinite(rows).all(axis=1)
        is_bad_column |= is_not_finite
        column_levels = medians(rows)
        column_levels[is_not_finite] = np.nan
        amps = np.flatnonzero(~is_bad_column.all(axis=1))
        amp_level = np.zeros(n_amps)
        if is_bad_column.any():
            for amp in amps:
                amp_level[amp] = np.median(column_levels[amp][~is_bad_column[amp]])
        else:
            amp_level[...] = quantiles.medians(column_levels)
        max_valid = (amp_level + PARALLEL_DEVIATION_ADU * gain).astype(rows.dtype)
        for amp, x in np.argwhere((highest > max_valid[:, None]) & ~is_bad_column):
            valid_pixels = rows[amp, :, x][rows[amp, :, x] <= max_valid[amp]]
            if len(valid_pixels):
                column_levels[amp, x] = np.median(valid_pixels)
            else:
                is_bad_column[amp, x] = True
        if width >= 5:
            excess = column_levels - running_median(column_levels)
            is_bad_column |= _dilate(excess >= COLUMN_EXCESS_ADU * gain[:, None], GROW_COLUMNS_PX)
        for amp in amps:
            if amp_level[amp] > MAX_OVERSCAN_FRACTION * BRIGHT_IMAGE_ELECTRON:
                median = image_median(int(amp))
                if median > BRIGHT_IMAGE_ELECTRON and amp_level[amp] > MAX_OVERSCAN_FRACTION * median:
                    continue
            if is_bad_column[amp].all():
                continue
            column = column_levels[amp]
            for x in np.flatnonzero(is_bad_column[amp]):
                neighbours = slice(max(0, x - N_FILL_ROWS), x + N_FILL_ROWS + 1)
                good = column[neighbours][~is_bad_column[amp, neighbours]]
                column[x] = np.median(good) if len(good) else amp_level[amp]
            levels[amp] = column
    return levels


def image_median(counts: NDArray[Any], levels: FloatArray, gain: np.float32) -> float:
    """Return an amp's approximate median from every 16th imaging row, in the unit of the image.

    Parameters
    ----------
    counts : ndarray of shape (height, width), ADU
        The amp's imaging pixels.
    levels : ndarray of shape (height,), float32, ADU
    """
    return float(np.median((counts[::16] - levels[::16, None]) * gain))


def place_amps(values: NDArray[Any], layout: AmpLayout, out: NDArray[Any]) -> None:
    """Copy each amplifier's imaging pixels to their position in the trimmed image, applying its flips."""
    for pixels, (x0, y0, flip_x, flip_y) in zip(values, layout.placements, strict=True):
        flipped = pixels[:: -1 if flip_y else 1, :: -1 if flip_x else 1]
        out[y0 : y0 + layout.data.height, x0 : x0 + layout.data.width] = flipped


def interpolate_rows(image: FloatArray, variance: FloatArray, mask: NDArray[np.int32]) -> list[tuple[int, int, int]]:
    """Interpolate pixels without a value from the nearest good pixels of their row, in place.

    The saturation mask is first dilated by one pixel along the row. Runs longer than `MAX_INTERPOLATED_PX` are set to 0.

    Returns
    -------
    long_runs
        (y, first x, one past the last x) of the runs left for `fill_long_runs`.
    """
    long_runs = []
    width = image.shape[1]
    for y in np.flatnonzero((mask & INVALID_PIXEL_PLANES).any(axis=1)):
        saturated = (mask[y] & SAT) != 0
        mask[y][_dilate(saturated, 1)] |= SAT
        bad = (mask[y] & INVALID_PIXEL_PLANES) != 0
        edges = np.flatnonzero(np.diff(np.concatenate(([0], bad.astype(np.int8), [0]))))
        for first, last in zip(edges[::2], edges[1::2], strict=True):
            mask[y, first:last] |= INTRP
            if last - first > MAX_INTERPOLATED_PX or last - first == width:
                image[y, first:last] = 0.0
                variance[y, first:last] = NO_DATA_VARIANCE
                long_runs.append((int(y), int(first), int(last)))
                continue
            for plane in (image, variance):
                left = plane[y, first - 1] if first > 0 else plane[y, last]
                right = plane[y, last] if last < width else plane[y, first - 1]
                fraction = np.arange(1, last - first + 1, dtype=np.float32) / np.float32(last - first + 1)
                plane[y, first:last] = left + (right - left) * fraction
    return long_runs


def fill_long_runs(planes: IsrPlanes, long_runs: NDArray[np.int64]) -> None:
    """Fill runs too long to interpolate with the median of the valid pixels (in every 8th row); update the binned image."""
    sample = planes.image[::8]
    good = sample[(planes.mask[::8] & INVALID_PIXEL_PLANES) == 0]
    value = np.float32(np.median(good)) if good.size else np.float32(0.0)
    for y, first, last in long_runs:
        planes.image[y, first:last] = value
    height, width = planes.binned.shape
    for row in np.unique(long_runs[:, 0] // 8):
        if row < height:
            block = planes.image[8 * row : 8 * row + 8, : 8 * width].reshape(8, width, 8)
            planes.binned[row] = block.sum(axis=(0, 2), dtype=np.float32) / np.float32(64)


def run_steps(stack: NDArray[Any], inputs: IsrInputs) -> IsrPlanes:
    """Remove the signature of one detector, in numpy.

    Parameters
    ----------
    stack : ndarray of shape (n_amps, raw_height, raw_width), int32 or float32, ADU
    inputs
        Corrections to apply.

    Returns
    -------
    IsrPlanes
        New arrays.
    """
    layout = inputs.layout
    imaging_box = layout.data
    n_amps, raw_height, _ = stack.shape
    rows, columns = imaging_box.slices
    shape = (layout.height, layout.width)
    # Serial overscan [ADU].
    levels = np.full((n_amps, raw_height), inputs.pedestal_adu, dtype=np.float32)
    noise = np.full(n_amps, np.nan)
    if inputs.serial_overscan and layout.serial_columns is not None:
        levels = serial_levels(stack, layout.serial_columns)
        noise = overscan_noise(stack, levels, layout)
        fix_trailed_levels(levels, measure_trail_excess(stack[:, :, slice(*layout.serial_columns)], axis=2))
    adu = stack[:, rows, columns].astype(np.float32) - levels[:, rows, None]
    # Saturation [ADU].
    with np.errstate(invalid="ignore"):
        saturated = (adu >= inputs.saturation[:, None, None]) | (stack[:, rows, columns] >= inputs.adc_max)
        suspect = adu >= inputs.suspect[:, None, None]
    flags = np.where(saturated, SAT, 0) | np.where(suspect, SUSPECT, 0)
    # Apply the gain: from here on, values are in the unit of the image.
    signal = adu * inputs.gain[:, None, None]
    parallel = np.zeros((n_amps, imaging_box.width), dtype=np.float32)
    if inputs.parallel_overscan and layout.parallel_rows is not None:
        y0, y1 = layout.parallel_rows
        overscan = (stack[:, y0:y1, columns].astype(np.float32) - levels[:, y0:y1, None]) * inputs.gain[:, None, None]
        overscan = correct_crosstalk(overscan, inputs.crosstalk, inputs.quadratic_crosstalk)
        parallel = parallel_levels(
            overscan,
            signal[:, -GROW_SATURATED_PX:],
            gain=inputs.gain,
            saturation=inputs.saturation * inputs.gain,
            image_median=lambda amp: image_median(stack[amp, rows, columns], levels[amp, rows], inputs.gain[amp]),
        )
    signal = correct_crosstalk(signal, inputs.crosstalk, inputs.quadratic_crosstalk)
    signal = signal - parallel[:, None, :]
    if inputs.linearity is not None:
        signal = linearity.correct(signal, inputs.linearity)
    # Assembly.
    planes = IsrPlanes(
        image=np.zeros(shape, dtype=np.float32),
        mask=np.full(shape, NO_DATA, dtype=np.int32),
        variance=np.full(shape, NO_DATA_VARIANCE, dtype=np.float32),
        binned=np.zeros((shape[0] // 8, shape[1] // 8), dtype=np.float32),
        serial_levels=levels,
        overscan_noise=noise,
        parallel_levels=parallel,
        flag_counts=np.zeros((n_amps, 3), dtype=np.int64),
    )
    place_amps(signal, layout, planes.image)
    place_amps(flags, layout, planes.mask)
    image, mask = planes.image, planes.mask
    is_in_amp = (mask & NO_DATA) == 0
    ones = np.ones((n_amps, imaging_box.height, imaging_box.width), dtype=np.float32)
    variance_per_unit = np.ones(shape, dtype=np.float32)
    noise_variance = np.zeros(shape, dtype=np.float32)
    place_amps(ones / inputs.electrons_per_unit[:, None, None], layout, variance_per_unit)
    place_amps(ones * inputs.noise_variance[:, None, None], layout, noise_variance)
    if inputs.bias is not None:
        image -= inputs.bias[:, :]
    if inputs.dark is not None:
        image -= inputs.dark[:, :] * np.float32(inputs.dark_scale)
    if inputs.defects is not None:
        mask[(inputs.defects != 0) & is_in_amp] |= BAD
    with np.errstate(invalid="ignore", divide="ignore", over="ignore"):
        variance = noise_variance + image * variance_per_unit
        mask[is_in_amp & (variance <= 0)] |= BAD
        if inputs.flat is not None:
            flat = inputs.flat[:, :]
            inverse_flat = np.float32(1) / np.where(flat > 0, flat, np.float32(np.nan))
            image *= inverse_flat
            variance *= inverse_flat * inverse_flat
        invalid = ~(np.isfinite(image) & np.isfinite(variance))
    mask[invalid & is_in_amp] |= UNMASKEDNAN
    image[invalid | ~is_in_amp] = 0.0
    variance[invalid | ~is_in_amp] = NO_DATA_VARIANCE
    planes.variance[...] = variance
    for amp in range(n_amps):
        amp_mask = mask[layout.region(amp)]
        planes.flag_counts[amp] = [np.count_nonzero(amp_mask & plane) for plane in (SAT, SUSPECT, BAD)]
    long_runs = interpolate_rows(image, planes.variance, mask) if inputs.interpolate else []
    height, width = planes.binned.shape
    blocks = image[: 8 * height, : 8 * width].reshape(height, 8, width, 8)
    planes.binned[...] = blocks.sum(axis=(1, 3), dtype=np.float32) / np.float32(64)
    if long_runs:
        fill_long_runs(planes, np.array(long_runs, dtype=np.int64))
    return planes
