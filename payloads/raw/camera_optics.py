"""Find the pixel scale of a new camera.

Headers may give it in three ways, which are checked against each other: by focal length and pixel size, by a pixel-scale
key, and by the WCS.
"""

import math
import re
from collections.abc import Callable, Sequence

from payloads.raw.camera_layout import read_binning
from payloads.raw.camera_lines import GUESS_MARKER, format_value_line
from payloads.raw.known_instruments import InstrumentPreset
from rapid.definitions.camera.readout import ARCSEC_PER_RADIAN
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.optics_keys import SCALE_KEYS, pixel_area_deg2, read_focal_length_mm

SCALE_TOLERANCE = 0.05
"""Maximum relative difference of two pixel scales that agree. A nominal focal length is often a few percent off."""

_UNBINNED = re.compile(r"un-?binned|(without|before|no) binning", re.IGNORECASE)
_CELESTIAL_AXES = ("RA-", "DEC", "GLON", "GLAT", "ELON", "ELAT")
_PLATE_SCALE_KEYS = ("PLTSCALE", "PLATESCL", "PLATESCA", "PLATE_SC", "TELSCALE")
"""Keys with the plate scale in arcsec/mm."""
MIN_PLATE_SCALE = 1.5
"""Minimum plate scale [arcsec/mm], at a focal length of 137 m. Some programs write arcsec/pixel into the same keys."""


def format_optics_lines(
    values: HeaderValues, preset: InstrumentPreset, pixel_um: float | None, *, read_comment: Callable[[str], str]
) -> list[str]:
    """Return the lines of a definition with the plate scale and the focal ratio.

    Parameters
    ----------
    pixel_um
        Size of a pixel as binned.
    read_comment
        Returns the comment of a key's card.
    """
    focal_mm = _read_focal_length(values)
    aperture_mm = values.number("APTDIA", low=5.0, high=1e5)
    f_ratio = focal_mm / aperture_mm if focal_mm and aperture_mm else values.number("FOCRATIO", low=0.2, high=200.0)
    scale_from_optics = ARCSEC_PER_RADIAN / focal_mm * pixel_um / 1000 if focal_mm and pixel_um else None
    pixel_arcsec, doubt = _choose_scale(values, scale_from_optics, read_comment)
    if preset.pixel_arcsec and scale_from_optics is None:
        # The header's scale may refer to binned or unbinned pixels, so it is used only if it is near the preset's. It
        # is then preferred, because the instrument's CCD may have been replaced since the preset was written.
        preset_pixel_arcsec = preset.pixel_arcsec * read_binning(values)
        pixel_arcsec = (
            pixel_arcsec if pixel_arcsec and 0.8 < pixel_arcsec / preset_pixel_arcsec < 1.25 else preset_pixel_arcsec
        )
        doubt = ""
    comment = "206265 / focal length [mm]"
    if pixel_arcsec and pixel_um:
        scale_line = format_value_line("plate_scale_arcsec_per_mm", 1000 * pixel_arcsec / pixel_um, 0.0, comment)
    elif pixel_arcsec:
        scale_line = format_value_line("pixel_arcsec", pixel_arcsec, 0.0, "size of a pixel on the sky")
    else:
        scale_line = "pixel_arcsec: null"
        if focal_mm and not doubt:
            doubt = (
                f"the headers give no pixel size; the scale is {ARCSEC_PER_RADIAN / focal_mm / 1000:.4g} arcsec per um"
            )
        doubt = doubt or "the headers do not give the size of a pixel on the sky"
    return [
        scale_line + (f"  {GUESS_MARKER} {doubt}" if doubt else ""),
        format_value_line("f_ratio", f_ratio or preset.f_ratio, 5.0, "focal length / aperture"),
    ]


