"""Find the pixel scale of a new camera.

Headers may give it in three ways, which are checked against each other: by focal length and pixel size, by a pixel-scale
key, and by the WCS.
"""

import math

from payloads.raw.camera_layout import read_binning
from payloads.raw.camera_lines import GUESS_MARKER, format_value_line
from payloads.raw.known_instruments import InstrumentPreset
from rapid.definitions.exposure.header_values import HeaderValues

ARCSEC_PER_RADIAN = 206_264.806

SCALE_TOLERANCE = 0.05
"""Maximum relative difference of two pixel scales that agree. A nominal focal length is often a few percent off."""

_SCALE_KEYS = (
    "PIXSCAL1", "PIXSCALE", "SECPIX", "SECPIX1", "ESO INS PIXSCALE", "IM_SCALE", "IMSCALE", "PIX_SCAL", "PIXSCAL",
    "XPIXSCAL", "CCDSCALE", "PIXELSCL", "PIXSCL", "PXSCALE", "SECPPIX", "XSECPIX", "CCDSCL", "IMGSCALE", "SCALE",
)  # fmt: skip
_PLATE_SCALE_KEYS = ("PLTSCALE", "PLATESCL", "PLATESCA", "PLATE_SC", "TELSCALE")
"""Keys with the plate scale in arcsec/mm."""
MIN_PLATE_SCALE = 1.5
"""Minimum plate scale [arcsec/mm], at a focal length of 137 m. Some programs write arcsec/pixel into the same keys."""
_FOCAL_LENGTH_KEYS = ("FOCALLEN", "FOCLEN", "FOCAL", "FOC_LEN", "FOC-LEN", "FOCAL_L", "FLENGTH")


def format_optics_lines(values: HeaderValues, preset: InstrumentPreset, pixel_um: float | None) -> list[str]:
    """Return the lines of a definition with the plate scale and the focal ratio.

    Parameters
    ----------
    pixel_um
        Size of a pixel as binned.
    """
    focal_mm = _read_focal_length(values)
    aperture_mm = values.number("APTDIA", low=5.0, high=1e5)
    f_ratio = focal_mm / aperture_mm if focal_mm and aperture_mm else values.number("FOCRATIO", low=0.2, high=200.0)
    scale_from_optics = ARCSEC_PER_RADIAN / focal_mm * pixel_um / 1000 if focal_mm and pixel_um else None
    pixel_arcsec, guess_comment = _choose_scale(values, scale_from_optics)
    if preset.pixel_arcsec and scale_from_optics is None:
        # The header's scale may refer to binned or unbinned pixels, so it is used only if it is near the preset's. It
        # is then preferred, because the instrument's CCD may have been replaced since the preset was written.
        preset_pixel_arcsec = preset.pixel_arcsec * read_binning(values)
        pixel_arcsec = (
            pixel_arcsec if pixel_arcsec and 0.8 < pixel_arcsec / preset_pixel_arcsec < 1.25 else preset_pixel_arcsec
        )
        guess_comment = ""
    comment = "206265 / focal length [mm]"
    if pixel_arcsec and pixel_um:
        scale_line = format_value_line("plate_scale_arcsec_per_mm", 1000 * pixel_arcsec / pixel_um, 0.0, comment)
    elif pixel_arcsec:
        scale_line = format_value_line("pixel_arcsec", pixel_arcsec, 0.0, "size of a pixel on the sky")
    elif focal_mm:
        scale_line = format_value_line("plate_scale_arcsec_per_mm", ARCSEC_PER_RADIAN / focal_mm, 0.0, comment)
        guess_comment = f"  {GUESS_MARKER} the pixel scale also depends on pixel_mm, which the headers do not give"
    else:
        scale_line = (
            f"pixel_arcsec: null  {GUESS_MARKER} size of a pixel on the sky; without it, sizes are reported in pixels"
        )
    return [
        scale_line + guess_comment,
        format_value_line("f_ratio", f_ratio or preset.f_ratio, 5.0, "focal length / aperture"),
    ]


def _read_focal_length(values: HeaderValues) -> float | None:
    """Return the focal length from its own key, from the plate scale, or from the focal ratio and the aperture [mm]."""
    # Keys other than FOCALLEN may be in metres, so only large numbers are taken to be millimetres.
    if focal_mm := values.number("FOCALLEN", low=10.0, high=1e6) or values.number(
        *_FOCAL_LENGTH_KEYS, low=200, high=1e6
    ):
        return focal_mm
    if plate_scale := values.number(*_PLATE_SCALE_KEYS, low=MIN_PLATE_SCALE, high=2e4):
        return ARCSEC_PER_RADIAN / plate_scale
    f_ratio, aperture_mm = values.number("FOCRATIO", low=0.2, high=200.0), values.number("APTDIA", low=5.0, high=1e5)
    return f_ratio * aperture_mm if f_ratio and aperture_mm else None


def _choose_scale(values: HeaderValues, scale_from_optics: float | None) -> tuple[float | None, str]:
    """Return the pixel scale that most estimates agree on [arcsec], and a comment for the user if they conflict.

    The scale of a celestial WCS is preferred unless the two other estimates agree. A WCS is usually measured,
    whereas a focal length is entered by hand and often ignores a focal reducer.
    """
    scale_from_matrix = 3600.0 * math.sqrt(abs(pixel_area_deg2(values)))
    scale_from_wcs = scale_from_matrix if 1e-4 < scale_from_matrix < 1000.0 else None
    scale_from_key = values.number(*_SCALE_KEYS, low=1e-4, high=1000.0)
    is_celestial = (values.text("CTYPE1") or "")[:3] in {"RA-", "DEC"}
    scales = [scale for scale in (scale_from_optics, scale_from_key, scale_from_wcs) if scale is not None]
    if not scales:
        return None, ""

    def count_agreeing(scale: float) -> int:
        return sum(math.isclose(scale, other, rel_tol=SCALE_TOLERANCE) for other in scales)

    best_scale = max(scales, key=count_agreeing)
    if (
        scale_from_wcs is not None
        and is_celestial
        and not math.isclose(best_scale, scale_from_wcs, rel_tol=SCALE_TOLERANCE)
    ):
        best_scale = scale_from_wcs if count_agreeing(best_scale) == 1 else best_scale
    elif count_agreeing(best_scale) > 1 or None in {scale_from_optics, scale_from_key}:
        return best_scale, ""
    conflicting_scales = " and ".join(
        f"{scale:.3g}" for scale in scales if not math.isclose(scale, best_scale, rel_tol=SCALE_TOLERANCE)
    )
    return (
        best_scale,
        f"  {GUESS_MARKER} {best_scale:.3g} arcsec per pixel is used, but the header also gives {conflicting_scales}",
    )


def pixel_area_deg2(values: HeaderValues) -> float:
    """Return the signed area of a pixel on the sky, which is the determinant of the WCS matrix; 0 without a WCS."""
    cdelt = [values.number(key, low=-1.0, high=1.0) or 0.0 for key in ("CDELT1", "CDELT2")]
    for matrix_name, cdelt_factor in (("CD", 1.0), ("PC", cdelt[0] * cdelt[1])):
        a, b, c, d = (values.number(f"{matrix_name}{key}", low=-1.0, high=1.0) for key in ("1_1", "1_2", "2_1", "2_2"))
        if a is not None and d is not None:
            return cdelt_factor * (a * d - (b or 0.0) * (c or 0.0))
    return cdelt[0] * cdelt[1]
