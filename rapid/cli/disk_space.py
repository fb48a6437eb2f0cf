"""Read how many more nights of data fit into the stores, for `rapid status` and `rapid cleanup`."""

from datetime import UTC, datetime
from typing import TYPE_CHECKING

from rapid.cli.timeouts import call_with_timeout
from rapid.errors import RapidError
from rapid.stores.retention.space import DiskForecast

if TYPE_CHECKING:
    from rapid.system.settings import RoleSettings


def read_disk_forecasts(settings: "RoleSettings") -> list[DiskForecast]:
    """Return the forecast for each local disk and each limit; an empty list if the stores cannot be read from here."""
    try:
        return call_with_timeout(_make_forecasts, settings)
    except (RapidError, OSError):
        return []  # `rapid status` reports an unavailable store separately, under "Needs attention".


def _make_forecasts(settings: "RoleSettings") -> list[DiskForecast]:
    from rapid.stores.results.location import is_missing_database

    if is_missing_database(settings.results):
        return []
    from rapid.stores.results.store import open_results
    from rapid.system.camera import load_and_register_camera
    from rapid.system.retention import make_forecast

    with open_results(settings.results) as results:
        return make_forecast(settings, load_and_register_camera(settings.camera), results, datetime.now(UTC))
