"""Extract a spectrum along its trace."""

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.quantiles import robust_scatter
from payloads.spectrum.trace import Trace


@dataclass(frozen=True)
class Spectrum:
    """An extracted spectrum, with one value per row.

    Attributes
    ----------
    flux, background, noise : ndarray of shape (ny,), float64
        In the image's unit; the background is per pixel.
    """

    flux: NDArray[np.float64]
    background: NDArray[np.float64]
    noise: NDArray[np.float64]


def cut_along_trace(image: NDArray[Any], trace: Trace, half_width_px: int) -> NDArray[np.float64]:
    """Return the pixels on both sides of a trace, with the trace in the middle column; NaN outside the image."""
    columns = np.round(trace.centre_px).astype(np.int64)[:, None] + np.arange(-half_width_px, half_width_px + 1)
    values = np.take_along_axis(image, np.clip(columns, 0, image.shape[1] - 1), axis=1).astype(np.float64)
    values[(columns < 0) | (columns >= image.shape[1])] = np.nan
    return values


def extract_spectrum(
    image: NDArray[np.float32], trace: Trace, *, half_width_px: int = 10, gap_px: int = 6, side_px: int = 20
) -> Spectrum:
    """Sum the flux along a trace, row by row, and subtract the background measured on both sides.

    Parameters
    ----------
    image : ndarray of shape (ny, nx), float32
        Dispersed along y. Not modified.
    half_width_px
        Half width of the aperture: this many pixels on either side of the trace's own pixel.
    gap_px, side_px
        Gap between aperture and background, and width of the background on each side. Pixels outside the image are
        ignored.
    """
    max_offset_px = half_width_px + gap_px + side_px
    offsets = np.arange(-max_offset_px, max_offset_px + 1)
    values = cut_along_trace(image, trace, max_offset_px)
    is_background = np.abs(offsets) > half_width_px + gap_px
    background_pixels = values[:, is_background]
    with np.errstate(all="ignore"):
        has_background = np.isfinite(background_pixels).sum(axis=1) >= 5
        filled = np.where(has_background[:, None], background_pixels, 0.0)
        background = np.nanmedian(filled, axis=1)
        scatter = MAD_TO_SIGMA * np.nanmedian(np.abs(filled - background[:, None]), axis=1)
    aperture = values[:, np.abs(offsets) <= half_width_px]
    n_pixels = np.isfinite(aperture).sum(axis=1)
    flux = np.nansum(aperture, axis=1) - n_pixels * background
    flux[n_pixels == 0] = np.nan
    return Spectrum(flux, background, scatter * np.sqrt(np.maximum(n_pixels, 1)))


def find_zero_order(
    flux: NDArray[np.float64],
    *,
    fwhm_px: float,
    threshold_sigma: float = 20.0,
    is_first_order: NDArray[np.bool_] | bool = False,
) -> float | None:
    """Return the position of the zeroth order along the dispersion [px]; None if there is no candidate.

    The zeroth order is a peak on the line of the trace, as narrow as a star and higher than the maximum of the
    continuum. An emission line of a lamp may look the same; then the user must give the position.

    Parameters
    ----------
    flux : ndarray of shape (ny,), float64
        Flux along the trace in all rows of the image; NaN for rows without data.
    fwhm_px
        FWHM of a star.
    is_first_order
        The rows in which a peak is an emission line, or a star of the field.
    """
    signal = np.where(np.isfinite(flux), flux, 0.0)
    window = 2 * int(max(6.0 * fwhm_px, 15.0)) + 1
    if len(signal) < 2 * window:
        return None
    # This is imported late: every worker loads this module, but few process spectra.
    from scipy.ndimage import maximum_filter, median_filter

    continuum = median_filter(signal, size=window, mode="nearest")
    excess = signal - continuum
    scatter = robust_scatter(excess)
    is_candidate = (excess == maximum_filter(excess, size=window)) & np.logical_not(is_first_order)
    peak = int(np.argmax(np.where(is_candidate, excess, 0.0)))
    if excess[peak] <= max(threshold_sigma * scatter, float(continuum.max())):
        return None
    half_window_px = int(np.ceil(2.0 * fwhm_px))
    rows = np.arange(max(0, peak - half_window_px), min(len(signal), peak + half_window_px + 1))
    weight = np.clip(excess[rows], 0.0, None)
    return float((rows * weight).sum() / weight.sum())


def assign_wavelengths(n_rows: int, *, zero_order_px: float, nm_per_px: float) -> NDArray[np.float64]:
    """Return the wavelength of each row [nm]; NaN on the other side of the zeroth order.

    Parameters
    ----------
    nm_per_px
        Dispersion of the first order, assumed constant; negative if the wavelength grows towards smaller rows.
    """
    wavelengths = (np.arange(n_rows, dtype=np.float64) - zero_order_px) * nm_per_px
    return np.where(wavelengths > 0, wavelengths, np.nan)
