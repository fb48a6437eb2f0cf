"""Recognise sources that would be taken for stars in a field with few of them: cosmic rays and planets.

All stars of an image have the same size and shape. Cosmic rays that are a few pixels wide pass the test of
`payloads.quality.spikes`, and outnumber the stars of a long exposure of a sparse field, but they do not resemble each
other.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.quality.footprints import Footprint
from payloads.quality.rings import RadialProfile

MAX_SHAPE_DISTANCE = 0.25
"""Maximum distance between the shapes of two stars in the space of ln(size), e1 and e2."""
MIN_GROUP_SIZE = 3
"""Number of sources of one shape that are no coincidence."""
MIN_COSMIC_RAYS = 5
"""Number of narrow sources of varied shapes above which two wide ones of one shape are enough to be taken as the stars."""
MAX_COSMIC_RAY_PX, MAX_COSMIC_RAY_RATIO = 1.6, 0.4
"""Maximum width (standard deviation) of a cosmic ray along its shorter axis, and relative to that of those stars."""
MIN_PLANET_PX = 20.0
"""Minimum diameter of a planet that can be recognised."""
MIN_LIMB_SHARPNESS, MAX_PLANET_FLATNESS = 0.88, 0.72
"""Limits of `RadialProfile.sharpness` and `RadialProfile.flatness` for a planet. An even disc with such a limb is flatter."""


def _find_similar(footprints: list[Footprint]) -> NDArray[np.bool_]:
    """Return the members of the largest group of sources with one shape. The group of the brightest wins a tie."""
    major, minor, angle = np.transpose([(item.major_px, item.minor_px, item.angle_rad) for item in footprints])
    log_size = 0.5 * np.log(major * minor)
    ellipticity = (major**2 - minor**2) / (major**2 + minor**2) * np.exp(2j * angle)
    distance = np.hypot(log_size[:, None] - log_size, np.abs(ellipticity[:, None] - ellipticity))
    is_similar = distance < MAX_SHAPE_DISTANCE
    return np.asarray(is_similar[np.argmax(is_similar.sum(axis=1))])


def find_cosmic_ray_limit(footprints: list[Footprint]) -> float:
    """Return the width along the shorter axis below which sources are cosmic rays [px]; 0 if they may be stars."""
    wide = [item for item in footprints if item.minor_px > MAX_COSMIC_RAY_PX and not item.is_truncated]
    if not wide:
        return 0.0
    star_widths = np.array([item.minor_px for item in wide])[_find_similar(wide)]
    limit_px = min(MAX_COSMIC_RAY_PX, MAX_COSMIC_RAY_RATIO * float(np.median(star_widths)))
    narrow = [item for item in footprints if item.minor_px < limit_px]
    min_stars = MIN_GROUP_SIZE - 1 if len(narrow) >= MIN_COSMIC_RAYS else MIN_GROUP_SIZE
    if len(star_widths) < max(min_stars, len(wide) / 2):
        return 0.0
    # Narrow sources that mostly agree are stars. The wide ones are then galaxies or saturated stars.
    n_similar = np.count_nonzero(_find_similar(narrow)) if narrow else 0
    return 0.0 if n_similar >= max(MIN_GROUP_SIZE, len(star_widths), len(narrow) / 2) else limit_px


def is_planet(profile: RadialProfile) -> bool:
    """Return whether a source is a disc that darkens towards a sharp limb. A defocused star is flat or has a hole."""
    return (
        profile.edge_diameter_px >= MIN_PLANET_PX
        and profile.sharpness >= MIN_LIMB_SHARPNESS
        and profile.flatness < MAX_PLANET_FLATNESS
        and profile.rim_fraction == 0.0
    )
