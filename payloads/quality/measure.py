"""Measure the image quality of one detector."""

from dataclasses import dataclass, field, replace

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAX_ROUGH_STAR_PX, SIGMA_TO_FWHM
from payloads.quality.fragments import merge_fragments
from payloads.quality.morphology import Morphology
from payloads.quality.photometry import Fluxes, measure_fluxes
from payloads.quality.profile import StackedProfile, measure_profile
from payloads.quality.sky import (
    SkyBackground,
    SkyWorkspace,
    Sources,
    choose_bin_factor,
    sky_level_at,
)
from payloads.quality.source_search import search_sources
from payloads.quality.spikes import is_narrow, repair_warm_pixels
from payloads.quality.star_counts import count_stars
from payloads.quality.star_evidence import MIN_LOCUS_STARS, StarEvidence
from payloads.quality.star_search import MIN_SIGMA_PX, StarSearch
from payloads.quality.stars import MIN_NARROW_SIZE, UNDERSAMPLED_PX, Stars, mark_local_loci, measure_moments
from payloads.quality.undersampled import fit_common_size, search_undersampled
from payloads.quantiles import median
from payloads.small_blocks import SmallBlocks

MAX_ELONGATION = 1.45
"""Ratio of the stars' longer axis to their mean width above which the flux aperture grows with that axis."""
MAX_UNLIKE_SOURCES = 50
"""Number of wide sources, such as fragments of trails or of a large target, among which one or two stars are chance."""
WARM_THRESHOLD_RATIO = 0.5
"""Factor on the detection threshold once warm pixels are repaired. It is the smoothed noise times seven by default."""

NO_SOURCES = "no sources detected"
ONLY_HITS = "the only sources are hot pixels or cosmic rays"


@dataclass(frozen=True)
class QualitySettings:
    """Settings of `measure_quality`; the payload's configuration describes each."""

    n_max_stars: int = 200
    snr_steps: tuple[float, ...] = (50.0, 20.0, 10.0)
    min_psf_stars: int = 5
    detection_sigma: float = 5.0
    bin_factor: int | None = None
    aperture_fwhm: float = 2.0


@dataclass(frozen=True)
class QualityResult:
    """The results for one image, in its own units.

    Attributes
    ----------
    profile
        Profile of the stacked PSF stars; None if there are too few.
    aperture_px
        Radius of the flux aperture.
    n_star_like, n_stars
        As in `payloads.quality.star_counts.StarCounts`.
    morphology
        Whether the bright sources are rings or trails.
    repaired_image : ndarray of the image's shape, float32
        The image without diffuse light, colours, or hot pixels and cosmic rays, if the stars were measured on that.
    may_be_hits
        Whether the PSF stars are so sharp or so few that this image alone cannot tell them from cosmic rays.
    spikes
        The detections that were taken for hot pixels or cosmic rays; None if there is no PSF.
    note
        Reason why there is no PSF, for users; empty if there is one.
    """

    sky: SkyBackground
    sources: Sources
    stars: Stars
    fluxes: Fluxes
    profile: StackedProfile | None
    aperture_px: float
    n_star_like: int
    note: str
    morphology: Morphology = field(default_factory=Morphology)
    repaired_image: NDArray[np.float32] | None = None
    may_be_hits: bool = False
    n_stars: int = 0
    spikes: Sources | None = None

    @property
    def has_psf(self) -> bool:
        """Whether at least one star gives a PSF."""
        return not self.note

    @property
    def star_backgrounds(self) -> NDArray[np.float64]:
        """The background under each star in the original image."""
        if not self.sky.is_flattened:
            return self.stars.background
        mapped_level = sky_level_at(replace(self.sky, is_flattened=False), self.stars.x, self.stars.y)
        return self.stars.background + mapped_level - (self.sky.level or 0.0)