def _read_focal_length(values: HeaderValues) -> float | None:
    """Return the focal length from its own key, from the plate scale, or from the focal ratio and the aperture [mm]."""
    if focal_mm := read_focal_length_mm(values):
        return focal_mm
    if plate_scale := values.number(*_PLATE_SCALE_KEYS, low=MIN_PLATE_SCALE, high=2e4):
        return ARCSEC_PER_RADIAN / plate_scale
    f_ratio, aperture_mm = values.number("FOCRATIO", low=0.2, high=200.0), values.number("APTDIA", low=5.0, high=1e5)
    return f_ratio * aperture_mm if f_ratio and aperture_mm else None


def _choose_scale(
    values: HeaderValues, scale_from_optics: float | None, read_comment: Callable[[str], str]
) -> tuple[float | None, str]:
    """Return the pixel scale that most estimates agree on [arcsec], and a remark for the user if they conflict.

    The scale of a celestial WCS is preferred unless the two other estimates agree. A WCS is usually measured,
    whereas a focal length is entered by hand and often ignores a focal reducer. If nothing decides a conflict, there is
    no scale, because a wrong one is worse than none.
    """
    axis_type = values.text("CTYPE1")
    is_celestial = (axis_type or "").startswith(_CELESTIAL_AXES)
    scale_from_matrix = 3600.0 * math.sqrt(abs(pixel_area_deg2(values)))
    # Some programs write a matrix without any axis type. Other types, such as PIXEL or WAVE, have other units.
    scale_from_wcs = (
        scale_from_matrix if 1e-4 < scale_from_matrix < 1000.0 and (is_celestial or not axis_type) else None
    )
    scale_from_key = _read_scale_key(
        values, [scale for scale in (scale_from_wcs, scale_from_optics) if scale], read_comment
    )
    scales = [scale for scale in (scale_from_optics, scale_from_key, scale_from_wcs) if scale is not None]
    if not scales:
        return None, ""

    def count_agreeing(scale: float) -> int:
        return sum(_is_same_scale(scale, other) for other in scales)

    best_scale = max(scales, key=count_agreeing)
    if scale_from_wcs is not None and is_celestial and not _is_same_scale(best_scale, scale_from_wcs):
        best_scale = scale_from_wcs if count_agreeing(best_scale) == 1 else best_scale
    elif count_agreeing(best_scale) > 1 or None in {scale_from_optics, scale_from_key}:
        return best_scale, ""
    else:
        return None, f"the headers give both {scale_from_optics:.3g} and {scale_from_key:.3g} arcsec per pixel"
    others = " and ".join(f"{scale:.3g}" for scale in scales if not _is_same_scale(scale, best_scale))
    origin = "the WCS" if best_scale == scale_from_wcs else "the focal length"
    return best_scale, f"{best_scale:.3g} arcsec per pixel from {origin} is used, but the headers also give {others}"


def _is_same_scale(scale: float, other: float) -> bool:
    return math.isclose(scale, other, rel_tol=SCALE_TOLERANCE)


def _read_scale_key(
    values: HeaderValues, other_estimates: Sequence[float], read_comment: Callable[[str], str]
) -> float | None:
    """Return the size of a binned pixel from a pixel-scale key [arcsec].

    The key is taken for the size of an unbinned pixel if its comment or another estimate says so, or if it is the PIXSCAL
    of Lowell Observatory's program LOIS.
    """
    key = next((key for key in SCALE_KEYS if values.number(key, low=1e-4, high=1000.0)), None)
    scale = values.number(key) if key else None
    if scale is None or any(_is_same_scale(scale, other) for other in other_estimates):
        return scale
    if_unbinned = scale * read_binning(values)
    is_lois_key = values.has("LOISVERS") and scale == values.number("PIXSCAL")
    is_declared = is_lois_key or bool(_UNBINNED.search(read_comment(key or "")))
    is_unbinned = is_declared or any(_is_same_scale(if_unbinned, other) for other in other_estimates)
    return if_unbinned if is_unbinned else scale
