"""Recognise an image whose one or few "stars" are something else, so that it gets no PSF.

A single cosmic ray can look like an undersampled star, and among a handful of detections, three clusters of hot pixels
can agree in size and shape. Among hundreds of fragments of trails, rings or a large target, one or two look like stars
by chance.
"""

from dataclasses import replace

import numpy as np

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quality.measure import QualityResult
from payloads.quality.spikes import is_narrow
from payloads.quality.star_search import MIN_LOCUS_STARS
from payloads.quantiles import median

MIN_BLANK_EXPOSURE_S, MIN_BLANK_FIELD_ARCSEC = 10.0, 180.0
"""Exposure time and side of the field from which an exposure of the sky shows a source, whatever the telescope."""
MAX_BLANK_DETECTIONS, MAX_BLANK_EXTENDED_FRACTION = 5, 0.05
"""Number of narrow detections, such as cosmic rays, and fraction of diffuse light that a blank image may have."""
MAX_HOT_CLUSTER_PX = 1.8
"""FWHM below which the few sources of such an image are hot pixels. A field with so coarse pixels would show many stars."""
MAX_COSMIC_RAY_SNR = 150.0
"""Signal-to-noise ratio above which so narrow a source has more charge than a cosmic ray leaves, about 20,000 electrons."""
MAX_UNLIKE_SOURCES = 50
"""Number of wide sources among which one or two stars are a coincidence."""


def _count_wide_sources(quality: QualityResult) -> int:
    return int(np.count_nonzero(~is_narrow(quality.sources, quality.sky))) + (quality.morphology.planet is not None)


def _has_narrow_psf(quality: QualityResult) -> bool:
    stars = quality.stars
    return SIGMA_TO_FWHM * median(stars.sigma_px[stars.is_psf]) < MAX_HOT_CLUSTER_PX


def is_blank(
    quality: QualityResult, *, extended_fraction: float | None, exposure_time_s: float | None, side_arcsec: float
) -> bool:
    """Return whether an image shows no star and no target, although it is long and wide enough to show some."""
    if (exposure_time_s or 0.0) < MIN_BLANK_EXPOSURE_S or side_arcsec < MIN_BLANK_FIELD_ARCSEC:
        return False
    if extended_fraction is None or extended_fraction > MAX_BLANK_EXTENDED_FRACTION:
        return False
    if len(quality.sources) > MAX_BLANK_DETECTIONS or _count_wide_sources(quality):
        return False
    if quality.morphology.is_defocused or quality.morphology.is_trailed:
        return False  # Faint rings and trails are found in a coarser search, and are not among the sources.
    return not quality.has_psf or _has_narrow_psf(quality)


def drop_false_stars(quality: QualityResult, *, is_image_blank: bool) -> QualityResult:
    """Return the result without a PSF if its stars are hot pixels or chance fragments; otherwise return it unchanged."""
    if not quality.has_psf:
        return quality
    is_psf = quality.stars.is_psf
    has_few_stars = np.count_nonzero(is_psf) < MIN_LOCUS_STARS
    is_lone_spike = (
        has_few_stars
        and len(quality.sources) <= MAX_BLANK_DETECTIONS
        and _has_narrow_psf(quality)
        and quality.fluxes.snr[is_psf].max() < MAX_COSMIC_RAY_SNR
    )
    if is_image_blank or is_lone_spike:
        note = "the only sources are hot pixels or cosmic rays"
    elif has_few_stars and _count_wide_sources(quality) > MAX_UNLIKE_SOURCES:
        note = "almost none of the sources looks like a star"
    else:
        return quality
    stars = replace(quality.stars, is_psf=np.zeros_like(is_psf))
    return replace(quality, stars=stars, profile=None, n_star_like=0, note=note)
