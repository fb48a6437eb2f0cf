"""Read the readout mode and the sensor temperature from a header."""

import math
import re

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout import GAIN_TOLERANCE, Readout
from rapid.definitions.camera.sections import parse_section
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.optics_keys import read_optics

_X_BINNING_KEYS = ("XBINNING", "CCDXBIN", "DETXBIN", "BINX", "XBIN", "CCDBIN1", "COLBIN", "ESO DET WIN1 BINX")
_Y_BINNING_KEYS = ("YBINNING", "CCDYBIN", "DETYBIN", "BINY", "YBIN", "CCDBIN2", "ROWBIN", "ESO DET WIN1 BINY")
_TEMPERATURE_KEYS = (
    "CCD-TEMP",
    "CCDTEMP",
    "CCD_TEMP",
    "CCDATEMP",
    "DETTEMP",
    "CAMTEMP",
    "TEMPDET",
    "DET-TEMP",
    "TEMPERAT",
    "SET-TEMP",
)
_ROTATOR_KEYS = ("ROTATANG", "ROTATOR", "ROTPOSN", "ROTPOS", "ROT_ANGL", "ROTANGLE", "ROTPA")
"""Keys of the rotator's position. The mechanical angles come before those that some programs measure on the sky."""
_MAX_BINNING = 64
TEMPERATURE_STEP_C = 5.0
"""Step to which the measured sensor temperature is rounded if it is more than half a step from the set point."""
_MIN_KELVIN = 60.0
"""A sensor temperature above this number is in kelvin."""


def read_binning_factors(values: HeaderValues) -> tuple[int, int] | None:
    """Return the binning in x and y; None if the header does not give it."""
    x, y = (values.integer(*keys, low=1, high=_MAX_BINNING) for keys in (_X_BINNING_KEYS, _Y_BINNING_KEYS))
    if x is not None:
        return x, y or x
    match = re.fullmatch(r"([1-9]\d?)(?:[ x,]+([1-9]\d?))?", values.text("CCDSUM", "BINNING") or "")
    return (int(match[1]), int(match[2] or match[1])) if match else None


def read_readout(values: HeaderValues, camera: Camera | None = None) -> Readout:
    """Return the readout mode of a raw, from the merged header of the file and its first image.

    Examples
    --------
    >>> read_readout(HeaderValues({"CCDSUM": "2 2", "NAXIS1": 350, "NAXIS2": 250, "OFFSET": 30})).name
    'bin2x2,350x250,offset30'
    """
    width, height = (values.integer(f"ZNAXIS{axis}", f"NAXIS{axis}", low=1) for axis in (1, 2))
    x0, y0 = values.integer("XORGSUBF"), values.integer("YORGSUBF")
    section = parse_section(values.text("DATASEC", "TRIMSEC"))
    return Readout(
        binning=read_binning_factors(values),
        size=(width, height) if width and height else None,
        origin=None if x0 is None or y0 is None else (x0, y0),
        section=section if section and 0 < section[0] < section[1] and 0 < section[2] < section[3] else None,
        temperature_c=_read_dark_temperature(values),
        gain=_read_gain_setting(values, camera),
        offset=values.number("OFFSET", "BLKLEVEL", low=0.0, high=1e5),
        speed=values.text("READOUTM", "READMODE", "READ-SPD", "CONFMODE"),
        optics=read_optics(values),
    )


def _read_gain_setting(values: HeaderValues, camera: Camera | None) -> float | None:
    """Return the gain setting. Without one, the electrons per count (EGAIN) tell the settings apart.

    They are another quantity, so they are compared with the camera's electrons per count, and not with its setting.
    """
    if (setting := values.number("GAIN", "GAINRAW", "ISOSPEED", "ISO", low=0.0, high=1e7)) is not None:
        return setting
    e_per_adu, usual = values.number("EGAIN", low=0.0, high=1e7), camera and camera.headers.gain
    if camera and e_per_adu and usual and math.isclose(e_per_adu, usual.nominal, rel_tol=GAIN_TOLERANCE):
        return camera.readout.gain
    return e_per_adu


def _read_dark_temperature(values: HeaderValues) -> float | None:
    """Return the temperature by which darks are matched.

    It is None for a sensor without a set point: its temperature drifts all the time, so no dark would match.
    """
    set_point_c = values.number("SET-TEMP", "SET_TEMP", "SETTEMP", "CCDSTEMP", low=-150.0, high=_MIN_KELVIN)
    actual_c = sensor_temperature_c(values)
    if set_point_c is None:
        return None
    if actual_c is not None and abs(actual_c - set_point_c) > TEMPERATURE_STEP_C / 2:
        return TEMPERATURE_STEP_C * round(actual_c / TEMPERATURE_STEP_C)
    return float(round(set_point_c))


def read_row_order(values: HeaderValues) -> str | None:
    """Return whether the rows are stored ``top-down`` or ``bottom-up``; None if the header does not say."""
    row_order = re.sub(r"[ _]", "-", (values.text("ROWORDER") or "").lower())
    return row_order if row_order in {"top-down", "bottom-up"} else None


def read_rotator_position_deg(values: HeaderValues) -> float | None:
    """Return the position that the rotator reports [degree]."""
    return values.number(*_ROTATOR_KEYS, low=-720.0, high=720.0)


def sensor_temperature_c(values: HeaderValues) -> float | None:
    """Return the temperature of the sensor [degree Celsius]."""
    temperature = values.number(*_TEMPERATURE_KEYS, low=-273.0, high=330.0)
    return temperature - 273.15 if temperature is not None and temperature > _MIN_KELVIN else temperature
