"""Describe how many more nights of data fit on the disks, for `rapid status` and `rapid cleanup`."""

from contextlib import closing
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from rapid.cli.timeouts import STORE_TIMEOUT_S, call_in_background
from rapid.errors import RapidError

if TYPE_CHECKING:
    from rapid.stores.retention.forecast import DiskForecast
    from rapid.system.settings import RoleSettings

MIN_NIGHTS_LEFT = 3
"""A disk with space for fewer nights than this needs attention."""


def format_size(size_bytes: float) -> str:
    """Return a size in decimal units.

    Examples
    --------
    >>> [format_size(size) for size in (0, 999_900, 1_260_000, 4.2e12)]
    ['0 B', '1.0 MB', '1.3 MB', '4.2 TB']
    """
    unit = "B"
    for larger_unit in ("kB", "MB", "GB", "TB"):
        if size_bytes >= 999.5:
            size_bytes, unit = size_bytes / 1000, larger_unit
    return f"{size_bytes:.{int(unit != 'B' and size_bytes < 9.95)}f} {unit}"


def read_disk_forecasts(settings: "RoleSettings") -> "list[DiskForecast]":
    """Return the forecast for each local disk; an empty list if the stores cannot be read from here."""
    try:
        return call_in_background(lambda: _make_forecasts(settings)).result(STORE_TIMEOUT_S)
    except (RapidError, OSError):
        return []  # `rapid status` reports an unavailable store separately, under "Needs attention".


def _make_forecasts(settings: "RoleSettings") -> "list[DiskForecast]":
    from rapid.stores.results.location import is_missing_database

    if is_missing_database(settings.results):
        return []
    from rapid.stores.results.store import open_results
    from rapid.system.camera import load_and_register_camera
    from rapid.system.retention import make_forecast

    with closing(open_results(settings.results)) as results:
        return make_forecast(settings, load_and_register_camera(settings.camera), results, datetime.now(UTC))


def is_nearly_full(forecast: "DiskForecast") -> bool:
    """Return whether a disk needs attention."""
    return forecast.nights_left is not None and forecast.nights_left < MIN_NIGHTS_LEFT


def describe_disk(forecast: "DiskForecast", *, action: str = "Run `rapid cleanup`, or move raws away.") -> str:
    """Return a sentence about the space that is left on a disk, and the ``action`` if it is nearly full."""
    nights = forecast.nights_left
    duration = (
        "more than ten years"
        if nights is None
        else "less than one night"
        if not nights
        else f"about {nights} night{'s' * (nights > 1)}"
    )
    sizes = f"{format_size(forecast.free_bytes)} free, {format_size(forecast.bytes_per_night)} per night, including any raws on this disk"
    sentence = f"The disk of {forecast.folder} will last {duration} ({sizes})."
    return f"{sentence} {action}" if is_nearly_full(forecast) else sentence
