"""Match calibs to exposures by filter, readout mode and sensor temperature.

The calib registry keeps one series of calibs for each kind, detector and *key*. The key is the filter (for flats),
followed by the readout mode in brackets unless that is the camera's default. It is stored in a calib's field
``physical_filter``.
"""

from zlib import crc32

from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.readout import Readout, remove_optics
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.stored_metadata import StoredMetadata

MAX_KEY_LENGTH = 64
"""Maximum length of a key, which is the width of its database column."""

_GEOMETRIC_KINDS = {"flat", "defects"}
"""Kinds of calib that depend on binning and readout window, but not on gain, offset or readout speed."""


def calib_key(kind: str, exposure: ExposureInfo | StoredMetadata) -> str:
    """Return the key of the calibs of a kind that fit an exposure, and of those that are built from it.

    Examples
    --------
    >>> binned = StoredMetadata({"physical_filter": "R", "readout_mode": "bin2x2,gain200", "dark_temperature_c": -10})
    >>> [calib_key(kind, binned) for kind in ("bias", "dark", "flat")]
    ['[bin2x2,gain200]', '[bin2x2,gain200,-10C]', 'R [bin2x2]']
    """
    physical_filter = (exposure.physical_filter or "") if calib_kind(kind).is_per_filter else ""
    mode = select_mode(kind, exposure.readout_mode)
    if kind == "dark" and exposure.dark_temperature_c is not None:
        mode = f"{mode},{exposure.dark_temperature_c:g}C".removeprefix(",")
    return join_key(physical_filter, mode)


def select_mode(kind: str, readout_mode: str) -> str:
    """Return the part of a readout mode's name on which the calibs of a kind depend."""
    return (
        Readout.geometry_from_name(readout_mode).name
        if readout_mode and kind in _GEOMETRIC_KINDS
        else remove_optics(readout_mode)
    )


def join_key(label: str, mode: str) -> str:
    """Return the key for a label, such as a filter, and a readout mode."""
    if not mode:
        return label
    key = f"{label} [{mode}]".lstrip()
    return key if len(key) <= MAX_KEY_LENGTH else f"{key[: MAX_KEY_LENGTH - 10]}~{crc32(key.encode()):08x}]"
