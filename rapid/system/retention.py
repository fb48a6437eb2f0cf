"""Set up the cleanup and the forecast of disk space from the settings."""

import contextlib
import re
from collections import defaultdict
from collections.abc import Generator
from dataclasses import replace
from datetime import datetime, timedelta

from rapid.base.runtime.mappings import drop_none
from rapid.definitions.camera.models import Camera
from rapid.definitions.duties import Duty
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import StoreError
from rapid.stores.products.store import open_products
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.forecast import forecast_disks
from rapid.stores.retention.models import MIN_AGE, FileCategory, RetentionPolicy, Survey
from rapid.stores.retention.space import DiskForecast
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


def list_own_runs(settings: RoleSettings, camera: str) -> dict[str, list[str]]:
    """Return, by Butler repository, regular expressions for the runs to which the settings let us write."""
    runs: dict[str, list[str]] = defaultdict(list)
    if settings.publish_butler:
        runs[settings.publish_butler].append(rf"{re.escape(camera)}/rapid/.+/\d{{8}}")
    chains = [(settings.publish_aos, settings.publish_aos_chain or f"{camera}/runs/quickLook")]
    steps = [step for pipeline in default_pipeline_registry().pipelines for step in pipeline.steps]
    for config in (step.config for step in steps if step.payload == "butler_pipeline"):
        if not settings.has_duty(Duty.ACTIVE_OPTICS):  # without it, their outputs are products
            break
        if run := config.get("output_run"):
            runs[str(config["repository"])].append(re.escape(str(run)))
        elif chain := config.get("output_chain"):
            chains.append((str(config["repository"]), str(chain)))
    for root, chain in chains:
        if root:
            runs[root].append(rf"{re.escape(chain)}/([0-9a-f]{{12}}|no_wavefront)")
    return runs


def survey_butler_outputs(
    settings: RoleSettings, cleanup: Cleanup, results: ResultsStore, now: datetime
) -> Generator[Survey]:
    """Yield the surveys of our expired Butler datasets; none without a retention period. A repository fails alone."""
    dataset_types = settings.expiring_dataset_types.replace(",", " ").split()
    if FileCategory.BUTLER_OUTPUTS not in cleanup.policy.days or not dataset_types:
        return
    from rapid.outside.butler.expiry import ButlerOutputs, OwnRuns

    camera = cleanup.camera
    for root, patterns in list_own_runs(settings, camera.name).items():
        outputs = ButlerOutputs(OwnRuns(root, tuple(patterns)), dataset_types, results, camera.name)
        with contextlib.closing(outputs):
            try:
                yield from outputs.survey(cleanup.policy, now, today=camera.day_obs_at(now))
            except StoreError as error:
                yield Survey(outputs, errors=[error.message])
