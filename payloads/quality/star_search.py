"""Search an image for its PSF stars, with stamps that fit their size."""

import math
from dataclasses import dataclass, replace
from functools import partial

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.mask import CR
from payloads.quality.bright_pixels import SMOOTHING_FILTER, SMOOTHING_VARIANCE
from payloads.quality.morphology import Morphology
from payloads.quality.saturation import is_saturated
from payloads.quality.sky import SkyBackground, Sources, sky_level_at
from payloads.quality.spikes import repair_spikes
from payloads.quality.star_evidence import StarEvidence
from payloads.quality.stars import (
    MAX_WING_FRACTION,
    Stars,
    choose_candidates,
    measure_moments,
)
from payloads.quantiles import median
from rapid.base.runtime.numbers import clamp

N_SOURCES_FOR_SIZE_GUESS = 100
"""Number of brightest sources whose median size is the initial value for the adaptive moments."""
STAMP_SIGMA, MIN_STAMP_SIGMA = 7.0, 5.2
"""Preferred and minimum half side of a stamp in standard deviations of a star. The minimum contains the flux aperture."""
WIDE_HALF_PX, MAX_HALF_PX = 48, 256
"""Half side above which stamps have their minimum size and fewer stars are measured, and the maximum half side."""
MAX_ROUNDS = 3
"""Maximum number of stamp sizes that are tried."""
MIN_SIGMA_PX = 0.3
"""Minimum width of a star along its shorter axis. The size of a pixel alone gives 0.29."""


def _deconvolve_width(width_px: float, factor: int) -> float:
    """Return a detected source's width, corrected for the broadening by binning and smoothing."""
    added_variance = factor**2 * (SMOOTHING_VARIANCE + 1.0 / 12.0)
    return math.sqrt(max(width_px**2 - added_variance, 0.25 * width_px**2))


