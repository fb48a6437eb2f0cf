"""Recognise an exposure of the sky that shows nothing but hot pixels and cosmic rays."""

from payloads.quality.measure import NO_SOURCES, ONLY_HITS, QualityResult

MIN_BLANK_EXPOSURE_S, MIN_BLANK_FIELD_ARCSEC = 10.0, 180.0
"""Exposure time and side of the field from which an exposure of the sky shows a source, whatever the telescope."""
MAX_BLANK_EXTENDED_FRACTION = 0.05
"""Fraction of diffuse light that a blank image may have."""


def is_blank(
    quality: QualityResult, *, extended_fraction: float | None, exposure_time_s: float | None, side_arcsec: float
) -> bool:
    """Return whether an image shows no star and no target, although it is long and wide enough to show some."""
    if (exposure_time_s or 0.0) < MIN_BLANK_EXPOSURE_S or side_arcsec < MIN_BLANK_FIELD_ARCSEC:
        return False
    if extended_fraction is None or extended_fraction > MAX_BLANK_EXTENDED_FRACTION:
        return False

    morphology = quality.morphology
    if morphology.is_defocused or morphology.is_trailed or morphology.planet is not None:
        return False  # Planets, and faint rings and trails, are not among the sources.
    return quality.note in {NO_SOURCES, ONLY_HITS}
