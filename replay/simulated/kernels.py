"""The Numba-compiled pixel loops of the simulated camera.

Noise is not drawn per pixel. Each row reads a slice at a random offset from a pool of four million normal deviates.
Two slices overlap about once in a few hundred rows, which changes neither a mean nor a variance.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel

POOL_SIZE = 1 << 22
"""Number of normal deviates in the pool: 16 MB of float32."""


@kernel
def expose(
    sources: NDArray[np.float32],
    sky: float,
    dark: float,
    x_mm: float,
    y_mm: float,
    pixel_mm: float,
    vig_a: float,
    vig_b: float,
    response: float,
    pool: NDArray[np.float32],
    offsets: NDArray[np.int64],
    out: NDArray[np.float32],
) -> None:
    """Fill ``out`` with the mean signal of every pixel [electron].

    Parameters
    ----------
    sources : ndarray of shape (height, width), float32
        Light of stars [electron]; an empty array for none.
    sky, dark : float
        Electrons per pixel from the sky (or lamp) at the optical axis, and from dark current.
    x_mm, y_mm, pixel_mm : float
        Position of the first pixel in the focal plane, and pixel pitch.
    vig_a, vig_b : float
        Coefficients of the vignetting, ``1 - vig_a r^2 - vig_b r^4``, with r in mm.
    response : float
        Scatter of the pixels' response.
    pool, offsets
        Normal deviates, and the offset at which each row reads them. They give the fixed pattern of this CCD.
    out : ndarray of shape (height, width), float32
    """
    height, width = out.shape
    has_sources = sources.shape[0] == height
    for y in range(height):
        fp_y = y_mm + y * pixel_mm
        start = offsets[y]
        for x in range(width):
            fp_x = x_mm + x * pixel_mm
            r2 = fp_x * fp_x + fp_y * fp_y
            light = sky
            if has_sources:
                light += sources[y, x]
            relative_response = (1.0 - vig_a * r2 - vig_b * r2 * r2) * (1.0 + response * pool[start + x])
            out[y, x] = np.float32(light * relative_response + dark)


@kernel
def read_out(
    signal: NDArray[np.float32],
    flip_x: bool,
    flip_y: bool,
    x0: int,
    y0: int,
    data_x0: int,
    gain: float,
    read_noise: float,
    bias: float,
    bias_slope: float,
    row_slope: float,
    saturation: float,
    nonlinearity: float,
    pattern: float,
    pattern_offsets: NDArray[np.int64],
    pool: NDArray[np.float32],
    offsets: NDArray[np.int64],
    out: NDArray[np.float32],
) -> None:
    """Read out one amplifier: add noise and convert electrons to ADU, with prescan and overscans.

    Parameters
    ----------
    signal : ndarray of shape (height, width), float32
        Mean electrons of the whole CCD.
    x0, y0, data_x0 : int
        First pixel of the amp in the trimmed image, and first imaging column in the segment.
    out : ndarray of shape (raw_height, raw_width), float32
        Receives counts, not yet rounded; its imaging size follows from ``pattern_offsets`` and the flips.
    pattern, pattern_offsets
        Scatter of the bias's fixed pattern [electron], and the offset in ``pool`` at which each imaging row reads it.
        ``pattern_offsets`` has one more entry than there are such rows, which holds the amplifier's imaging width.
    """
    data_height = pattern_offsets.shape[0] - 1
    data_width = pattern_offsets[data_height]
    raw_height, raw_width = out.shape
    read_variance, saturation_e, quadratic = (
        np.float32(read_noise * read_noise),
        np.float32(saturation),
        np.float32(nonlinearity),
    )
    per_electron, pattern_adu = np.float32(1.0 / gain), np.float32(pattern / gain)
    electrons = np.zeros(raw_width, dtype=np.float32)
    levels = np.empty(raw_width, dtype=np.float32)
    # One simple loop for each step of a row, so that the compiler vectorizes it.
    for y in range(raw_height):
        level = np.float32(bias + row_slope * y / raw_height)
        levels[:] = level
        if y < data_height:
            source = signal[y0 + (data_height - 1 - y if flip_y else y)]
            if flip_x:
                for column in range(data_width):
                    electrons[data_x0 + column] = source[x0 + data_width - 1 - column]
            else:
                for column in range(data_width):
                    electrons[data_x0 + column] = source[x0 + column]
            slope, fixed_pattern = np.float32(bias_slope / data_width), pool[pattern_offsets[y] :]
            for column in range(data_width):
                levels[data_x0 + column] = level + slope * np.float32(column) + pattern_adu * fixed_pattern[column]
        else:
            electrons[:] = 0.0
        noise, row = pool[offsets[y] :], out[y]
        for x in range(raw_width):
            measured_e = min(electrons[x] + noise[x] * np.sqrt(electrons[x] + read_variance), saturation_e)
            row[x] = levels[x] + (measured_e - quadratic * measured_e * measured_e) * per_electron


@kernel
def to_counts(values: NDArray[np.float32], highest: int, counts: NDArray[np.int32]) -> None:
    """Round values of shape (n_amps, ny, nx) to whole numbers from 0 to ``highest``."""
    flat, flat_counts, maximum = values.reshape(-1), counts.reshape(-1), np.float32(highest)
    for i in range(flat.shape[0]):
        flat_counts[i] = np.int32(np.rint(min(max(flat[i], np.float32(0.0)), maximum)))


@kernel
def add_stars(
    image: NDArray[np.float32],
    xs: NDArray[np.float64],
    ys: NDArray[np.float64],
    fluxes: NDArray[np.float64],
    moffat_alpha: NDArray[np.float64],
    e1: NDArray[np.float64],
    e2: NDArray[np.float64],
    beta: float,
    radius: NDArray[np.int64],
) -> None:
    """Add elliptical Moffat stars.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32, electron
    xs, ys, fluxes : ndarray of shape (n,)
        Centres [px] and total fluxes [electron].
    moffat_alpha : ndarray of shape (n,)
        Moffat alpha [px].
    e1, e2 : ndarray of shape (n,)
        Ellipticity components: ``e = (a^2 - b^2) / (a^2 + b^2)`` along the axes and the diagonal.
    beta : float
    radius : ndarray of shape (n,), int
        Half side of the stamp [px].
    """
    height, width = image.shape
    for i in range(xs.shape[0]):
        alpha2 = moffat_alpha[i] * moffat_alpha[i]
        norm = fluxes[i] * (beta - 1.0) / (np.pi * alpha2)
        e = np.hypot(e1[i], e2[i])
        area = np.sqrt(1.0 - e * e)
        cx, cy, r = xs[i], ys[i], radius[i]
        for y in range(max(int(cy) - r, 0), min(int(cy) + r + 1, height)):
            for x in range(max(int(cx) - r, 0), min(int(cx) + r + 1, width)):
                dx, dy = x - cx, y - cy
                rr = ((1.0 - e1[i]) * dx * dx - 2.0 * e2[i] * dx * dy + (1.0 + e1[i]) * dy * dy) / area
                image[y, x] += norm * (1.0 + rr / alpha2) ** (-beta)


@kernel
def add_templates(
    image: NDArray[np.float32],
    xs: NDArray[np.float64],
    ys: NDArray[np.float64],
    fluxes: NDArray[np.float64],
    template: NDArray[np.float32],
) -> None:
    """Add copies of a template, shifted by fractions of a pixel (bilinear).

    Parameters
    ----------
    template : ndarray of shape (n, n), float32
        Sums to one; n odd, centred on its middle pixel.
    """
    height, width = image.shape
    n = template.shape[0]
    half = n // 2
    for i in range(xs.shape[0]):
        left, bottom = int(np.floor(xs[i])), int(np.floor(ys[i]))
        fx, fy = xs[i] - left, ys[i] - bottom
        for j in range(n + 1):
            y = bottom - half + j
            if y < 0 or y >= height:
                continue
            for k in range(n + 1):
                x = left - half + k
                if x < 0 or x >= width:
                    continue
                value = 0.0
                if j < n and k < n:
                    value += (1 - fx) * (1 - fy) * template[j, k]
                if j > 0 and k < n:
                    value += (1 - fx) * fy * template[j - 1, k]
                if j < n and k > 0:
                    value += fx * (1 - fy) * template[j, k - 1]
                if j > 0 and k > 0:
                    value += fx * fy * template[j - 1, k - 1]
                image[y, x] += fluxes[i] * value


@kernel
def add_sampled(
    image: NDArray[np.float32],
    xs: NDArray[np.float64],
    ys: NDArray[np.float64],
    fluxes: NDArray[np.float64],
    template: NDArray[np.float32],
    oversampling: int,
) -> None:
    """Add copies of an oversampled template, each at the nearest subpixel.

    Parameters
    ----------
    template : ndarray of shape (n, n), float32
        Sums to one; n a multiple of ``oversampling``, centred between its middle pixels.
    """
    height, width = image.shape
    n = template.shape[0]
    size = n // oversampling + 1
    # The template binned to detector pixels, for each subpixel shift.
    binned = np.zeros((oversampling, oversampling, size, size), dtype=np.float32)
    for shift_y in range(oversampling):
        for shift_x in range(oversampling):
            for j in range(n):
                row = binned[shift_y, shift_x, (j + shift_y) // oversampling]
                for k in range(n):
                    row[(k + shift_x) // oversampling] += template[j, k]
    for i in range(xs.shape[0]):
        # Position on the subpixel grid, on which detector pixel 0 starts at 0.
        left = int(np.round((xs[i] + 0.5) * oversampling)) - n // 2
        bottom = int(np.round((ys[i] + 0.5) * oversampling)) - n // 2
        x0, y0 = left // oversampling, bottom // oversampling
        star = binned[bottom - y0 * oversampling, left - x0 * oversampling]
        flux = np.float32(fluxes[i])
        for y in range(max(y0, 0), min(y0 + size, height)):
            for x in range(max(x0, 0), min(x0 + size, width)):
                image[y, x] += flux * star[y - y0, x - x0]
