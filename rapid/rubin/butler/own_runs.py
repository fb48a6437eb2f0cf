"""Find the runs of Butler repositories that this installation writes, and their expired datasets."""

import contextlib
import re
from collections import defaultdict
from collections.abc import Generator
from datetime import datetime

from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import StoreError
from rapid.rubin.active_optics.adapter import ActiveOpticsAdapter
from rapid.rubin.butler.adapter import ButlerOutputAdapter
from rapid.rubin.butler.expiry import ButlerOutputs, OwnRuns
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.models import Survey
from rapid.system.role_settings import RoleSettings


def list_own_runs(settings: RoleSettings, camera: str) -> dict[str, list[str]]:
    """Return, by Butler repository, regular expressions for the runs to which the settings let us write."""
    runs: dict[str, list[str]] = defaultdict(list)
    outputs, optics = ButlerOutputAdapter(settings), ActiveOpticsAdapter(settings)
    if outputs.is_configured and outputs.is_on_duty:
        runs[outputs.config.publish_butler].append(rf"{re.escape(camera)}/rapid/.+/\d{{8}}")
    if not optics.is_on_duty:  # Without that duty, the outputs of pipelines are products.
        return runs

    chains = [(optics.config.publish_aos, optics.name_chain(camera))]
    steps = [step for pipeline in default_pipeline_registry().pipelines for step in pipeline.steps]
    for config in (step.config for step in steps if step.payload == "butler_pipeline"):
        if run := config.get("output_run"):
            runs[str(config["repository"])].append(re.escape(str(run)))
        elif chain := config.get("output_chain"):
            chains.append((str(config["repository"]), str(chain)))
    for root, chain in chains:
        if root:
            runs[root].append(rf"{re.escape(chain)}/([0-9a-f]{{12}}|no_wavefront)")
    return runs


def survey_own_runs(
    settings: RoleSettings, dataset_types: list[str], cleanup: Cleanup, results: ResultsStore, now: datetime
) -> Generator[Survey]:
    """Yield the surveys of our expired Butler datasets. A repository fails alone."""
    camera = cleanup.camera
    for root, patterns in list_own_runs(settings, camera.name).items():
        outputs = ButlerOutputs(OwnRuns(root, tuple(patterns)), dataset_types, results, camera.name)
        with contextlib.closing(outputs):
            try:
                yield from outputs.survey(cleanup.policy, now, today=camera.day_obs_at(now))
            except StoreError as error:
                yield Survey(outputs, errors=[error.message])
