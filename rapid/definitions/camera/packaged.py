"""Locate the camera definitions that come with this package, without loading them."""

from functools import lru_cache
from pathlib import Path

PACKAGED = Path(__file__).parent / "data"
"""The folder with the camera definitions that come with this package."""


def is_packaged(name: str) -> bool:
    """Return whether this package defines a camera of exactly this name."""
    return name in _packaged_names()


def match_packaged_name(name: str) -> str:
    """Return the packaged camera that has this name apart from its case, or else the name itself.

    Examples
    --------
    >>> match_packaged_name("lsstcam"), match_packaged_name("MyCam")
    ('LSSTCam', 'MyCam')
    """
    return next((packaged for packaged in _packaged_names() if packaged.lower() == name.lower()), name)


@lru_cache(maxsize=1)
def _packaged_names() -> frozenset[str]:
    return frozenset(path.stem for path in PACKAGED.glob("*.yaml"))