def _search_under_warm_pixels(search: StarSearch, settings: QualitySettings) -> tuple[StarSearch, Morphology]:
    """Detect the sources again without warm pixels, which displace faint stars and pass for their neighbours."""
    sky = search.sky
    image = repair_warm_pixels(search.image, level=sky.level or 0.0, noise=sky.noise or 0.0)
    threshold_sigma = WARM_THRESHOLD_RATIO * settings.detection_sigma
    found = search_sources(
        image, search.mask, factor=sky.bin_factor, threshold_sigma=threshold_sigma, gain=search.evidence.gain
    )
    sources = merge_fragments(found.sources, found.morphology, block_px=sky.bin_factor)

    # What the repair leaves of a cluster of warm pixels looks like a narrow star.
    min_minor_px = MAX_ROUGH_STAR_PX / SIGMA_TO_FWHM
    deeper = replace(search, image=found.image, sky=found.sky, sources=sources, min_minor_px=min_minor_px)
    return deeper, found.morphology


def _are_better(stars: Stars, earlier: Stars) -> bool:
    """Return whether a search has found more stars, or as many that show the earlier ones to be galaxies."""
    sizes = stars.sigma_px[stars.is_psf]
    earlier_sizes = earlier.sigma_px[earlier.is_psf]
    if len(sizes) == len(earlier_sizes) > 0:
        return median(sizes) < MIN_NARROW_SIZE * median(earlier_sizes)
    return len(sizes) > len(earlier_sizes)


def _explain_missing_psf(stars: Stars, evidence: StarEvidence) -> str:
    """Return why the stars give no PSF; nothing if they give one."""
    n_stars = np.count_nonzero(stars.is_psf)
    if n_stars == 0:
        return "too few stars (0)" if evidence.has_light_from_sky() else ONLY_HITS
    if n_stars < MIN_LOCUS_STARS and np.count_nonzero(~is_narrow(evidence.sources, evidence.sky)) > MAX_UNLIKE_SOURCES:
        return "almost none of the sources looks like a star"
    return ""


