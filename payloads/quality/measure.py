"""Measure the image quality of one detector."""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.quality.detect import SMOOTHING_VARIANCE
from payloads.quality.kernels import MAD_TO_SIGMA
from payloads.quality.photometry import Fluxes, measure_fluxes
from payloads.quality.profile import StackedProfile, measure_profile
from payloads.quality.sky import Sky, Sources, Workspace, choose_bin_factor, detect_sources, level_at, measure_sky
from payloads.quality.stars import Stars, choose_candidates, mark_star_locus, measure_moments
from payloads.quantiles import median
from payloads.small_blocks import SmallBlocks

SIGMA_TO_FWHM = math.sqrt(8.0 * math.log(2.0))
"""2.3548: ratio of a Gaussian's full width at half maximum to its sigma."""
N_GUESS = 100
"""Number of brightest sources whose median size is the initial value for the adaptive moments."""


@dataclass(frozen=True)
class Settings:
    """Settings of `measure_quality`; the payload's configuration describes each."""

    n_max_stars: int = 200
    snr_steps: tuple[float, ...] = (50.0, 20.0, 10.0)
    min_psf_stars: int = 5
    detection_sigma: float = 5.0
    bin_factor: int | None = None
    aperture_fwhm: float = 2.0


@dataclass(frozen=True)
class Quality:
    """The results for one image, in its own units.

    Attributes
    ----------
    profile
        Profile of the stacked PSF stars; None if there are too few.
    aperture_px
        Radius of the flux aperture.
    n_star_like
        Number of detected sources with the size of PSF stars, bright or faint.
    note
        Reason why there is no PSF, for users; empty if there is one.
    """

    sky: Sky
    sources: Sources
    stars: Stars
    fluxes: Fluxes
    profile: StackedProfile | None
    aperture_px: float
    n_star_like: int
    note: str

    @property
    def has_psf(self) -> bool:
        """Whether there are enough stars for a PSF."""
        return not self.note


def _narrowed(width_px: float, factor: int) -> float:
    """Return a detected source's width without what blocks and smoothing added to it."""
    added = factor**2 * (SMOOTHING_VARIANCE + 1.0 / 12.0)
    return math.sqrt(max(width_px**2 - added, 0.25 * width_px**2))


def _select(stars: Stars, keep: NDArray[np.bool_]) -> Stars:
    return Stars(
        *(
            getattr(stars, name)[keep]
            for name in ("x", "y", "background", "peak", "ixx", "iyy", "ixy", "higher", "is_psf")
        )
    )


def _count_star_like(sources: Sources, stars: Stars) -> int:
    """Count the sources with the width of those at the positions of PSF stars."""
    x, y = stars.x[stars.is_psf][:50, None], stars.y[stars.is_psf][:50, None]
    middle = median(sources.sigma_px[np.argmin((sources.x - x) ** 2 + (sources.y - y) ** 2, axis=1)])
    # Faint sources have only their cores above the threshold, so narrower sources also count as stars.
    return int(np.count_nonzero((sources.sigma_px < 1.6 * middle) & (sources.sigma_px > 0.3 * middle)))


def measure_quality(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    *,
    pixel_scale_arcsec: float,
    gain: float = 1.0,
    settings: Settings | None = None,
    workspace: Workspace | None = None,
    blocks: SmallBlocks | None = None,
    strip_height: int | None = None,
) -> Quality:
    """Measure sky, stars and PSF of one image.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        Not modified. Arrays that are not C-contiguous, or have another type or byte order (as read from a file), are
        copied.
    mask : ndarray of the same shape, int32, or None
        Planes of `payloads.mask`.
    pixel_scale_arcsec
        Side of a pixel on the sky.
    gain
        Electron per unit of the image.
    blocks
        Means of blocks of this image with this mask, if they are known.
    strip_height
        For an image that is joined from strips: no star is measured across their edges.

    Returns
    -------
    quality
        Measured stars are in order of brightness. With fewer than three consistent ones there is no PSF, and ``note``
        has the reason.

    Notes
    -----
    Only bright stars (S/N 50) are used if there are enough; otherwise the limit is lowered to 20 and 10.
    """
    told = settings or Settings()
    image = np.ascontiguousarray(image, dtype=np.float32)
    mask = None if mask is None else np.ascontiguousarray(mask, dtype=np.int32)
    factor = told.bin_factor or choose_bin_factor(pixel_scale_arcsec, *image.shape)
    sky = measure_sky(image, mask, factor=factor, workspace=workspace, blocks=blocks)
    sources = detect_sources(sky, threshold_sigma=told.detection_sigma, workspace=workspace)
    none = np.zeros(0)
    nothing = measure_moments(image, mask, none, none, half_size_px=8, guess_sigma_px=1.0)
    no_flux = Fluxes(none, none, none)
    if sky.level is None:
        is_saturated = 2 * sky.n_saturated_px > image.size
        note = "no usable pixels: saturated" if is_saturated else "no usable pixels"
        return Quality(sky, sources, nothing, no_flux, None, 0.0, 0, note)
    if len(sources) == 0:
        return Quality(sky, sources, nothing, no_flux, None, 0.0, 0, "no sources detected")
    lonely = np.flatnonzero(~sources.is_blended)[:N_GUESS]
    guess = max(1.0, _narrowed(median(sources.sigma_px[lonely]), sky.factor)) if len(lonely) else 2.0
    reach = _narrowed(median(sources.major_px[lonely]), sky.factor) if len(lonely) else 2.0
    least = int(np.clip(round(3.2 / pixel_scale_arcsec), 8, 16))
    half = int(np.clip(math.ceil(7.0 * reach), least, 48))
    stars = nothing
    for min_snr in told.snr_steps:
        chosen = choose_candidates(
            sources,
            min_snr=min_snr,
            pixel_noise=sky.noise or 0.0,
            n_max=told.n_max_stars,
            half_size_px=half,
            shape=(strip_height or image.shape[0], image.shape[1]),
        )
        stars = measure_moments(
            image,
            mask,
            sources.x[chosen],
            sources.y[chosen],
            half_size_px=half,
            guess_sigma_px=guess,
            level=level_at(sky, sources.x[chosen], sources.y[chosen]),
            pixel_noise=sky.noise or 0.0,
        )
        stars.is_psf[:] = mark_star_locus(stars, min_snr=min_snr)
        if np.count_nonzero(stars.is_psf) >= told.min_psf_stars:
            break
    n_psf = int(np.count_nonzero(stars.is_psf))
    psf_stars = _select(stars, stars.is_psf)
    sigma = median(psf_stars.sigma_px) if n_psf else guess
    radius = min(told.aperture_fwhm * SIGMA_TO_FWHM * sigma, half - 1.0)
    fluxes = measure_fluxes(image, stars, radius_px=radius, pixel_noise=sky.noise or 0.0, gain=gain)
    if n_psf < 3:
        return Quality(sky, sources, stars, fluxes, None, radius, 0, f"too few stars ({n_psf})")
    profile = measure_profile(image, mask, psf_stars, half_size_px=half)
    return Quality(sky, sources, stars, fluxes, profile, radius, _count_star_like(sources, stars), "")


def robust_scatter(values: NDArray[np.float64]) -> float:
    """Return 1.4826 times the median absolute deviation."""
    return float(MAD_TO_SIGMA * np.median(np.abs(values - np.median(values))))
