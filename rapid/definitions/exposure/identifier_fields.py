"""Pydantic validators for fields with observing days, exposure ids and detectors, in HTTP requests and settings.

They accept all notations of `rapid.definitions.exposure.identifier_parsing`. Detector names depend on the camera, which must be set
first with `using_camera`.
"""

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Any

from pydantic import AfterValidator, BeforeValidator

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_parsing import check_exposure_id, find_detector, parse_day

_camera: ContextVar[Camera | None] = ContextVar("camera whose detectors are named", default=None)


@contextlib.contextmanager
def using_camera(camera: Camera) -> Iterator[None]:
    """Interpret names of detectors as those of this camera."""
    token = _camera.set(camera)
    try:
        yield
    finally:
        _camera.reset(token)


def _read_detector(value: Any) -> Any:
    camera = _camera.get()
    if camera is None or not isinstance(value, str) or not value.strip() or value.strip().lstrip("-").isdigit():
        return value
    return find_detector(value, camera).id


def _read_day(value: Any) -> Any:
    return parse_day(value) if isinstance(value, int | str) and not isinstance(value, bool) and value != "" else value


def _check_exposure(value: int | None) -> int | None:
    return value if value is None else check_exposure_id(value)


# In `Annotated`, put these after a field's limits, so that the limits apply to the parsed number and are in the schema.
AS_DAY = BeforeValidator(_read_day)
"""Reads an observing day: 20261120 or 2026-11-20."""

AS_EXPOSURE = AfterValidator(_check_exposure)
"""Refuses an exposure id with an impossible day or a missing digit."""

AS_DETECTOR = BeforeValidator(_read_detector)
"""Reads a detector by number or name."""
