"""Decide from the brightest sources what the stars look like: points of some size, rings (defocus donuts) or trails."""

import math
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import chain, islice

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.measured import Metric
from payloads.quality.background_mesh import clipped_scatter
from payloads.quality.footprints import Footprint, trace_footprints
from payloads.quality.non_stellar import is_planet
from payloads.quality.rings import (
    MAX_AXIS_RATIO,
    DefocusedStars,
    RadialProfile,
    find_rings,
    measure_radial_profile,
    restore_cut_donut,
)
from payloads.quality.sky import SkyBackground, Sources, detect_sources
from payloads.quality.star_evidence import MIN_LOCUS_STARS, StarEvidence, find_hit_width_limit
from payloads.quality.trails import MAX_HIT_WIDTH_PX, Trails, count_untrailed_sources, find_trails

MAX_FOOTPRINTS = 24
"""Maximum number of sources that are classified."""
N_ORDINARY_STARS, MAX_SIZE_RATIO = 4, 1.3
"""If this number of the brightest sources are round, peaked and equal in size within this ratio, no more are traced."""
MIN_SOURCES, COARSE_FACTOR = 12, 4
"""With fewer sources than the first value, wide and faint ones are searched for with this additional binning."""
MIN_FAINT_RINGS = 3
"""Minimum number of rings if only a second search finds them, because flat-field structure can imitate a single ring."""
MIN_DOMINANT_FRACTION = 0.5
"""Minimum fraction of the sources for rings or trails to describe the image."""
MIN_RING_FRACTION = 1 / 3
"""Fraction of the sources below which rings are probably groups of stars in a crowded field."""


@dataclass(frozen=True)
class Morphology:
    """The appearance of the bright sources.

    Attributes
    ----------
    major_px, minor_px
        Standard deviations of a typical bright source along its axes; 0 without one.
    cosmic_ray_px
        Standard deviation along the shorter axis below which a source is a cosmic ray; 0 if that is not known.
    point_px
        Size of the round and peaked sources, if several agree on it; otherwise 0. Knots and pieces of rings do not.
    planet
        The source that is a planet, if there is one. It counts for none of the other attributes.
    ring_footprints
        The traced sources that are rings, unless they are too few to be defocused stars.
    """

    rings: DefocusedStars = field(default_factory=DefocusedStars)
    trails: Trails = field(default_factory=Trails)
    major_px: float = 0.0
    minor_px: float = 0.0
    cosmic_ray_px: float = 0.0
    point_px: float = 0.0
    planet: Footprint | None = field(default=None, compare=False, repr=False)
    ring_footprints: tuple[Footprint, ...] = field(default=(), compare=False, repr=False)

    @property
    def is_defocused(self) -> bool:
        """Whether most sources are rings."""
        return (self.rings.fraction or 0.0) >= MIN_DOMINANT_FRACTION

    @property
    def is_trailed(self) -> bool:
        """Whether most sources are trails."""
        return (self.trails.fraction or 0.0) >= MIN_DOMINANT_FRACTION

    def to_metrics(self, scale_arcsec: float) -> dict[str, Metric]:
        """Return the metrics of rings and trails."""
        rings, trails = self.rings, self.trails
        return {
            "ring_fraction": rings.fraction,
            "n_rings": rings.n,
            "ring_diameter_px": rings.diameter_px,
            "trail_fraction": trails.fraction,
            "n_trails": trails.n,
            "trail_length_arcsec": None if trails.length_px is None else trails.length_px * scale_arcsec,
            "trail_angle_deg": None if trails.angle_rad is None else math.degrees(trails.angle_rad),
            "n_point_sources": trails.n_points,
        }


