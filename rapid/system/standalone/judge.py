"""Compute the verdicts on the exposures of one camera, as `rapid up` does when their files arrive in time order.

The calibration exposures are processed first, so that every sky exposure gets the calibs that `rapid up` would
eventually apply to it. Jobs run in parallel. Summaries are made one at a time and in time order, because the features
of an exposure depend on those before it. The exposures of the sky are judged only at the end, with hindsight.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import groupby, product
from pathlib import Path
from typing import NamedTuple

from payloads.verdict.judge import is_judged_by_features
from payloads.verdict.verdict import Verdict
from rapid.base.runtime.process_start import end_startup
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.pipeline.store import default_pipeline_registry, name_built_calib
from rapid.errors import RapidError
from rapid.gather.decide import summarise
from rapid.gather.seeing_monitor import SeeingMonitor
from rapid.gather.steps import list_pairing_steps, list_summary_steps
from rapid.gather.summary_maker import SummaryMaker
from rapid.gather.sweep import add_recognised_sweep
from rapid.gather.verdict import add_verdict
from rapid.gather.visit_pipeline import VisitPipelineStep
from rapid.gather.wavefront import WavefrontStep
from rapid.head.batch_plans import expected_detectors, plan_batches
from rapid.head.calibs.build_inputs import find_blocking_reason
from rapid.head.calibs.decide import choose_builds
from rapid.head.calibs.planner import BuildPlanner
from rapid.job_queue.models import PROMPT, BatchKey, BatchSpec
from rapid.judging.verdicts import judge_with_hindsight
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.explain import CalibUse, explain_calibs
from rapid.stores.calibs.night_flats import describe_night_flats
from rapid.stores.products.store import open_products
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import CalibState, DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.first_compilation import assist_first_compilation
from rapid.system.limit_files import check_requirements, check_thresholds
from rapid.system.settings import RoleSettings
from rapid.system.standalone.batches import JobOutcomes, JobPool, fork_payload_processes, make_gather_job
from rapid.system.standalone.exposures import FileExposure, FileProblem
from rapid.worker.messages import ChildSettings

CALIBRATION_ORDER = (ImageType.BIAS, ImageType.DARK, ImageType.FLAT, ImageType.SPOT)
"""Exposures of each type are corrected with the calibs of the types before it."""

MIN_JOBS_PER_PROCESS = 4
"""Minimum number of jobs for each additional payload process, because starting one takes as long as several jobs."""


_SILENT_REASONS = frozenset({"filter", "state", "applied"})
"""A flat of another filter is no surprise, and a rejected master has its own note."""


@dataclass(frozen=True)
class JudgedExposure:
    """An exposure with its verdict.

    Attributes
    ----------
    files
        The files that were processed.
    calibs
        Kinds of calib that were applied.
    calib_choices
        For a sky exposure: the calibs that its first detector got, and why it did not get the others.
    """

    summary: ExposureSummary
    verdict: Verdict
    files: tuple[Path, ...]
    calibs: tuple[str, ...]
    calib_choices: tuple[CalibUse, ...] = ()


class _MeasuredExposure(NamedTuple):
    """The parts of a `JudgedExposure` whose summary may not have a verdict yet."""

    summary: ExposureSummary
    files: tuple[Path, ...]
    calibs: tuple[str, ...]
    choices: tuple[CalibUse, ...]


@dataclass(frozen=True)
class ResultCallbacks:
    """Callbacks that receive the results as they become available.

    Attributes
    ----------
    on_exposure_done
        Called once for each exposure, whether it has a verdict or not.
    on_note
        Receives a message about a master calib that could not be built or applied.
    """

    on_verdict: Callable[[JudgedExposure], None]
    on_problem: Callable[[FileProblem], None]
    on_exposure_done: Callable[[], None]
    on_note: Callable[[str], None]


async def judge_exposures(
    exposures: Sequence[FileExposure],
    settings: RoleSettings,
    callbacks: ResultCallbacks,
    *,
    folder: Path,
    n_workers: int,
    solves: bool = False,
) -> None:
    """Judge exposures of one camera, which are given in time order.

    Parameters
    ----------
    settings
        Supplies requirements, thresholds and similar settings. The stores that it names are not used.
    folder
        An empty folder for results, products and calibs.
    solves
        Whether to wait for astrometry.net, once for each field.
    """
    camera = exposures[0].camera
    settings = settings.model_copy(update={"camera": camera.name})
    child_settings = ChildSettings(
        results_url=str(folder / "results.sqlite"),
        products_url=str(folder / "products"),
        calibs_path=folder / "calibs",
        thresholds=check_thresholds(settings),
        templates=settings.templates.absolute() if settings.templates else None,
        camera=camera.name,
        is_temporary=True,
        logs_only_errors=True,
        sky_search="wait" if solves else "never",  # In the background, a verdict would depend on chance.
    )

    monitor = SeeingMonitor(settings.seeing_monitor)
    monitor.check()
    monitor.read()
    visits = VisitPipelineStep(child_settings.products_url, memory_mb=settings.visit_memory_mb)
    wavefront = WavefrontStep(budget_s=settings.wavefront_budget_s, n_pairs=settings.wavefront_pairs)
    steps = list_summary_steps(monitor=monitor, thresholds=child_settings.thresholds, visits=visits)

    n_processes = min(n_workers, 1 + sum(len(exposure.raws) for exposure in exposures) // MIN_JOBS_PER_PROCESS)
    fork_payload_processes(n_processes)
    end_startup()
    with open_results(child_settings.results_url) as results:
        products = open_products(child_settings.products_url)
        summary_maker = SummaryMaker(
            results,
            products,
            steps=steps,
            pairing_steps=list_pairing_steps(wavefront),
            requirements=check_requirements(settings),
            draws_mosaics=False,
            defers_verdicts=True,
        )
        pool = JobPool(child_settings, results, n_processes=n_processes)
        hindsight = HindsightReporter(results, callbacks.on_verdict, requirements=check_requirements(settings))
        try:
            async with assist_first_compilation(callbacks.on_note):
                await _CameraProcessor(camera, results, pool, summary_maker, hindsight, callbacks).run(
                    exposures, builds_calibs=settings.build_calibs
                )
        finally:
            await pool.close()
            await visits.close()
            hindsight.finish()


class _CameraProcessor:
    """The processing of one camera's exposures."""

    def __init__(
        self,
        camera: Camera,
        results: ResultsStore,
        pool: JobPool,
        summary_maker: SummaryMaker,
        hindsight: "HindsightReporter",
        callbacks: ResultCallbacks,
    ) -> None:
        self._camera = camera
        self._results = results
        self._pool = pool
        self._summary_maker = summary_maker
        self._hindsight = hindsight
        self._callbacks = callbacks
        self._pipeline_registry = default_pipeline_registry()
        self._chooser, self._calib_notes = CalibChooser(results), CalibNotes()
        self._first_files: dict[int, Path] = {}
        self._processed_exposures: set[int] = set()
        self._started_builds: dict[tuple[str, int], bool] = {}

    async def run(self, exposures: Sequence[FileExposure], *, builds_calibs: bool) -> None:
        """Process the calibration exposures, and then the sky exposures."""
        self._first_files = {exposure.info.exposure_id: exposure.files[0] for exposure in exposures}
        nights = [list(night) for _, night in groupby(exposures, key=lambda exposure: exposure.info.day_obs)]
        steps = list(product(nights, CALIBRATION_ORDER))
        if self._camera.apply_late_calibs:
            # Flats may need the biases and darks of a later night.
            steps.sort(key=lambda step: CALIBRATION_ORDER.index(step[1]))
        for night, image_type in steps:
            if exposures_of_type := [exposure for exposure in night if exposure.info.image_type is image_type]:
                await self._process(exposures_of_type)
                if builds_calibs:
                    await self._build_calibs(night)
        await self._process([exposure for exposure in exposures if exposure.info.image_type not in CALIBRATION_ORDER])
        if self._started_builds:
            self._report_flats(night[0].info.day_obs for night in nights)

    def _report_flats(self, days: Iterable[int]) -> None:
        for day_obs in days:
            summaries = self._results.summaries(self._camera.name, day_obs=day_obs, limit=None)
            for sentence in describe_night_flats(self._results, self._camera, summaries):
                self._callbacks.on_note(sentence)

    def _plan(self, exposure: FileExposure) -> list[BatchSpec]:
        """Return the batches of an exposure. The one with all detectors is last, because its verdict uses the others."""
        camera, info = self._camera, exposure.info
        expected = expected_detectors(camera, read_out_names=exposure.read_out)
        plans = plan_batches(exposure.raws.values(), camera=camera, registry=self._pipeline_registry, expected=expected)
        main_plan = next((plan for plan in plans if plan.expected >= expected), plans[0])
        # Science and wavefront sensors can have the same pipeline, and then share a batch.
        pipelines = sorted({plan.pipeline: None for plan in plans}, key=lambda pipeline: pipeline == main_plan.pipeline)
        return [
            BatchSpec(
                key=BatchKey(run=PROMPT, exposure_id=info.exposure_id, pipeline=pipeline),
                camera=camera.name,
                image_type=info.image_type.value,
                expected=frozenset(detector for plan in pipeline_plans for detector in plan.expected),
                raws={detector: uri for plan in pipeline_plans for detector, uri in plan.raws.items()},
                info=info.to_stored(),
                time_limit_ms=pipeline_plans[0].time_limit_ms,
            )
            for pipeline in pipelines
            if (pipeline_plans := [plan for plan in plans if plan.pipeline == pipeline])
        ]

    @contextlib.asynccontextmanager
    async def _submit(self, batches: Sequence[BatchSpec]) -> AsyncIterator[dict[BatchKey, "asyncio.Task[JobOutcomes]"]]:
        """Submit batches to the pool; cancel those that remain at the end."""
        tasks = {batch.key: asyncio.create_task(self._pool.run(batch)) for batch in batches}
        try:
            yield tasks
        finally:
            for task in tasks.values():
                task.cancel()
            await asyncio.gather(*tasks.values(), return_exceptions=True)

    async def _process(self, exposures: Sequence[FileExposure]) -> None:
        plans = [self._plan(exposure) for exposure in exposures]
        async with self._submit([batch for batches in plans for batch in batches]) as tasks:
            for exposure, batches in zip(exposures, plans, strict=True):
                for batch in batches:
                    outcomes = await tasks.pop(batch.key)
                    gather = make_gather_job(batch, outcomes, exposure.quarantined)
                    summary = await asyncio.to_thread(self._summary_maker.make_summary, gather)
                self._report(exposure, batch, outcomes, summary)
                self._processed_exposures.add(summary.exposure)
                self._callbacks.on_exposure_done()

    def _report(
        self, exposure: FileExposure, batch: BatchSpec, outcomes: JobOutcomes, summary: ExposureSummary
    ) -> None:
        """Report an exposure's verdict, and a problem for each of its files that did not contribute to it."""
        problems = {
            (path := exposure.paths[batch.raws[detector]]): FileProblem.from_error(path, outcome)
            for detector, outcome in outcomes.items()
            if isinstance(outcome, RapidError)
        }
        finished = (detector for detector, outcome in outcomes.items() if isinstance(outcome, dict))
        failed = problems.keys() - {exposure.paths[batch.raws[detector]] for detector in finished}
        files = tuple(path for path in exposure.files if path not in failed)
        can_be_judged = summary.verdict is not None or is_judged_by_features(summary, self._camera)
        if can_be_judged and summary.n_finished:
            results = self._summary_maker.recent_results.results_of(summary)
            calibs = tuple(sorted({kind for result in results for kind in result.provenance.calibs}))
            choices = self._explain_calibs(summary, results[0], files[0]) if summary.is_sky and results else ()
            self._hindsight.add(_MeasuredExposure(summary, files, calibs, choices))
        else:
            message = "the exposure has no image that can be judged"
            problems = {path: FileProblem(path, "no_image", message) for path in files} | problems
        for problem in problems.values():
            self._callbacks.on_problem(problem)

    def _explain_calibs(self, summary: ExposureSummary, result: DetectorResult, path: Path) -> tuple[CalibUse, ...]:
        """Return the choice of a result's calibs, and report those that it could not use."""
        self._chooser.refresh()
        uses = tuple(explain_calibs(self._chooser, result, summary.metadata))
        for note in self._calib_notes.make_notes(path, uses):
            self._callbacks.on_note(note)
        return uses

    async def _build_calibs(self, night: Sequence[FileExposure]) -> None:
        """Build every calib whose exposures have been processed."""
        camera, results = self._camera, self._results
        summaries = results.summaries(camera.name, day_obs=night[0].info.day_obs, limit=None, run=PROMPT)
        # A sky exposure ends a calibration sequence, so the planner needs placeholders for the unprocessed exposures too.
        pending = (exposure for exposure in night if exposure.info.exposure_id not in self._processed_exposures)
        summaries += [summarise(make_gather_job(self._plan(exposure)[-1], {}, {}), run=PROMPT) for exposure in pending]
        planner = BuildPlanner(results, camera, self._pipeline_registry)
        far_future = datetime.now(UTC) + timedelta(days=1)  # no further file will arrive, so every sequence is over
        while due_groups := choose_builds(
            planner.find_sequences(summaries, now=far_future, timed_out_exposures=self._processed_exposures),
            self._started_builds,
        ):
            self._started_builds |= {group.key: True for group in due_groups}
            for group in due_groups:
                if reason := find_blocking_reason(results, camera, group):
                    self._callbacks.on_note(
                        f"{self._name_calib(group.kind, group.exposure_ids[-1], len(group.exposure_ids))} is not applied: {reason}"
                    )
            batches = [batch for group in due_groups if (batch := planner.plan_build(group)) and batch.raws]
            async with self._submit(batches) as tasks:
                for batch in batches:
                    outcomes = await tasks.pop(batch.key)
                    summary = await asyncio.to_thread(
                        self._summary_maker.make_summary, make_gather_job(batch, outcomes, {})
                    )
                    self._report_build(batch, outcomes, summary)

    def _report_build(self, batch: BatchSpec, outcomes: JobOutcomes, summary: ExposureSummary) -> None:
        """Report why a calib will not be applied."""
        reasons = [outcome.message for outcome in outcomes.values() if isinstance(outcome, RapidError)]
        built = [outcome for outcome in outcomes.values() if isinstance(outcome, dict)]
        calib = self._name_calib(name_built_calib(batch.key.pipeline), batch.key.exposure_id, len(batch.inputs))
        if change := summary.metrics.get("calib_change"):
            self._callbacks.on_note(f"{calib} has a rival, and each exposure of the sky chooses between them. {change}")

        states = {metrics.get("calib_state") for metrics in built if "calib_change" not in metrics}
        if states - {CalibState.CERTIFIED.value}:
            reasons.append(
                f"{summary.verdict.reason} {summary.verdict.advice}".strip()
                if summary.verdict
                else "it failed its verification"
            )
        if reasons:
            self._callbacks.on_note(f"{calib} is not applied: {reasons[0]}")

    def _name_calib(self, kind: str, last_exposure_id: int, n_inputs: int) -> str:
        """Return the name of a calib for a message, with the file of its last exposure."""
        count = pluralize(n_inputs, "exposure")
        return f"The master {kind} from {count} (up to {self._first_files[last_exposure_id]})"


