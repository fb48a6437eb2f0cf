"""Locate the camera definitions that come with this package, without loading them."""

from functools import lru_cache
from pathlib import Path

PACKAGED = Path(__file__).parent / "data"
"""The folder with the camera definitions that come with this package."""


def is_packaged(name: str) -> bool:
    """Return whether this package defines a camera of exactly this name."""
    return name in _packaged_names()


@lru_cache(maxsize=1)
def _packaged_names() -> frozenset[str]:
    return frozenset(path.stem for path in PACKAGED.glob("*.yaml"))
