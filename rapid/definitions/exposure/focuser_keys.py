"""Read the focuser's position from a file name, and the temperature that the focus follows."""

from collections.abc import Mapping
from typing import Any

from rapid.definitions.camera.headers import FocusKey
from rapid.definitions.exposure.header_values import HeaderValues

TEMPERATURE_KEYS = (
    "AIRTEMP",
    "FOCTEMP",
    "FOCUSTEM",
    "FOCUSTMP",
    "FOC-TEMP",
    "FOC_TEMP",
    "TUBETEMP",
    "AMBTEMP",
    "AOCAMBT",
)
"""Keys with the temperature of the air, the focuser or the tube. Most focusers have their probe in the air."""
MIN_TEMPERATURE_C, MAX_TEMPERATURE_C = -90.0, 60.0
"""Range of a working sensor. Failed ones report values such as −127, −99 or 85."""
SENSOR_KEY = "TEMPKEY"
"""The card that names the key from which ``AIRTEMP`` was taken."""


def with_focuser_keys(header: Mapping[str, Any], focuser: FocusKey | None, file_name: str) -> Mapping[str, Any]:
    """Return a header with ``FOCUSZ`` from the file name if no key has the position, and with ``AIRTEMP`` and its key.

    Examples
    --------
    >>> with_focuser_keys({"FOCTEMP": 4.5}, FocusKey(file_name="_{position}."), "m13_12.5.fits")
    {'FOCTEMP': 4.5, 'FOCUSZ': 12.5, 'AIRTEMP': 4.5, 'TEMPKEY': 'FOCTEMP'}
    """
    if focuser is None:
        return header
    values = HeaderValues(header)
    added: dict[str, Any] = {}
    position = focuser.read_file_name(file_name.partition("#")[0])
    if position is not None and values.number(*focuser.keys) is None:
        added["FOCUSZ"] = position * focuser.unit_mm

    for key in focuser.temperature.keys if focuser.temperature else TEMPERATURE_KEYS:
        if (temperature_c := values.number(key, low=MIN_TEMPERATURE_C, high=MAX_TEMPERATURE_C)) is not None:
            return {**header, **added, "AIRTEMP": temperature_c, SENSOR_KEY: key}
    return {**header, **added, "AIRTEMP": None}
