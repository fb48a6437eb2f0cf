"""Decide whether strips of a CCD's rows are enough to judge its image."""

from collections.abc import Mapping

import cv2
import numpy as np

from payloads.measured import number_of
from payloads.plugin import Frame
from payloads.quality.sky import Sky
from payloads.quality.streaks import ALONG_AXIS

LEAST_STARS, LEAST_STARS_OF_CAMERA = 10, 100
"""Least number of PSF stars on a CCD, and on all CCDs of its camera. Fifty do not show that a fifth of them is missing."""
LONGEST_SOURCE = 0.2
"""Largest length of sources as a part of a strip's height. Longer ones are cut too often."""
MOST_DOUBLES = 0.2
"""Largest part of the sources with the same companion. The true part is larger, because companions fall into gaps."""
MOST_UNEVEN = {"sky_e": 1.25, "fwhm_arcsec": 1.15, "core": 1.25, "spread": 1.12}
"""Largest ratio between two areas of a CCD. Strips show a shadow, a glow or a blur, but not its exact size."""
MOST_MISSING = 0.03
"""Largest part of the catalogue's stars that may be missing."""
THRESHOLD_SIGMA = 3.0
"""Threshold for the blocks of a streak, in units of their noise."""
STREAK_CONTRAST = 0.25
"""Least light of a streak as a part of the sky. Without a flat, the edges of amps look like pieces of fainter ones."""
STREAK_AXIS_RATIO = 2.0
"""Least ratio of length to width for a piece of a streak; the halo of a star is rounder."""


def why_all_rows(frame: Frame, sky: Sky) -> str | None:
    """Return why an image must be measured again whole, from the results of its strips; None if it need not."""
    if frame.strips is None:
        return None
    strip_height = frame.strips.strip_height
    scale_arcsec = frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm

    def number(name: str) -> float:
        return number_of(frame.metrics.get(name)) or 0.0

    if number("source_length_arcsec") > LONGEST_SOURCE * strip_height * scale_arcsec:
        return "wide or trailed stars"
    if number("double_part") > MOST_DOUBLES:
        return "double stars"
    if number("n_psf_stars") < max(LEAST_STARS, LEAST_STARS_OF_CAMERA / max(len(frame.camera.science_ids), 1)):
        return "few stars"
    if number("n_catalogue_stars") and not number("n_astrometry_stars"):
        return "no match with the catalogue"
    if _is_uneven(frame.areas):
        return "an uneven image"
    return "a streak" if _has_piece_of_streak(sky, strip_height // sky.factor) else None


def _is_uneven(areas: Mapping[str, list[float | None]]) -> bool:
    pairs = zip(areas.get("light", ()), areas.get("core", ()), strict=True)
    areas = {**areas, "spread": [light / core for light, core in pairs if light and core]}

    def known(name: str) -> list[float]:
        return [value for value in areas.get(name, ()) if value is not None]

    if sum(known("n_found")) + 1 < (1.0 - MOST_MISSING) * sum(known("n_expected")):
        return True
    return any(max(values) > most * min(values) for name, most in MOST_UNEVEN.items() if (values := known(name)))


def _has_piece_of_streak(sky: Sky, strip_blocks: int) -> bool:
    """Whether something bright and narrow is as long as a strip is high. Bleeding stars follow the columns."""
    is_bright = sky.subtracted > max(THRESHOLD_SIGMA * sky.block_noise, STREAK_CONTRAST * (sky.level or 0.0))
    outlines, _ = cv2.findContours(is_bright.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)
    for outline in (one for one in outlines if len(one) >= strip_blocks):
        width, length = sorted(cv2.minAreaRect(outline)[1])
        across, up, _, _ = np.abs(cv2.fitLine(outline, cv2.DIST_L2, 0, 0.01, 0.01)).ravel()
        if length >= max(strip_blocks - 1, STREAK_AXIS_RATIO * width) and across > ALONG_AXIS * up:
            return True
    return False
