"""Recognise the donuts and discs of defocused stars in an image that should be in focus.

Seeing gives a peaked profile whose wings are at least as wide as a Gaussian's. Defocus gives an image of the pupil: a
sharp edge, and a hole if the telescope has a central obstruction. Coma makes one side brighter, so profiles are taken
about the centre of the outline, not about the centroid.
"""

import math
from dataclasses import dataclass, replace

import cv2
import numpy as np

from payloads.quality.footprints import Footprint
from payloads.quantiles import median

RADII = np.linspace(0.0, 1.6, 33)
"""Radii at which a profile is sampled, in units of the outline's radius."""
DIRECTIONS = np.exp(2j * np.pi * np.arange(16) / 16)
CORE_RADII, RIM_RADII = RADII < 0.18, (RADII > 0.32) & (RADII < 0.88)
"""The radii of a donut's hole, and those of its bright rim."""
MIN_DONUT_PX, MIN_DISC_PX = 5.5, 8.0
"""Minimum diameters. In smaller sources the pixels, not the optics, set the profile."""
MAX_AXIS_RATIO = 1.45
"""Maximum axis ratio of the outline. A double star with a dip between its images has more than 1.6."""
MIN_RIM_FRACTION, MAX_HOLE_LEVEL = 0.35, 0.6
"""Minimum fraction of the directions in which the rim is brighter than the core, and maximum core relative to the peak."""
CLOSED_RIM_FRACTION = 0.85
"""That fraction for the oval donuts of astigmatic optics. The dip of a double star or a trail is open on two sides."""
MIN_FLATNESS, MAX_STAR_FLATNESS = 0.62, 0.55
"""Limits of `RadialProfile.flatness` for a flat top and for an ordinary star."""
MIN_SHARPNESS, MAX_CONCENTRATION = 0.785, 1.73
"""Limits of `RadialProfile.sharpness` and `RadialProfile.concentration` for an edge that seeing cannot produce."""
MIN_DISC_SIGMA = 25.0
"""Minimum peak of a disc without a hole, in units of the noise. In fainter sources noise imitates a sharp edge."""
BRIGHT_PEAK_SIGMA, MIN_BRIGHT_SOURCES = 40.0, 3
"""Sources whose peak is below the first value times the noise are ignored if at least this many sources reach it."""
BLEND_DIAMETER_RATIO = 1.15
"""A source whose outline is larger than that of the rings by this factor counts as a blend."""
MAX_DIAMETER_RATIO = 1.35
"""Maximum ratio between a ring's diameter and the median."""


@dataclass(frozen=True)
class RadialProfile:
    """The shape of a source about the centre of its outline.

    Attributes
    ----------
    diameter_px, axis_ratio
        Diameter and axis ratio of the footprint's convex hull.
    edge_diameter_px
        Diameter at which the mean profile has fallen to half of its maximum.
    rim_fraction
        Fraction of the directions in which the rim is significantly brighter than the core.
    core_level
        Level of the core relative to the peak.
    flatness
        Radius at 70 % of the maximum over that at 20 %: 0.47 for a Gaussian, and 1 for a uniform disc.
    sharpness
        Radius at 20 % of the maximum over that at 5 %: 0.73 for a Gaussian, and less with wings.
    concentration
        Radius with 90 % of the flux over that with 50 %: 1.82 for a Gaussian, and 1.34 for a uniform disc.
    """

    diameter_px: float
    edge_diameter_px: float
    axis_ratio: float
    rim_fraction: float
    core_level: float
    flatness: float
    sharpness: float
    concentration: float
    peak_sigma: float

    @property
    def is_ring(self) -> bool:
        """Whether it is a donut or a disc."""
        is_flat = self.flatness >= MIN_FLATNESS
        is_donut = is_flat and self.rim_fraction >= MIN_RIM_FRACTION and self.core_level < MAX_HOLE_LEVEL
        is_sharp = self.sharpness >= MIN_SHARPNESS and self.concentration <= MAX_CONCENTRATION
        is_disc = is_sharp and self.diameter_px >= MIN_DISC_PX and self.peak_sigma >= MIN_DISC_SIGMA
        is_round_ring = self.axis_ratio <= MAX_AXIS_RATIO and (is_donut or is_disc)
        is_hollow_oval = self.axis_ratio > MAX_AXIS_RATIO and self.rim_fraction >= CLOSED_RIM_FRACTION
        return self.diameter_px >= MIN_DONUT_PX and (is_round_ring or is_hollow_oval)

    @property
    def is_peaked(self) -> bool:
        """Whether it is clearly neither a donut nor a disc."""
        return self.flatness < MAX_STAR_FLATNESS and not self.is_ring


