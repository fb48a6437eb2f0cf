"""Read from a header what it says about the telescope in front of the camera."""

import math

from rapid.definitions.camera.readout import Optics
from rapid.definitions.camera.rig import Rig
from rapid.definitions.exposure.header_values import HeaderValues

SCALE_KEYS = (
    "SECPIXX", "PIXSCAL1", "PIXSCALE", "SECPIX", "SECPIX1", "ESO INS PIXSCALE", "IM_SCALE", "IMSCALE", "PIX_SCAL", "PIXSCAL",
    "XPIXSCAL", "CCDSCALE", "PIXELSCL", "PIXSCL", "PXSCALE", "SECPPIX", "XSECPIX", "CCDSCL", "IMGSCALE", "PIXSCALX",
    "SCALE",
)  # fmt: skip
"""Keys with the pixel scale [arcsec]. Most programs write that of the binned pixels."""

_DEGREES_PER_UNIT = {"arcmin": 1 / 60, "arcsec": 1 / 3600, "mas": 1 / 3_600_000}
_FOCAL_LENGTH_KEYS = ("FOCLEN", "FOCAL", "FOC_LEN", "FOC-LEN", "FOCAL_L", "FLENGTH")


def read_focal_length_mm(values: HeaderValues) -> float | None:
    """Return the focal length from a key of its own."""
    # Keys other than FOCALLEN may be in metres, so only large numbers are taken to be millimetres.
    return values.number("FOCALLEN", low=10.0, high=1e6) or values.number(*_FOCAL_LENGTH_KEYS, low=200, high=1e6)


def read_optics(values: HeaderValues) -> Optics | None:
    """Return the focal length in a header, or else the pixel scale in a key or in its WCS; None if it has none.

    Examples
    --------
    >>> read_optics(HeaderValues({"FOCALLEN": 403.7})).name, read_optics(HeaderValues({"SECPIX": 1.234})).name
    ('focal400mm', 'scale1.23')
    """
    is_solved = (values.text("CTYPE1") or "").startswith(("RA-", "DEC"))
    if focal_length_mm := read_focal_length_mm(values):
        pixel_um = values.number("XPIXSZ", "XPIXELSZ", low=0.5, high=100.0)
        return Optics(focal_length_mm=focal_length_mm, pixel_um=pixel_um, is_solved=is_solved)
    pixel_arcsec = values.number(*SCALE_KEYS, low=1e-4, high=1000.0)
    if pixel_arcsec is None and is_solved:
        scale_arcsec = 3600.0 * math.sqrt(abs(pixel_area_deg2(values)))
        pixel_arcsec = round(scale_arcsec, 4) if 1e-4 < scale_arcsec < 1000.0 else None
    return Optics(pixel_arcsec=pixel_arcsec, is_solved=is_solved) if pixel_arcsec else None


def read_rig(values: HeaderValues) -> Rig:
    """Return the names that a header gives its telescope and its individual camera."""
    telescope, camera_id = values.text("TELESCOP"), values.text("CAMERAID", "CAMID")
    return Rig(telescopes=(telescope,) if telescope else (), camera_ids=(camera_id,) if camera_id else ())


def pixel_area_deg2(values: HeaderValues) -> float:
    """Return the signed area of a pixel on the sky, which is the determinant of the WCS matrix; 0 without a WCS."""
    unit_deg = _DEGREES_PER_UNIT.get((values.text("CUNIT1") or "").lower(), 1.0)

    def read_deg(key: str) -> float:
        return unit_deg * (values.number(key, low=-1.0 / unit_deg, high=1.0 / unit_deg) or 0.0)

    # As in the FITS standard, a missing element of CD is 0, and one of PC is that of the unit matrix.
    if cd_area := read_deg("CD1_1") * read_deg("CD2_2") - read_deg("CD1_2") * read_deg("CD2_1"):
        return cd_area
    a, b, c, d = (
        default if (element := values.number(f"PC{index}")) is None else element
        for index, default in (("1_1", 1.0), ("1_2", 0.0), ("2_1", 0.0), ("2_2", 1.0))
    )
    return read_deg("CDELT1") * read_deg("CDELT2") * (a * d - b * c)