class CalibNotes:
    """Makes one note for each calib and reason, however many exposures are affected."""

    def __init__(self) -> None:
        self._reported: set[tuple[str, str | None]] = set()

    def make_notes(self, path: Path, uses: Sequence[CalibUse]) -> Iterator[str]:
        """Yield the new notes on an exposure: for each kind that it lacks, why the best calib is not applied."""
        explained_kinds = {use.kind for use in uses if use.is_applied}
        for use in uses:
            is_news = use.kind not in explained_kinds or use.reason_code == "refused"
            if not is_news or use.reason_code in _SILENT_REASONS:
                continue
            explained_kinds.add(use.kind)
            if (use.calib_id, use.reason_code) not in self._reported:
                self._reported.add((use.calib_id, use.reason_code))
                yield f"The master {use.kind} {use.calib_id} is not applied to {path} and similar exposures: {use.reason}."


class HindsightReporter:
    """Passes on the verdicts of calibration exposures at once, and judges the exposures of the sky at the end.

    The last night may have the clearest exposures of a field, so no earlier one is final before it.
    """

    def __init__(
        self, results: ResultsStore, report: Callable[[JudgedExposure], None], *, requirements: Path | None
    ) -> None:
        self._results, self._report, self._requirements = results, report, requirements
        self._held: list[_MeasuredExposure] = []

    def add(self, exposure: _MeasuredExposure) -> None:
        """Add an exposure. Those of the sky must come in time order."""
        if exposure.summary.verdict is None or self._held:
            self._held.append(exposure)
        else:
            self._pass_on(exposure)

    def finish(self) -> None:
        """Judge and report the exposures that are held back."""
        held, self._held = self._held, []
        summaries = [exposure.summary for exposure in held]
        for last in {(summary.day_obs, summary.pipeline): summary for summary in summaries}.values():
            FeatureStore(self._results.engine).put_baselines(last)

        verdicts = judge_with_hindsight(summaries, self._results, requirements=self._requirements)
        for exposure, (summary, verdict) in zip(held, verdicts, strict=True):
            summary.verdict = verdict or summary.verdict
            add_recognised_sweep(summary, self._results)
            self._pass_on(exposure)

    def _pass_on(self, exposure: _MeasuredExposure) -> None:
        summary = exposure.summary
        if summary.verdict is None:  # Hindsight has failed.
            add_verdict(summary, self._results, self._results.results_of(summary), requirements=self._requirements)
        if summary.verdict is not None:
            self._report(JudgedExposure(summary, summary.verdict, exposure.files, exposure.calibs, exposure.choices))