def measure_radial_profile(footprint: Footprint) -> RadialProfile:
    """Return the shape of a footprint."""
    outline = np.zeros(footprint.is_inside.shape, dtype=np.uint8)
    cv2.fillConvexPoly(outline, cv2.convexHull(cv2.findNonZero(footprint.is_inside.view(np.uint8))), (1,))
    moments = cv2.moments(outline)
    area = moments["m00"]
    radius = math.sqrt(area / math.pi)
    moment_sum = moments["mu20"] + moments["mu02"] + area / 6.0
    moment_difference = math.hypot(moments["mu20"] - moments["mu02"], 2.0 * moments["mu11"])
    points = complex(moments["m10"], moments["m01"]) / area + radius * DIRECTIONS[:, None] * RADII
    columns, rows = points.real.astype(np.float32), points.imag.astype(np.float32)
    polar = np.asarray(cv2.remap(footprint.pixels, columns, rows, cv2.INTER_LINEAR), dtype=np.float64)
    profile, core_level = polar.mean(axis=0), float(polar[:, CORE_RADII].mean())
    rising_inwards = np.maximum.accumulate(profile[::-1])
    radius_5, radius_20, radius_50, radius_70 = np.interp(
        rising_inwards[-1] * np.array([0.05, 0.2, 0.5, 0.7]), rising_inwards, RADII[::-1]
    )
    growth = np.maximum.accumulate(np.cumsum(profile * RADII))
    half_flux_radius, flux_90_radius = np.interp(growth[-1] * np.array([0.5, 0.9]), growth, RADII)
    return RadialProfile(
        diameter_px=2.0 * radius * footprint.bin_factor,
        edge_diameter_px=float(2.0 * radius_50 * radius * footprint.bin_factor),
        axis_ratio=math.sqrt((moment_sum + moment_difference) / (moment_sum - moment_difference)),
        rim_fraction=float(np.mean(polar[:, RIM_RADII].max(axis=1) > 1.1 * core_level + 2.0 * footprint.noise)),
        core_level=core_level / footprint.peak,
        flatness=float(radius_70 / max(radius_20, RADII[1])),
        sharpness=float(radius_20 / max(radius_5, RADII[1])),
        concentration=float(flux_90_radius / max(half_flux_radius, RADII[1])),
        peak_sigma=footprint.peak / max(footprint.noise, 1e-30),
    )


def restore_cut_donut(footprint: Footprint) -> RadialProfile | None:
    """Return the shape of a donut that the image's edges cut near its middle, by mirroring it; None for other sources."""
    is_inside = footprint.is_inside
    pads = [len(rows) * rows[[0, -1]].any(axis=1) for rows in (is_inside, is_inside.T)]
    pixels = np.pad(footprint.pixels, pads, "symmetric")
    is_inside = np.pad(is_inside, pads, "symmetric")
    profile = measure_radial_profile(replace(footprint, pixels=pixels, is_inside=is_inside))

    # A mirrored streak encloses a hole too, but covers little of its outline.
    is_broad = is_inside.sum() * footprint.bin_factor**2 > math.pi / 8 * profile.diameter_px**2
    return profile if profile.is_ring and profile.rim_fraction >= CLOSED_RIM_FRACTION and is_broad else None


@dataclass(frozen=True)
class DefocusedStars:
    """The defocused stars of an image.

    Attributes
    ----------
    fraction
        Their fraction of the bright sources that are not blends; None without any source.
    diameter_px
        Median outer diameter at half maximum; None without a ring.
    """

    n: int = 0
    fraction: float | None = None
    diameter_px: float | None = None


def find_rings(profiles: list[RadialProfile]) -> DefocusedStars:
    """Count the rings of a common diameter among the profiles of the brightest sources.

    Defocus affects all stars. A ring beside much smaller, peaked stars is therefore a nebula, or a star that is saturated
    below the camera's stated limit.
    """
    bright_profiles = [profile for profile in profiles if profile.peak_sigma >= BRIGHT_PEAK_SIGMA]
    used_profiles = bright_profiles if len(bright_profiles) >= MIN_BRIGHT_SOURCES else profiles
    if not used_profiles:
        return DefocusedStars()
    diameters = np.array([profile.edge_diameter_px for profile in used_profiles if profile.is_ring])
    if len(diameters):
        median_diameter = np.sort(diameters)[len(diameters) // 2]
        diameters = diameters[np.abs(np.log(diameters / median_diameter)) < math.log(MAX_DIAMETER_RATIO)]
        n_small_peaked = sum(
            profile.is_peaked and MAX_DIAMETER_RATIO**2 * profile.edge_diameter_px < median_diameter
            for profile in profiles
        )
        if n_small_peaked < len(diameters):
            max_diameter_px = BLEND_DIAMETER_RATIO * median(
                np.array([profile.diameter_px for profile in used_profiles if profile.is_ring])
            )
            n_others = sum(not profile.is_ring and profile.diameter_px < max_diameter_px for profile in used_profiles)
            # With several rings, larger sources are probably overlapping rings and are left out of the fraction. With
            # fewer rings that cannot be assumed, so all sources count.
            n_counted = len(diameters) + n_others if len(diameters) >= MIN_BRIGHT_SOURCES else len(used_profiles)
            return DefocusedStars(len(diameters), len(diameters) / n_counted, median(diameters))
    return DefocusedStars(fraction=0.0)
