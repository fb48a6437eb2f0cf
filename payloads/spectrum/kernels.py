"""Find and extract the brightest spectrum of a dispersed image."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA


@dataclass(frozen=True)
class Trace:
    """The position of a spectrum.

    Attributes
    ----------
    centre_px : ndarray of shape (ny,), float64
        Position across the dispersion, for each row.
    tilt
        Pixels across the dispersion per pixel along it.
    fwhm_px
        Width across the dispersion, in the mean of all rows.
    snr
        S/N of the trace in the profile over all rows.
    """

    centre_px: NDArray[np.float64]
    tilt: float
    fwhm_px: float
    snr: float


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


def _measure_profiles(image: NDArray[np.float32], n_blocks: int) -> NDArray[np.float64]:
    """Return the background-subtracted cross-dispersion profile of each block of rows."""
    ny, nx = image.shape
    profiles = np.empty((n_blocks, nx))
    for block, rows in enumerate(np.array_split(np.arange(ny), n_blocks)):
        # The median over rows rejects stars, which cover only a few rows, and keeps a spectrum, which covers all.
        profile = np.median(image[rows[0] : rows[-1] + 1], axis=0)
        profiles[block] = profile - np.median(profile)
    return profiles


def find_trace(
    image: NDArray[np.float32], *, n_blocks: int = 16, half_width_px: int = 20, threshold_sigma: float = 8.0
) -> Trace | None:
    """Return the trace of the brightest spectrum of an image; None if there is no significant one.

    Parameters
    ----------
    image : ndarray of shape (ny, nx), float32
        Dispersed along y. Not modified.
    n_blocks
        Number of blocks of rows for the fit of a straight line.
    half_width_px
        Maximum distance of the trace from its mean position, and its maximum width.
    """
    profiles = _measure_profiles(image, n_blocks)
    # Average the brighter half of the blocks in each column. This dilutes stars and the zeroth order.
    combined_profile = np.sort(profiles, axis=0)[n_blocks // 2 :].mean(axis=0)
    level = float(np.median(combined_profile))
    scatter = MAD_TO_SIGMA * float(np.median(np.abs(combined_profile - level)))
    peak = int(np.argmax(combined_profile))
    snr = (float(combined_profile[peak]) - level) / scatter if scatter > 0 else np.inf
    if not float(combined_profile[peak]) > level or snr < threshold_sigma:
        return None
    first, last = max(0, peak - half_width_px), min(image.shape[1], peak + half_width_px + 1)
    xs = np.arange(first, last, dtype=np.float64)
    block_mid_rows, centres, weights = [], [], []
    for profile, rows in zip(profiles, np.array_split(np.arange(image.shape[0]), n_blocks), strict=True):
        signal = np.clip(profile[first:last] - 3.0 * scatter, 0.0, None)
        if signal.sum() > 0:
            block_mid_rows.append(float(rows.mean()))
            centres.append(float((xs * signal).sum() / signal.sum()))
            weights.append(float(np.sqrt(signal.sum())))
    if len(block_mid_rows) < 3:
        return None
    tilt, offset = np.polyfit(block_mid_rows, centres, 1, w=weights)
    rows_y = np.arange(image.shape[0], dtype=np.float64)
    centre = offset + tilt * rows_y
    return Trace(
        centre, float(tilt), _measure_fwhm(profiles, centre, n_blocks, image.shape[0], half_width_px), float(snr)
    )


def _measure_fwhm(
    profiles: NDArray[np.float64], centre: NDArray[np.float64], n_blocks: int, n_rows: int, half_width_px: int
) -> float:
    """Return the full width at half maximum of the mean profile along the trace [px]."""
    offsets = np.arange(-half_width_px, half_width_px + 0.25, 0.25)
    xs = np.arange(profiles.shape[1], dtype=np.float64)
    summed_profile = np.zeros(len(offsets))
    for profile, rows in zip(profiles, np.array_split(np.arange(n_rows), n_blocks), strict=True):
        summed_profile += np.interp(centre[int(rows.mean())] + offsets, xs, profile)
    offsets_above_half_max = offsets[summed_profile >= 0.5 * summed_profile.max()]
    return float(offsets_above_half_max[-1] - offsets_above_half_max[0] + 0.25)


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
    nx = image.shape[1]
    trace_columns = np.round(trace.centre_px).astype(np.int64)
    max_offset_px = half_width_px + gap_px + side_px
    offsets = np.arange(-max_offset_px, max_offset_px + 1)
    columns = trace_columns[:, None] + offsets[None, :]
    inside = (columns >= 0) & (columns < nx)
    values = np.take_along_axis(image, np.clip(columns, 0, nx - 1), axis=1).astype(np.float64)
    values[~inside] = np.nan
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


def find_zero_order(flux: NDArray[np.float64], *, fwhm_px: float, threshold_sigma: float = 20.0) -> float | None:
    """Return the position of the zeroth order along the dispersion [px]; None if there is no candidate.

    The zeroth order is a peak on the line of the trace, as narrow as a star and higher than the maximum of the
    continuum. An emission line of a lamp may look the same; then the user must give the position.

    Parameters
    ----------
    flux : ndarray of shape (ny,), float64
        Flux along the trace in all rows of the image; NaN for rows without data.
    fwhm_px
        FWHM of a star.
    """
    signal = np.where(np.isfinite(flux), flux, 0.0)
    window = 2 * int(max(6.0 * fwhm_px, 15.0)) + 1
    if len(signal) < 2 * window:
        return None
    from scipy.ndimage import median_filter  # imported late: every worker loads this module, but few process spectra

    continuum = median_filter(signal, size=window, mode="nearest")
    excess = signal - continuum
    scatter = MAD_TO_SIGMA * float(np.median(np.abs(excess - np.median(excess))))
    peak = int(np.argmax(excess))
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
