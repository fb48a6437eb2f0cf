"""Make the summary of an exposure, with its verdict, from the stored results of its detectors."""

import socket
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path

import structlog

import rapid
from payloads.array_pool import ArrayPool
from payloads.focal_plane.field import field_metrics
from payloads.focal_plane.sky_angles import moon_metrics, sky_brightness
from payloads.measured import FAILURE_PREFIX
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.stored_timings import PENDING_S
from rapid.definitions.pipeline.code import Code, name_focal_plane_stage
from rapid.definitions.pipeline.models import AFTERBURNER_SUFFIX
from rapid.errors import RapidError, Retry
from rapid.gather.additions import TRACEBACK_SUFFIX, add_to_published, copy_products
from rapid.gather.afterburner import add_afterburner, note_failed_steps
from rapid.gather.decide import summarise
from rapid.gather.kept_results import find_unchanged, keep_marks, keep_results
from rapid.gather.mosaics import add_mosaics, add_pending_mosaics, is_slow_to_draw
from rapid.gather.stale_headers import note_stale_filters
from rapid.gather.verdict import add_verdict
from rapid.job_queue.models import PROMPT, GatherJob
from rapid.stores.products.naming import summary_key
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.afterburner import without_afterburner, without_step_metrics
from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.provenance import describe_mixture, summarise_provenance
from rapid.stores.results.recent_results import RecentResults
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.ledger import RecordingStore

log = structlog.get_logger()

SummaryStep = Callable[[ExposureSummary, ResultsStore, ProductsStore], None]
"""A function that adds data to a summary in place. The steps of plugins run after the mosaic is drawn."""


@dataclass(frozen=True)
class StageSteps:
    """The focal-plane steps that a pipeline has before its verdict, or after it, with the code of those of other packages.

    A step with the attribute ``combines_pairs`` runs again if the other half of a donut pair was stored meanwhile.
    """

    steps: tuple[SummaryStep, ...] = ()
    code: Code = field(default_factory=Code)


StepsByStage = Callable[[str], StageSteps]
"""Returns the steps for the name of a pipeline, or for that of its afterburner those that follow the verdict."""

MAX_LATER_NEIGHBOURS = 4
"""Maximum number of later exposures of a pair that are expected to be gathered together with an exposure."""
MAX_NEARBY_SUMMARIES = 40
"""Maximum number of summaries, of all pipelines, that are searched for them and for the earlier ones."""


