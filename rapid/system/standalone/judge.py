"""Compute the verdicts on the exposures of one camera, as `rapid up` does when their files arrive in time order.

The calibration exposures are processed first, so that every sky exposure gets the calibs that `rapid up` would
eventually apply to it. Jobs run in parallel. Summaries are made one at a time and in time order, because the features
of an exposure depend on those before it. The exposures of the sky are judged only at the end, with hindsight.
"""

import asyncio
from collections.abc import Iterable, Sequence
from datetime import timedelta
from itertools import groupby, product
from pathlib import Path

from payloads.verdict.judge import is_judged_by_features
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.process_start import end_startup
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.pipeline.store import default_pipeline_registry, name_built_calib
from rapid.errors import RapidError
from rapid.gather.decide import summarise
from rapid.gather.steps import FocalPlaneSteps
from rapid.gather.summary_maker import SummaryMaker
from rapid.head.calibs.build_inputs import find_blocking_reason
from rapid.head.calibs.decide import choose_builds
from rapid.head.calibs.planner import BuildPlanner
from rapid.job_queue.models import PROMPT, BatchSpec
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.explain import CalibUse, explain_calibs
from rapid.stores.calibs.night_flats import describe_night_flats
from rapid.stores.products.store import open_products
from rapid.stores.results.models import CalibState, DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.first_compilation import assist_first_compilation
from rapid.system.limit_files import check_requirements, check_thresholds
from rapid.system.settings import RoleSettings
from rapid.system.standalone.batches import (
    JobOutcomes,
    JobPool,
    count_processes,
    fork_payload_processes,
    make_gather_job,
    plan_exposure,
)
from rapid.system.standalone.cache_folder import CacheFolder
from rapid.system.standalone.cache_key import make_key, make_setup_key
from rapid.system.standalone.exposures import FileExposure, FileProblem
from rapid.system.standalone.job_cache import CALIBS_FOLDER, PRODUCTS_FOLDER, JobCache, count_new_jobs
from rapid.system.standalone.observers import ObserverDecisions
from rapid.system.standalone.reporting import CalibNotes, HindsightReporter, ResultCallbacks, UnjudgedExposure
from rapid.system.step_site import make_step_site
from rapid.system.worker_count import count_default_workers
from rapid.worker.messages import ChildSettings

CALIBRATION_ORDER = (ImageType.BIAS, ImageType.DARK, ImageType.FLAT, ImageType.SPOT)
"""Exposures of each type are corrected with the calibs of the types before it."""

FAILED_STEP = "failed_step"
"""Code of the problem of a file that is judged, although an optional step has failed."""


async def judge_exposures(
    exposures: Sequence[FileExposure],
    settings: RoleSettings,
    callbacks: ResultCallbacks,
    *,
    folder: Path,
    n_workers: int | None,
    solves: bool = False,
    observers: ObserverDecisions | None = None,
    cache: CacheFolder | None = None,
) -> None:
    """Judge exposures of one camera, which are given in time order.

    Parameters
    ----------
    settings
        Supplies requirements, thresholds and similar settings. The stores that it names are not used.
    folder
        An empty folder for results, products and calibs.
    n_workers
        Maximum number of processes; None for as many as the cores and the memory allow.
    solves
        Whether to wait for astrometry.net, once for each field.
    observers
        What observers have said about the exposures and their nights.
    cache
        Where the results of the jobs are kept for later runs. The results do not depend on it.
    """
    camera = exposures[0].camera
    settings = settings.model_copy(update={"camera": camera.name})
    plan = _Plan(exposures, observers or ObserverDecisions())
    cache = None if solves else cache  # The solver depends on files and on its timeout.
    setup_key = (
        make_setup_key(camera, settings, {path for one in exposures for path in one.paths.values()}) if cache else ""
    )
    child_settings = ChildSettings(
        results_url=str(folder / "results.sqlite"),
        products_url=str(folder / PRODUCTS_FOLDER),
        calibs_path=folder / CALIBS_FOLDER,
        thresholds=check_thresholds(settings),
        templates=settings.templates.absolute() if settings.templates else None,
        camera=camera.name,
        is_temporary=True,
        reports_crc32=cache is not None,
        logs_only_errors=True,
        sky_search="wait" if solves else "never",  # In the background, a verdict would depend on chance.
    )

    n_workers = n_workers or count_default_workers(camera)
    batches = plan.list_batches(exposures)
    n_jobs = count_new_jobs(cache, setup_key, batches) if cache else sum(len(batch.raws) for batch in batches)
    fork_payload_processes(count_processes(n_jobs, n_workers=n_workers))
    end_startup()
    with open_results(child_settings.results_url) as results:
        products = open_products(child_settings.products_url)
        stores = {"results": child_settings.results_url, "products": child_settings.products_url}
        site = make_step_site(settings, **stores, camera=camera.name, is_live=False)
        steps = FocalPlaneSteps(default_pipeline_registry(), site)
        summary_maker = SummaryMaker(
            results,
            products,
            steps_of=steps,
            requirements=check_requirements(settings),
            draws_mosaics=False,
            defers_verdicts=True,
        )
        observers_key = make_key(plan.word_on_calibrations.rows)
        job_cache = JobCache(cache, setup_key, results, folder, observers_key) if cache else None
        pool = JobPool(child_settings, results, n_workers=n_workers, cache=job_cache)
        hindsight = HindsightReporter(results, callbacks.on_verdict, requirements=check_requirements(settings))
        try:
            async with assist_first_compilation(callbacks.on_note):
                processor = _CameraProcessor(plan, results, pool, summary_maker, hindsight, callbacks)
                await processor.run(builds_calibs=settings.build_calibs)
        finally:
            await pool.close()
            await steps.close()
            if cache:
                cache.trim()
            hindsight.finish()


