"""Recognise a planet, which would be taken for a star in a field with few of them."""

from payloads.quality.rings import RadialProfile

MIN_PLANET_PX = 20.0
"""Minimum diameter of a planet that can be recognised."""
MIN_LIMB_SHARPNESS, MAX_PLANET_FLATNESS = 0.88, 0.72
"""Limits of `RadialProfile.sharpness` and `RadialProfile.flatness` for a planet. An even disc with such a limb is flatter."""


def is_planet(profile: RadialProfile) -> bool:
    """Return whether a source is a disc that darkens towards a sharp limb. A defocused star is flat or has a hole."""
    return (
        profile.edge_diameter_px >= MIN_PLANET_PX
        and profile.sharpness >= MIN_LIMB_SHARPNESS
        and profile.flatness < MAX_PLANET_FLATNESS
        and profile.rim_fraction == 0.0
    )
