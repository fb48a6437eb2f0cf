"""Set up the cleanup and the forecast of disk space from the settings."""

from collections.abc import Generator
from dataclasses import replace
from datetime import datetime, timedelta

from rapid.base.runtime.mappings import drop_none
from rapid.definitions.camera.models import Camera
from rapid.stores.products.store import open_products
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.forecast import forecast_disks
from rapid.stores.retention.models import MIN_AGE, FileCategory, RetentionPolicy, Survey
from rapid.stores.retention.space import DiskForecast
from rapid.system.adapters.selection import select_adapters
from rapid.system.settings import RoleSettings

SHADOW_OUTPUTS_DAYS = 1
"""Default retention period in shadow mode. The files are large, and the comparison does not need them."""


def read_policy(settings: RoleSettings) -> RetentionPolicy:
    """Return the retention policy, with the periods that the settings give."""
    days = {
        FileCategory.PICTURES: settings.keep_pictures_days,
        FileCategory.STAR_LISTS: settings.keep_star_lists_days,
        FileCategory.DETAILS: settings.keep_details_days,
        FileCategory.PROVENANCE: settings.keep_details_days,
        FileCategory.SUPERSEDED_CALIBS: settings.keep_superseded_calibs_days,
        FileCategory.BUTLER_OUTPUTS: settings.keep_butler_outputs_days,
        FileCategory.SHADOW_OUTPUTS: settings.keep_shadow_outputs_days,
    }
    if settings.shadow and settings.keep_shadow_outputs_days is None:
        days[FileCategory.SHADOW_OUTPUTS] = SHADOW_OUTPUTS_DAYS
    return RetentionPolicy(drop_none(days))


def make_cleanup(
    settings: RoleSettings, camera: Camera, results: ResultsStore, *, min_age: timedelta = MIN_AGE
) -> Cleanup:
    """Return the cleanup of the stores that the settings name."""
    policy = replace(read_policy(settings), min_age=min_age)
    return Cleanup(camera, results, open_products(settings.products), settings.calibs, policy)


def make_forecast(settings: RoleSettings, camera: Camera, results: ResultsStore, now: datetime) -> list[DiskForecast]:
    """Return how long the stores will last under the settings' retention periods and limits, the fullest first."""
    return forecast_disks(
        camera,
        results,
        open_products(settings.products),
        settings.calibs,
        read_policy(settings),
        now=now,
        results_limit_gb=settings.results_limit_gb,
        products_limit_gb=settings.products_limit_gb,
    )


def survey_other_systems(
    settings: RoleSettings, cleanup: Cleanup, results: ResultsStore, now: datetime
) -> Generator[Survey]:
    """Yield the surveys of what adapters have written to other systems, and has expired."""
    for adapter in select_adapters(settings).values():
        yield from adapter.survey_expired(cleanup, results, now)