class _Plan:
    """The order in which the exposures of a camera are processed, and their batches.

    Attributes
    ----------
    rounds
        Each night with its calibration exposures of one type. Masters are built after each round.
    sky
        The other exposures.
    """

    def __init__(self, exposures: Sequence[FileExposure], observers: ObserverDecisions) -> None:
        self.camera, self.exposures = exposures[0].camera, exposures
        self.batches = {exposure.info.exposure_id: plan_exposure(exposure) for exposure in exposures}
        self.nights = [list(night) for _, night in groupby(exposures, key=lambda exposure: exposure.info.day_obs)]

        steps = list(product(self.nights, CALIBRATION_ORDER))
        if self.camera.apply_late_calibs:
            # Flats may need the biases and darks of a later night.
            steps.sort(key=lambda step: CALIBRATION_ORDER.index(step[1]))
        self.rounds = [
            (night, of_type)
            for night, image_type in steps
            if (of_type := [exposure for exposure in night if exposure.info.image_type is image_type])
        ]
        self.calibrations = [exposure for _, of_type in self.rounds for exposure in of_type]
        self.sky = [exposure for exposure in exposures if exposure.info.image_type not in CALIBRATION_ORDER]
        self.observers = observers
        self.word_on_calibrations, _ = observers.split({one.info.exposure_id for one in self.calibrations})

    def list_batches(self, exposures: Iterable[FileExposure]) -> list[BatchSpec]:
        """Return the batches of some exposures."""
        return [batch for exposure in exposures for batch in self.batches[exposure.info.exposure_id]]


class _CameraProcessor:
    """The processing of one camera's exposures."""

    def __init__(
        self,
        plan: _Plan,
        results: ResultsStore,
        pool: JobPool,
        summary_maker: SummaryMaker,
        hindsight: HindsightReporter,
        callbacks: ResultCallbacks,
    ) -> None:
        self._plan, self._camera = plan, plan.camera
        self._results = results
        self._pool = pool
        self._summary_maker = summary_maker
        self._hindsight = hindsight
        self._callbacks = callbacks
        self._pipeline_registry = default_pipeline_registry()
        self._chooser, self._calib_notes = CalibChooser(results), CalibNotes()
        self._first_files = {exposure.info.exposure_id: exposure.files[0] for exposure in plan.exposures}
        self._processed_exposures: set[int] = set()
        self._started_builds: dict[tuple[str, int], bool] = {}

    async def run(self, *, builds_calibs: bool) -> None:
        """Process the calibration exposures, and then the sky exposures."""
        plan = self._plan
        plan.observers.store(self._results, self._camera.name)
        for night, exposures in plan.rounds:
            await self._process(exposures)
            if builds_calibs:
                await self._build_calibs(night)

        await self._process(plan.sky)
        if self._started_builds:
            self._report_flats(night[0].info.day_obs for night in plan.nights)

    def _report_flats(self, days: Iterable[int]) -> None:
        for day_obs in days:
            summaries = self._results.summaries(self._camera.name, day_obs=day_obs, limit=None)
            for sentence in describe_night_flats(self._results, self._camera, summaries):
                self._callbacks.on_detail(sentence)

    async def _process(self, exposures: Sequence[FileExposure]) -> None:
        async with self._pool.submit(self._plan.list_batches(exposures)) as tasks:
            for exposure in exposures:
                for batch in self._plan.list_batches([exposure]):
                    outcomes = await tasks[batch.key]
                    del tasks[batch.key]
                    gather_job = make_gather_job(batch, outcomes, exposure.quarantined)
                    summary = await asyncio.to_thread(self._summary_maker.make_summary, gather_job)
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
        results: list[DetectorResult] = []
        if can_be_judged and summary.n_finished:
            results = self._summary_maker.recent_results.results_of(summary)
            calibs = tuple(sorted({kind for result in results for kind in result.provenance.calibs}))
            choices = self._explain_calibs(summary, results[0], files[0]) if summary.is_sky and results else ()
            self._hindsight.add(UnjudgedExposure(summary, files, calibs, choices))
        else:
            message = "the exposure has no image that can be judged"
            problems = {path: FileProblem(path, "no_image", message) for path in files} | problems
        for step, message in (item for result in results for item in result.provenance.failed_steps.items()):
            problem = FileProblem(
                files[0], FAILED_STEP, f"it is judged without the step {step}, which has failed: {message}"
            )
            problems.setdefault(files[0], problem)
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
        summaries += [
            summarise(make_gather_job(self._plan.list_batches([exposure])[-1], {}, {}), run=PROMPT)
            for exposure in pending
        ]
        planner = BuildPlanner(results, camera, self._pipeline_registry)
        far_future = utc_now() + timedelta(days=1)  # no further file will arrive, so every sequence is over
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
            async with self._pool.submit(batches) as tasks:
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