def measure_quality(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    *,
    pixel_scale_arcsec: float,
    has_pixel_scale: bool = True,
    gain: float = 1.0,
    settings: QualitySettings | None = None,
    workspace: SkyWorkspace | None = None,
    blocks: SmallBlocks | None = None,
    strip_height: int | None = None,
    has_colour_filters: bool = False,
    has_compact_stars: bool = False,
) -> QualityResult:
    """Measure sky, stars and PSF of one image.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        Not modified. Arrays that are not C-contiguous, or have another type or byte order (as read from a file), are
        copied.
    mask : ndarray of the same shape, int32, or None
        Planes of `payloads.mask`.
    pixel_scale_arcsec, has_pixel_scale
        Side of a pixel on the sky, and whether it is known rather than assumed.
    gain
        Electron per unit of the image.
    blocks
        Means of the 4x4 blocks of this image with this mask, if the ISR has computed them.
    strip_height
        If the image is joined from strips of the detector's rows, their height. No star is measured across their edges.
    has_colour_filters
        Whether the sensor has Bayer filters. The sky of the image must be grey.
    has_compact_stars
        Whether the stars are probably only a few pixels wide.

    Returns
    -------
    quality
        Measured stars are in order of brightness. Without any there is no PSF, and ``note`` has the reason.

    Notes
    -----
    Only bright stars (S/N 50) are used if there are enough; otherwise the limit is lowered to 20 and 10. If
    there are still too few, hot pixels and cosmic rays are interpolated, so that the stars under them can be used.
    """
    settings = settings or QualitySettings()
    image = np.ascontiguousarray(image, dtype=np.float32)
    mask = None if mask is None else np.ascontiguousarray(mask, dtype=np.int32)
    factor = settings.bin_factor or choose_bin_factor(pixel_scale_arcsec, *image.shape)
    original_image = image
    image, sky, sources, morphology, has_many_spikes, spikes = search_sources(
        image,
        mask,
        factor=factor,
        threshold_sigma=settings.detection_sigma,
        gain=gain,
        workspace=workspace,
        blocks=blocks,
        has_colour_filters=has_colour_filters,
        has_compact_stars=has_compact_stars,
    )
    empty = np.zeros(0)
    no_stars = measure_moments(image, mask, empty, empty, half_size_px=8, guess_sigma_px=1.0)
    no_flux = Fluxes(empty, empty, empty)
    if sky.level is None:
        is_saturated = 2 * sky.n_saturated_px > image.size
        note = "no usable pixels: saturated" if is_saturated else "no usable pixels"
        return QualityResult(sky, sources, no_stars, no_flux, None, 0.0, 0, note)
    if len(sources) == 0:
        return QualityResult(sky, sources, no_stars, no_flux, None, 0.0, 0, NO_SOURCES, morphology)
    sources = merge_fragments(sources, morphology, block_px=sky.bin_factor)
    noise = sky.noise or 0.0
    search = StarSearch(
        image,
        mask,
        sky,
        sources,
        shape=(strip_height or image.shape[0], image.shape[1]),
        scale_arcsec=pixel_scale_arcsec,
        snr_steps=settings.snr_steps,
        min_psf_stars=settings.min_psf_stars,
        n_max_stars=settings.n_max_stars,
        evidence=StarEvidence(image, sky, sources, gain, pixel_scale_arcsec if has_pixel_scale else None),
        min_sigma_px=UNDERSAMPLED_PX if has_many_spikes else 0.0,
        min_minor_px=max(MIN_SIGMA_PX, morphology.cosmic_ray_px),
    )
    stars, stamp_half_px = search.run(morphology)
    # Strips need no repair: if they have too few stars, the payload measures the full image instead.
    if np.count_nonzero(stars.is_psf) < settings.min_psf_stars and strip_height is None:
        repaired = search.repaired()
        retries = [(repaired, morphology)]
        if has_many_spikes:
            retries.append(_search_under_warm_pixels(repaired, settings))
        for retry, shapes in retries:
            clean_stars, clean_stamp_half_px = retry.run(shapes)
            if _are_better(clean_stars, stars):
                stars, stamp_half_px = clean_stars, clean_stamp_half_px
                image, mask = retry.image, retry.mask

    undersampled = None if has_many_spikes else search_undersampled(search, morphology, stars)
    stars, stamp_half_px = undersampled or (stars, stamp_half_px)
    # This comes before the fit, because the wings that widen a smoothed star are evidence: hits have none.
    may_be_hits = bool(stars.is_psf.any()) and search.evidence.may_be_hits(stars)
    if undersampled:
        stars = fit_common_size(search.image, stars)
    else:
        stars = replace(stars, is_psf=mark_local_loci(stars, pixel_noise=noise))

    psf_stars = stars.select(stars.is_psf)
    radius_px = stamp_half_px - 1.0
    if len(psf_stars):
        aperture_px = settings.aperture_fwhm * SIGMA_TO_FWHM * median(psf_stars.sigma_px)
        elongation = median(psf_stars.major_px / psf_stars.sigma_px)
        radius_px = min(aperture_px * max(1.0, elongation / MAX_ELONGATION), radius_px)
    fluxes = measure_fluxes(image, stars, radius_px=radius_px, pixel_noise=noise, gain=gain)
    if note := _explain_missing_psf(stars, search.evidence):
        stars = replace(stars, is_psf=np.zeros_like(stars.is_psf))
        return QualityResult(sky, sources, stars, fluxes, None, radius_px, 0, note, morphology)
    profile = measure_profile(image, mask, psf_stars, half_size_px=stamp_half_px)
    n_star_like, n_stars = count_stars(image, mask, sky, sources, psf_stars)
    repaired_image = None if image is original_image else image
    return QualityResult(
        sky,
        sources,
        stars,
        fluxes,
        profile,
        radius_px,
        n_star_like,
        "",
        morphology,
        repaired_image,
        may_be_hits,
        n_stars,
        spikes,
    )
