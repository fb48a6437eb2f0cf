"""Resolve a camera's name or alias to the canonical spelling, under which its jobs and results are stored.

`rapid.definitions.camera.store` is imported only for names that are not packaged, so that scripts start quickly.
"""

import os
from functools import lru_cache

from rapid.base.text.known_names import suggest_names
from rapid.definitions.camera.packaged import is_packaged, match_packaged_name
from rapid.errors import ConfigurationError, NotFoundError


def canonical_name(name: str) -> str:
    """Return the exact name of a camera from its name or alias; an unknown name is returned unchanged.

    An unknown name is not an error, because the camera may be defined only on the machines that run the system.

    Examples
    --------
    >>> canonical_name("lsstcam"), canonical_name("SomebodysCam")
    ('LSSTCam', 'SomebodysCam')
    """
    return name if is_packaged(name) else _read_name(name, os.environ.get("RAPID_CAMERA_PATH", ""))


def validate_camera_name(name: str) -> str:
    """Return the exact name of a camera from its name or alias.

    Raises
    ------
    ValueError
        Raised for an unknown name; the message suggests the closest one.

    Examples
    --------
    >>> validate_camera_name("lsstcam")
    'LSSTCam'
    """
    from rapid.definitions.camera.store import camera_name, list_cameras

    if is_packaged(name):
        return name
    try:
        return camera_name(name.strip())
    except NotFoundError:
        hint = "a site's own cameras are read from the folders of RAPID_CAMERA_PATH"
        raise ValueError(f"no camera {name[:64]!r}{suggest_names(name, list_cameras())}; {hint}") from None
    except ConfigurationError:
        return name  # loading the camera raises the error


@lru_cache(maxsize=256)
def _read_name(name: str, _search_path: str) -> str:
    """Return a camera's canonical name. ``_search_path`` is only part of the cache key."""
    try:
        from rapid.definitions.camera.store import camera_name
    except ModuleNotFoundError:  # Only the client is installed, which cannot read definitions.
        return match_packaged_name(name)

    try:
        return camera_name(name)
    except (NotFoundError, ConfigurationError):
        return name


def list_camera_folders() -> list[str]:
    """Return the folders in ``RAPID_CAMERA_PATH``, which hold a site's own definitions."""
    return [folder for folder in os.environ.get("RAPID_CAMERA_PATH", "").split(os.pathsep) if folder]
