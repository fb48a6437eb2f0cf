"""Find the detectors that a worker is pinned (dedicated) to: an explicit list, or its share within a group of workers.

A worker of a Kubernetes StatefulSet has its ordinal in its name (``worker-science-17`` is the 18th), so one setting serves
the whole group. Each share consists of neighbouring detectors. The workers with the highest ordinals get the highest
detector numbers; a new software version is tried on them first (`rapid.system.cluster.rollout`).
"""

import re

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_parsing import find_detectors
from rapid.definitions.patterns.errors import PatternError
from rapid.definitions.patterns.pattern import parse_pattern
from rapid.errors import ConfigurationError

_SHARE_SETTING = re.compile(r"^ordinal/(?P<size>[1-9][0-9]{0,4})(?:\s+of\s+(?P<pattern>.+))?$")
_ORDINAL_SUFFIX = re.compile(r"-([0-9]{1,6})$")


def pinned_detectors(text: str, camera: Camera, name: str) -> frozenset[int]:
    """Return the detectors that a worker is pinned to; an empty set means all.

    Parameters
    ----------
    text
        Numbers, comma separated; or ``ordinal/N``, for the N workers of a group whose names end in -0, -1, ..., or
        ``ordinal/N of PATTERN`` for a group that serves only that CCD selection. Ordinals are taken modulo N.
        name
            Name of the worker.

    Raises
    ------
    ConfigurationError
        Raised for an unknown detector, a pattern that is not valid, or a name without a number at its end.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> camera = load_camera("LSSTComCam")
    >>> sorted(pinned_detectors("3, 4", camera, "worker-7"))
    [3, 4]
    >>> sorted(pinned_detectors("ordinal/4", camera, "worker-science-3"))
    [6, 7, 8]
    >>> sorted(pinned_detectors("ordinal/2 of R22_S00,R22_S11", camera, "worker-science-2"))
    [0]
    """
    text = text.strip()
    if not text:
        return frozenset()
    if match := _SHARE_SETTING.match(text):
        ordinal = _ORDINAL_SUFFIX.search(name)
        if ordinal is None:
            raise ConfigurationError("pinned", f"{text!r} needs a worker whose name ends in -NUMBER, not {name!r}")
        return _detectors_of_ordinal(camera, match["pattern"] or "all", int(ordinal[1]), int(match["size"]))
    try:
        return frozenset(detector.id for detector in find_detectors(text.rstrip(", "), camera))
    except ValueError as error:
        raise ConfigurationError(
            "pinned", f"{error}; to select a share of the detectors, use ordinal/N [of PATTERN]"
        ) from None


def _detectors_of_ordinal(camera: Camera, pattern: str, ordinal: int, group_size: int) -> frozenset[int]:
    try:
        detectors = sorted(parse_pattern(pattern).detectors(camera))
    except PatternError as error:
        raise ConfigurationError("pinned", error.message) from error
    index = ordinal % group_size
    return frozenset(detectors[index * len(detectors) // group_size : (index + 1) * len(detectors) // group_size])