@dataclass(frozen=True)
class StarSearch:
    """The inputs and settings of the search for PSF stars in one image.

    Attributes
    ----------
    shape
        Height and width of the image or, if it is joined from strips of the detector's rows, of one strip.
    snr_steps
        Minimum signal-to-noise ratios. The next is tried if fewer than ``min_psf_stars`` are found.
    evidence
        The test for stars. It keeps the original pixels, because repairs and smoothing make hits look like stars.
    min_sigma_px, min_minor_px
        Minimum size of a star, and its minimum width along the shorter axis.
    added_variance
        What smoothing has added to the image's second moments [px^2]. It is subtracted from those of the stars.
    """

    image: NDArray[np.float32]
    mask: NDArray[np.int32] | None
    sky: SkyBackground
    sources: Sources
    shape: tuple[int, int]
    scale_arcsec: float
    snr_steps: tuple[float, ...]
    min_psf_stars: int
    n_max_stars: int
    evidence: StarEvidence
    min_sigma_px: float = MIN_SIGMA_PX
    min_minor_px: float = MIN_SIGMA_PX
    added_variance: float = 0.0

    def run(self, morphology: Morphology) -> tuple[Stars, int]:
        """Return the measured sources, with ``is_psf`` set, and the half side of their stamps.

        Faint detections are smaller than the stars, because only their cores are above the threshold. So the first
        stamps also fit the footprints of the bright sources, and they are resized until they fit the measured stars.
        """
        sources, factor = self.sources, self.sky.bin_factor
        isolated = np.flatnonzero(~sources.is_blended)[:N_SOURCES_FOR_SIZE_GUESS]
        sigma = max(1.0, _deconvolve_width(median(sources.sigma_px[isolated]), factor)) if len(isolated) else 2.0
        major_px = _deconvolve_width(median(sources.major_px[isolated]), factor) if len(isolated) else 2.0
        if MIN_STAMP_SIGMA * morphology.major_px > self._stamp_half_size_px(major_px):
            major_px = morphology.major_px
        footprint_sigma = math.sqrt(morphology.major_px * morphology.minor_px)
        sigma = footprint_sigma if footprint_sigma and not 0.7 < sigma / footprint_sigma < 1.5 else sigma
        if morphology.major_px:
            major_px = min(major_px, 1.5 * morphology.major_px)
        half_size_px = self._stamp_half_size_px(major_px)
        stars = self._measure(half_size_px, sigma)
        for _ in range(MAX_ROUNDS - 1):
            if not stars.is_psf.any():
                break
            major_px = median(stars.major_px[stars.is_psf])
            required_half_size_px = self._stamp_half_size_px(major_px)
            if (
                required_half_size_px == half_size_px
                or MIN_STAMP_SIGMA * major_px <= half_size_px <= 2 * required_half_size_px
            ):
                break
            resized_stars = self._measure(required_half_size_px, median(stars.sigma_px[stars.is_psf]))
            if not resized_stars.is_psf.any():
                break
            stars, half_size_px = resized_stars, required_half_size_px
        return stars, half_size_px

    def repaired(self) -> "StarSearch":
        """Return the search of a copy without hot pixels and cosmic rays, so that the stars under them can be used."""
        image = repair_spikes(self.image, self.mask, level=self.sky.level or 0.0, noise=self.sky.noise or 0.0)
        mask = None if self.mask is None else self.mask & ~np.int32(CR)
        return replace(self, image=image, mask=mask)

    def smoothed(self) -> "StarSearch":
        """Return the search of a smoothed copy. Adaptive moments collapse on stars that are about one pixel wide."""
        image = np.asarray(
            cv2.sepFilter2D(self.image, cv2.CV_32F, SMOOTHING_FILTER, SMOOTHING_FILTER), dtype=np.float32
        )
        return replace(self, image=image, added_variance=SMOOTHING_VARIANCE)

    def _stamp_half_size_px(self, major_px: float) -> int:
        min_half_size_px = int(np.clip(round(3.2 / self.scale_arcsec), 8, 16))
        half_size_px = max(min(STAMP_SIGMA * major_px, WIDE_HALF_PX), MIN_STAMP_SIGMA * major_px)
        return max(min_half_size_px, min(math.ceil(half_size_px), MAX_HALF_PX, min(self.shape) // 4))

    def _measure(self, half_size_px: int, sigma_px: float) -> Stars:
        sources, noise = self.sources, self.sky.noise or 0.0
        n_max = max(self.min_psf_stars, round(self.n_max_stars * min(1.0, WIDE_HALF_PX / half_size_px) ** 2))
        for min_snr in self.snr_steps:
            candidate_indices = choose_candidates(
                sources,
                min_snr=min_snr,
                pixel_noise=noise,
                n_max=len(sources),
                half_size_px=half_size_px,
                shape=self.shape,
            )
            candidate_indices = self._skip_saturated(candidate_indices, n_max)[:n_max]
            x, y = sources.x[candidate_indices], sources.y[candidate_indices]
            stars = self._measure_moments(x, y, half_size_px, sigma_px)
            if self.added_variance:
                stars = replace(stars, ixx=stars.ixx - self.added_variance, iyy=stars.iyy - self.added_variance)
                stars = stars.select((stars.ixx > 0.0) & (stars.sigma_px > 0.0))
            stars = self._mark_psf_stars(stars)
            if np.count_nonzero(stars.is_psf) >= self.min_psf_stars:
                break
        return stars

    def _skip_saturated(self, indices: NDArray[np.intp], n_max: int) -> NDArray[np.intp]:
        """Leave out sources with a saturated pixel near their centre. In the Milky Way they would use up all candidates."""
        if self.mask is None or len(indices) <= n_max:
            return indices
        return indices[~is_saturated(self.mask, self.sources.x[indices], self.sources.y[indices])]

    def _measure_moments(
        self, x: NDArray[np.float64], y: NDArray[np.float64], half_size_px: int, sigma_px: float
    ) -> Stars:
        measure = partial(
            measure_moments,
            self.image,
            self.mask,
            half_size_px=half_size_px,
            guess_sigma_px=sigma_px,
            pixel_noise=self.sky.noise or 0.0,
        )
        if not self.sky.is_flattened:
            return measure(x, y, level=sky_level_at(self.sky, x, y))
        # A map of diffuse light is less accurate than the ring around a star. The ring includes the star's wings, which
        # are the same fraction of the peak for all stars.
        stars = measure(x, y)
        ring_excess = stars.background - sky_level_at(self.sky, stars.x, stars.y)
        fitted_fraction = float(ring_excess @ stars.peak) / max(float(stars.peak @ stars.peak), 1e-30)
        wing_fraction = clamp(fitted_fraction, 0.0, MAX_WING_FRACTION)
        return measure(stars.x, stars.y, level=stars.background - wing_fraction * stars.peak)

    def _mark_psf_stars(self, stars: Stars) -> Stars:
        minor_px = stars.sigma_px**2 / stars.major_px
        is_candidate = (minor_px >= self.min_minor_px) & (stars.sigma_px >= self.min_sigma_px)
        return replace(stars, is_psf=self.evidence.mark_stars(stars, is_candidate))
