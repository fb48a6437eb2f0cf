"""Set up the cleanup and the forecast of disk space from the settings."""

from dataclasses import replace
from datetime import datetime, timedelta

from rapid.definitions.camera.models import Camera
from rapid.stores.products.store import open_products
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.forecast import DiskForecast, forecast_disks
from rapid.stores.retention.models import MIN_AGE, FileCategory, RetentionPolicy
from rapid.system.settings import RoleSettings


def read_policy(settings: RoleSettings) -> RetentionPolicy:
    """Return the retention policy, with the periods that the settings give."""
    days = {
        FileCategory.PICTURES: settings.keep_pictures_days,
        FileCategory.STAR_LISTS: settings.keep_star_lists_days,
        FileCategory.SUPERSEDED_CALIBS: settings.keep_superseded_calibs_days,
    }
    return RetentionPolicy({category: period for category, period in days.items() if period is not None})


def make_cleanup(
    settings: RoleSettings, camera: Camera, results: ResultsStore, *, min_age: timedelta = MIN_AGE
) -> Cleanup:
    """Return the cleanup of the stores that the settings name."""
    policy = replace(read_policy(settings), min_age=min_age)
    return Cleanup(camera, results, open_products(settings.products), settings.calibs, policy)


def make_forecast(settings: RoleSettings, camera: Camera, results: ResultsStore, now: datetime) -> list[DiskForecast]:
    """Return how long the local disks will last under the settings' retention periods, the fullest first."""
    products = open_products(settings.products)
    return forecast_disks(camera, results, products, settings.calibs, read_policy(settings), now=now)
