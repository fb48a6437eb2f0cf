"""Tell the user that a command has used the default camera, because nothing named one."""

import sys

_is_told_by_camera: dict[str, bool] = {}


def note_default_camera(camera: str) -> None:
    """Record that the default camera is used. A person at a terminal is told at once."""
    _is_told_by_camera.setdefault(camera, False)
    if sys.stderr.isatty():
        report_default_camera()


def report_default_camera() -> None:
    """Say on standard error that the default camera was used, if it was and if that has not been said."""
    for camera, is_told in _is_told_by_camera.items():
        if not is_told:
            _is_told_by_camera[camera] = True
            sys.stderr.write(f"rapid: no camera is named, so {camera} is used. Give --camera, or set RAPID_CAMERA.\n")