class SummaryMaker:
    """Makes summaries and their verdicts from stored results. It does not need Redis.

    Parameters
    ----------
    steps, steps_of, requirements
        As for `Gatherer`.
    defers_verdicts
        Whether the measured exposures of the sky get only their features, because the caller judges them with hindsight.

    Attributes
    ----------
    recent_results
        The store from which verdicts and mosaics read. The steps get ``results``, because they might change what they read.
    """

    def __init__(
        self,
        results: ResultsStore,
        products: ProductsStore,
        *,
        requirements: Path | None,
        steps: tuple[SummaryStep, ...] = (),
        steps_of: StepsByStage = lambda _: StageSteps(),
        draws_mosaics: bool = True,
        defers_verdicts: bool = False,
    ) -> None:
        self._results = results
        self.recent_results = RecentResults(results.engine)
        self._due = DueJobStore(results.engine)
        self._products = RecordingStore(products, results.engine)
        self._steps, self._steps_of = steps, steps_of
        self._requirements = requirements
        self._draws_mosaics = draws_mosaics
        self._defers_verdicts = defers_verdicts
        self._drawing_lock, self._array_pool = threading.Lock(), ArrayPool()

    def make_summary(self, gather_job: GatherJob) -> ExposureSummary:
        """Make and store one version of a summary. If its mosaics are pending, call `draw_pending_mosaics` later."""
        start_s = time.perf_counter()
        summary = summarise(gather_job.model_copy(update={"results": {}}), run=gather_job.batch.run)
        marks = self._due.list_result_marks(summary) if summary.version > 1 else []
        summary = self._summarise_stored(gather_job, summary, start_s=start_s)
        self._due.replace(marks)
        return summary

    def _summarise_stored(self, gather_job: GatherJob, summary: ExposureSummary, *, start_s: float) -> ExposureSummary:
        stored_results = self.recent_results.results_of(summary)
        for previous in self._list_marked_predecessor(summary):
            gather_job = keep_marks(gather_job, stored_results, previous)

        earlier: list[ExposureSummary] = []
        if summary.version > 1 and any(result.detector not in gather_job.finished for result in stored_results):
            earlier = self._results.earlier_versions(summary)
            gather_job = keep_results(gather_job, stored_results)

        detector_results = [result for result in stored_results if result.detector in gather_job.finished]
        metrics = {
            result.detector: without_step_metrics(without_afterburner(result)).metrics for result in detector_results
        }
        summary = summarise(gather_job.model_copy(update={"results": metrics}), run=gather_job.batch.run)
        if earlier and (unchanged := find_unchanged(summary, detector_results, earlier)):
            return self._repeat(unchanged, summary)
        return self._complete(summary, detector_results, start_s=start_s)

    def _list_marked_predecessor(self, summary: ExposureSummary) -> list[ExposureSummary]:
        """Return the previous version of a summary if it has kept results."""
        if summary.version == 1 or summary.run != PROMPT:
            return []
        return self._results.summaries_not_redone(
            summary.camera, day_obs=summary.day_obs, exposure=summary.exposure, pipeline=summary.pipeline
        )

    def _repeat(self, unchanged: ExposureSummary, new: ExposureSummary) -> ExposureSummary:
        """Store an earlier version as a new one. It is not judged again, because the settings may have changed since."""
        fields = {name: getattr(new, name) for name in ("version", "token", "reason", "detectors")}
        if new.is_build:  # The head sees by it that the build was tried with the present inputs.
            fields["control"] = new.control
        summary = unchanged.model_copy(update=fields | {"products": {}, "gathered_at": utc_now()})
        copy_products(unchanged, summary, self._products)

        self._results.put_summary(summary)
        self._write_document(summary)
        return summary

    def _complete(
        self, summary: ExposureSummary, detector_results: list[DetectorResult], *, start_s: float
    ) -> ExposureSummary:
        """Add the pictures, the fits and the verdict to a new summary, and store it."""
        neighbours, stage = self._list_neighbours(summary), self._steps_of(summary.pipeline)

        summary.metrics = note_failed_steps(result.provenance for result in detector_results) | summary.metrics
        note_stale_filters(summary, detector_results)
        self._add_mosaics(summary, detector_results, may_be_read=bool(stage.code.steps))
        self._add_field_metrics(summary, detector_results)
        self._run_steps((*stage.steps, *self._steps), summary)
        is_deferred = self._defers_verdicts and summary.n_finished > 0
        add_verdict(
            summary, self.recent_results, detector_results, requirements=self._requirements, is_deferred=is_deferred
        )
        _add_provenance(summary, detector_results, stage.code, start_s=start_s)

        # Store the database row first. The results store refuses it if another gather has taken over the lease, and the
        # exception then keeps this process from writing the JSON document too.
        self._results.put_summary(summary)
        self._pair_with_new_neighbours(summary, known=neighbours)
        self._write_document(summary)
        return self._take_up_afterburners(summary, detector_results)

    def _add_mosaics(
        self, summary: ExposureSummary, detector_results: list[DetectorResult], *, may_be_read: bool
    ) -> None:
        if summary.is_build or not self._draws_mosaics:
            return
        if is_slow_to_draw(summary) and not may_be_read:
            summary.timings["mosaic_s"] = PENDING_S
            return
        with self._drawing_lock:  # one at a time, because the images of a whole focal plane are large
            add_mosaics(summary, detector_results, self._products, self._array_pool)

    def _pair_with_new_neighbours(self, summary: ExposureSummary, *, known: set[tuple[int, int]]) -> None:
        """Pair a stored summary with one that was stored meanwhile.

        The halves of a pair that are gathered at the same time do not find each other, and the active optics cannot wait
        until the night is settled.
        """
        if self._list_neighbours(summary) - known:
            steps = self._steps_of(summary.pipeline).steps
            self._run_steps((step for step in steps if getattr(step, "combines_pairs", False)), summary)
            self._results.put_summary(summary)

    def _write_document(self, summary: ExposureSummary) -> None:
        key = summary_key(summary, kind="summary", extension="json")
        self._products.put(key, summary.model_dump_json().encode(), content_type="application/json")

    def _take_up_afterburners(
        self, summary: ExposureSummary, detector_results: list[DetectorResult]
    ) -> ExposureSummary:
        """Return a stored summary with its afterburners' metrics. One may just have added to the previous version only."""
        if summary.version > 1 or any(result.provenance.afterburner for result in detector_results):
            return add_afterburner(summary, self.recent_results, self._products) or summary
        return summary

    def run_steps_after_verdict(self, summary: ExposureSummary) -> ExposureSummary | None:
        """Add the output of the later steps to a stored summary, and return it; None if there are no such steps."""
        name = summary.pipeline + AFTERBURNER_SUFFIX
        stage = self._steps_of(name)
        if not stage.steps:
            return None

        draft = summary.model_copy(deep=True)
        draft.metrics = drop_keys(draft.metrics, {f"{_name_step(step)}_note" for step in stage.steps})
        draft.products = drop_keys(draft.products, {_name_step(step) + TRACEBACK_SUFFIX for step in stage.steps})
        self._run_steps(stage.steps, draft)
        additions = {
            part: {
                key: value
                for key, value in getattr(draft, part).items()
                if (key, value) not in getattr(summary, part).items()
            }
            for part in ("metrics", "products", "timings")
        }
        code = {name_focal_plane_stage(name): [stage.code]}
        removed = (summary.metrics.keys() - draft.metrics.keys()) | (summary.products.keys() - draft.products.keys())
        return add_to_published(summary, self._results, self._products, **additions, code=code, removed=removed)

    def draw_pending_mosaics(self, summary: ExposureSummary) -> dict[str, str]:
        """Draw and store the mosaics that a summary did not wait for, and return their keys by kind."""
        with self._drawing_lock:
            return add_pending_mosaics(summary, self.recent_results, self._products, self._array_pool)

    def _list_neighbours(self, summary: ExposureSummary) -> set[tuple[int, int]]:
        """Return the exposure and version of the stored summaries that may belong to the same donut pair."""
        if summary.image_type != ImageType.CWFS.value:
            return set()
        before = summary.exposure + MAX_LATER_NEIGHBOURS + 1
        nearby = self._results.summaries(
            summary.camera, day_obs=summary.day_obs, run=summary.run, before=before, limit=MAX_NEARBY_SUMMARIES
        )
        return {
            (other.exposure, other.version)
            for other in nearby
            if (other.pipeline, other.image_type) == (summary.pipeline, summary.image_type)
            and other.exposure != summary.exposure
        }

    def _run_steps(self, steps: Iterable[SummaryStep], summary: ExposureSummary) -> None:
        for step in steps:
            self._run_step(step, summary)

    def _run_step(self, step: SummaryStep, summary: ExposureSummary) -> None:
        name = _name_step(step)
        start = time.perf_counter()
        try:
            step(summary, self._results, self._products)
        except Exception as error:
            if isinstance(error, RapidError) and error.retry is Retry.LATER:
                raise
            log.exception("summary step failed", step=name, exposure_id=summary.exposure)
            summary.metrics[f"{name}_note"] = f"{FAILURE_PREFIX}{error}"
        if (elapsed_s := time.perf_counter() - start) > 0.01:
            summary.timings[f"{name}_s"] = elapsed_s

    @staticmethod
    def _add_field_metrics(summary: ExposureSummary, detector_results: Iterable[DetectorResult]) -> None:
        if not ImageType(summary.image_type).is_sky:
            return
        camera = camera_in_mode(load_camera(summary.camera), summary.metadata.readout_mode)
        summary.metrics |= field_metrics(camera, {result.detector: result.metrics for result in detector_results})
        summary.metrics |= moon_metrics(summary.info, camera)
        summary.metrics |= sky_brightness(summary.metrics, summary.info, pixel_scale_arcsec=camera.pixel_scale_arcsec)


def _name_step(step: SummaryStep) -> str:
    return str(getattr(step, "__name__", type(step).__name__))


def _add_provenance(
    summary: ExposureSummary, detector_results: Iterable[DetectorResult], code: Code, *, start_s: float
) -> None:
    """Record when, how fast and from what a summary was made."""
    timings = summary.timings | {"total_s": time.perf_counter() - start_s}
    summary.timings = {name: round(value, 4) for name, value in timings.items()}
    summary.gathered_at = utc_now()
    summary.provenance = summarise_provenance(
        summary.pipeline,
        detector_results,
        software_version=rapid.__version__,
        host=socket.gethostname(),
    )
    if code.steps:
        summary.provenance.code[name_focal_plane_stage(summary.pipeline)] = [code]
    if note := describe_mixture(summary.provenance):
        summary.metrics["configuration_note"] = note
