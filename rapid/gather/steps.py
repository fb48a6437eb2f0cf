"""Make the focal-plane steps that the pipelines list, for the gather and for `rapid judge`."""

import contextlib
from collections.abc import Sequence
from inspect import isclass
from typing import Any

import structlog

from rapid.base.runtime.plugins import GATHER_STEPS, describe_package, is_packaged, list_entry_points
from rapid.definitions.pipeline.code import Code, make_settings_checksum, name_focal_plane_stage
from rapid.definitions.pipeline.declarations import GatherStep
from rapid.definitions.pipeline.models import AFTERBURNER_SUFFIX, PipelineRegistry, base_pipeline_name
from rapid.definitions.pipeline.step_registry import load_step, resolve_step_config
from rapid.errors import PayloadError, RapidError
from rapid.gather.focal_plane import FocalPlane, StepSite
from rapid.gather.isolated_step import IsolatedStep
from rapid.gather.summary_maker import StageSteps, SummaryStep
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()


class _TrustedStep:
    """A step of this package. It runs in the gather's own process, because it keeps its slow fits in processes of its own."""

    def __init__(self, entry: GatherStep, site: StepSite) -> None:
        self.__name__, self._site = entry.step, site
        self._step = load_step(entry.step)(resolve_step_config(entry))
        if hasattr(self._step, "start"):
            self._step.start(site)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._step, name)

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
        plane = FocalPlane(summary, results, products, self._site)
        plane.store_additions(self.__name__, self._step.run(plane))


class _UnusableStep:
    """Stands for a listed step that cannot be loaded, so that each summary says why it lacks its output."""

    def __init__(self, name: str, error: RapidError) -> None:
        self.__name__, self._reason = name, error.message

    def __call__(self, _summary: ExposureSummary, _results: ResultsStore, _products: ProductsStore) -> None:
        raise PayloadError(self._reason)


class FocalPlaneSteps:
    """The steps of all pipelines. Create it in the event loop, and close it at the end.

    A *stage* has the name of its pipeline before the verdict, and that of the pipeline's afterburner after it.
    """

    def __init__(self, registry: PipelineRegistry, site: StepSite) -> None:
        self._site = site
        self._steps: dict[str, SummaryStep] = {}
        everywhere = [GatherStep(step=name, after_verdict=False) for name in _list_unlisted_steps()]
        listed = {entry.step for pipeline in registry.pipelines for entry in pipeline.gather}
        unlisted = [entry for entry in everywhere if entry.step not in listed]

        self._stages: dict[str, StageSteps] = {}
        for pipeline in registry.pipelines:
            self._stages[pipeline.name] = self._make_stage([*_select_early(pipeline.gather), *unlisted])
            self._stages[pipeline.name + AFTERBURNER_SUFFIX] = self._make_stage(pipeline.steps_after_verdict)
        self._of_undefined = self._make_stage([*_select_early(registry.gather), *unlisted])

    def __call__(self, stage: str) -> StageSteps:
        """Return the steps of a stage. A pipeline that is no longer defined has those of all pipelines."""
        return self._stages.get(stage, StageSteps() if base_pipeline_name(stage) else self._of_undefined)

    @property
    def code(self) -> dict[str, Code]:
        """The code of the site's steps, as results record it."""
        return {
            name_focal_plane_stage(name): stage.code
            for name, stage in self._stages.items()
            if stage.steps or not base_pipeline_name(name)
        }

    def _make_stage(self, entries: Sequence[GatherStep]) -> StageSteps:
        code = Code()
        for entry in entries:
            if not is_packaged(GATHER_STEPS, entry.step):
                with contextlib.suppress(RapidError):
                    _add_code(code, entry)
        return StageSteps(tuple(map(self._get_step, entries)), code)

    def _get_step(self, entry: GatherStep) -> SummaryStep:
        key = entry.model_dump_json()
        if key not in self._steps:
            self._steps[key] = self._make_step(entry)
        return self._steps[key]

    def _make_step(self, entry: GatherStep) -> SummaryStep:
        try:
            resolve_step_config(entry)
        except RapidError as error:
            log.error("gather step cannot be used", step=entry.step, error=error.message)
            return _UnusableStep(entry.step, error)
        if is_packaged(GATHER_STEPS, entry.step):
            return _TrustedStep(entry, self._site)
        step = IsolatedStep(entry, self._site)
        if not entry.after_verdict:
            step.warm_up()
        return step

    def interrupt(self) -> None:
        """Tell the steps that the gather is about to stop."""
        for step in self._steps.values():
            if hasattr(step, "interrupt"):
                step.interrupt()

    async def close(self) -> None:
        """End the processes and threads of all steps."""
        for step in self._steps.values():
            if hasattr(step, "close"):
                await step.close()


def _select_early(entries: Sequence[GatherStep]) -> list[GatherStep]:
    return [entry for entry in entries if not entry.after_verdict]


def _list_unlisted_steps() -> list[str]:
    """Return the steps that are functions or have ``runs_unlisted``. Unless a pipeline lists them, they precede every verdict."""
    names = []
    for name in sorted(list_entry_points(GATHER_STEPS), key=lambda name: not is_packaged(GATHER_STEPS, name)):
        try:
            step = load_step(name)
        except RapidError as error:
            log.error("gather step skipped", step=name, error=error.message)
            continue
        if not isclass(step) or getattr(step, "runs_unlisted", False):
            names.append(name)
    return names


def _add_code(code: Code, entry: GatherStep) -> None:
    code.settings[entry.step] = make_settings_checksum(resolve_step_config(entry).model_dump(mode="json"))
    code.steps[entry.step] = str(getattr(load_step(entry.step), "version", ""))
    code.packages.update(describe_package(GATHER_STEPS, entry.step))
