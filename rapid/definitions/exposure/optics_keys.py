"""Read from a header what it says about the telescope in front of the camera."""

from rapid.definitions.camera.readout import Optics
from rapid.definitions.exposure.header_values import HeaderValues

SCALE_KEYS = (
    "SECPIXX", "PIXSCAL1", "PIXSCALE", "SECPIX", "SECPIX1", "ESO INS PIXSCALE", "IM_SCALE", "IMSCALE", "PIX_SCAL", "PIXSCAL",
    "XPIXSCAL", "CCDSCALE", "PIXELSCL", "PIXSCL", "PXSCALE", "SECPPIX", "XSECPIX", "CCDSCL", "IMGSCALE", "PIXSCALX",
    "SCALE",
)  # fmt: skip
"""Keys with the pixel scale [arcsec]. Most programs write that of the binned pixels."""

_FOCAL_LENGTH_KEYS = ("FOCLEN", "FOCAL", "FOC_LEN", "FOC-LEN", "FOCAL_L", "FLENGTH")


def read_focal_length_mm(values: HeaderValues) -> float | None:
    """Return the focal length from a key of its own."""
    # Keys other than FOCALLEN may be in metres, so only large numbers are taken to be millimetres.
    return values.number("FOCALLEN", low=10.0, high=1e6) or values.number(*_FOCAL_LENGTH_KEYS, low=200, high=1e6)


def read_optics(values: HeaderValues) -> Optics | None:
    """Return the focal length or else the pixel scale in a header; None if it has neither.

    Examples
    --------
    >>> read_optics(HeaderValues({"FOCALLEN": 403.7})).name, read_optics(HeaderValues({"SECPIX": 1.234})).name
    ('focal400mm', 'scale1.23')
    """
    is_solved = (values.text("CTYPE1") or "").startswith(("RA-", "DEC"))
    if focal_length_mm := read_focal_length_mm(values):
        return Optics(focal_length_mm=focal_length_mm, is_solved=is_solved)
    pixel_arcsec = values.number(*SCALE_KEYS, low=1e-4, high=1000.0)
    return Optics(pixel_arcsec=pixel_arcsec, is_solved=is_solved) if pixel_arcsec else None