def _detect_wide_sources(sky: SkyBackground) -> Sources:
    """Detect wide, faint sources, which stay below the threshold in every single binned pixel."""
    height, width = (side // COARSE_FACTOR for side in sky.subtracted_image.shape)
    complete_blocks = slice(height * COARSE_FACTOR), slice(width * COARSE_FACTOR)
    filtered = cv2.medianBlur(np.where(sky.unusable, np.float32(0.0), sky.subtracted_image)[complete_blocks], 3)
    binned = np.asarray(cv2.resize(filtered, (width, height), interpolation=cv2.INTER_AREA), dtype=np.float32)
    noise = max(clipped_scatter(binned.ravel()), sky.block_noise / COARSE_FACTOR)
    unusable, factor = np.zeros(binned.shape, dtype=bool), sky.bin_factor * COARSE_FACTOR
    coarse_sky = replace(
        sky, subtracted_image=binned, unusable=unusable, block_noise=noise, relative_noise=None, bin_factor=factor
    )
    return detect_sources(coarse_sky, threshold_sigma=3.0, min_blocks=3)


def _is_point(profile: RadialProfile) -> bool:
    return profile.is_peaked and profile.axis_ratio < MAX_AXIS_RATIO


def _are_ordinary_stars(traced: list[tuple[Footprint, RadialProfile | None]]) -> bool:
    sizes, profiles = [footprint.sigma_px for footprint, _ in traced], [profile for _, profile in traced if profile]
    if len(profiles) != N_ORDINARY_STARS:
        return False
    return all(map(_is_point, profiles)) and max(sizes) < MAX_SIZE_RATIO * min(sizes)


def _classify(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None, sky: SkyBackground, sources: Sources
) -> Morphology:
    traced: list[tuple[Footprint, RadialProfile | None]] = []
    remaining_footprints = trace_footprints(image, mask, sky, sources)
    for footprint in islice(remaining_footprints, MAX_FOOTPRINTS):
        traced.append((footprint, None if footprint.is_truncated else measure_radial_profile(footprint)))
        if _are_ordinary_stars(traced):
            break
    cosmic_ray_px = find_hit_width_limit([footprint for footprint, _ in traced])
    traced = [(footprint, profile) for footprint, profile in traced if footprint.minor_px >= cosmic_ray_px]
    discs = [footprint for footprint, profile in traced if profile is not None and is_planet(profile)]
    planet = discs[0] if len(discs) == 1 else None  # Several such discs are defocused stars.
    traced = [(footprint, profile) for footprint, profile in traced if footprint is not planet]
    footprints, profiles = [footprint for footprint, _ in traced], [profile for _, profile in traced if profile]
    if len(footprints) == 1 and not profiles:
        profiles = list(filter(None, map(restore_cut_donut, footprints)))
    rings, trails = find_rings(profiles), find_trails(footprints)
    if trails.n:
        trails = replace(trails, n_points=count_untrailed_sources(chain(footprints, remaining_footprints), trails))
    has_rings = (rings.fraction or 0.0) >= MIN_RING_FRACTION
    ring_footprints = tuple(footprint for footprint, profile in traced if has_rings and profile and profile.is_ring)
    morphology = Morphology(rings, trails, planet=planet, ring_footprints=ring_footprints)
    stars = ring_footprints if morphology.is_defocused else [item for item in footprints if not item.is_truncated]
    if not stars:
        return morphology
    # Blends, galaxies and nebulae are larger than stars, so the 40th percentile of the sizes is used, not the median.
    typical = sorted(stars, key=lambda footprint: footprint.sigma_px)[2 * len(stars) // 5]
    return replace(
        morphology,
        major_px=typical.major_px,
        minor_px=typical.minor_px,
        cosmic_ray_px=cosmic_ray_px,
        point_px=_measure_points(traced),
    )


def _measure_points(traced: list[tuple[Footprint, RadialProfile | None]]) -> float:
    sizes = sorted(footprint.sigma_px for footprint, profile in traced if profile and _is_point(profile))
    typical_px = sizes[2 * len(sizes) // 5] if sizes else 0.0
    n_alike = sum(typical_px / MAX_SIZE_RATIO < size < MAX_SIZE_RATIO * typical_px for size in sizes)
    return typical_px if n_alike >= MIN_LOCUS_STARS else 0.0


def _list_hidden_sources(morphology: Morphology, evidence: StarEvidence) -> Iterator[Sources]:
    """Yield the sources among which rings or trails may be that the brightest detections did not show."""
    sky, sources = evidence.sky, evidence.sources
    # Detection splits rings and trails into fragments, which can be fainter than any number of hits.
    if morphology.minor_px < MAX_HIT_WIDTH_PX and len(without_hits := evidence.select_without_hits()) < len(sources):
        yield without_hits

    has_few_sources = len(sources) < MIN_SOURCES or not morphology.major_px
    if has_few_sources and sky.block_noise > 0.0 and min(sky.subtracted_image.shape) >= 4 * COARSE_FACTOR:
        yield _detect_wide_sources(sky)


def measure_morphology(
    evidence: StarEvidence, mask: NDArray[np.int32] | None, *, may_hide_sources: bool = True
) -> Morphology:
    """Classify the brightest unsaturated sources of an image, which must not include single hot pixels.

    If the image ``may_hide_sources``, rings and trails are also sought beneath cosmic rays and below the detection limit.
    """
    image, sky = evidence.image, evidence.sky
    morphology = _classify(image, mask, sky, evidence.sources)
    if morphology.is_defocused or morphology.is_trailed or not may_hide_sources:
        return morphology

    for sources in _list_hidden_sources(morphology, evidence):
        hidden = _classify(image, mask, sky, sources)
        if hidden.is_trailed or (hidden.is_defocused and hidden.rings.n >= MIN_FAINT_RINGS):
            return hidden
    return morphology
