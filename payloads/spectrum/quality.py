"""Measure what a verdict needs of a spectrum: the flux, the width and the profile of its first order."""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA, SIGMA_TO_FWHM
from payloads.quantiles import median
from payloads.spectrum.kernels import cut_along_trace, extract_spectrum
from payloads.spectrum.trace import Array, Trace

APERTURE_FWHM, GAP_FWHM, SIDE_FWHM = 2.5, 1.0, 2.0
"""Half width of the aperture, its gap to the background, and the width of that. They follow the width of the trace, so
that the aperture has the same fraction of the light in any seeing."""
TRACE_TO_STAR_WIDTH = 1.05
"""Width of a trace relative to that of its star: 1.04 for Kolmogorov seeing, and 1.07 for a Moffat profile of index 3."""
BEST_FOCUS_QUANTILE = 0.25
"""A grating in a converging beam focuses only some wavelengths, so the narrow part of a trace shows the image quality."""
N_CONTINUUM_BLOCKS = 3
N_ITERATIONS = 30


@dataclass(frozen=True)
class FirstOrder:
    """The measurements of a first order, in the unit of the image and in pixels.

    Attributes
    ----------
    cutout : ndarray of shape (ny, n), float64
        The aperture along the straightened trace, without the background.
    flux, widths_px : ndarray of shape (ny,), float64
        The flux of each row, and the FWHM of its block; NaN where the trace is faint.
    continuum, continuum_error
        The flux per row of the brightest part, which stays the same if an end of the spectrum leaves the CCD.
    star_fwhm_px, kurtosis
        As the adaptive moments of a star would give them.
    """

    cutout: Array
    flux: Array
    widths_px: Array
    continuum: float
    continuum_error: float
    star_fwhm_px: float
    kurtosis: float


def measure_first_order(image: NDArray[np.float32], trace: Trace) -> FirstOrder:
    """Return the measurements along a trace, in an image that is dispersed along y."""
    half_width, gap, side = (math.ceil(size * trace.fwhm_px) for size in (APERTURE_FWHM, GAP_FWHM, SIDE_FWHM))
    spectrum = extract_spectrum(image, trace, half_width_px=half_width, gap_px=gap, side_px=side)
    cutout = np.nan_to_num(cut_along_trace(image, trace, half_width) - spectrum.background[:, None])
    flux = cutout.sum(axis=1)

    n_rows = N_CONTINUUM_BLOCKS * len(flux[trace.blocks[0]])
    windows = np.lib.stride_tricks.sliding_window_view(flux[trace.rows], n_rows)[:: max(n_rows // 16, 1)]
    continuum = float(np.median(windows, axis=1).max())

    blocks = [block for block in trace.blocks if np.median(flux[block]) >= 0.5 * continuum] or list(trace.blocks)
    profiles = np.array([np.median(cutout[block], axis=0) for block in blocks])
    widths = np.array([_measure_moments(profile, trace.fwhm_px)[0] for profile in profiles])
    _, kurtosis = _measure_moments(profiles.mean(axis=0), trace.fwhm_px)
    widths_px = np.full(len(image), np.nan)
    for block, width in zip(blocks, widths, strict=True):
        widths_px[block] = width

    return FirstOrder(
        cutout=cutout,
        flux=flux,
        widths_px=widths_px,
        continuum=continuum,
        # The median and the error of the background together double the error of a mean.
        continuum_error=2.0 * median(spectrum.noise[trace.rows]) / math.sqrt(n_rows),
        star_fwhm_px=float(np.quantile(widths, BEST_FOCUS_QUANTILE)) / TRACE_TO_STAR_WIDTH,
        kurtosis=kurtosis,
    )


def _measure_moments(profile: Array, fwhm_px: float) -> tuple[float, float]:
    """Return the FWHM and the kurtosis of a profile from its adaptive moments. A Gaussian has a kurtosis of 2."""
    offsets = np.arange(len(profile)) - (len(profile) - 1) / 2
    variance = (fwhm_px / SIGMA_TO_FWHM) ** 2
    kurtosis = 2.0
    for _ in range(N_ITERATIONS):
        weighted = profile * np.exp(-0.5 * offsets**2 / variance)
        if weighted.sum() <= 0:
            break

        weighted /= weighted.sum()
        offsets -= weighted @ offsets
        variance = float(np.clip(2.0 * weighted @ offsets**2, 0.1, len(profile) ** 2))
        kurtosis = 8 / 3 * float(weighted @ offsets**4) / variance**2
    return SIGMA_TO_FWHM * math.sqrt(variance), kurtosis


def measure_pixel_noise(image: NDArray[np.float32]) -> float:
    """Return the noise from the differences of rows, which the wings of bright traces do not raise."""
    differences = image[:-1:16] - image[1::16]
    return MAD_TO_SIGMA * median(np.abs(differences)) / math.sqrt(2.0)


def measure_star_ellipticity(cutout: Array, is_saturated: NDArray[np.bool_], row: float) -> float | None:
    """Return the ellipticity of the zeroth order, which tells a motion from a defocus; None if it cannot be measured.

    It is that of the pixels above a tenth of the peak. A bleed can only feign an elongation along the trace.
    """
    radius = cutout.shape[1] // 2
    if not radius <= round(row) < len(cutout) - radius:
        return None

    rows = slice(round(row) - radius, round(row) + radius + 1)
    stamp = cutout[rows]
    y, x = np.nonzero((stamp > 0.1 * stamp.max()) | is_saturated[rows])
    if len(x) < 9:
        return None

    (xx, xy), (_, yy) = np.cov(x, y)
    if is_saturated[rows].any() and yy > xx:
        return None
    return math.hypot(xx - yy, 2.0 * xy) / float(xx + yy)
