"""Decide whether the calibrated strips of a CCD's rows suffice to grade its image, or all rows must be processed."""

from collections.abc import Mapping

import cv2
import numpy as np

from payloads.measured import get_number
from payloads.plugin import Frame
from payloads.quality.sky import SkyBackground
from payloads.quality.star_field import StarField, find_scale_arcsec
from payloads.quality.streaks import MAX_AXIS_SLOPE

MIN_STARS, MIN_STARS_PER_CAMERA = 10, 100
"""Minimum number of PSF stars on a CCD, and on all CCDs of a camera.

With half as many per camera, the loss of a fifth of the stars could not be distinguished from counting noise.
"""
MAX_SOURCE_LENGTH_FRACTION = 0.2
"""Maximum length of sources as a fraction of a strip's height. Longer sources too often cross a strip's edge."""
MAX_DOUBLE_FRACTION = 0.2
"""Maximum fraction of double images. Strips underestimate it, because some companions fall between the strips."""
MAX_AREA_RATIOS = {"sky_e": 1.25, "fwhm_arcsec": 1.15, "core": 1.25, "spread": 1.12}
"""Maximum ratio between two areas of a CCD, by column of `payloads.quality.areas`.

Strips show a shadow, a glow or a blur, but not its exact size.
"""
MAX_MISSING_FRACTION = 0.03
"""Maximum fraction of the catalogue's stars that may be missing."""
THRESHOLD_SIGMA = 3.0
"""Threshold for the binned pixels of a streak, in units of their noise."""
STREAK_CONTRAST = 0.25
"""Minimum height of a streak as a fraction of the sky. Without a flat, amplifier edges look like fainter streaks."""
STREAK_AXIS_RATIO = 2.0
"""Minimum ratio of length to width for a fragment of a streak. The halo of a star is rounder."""


def full_frame_reason(frame: Frame, field: StarField) -> str | None:
    """Return the reason why an image must be measured again with all rows, or None if its strips are enough."""
    if frame.strips is None:
        return None
    strip_height = frame.strips.strip_height
    scale_arcsec = find_scale_arcsec(frame)

    def metric_or_zero(name: str) -> float:
        return get_number(field.metrics, name) or 0.0

    if metric_or_zero("source_length_arcsec") > MAX_SOURCE_LENGTH_FRACTION * strip_height * scale_arcsec:
        return "wide or trailed stars"
    if metric_or_zero("double_part") > MAX_DOUBLE_FRACTION:  # the fraction of sources that have a double image
        return "double stars"
    if metric_or_zero("n_psf_stars") < max(MIN_STARS, MIN_STARS_PER_CAMERA / max(len(frame.camera.science_ids), 1)):
        return "few stars"
    if metric_or_zero("n_catalogue_stars") and not metric_or_zero("n_astrometry_stars"):
        return "no match with the catalogue"
    if _is_uneven(field.areas):
        return "an uneven image"
    return "a streak" if _has_streak_fragment(field.sky, strip_height // field.sky.bin_factor) else None


def _is_uneven(areas: Mapping[str, list[float | None]]) -> bool:
    flux_ratios = zip(areas.get("light", ()), areas.get("core", ()), strict=True)
    areas = {
        **areas,
        "spread": [total_flux / core_flux for total_flux, core_flux in flux_ratios if total_flux and core_flux],
    }

    def measured_values(name: str) -> list[float]:
        return [value for value in areas.get(name, ()) if value is not None]

    if sum(measured_values("n_found")) + 1 < (1.0 - MAX_MISSING_FRACTION) * sum(measured_values("n_expected")):
        return True
    return any(
        max(values) > max_ratio * min(values)
        for name, max_ratio in MAX_AREA_RATIOS.items()
        if (values := measured_values(name))
    )


def _has_streak_fragment(sky: SkyBackground, binned_strip_height: int) -> bool:
    """Return whether a bright, narrow feature is as long as a strip is high. Bleed trails along columns are ignored."""
    is_bright = sky.subtracted_image > max(THRESHOLD_SIGMA * sky.block_noise, STREAK_CONTRAST * (sky.level or 0.0))
    outlines, _ = cv2.findContours(is_bright.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)
    for outline in (contour for contour in outlines if len(contour) >= binned_strip_height):
        width, length = sorted(cv2.minAreaRect(outline)[1])
        dx, dy, _, _ = np.abs(cv2.fitLine(outline, cv2.DIST_L2, 0, 0.01, 0.01)).ravel()
        if length >= max(binned_strip_height - 1, STREAK_AXIS_RATIO * width) and dx > MAX_AXIS_SLOPE * dy:
            return True
    return False
