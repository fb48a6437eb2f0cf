"""Recognise from a header that the observer has defocused the telescope on purpose."""

from rapid.definitions.camera.headers import HeaderKey
from rapid.definitions.exposure.header_values import HeaderValues

_USUAL_KEYS = ("FOCOBOFF", "DEFOCUS")
"""``FOCOBOFF`` is the observer's focus offset at Las Cumbres Observatory, in mm.

``DFOCUS`` is not among them, because some guiders write a measured correction there.
"""
_MIN_OFFSET = 1e-3
"""Smaller offsets are rounding errors, in mm as in any smaller unit."""


def is_deliberately_defocused(values: HeaderValues, camera_key: HeaderKey | None = None) -> bool:
    """Return whether a header has a requested defocus that is not zero, or a flag for one.

    Parameters
    ----------
    camera_key
        The keys that the camera's definition names. They replace the usual ones.

    Examples
    --------
    >>> [is_deliberately_defocused(HeaderValues(keys)) for keys in ({"FOCOBOFF": -2.0}, {"DEFOCUS": True}, {"DEFOCUS": 0})]
    [True, True, False]
    """
    keys = _USUAL_KEYS if camera_key is None else camera_key.keys
    return any(values.is_set(key) or abs(values.number(key) or 0.0) >= _MIN_OFFSET for key in keys)
