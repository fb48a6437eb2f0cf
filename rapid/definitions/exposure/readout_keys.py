"""Read the readout mode and the sensor temperature from a header."""

import re

from rapid.definitions.camera.readout import Readout
from rapid.definitions.exposure.values import Values

_X_BINNING_KEYS = ("XBINNING", "CCDXBIN", "DETXBIN", "BINX", "XBIN", "CCDBIN1", "COLBIN", "ESO DET WIN1 BINX")
_Y_BINNING_KEYS = ("YBINNING", "CCDYBIN", "DETYBIN", "BINY", "YBIN", "CCDBIN2", "ROWBIN", "ESO DET WIN1 BINY")
_TEMPERATURE_KEYS = ("CCD-TEMP", "CCDTEMP", "CCD_TEMP", "CCDATEMP", "DETTEMP", "CAMTEMP", "TEMPDET", "SET-TEMP")
_MAX_BINNING = 64
_MIN_KELVIN = 60.0
"""A sensor temperature above this number is in kelvin."""


def binning_in(values: Values) -> tuple[int, int] | None:
    """Return the binning in x and y; None if the header does not give it."""
    x, y = (values.whole(*keys, low=1, high=_MAX_BINNING) for keys in (_X_BINNING_KEYS, _Y_BINNING_KEYS))
    if x is not None:
        return x, y or x
    both = re.fullmatch(r"([1-9]\d?)(?:[ x,]+([1-9]\d?))?", values.text("CCDSUM", "BINNING") or "")
    return (int(both[1]), int(both[2] or both[1])) if both else None


def readout_in(values: Values) -> Readout:
    """Return the readout mode of a raw, from the joined header of the file and its first image.

    Examples
    --------
    >>> readout_in(Values({"CCDSUM": "2 2", "NAXIS1": 350, "NAXIS2": 250, "OFFSET": 30})).name
    'bin2x2,350x250,offset30'
    """
    width, height = (values.whole(f"ZNAXIS{axis}", f"NAXIS{axis}", low=1) for axis in (1, 2))
    x0, y0 = values.whole("XORGSUBF"), values.whole("YORGSUBF")
    return Readout(
        binning=binning_in(values),
        size=(width, height) if width and height else None,
        origin=None if x0 is None or y0 is None else (x0, y0),
        gain=values.number("GAIN", "GAINRAW", "ISOSPEED", "EGAIN", low=0.0, high=1e7),
        offset=values.number("OFFSET", "BLKLEVEL", low=0.0, high=1e5),
        speed=values.text("READOUTM", "READMODE", "READ-SPD", "CONFMODE"),
    )


def sensor_temperature_c(values: Values) -> float | None:
    """Return the temperature of the sensor [degree Celsius]."""
    temperature = values.number(*_TEMPERATURE_KEYS, low=-273.0, high=330.0)
    return temperature - 273.15 if temperature is not None and temperature > _MIN_KELVIN else temperature
