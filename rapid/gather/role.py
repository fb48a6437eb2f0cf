"""The gather role: wait until an exposure's summary is due, make it from the detectors' results, store and announce it.

A *gather job* is the task of making one version of one summary.
"""

import asyncio
import contextlib
import time
from collections.abc import Callable
from pathlib import Path

import structlog

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.progress import Stage, StageProgress, describe_failure
from rapid.base.runtime.served_metrics import get_served_metrics
from rapid.base.runtime.tasks import cancel, run_unless_set, wait_for_first
from rapid.coordination.health.findings import MIN_FAILING_S
from rapid.coordination.health.self_check import MAX_FAILURE_GAP_S, SelfCheck
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.errors import LeaseLostError, RapidError, Retry, StoreError
from rapid.gather.afterburner import add_afterburner
from rapid.gather.decide import is_waiting_for_raws
from rapid.gather.early_results import decode_arriving_results
from rapid.gather.fit_time import find_fit_time_limit_s
from rapid.gather.metrics import GatherMetrics
from rapid.gather.settling.background import BackgroundSettler
from rapid.gather.settling.settler import Settler
from rapid.gather.summary_maker import StageSteps, StepsByStage, SummaryMaker, SummaryStep
from rapid.gather.sweep import SWEEP_POINTS_PRODUCT
from rapid.gather.wavefront import find_later_partners
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.failed_jobs import explain_failures
from rapid.job_queue.models import BatchKey, EventKind, GatherJob
from rapid.job_queue.settings import GATHER_LEASE_MS
from rapid.job_queue.verdicts import make_revision_data
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

MAX_PARALLEL_GATHERS = 4
"""Maximum number of concurrent gather jobs. Mosaics are drawn one at a time, but a slow step delays no other job."""

USUAL_SUMMARY_S, FIRST_SUMMARY_S = 30.0, 300.0
"""Times that a summary may take besides its fits. The first one may compile kernels."""

CLAIM_TIMEOUT_S = 60.0
SETTLING_STOP_TIMEOUT_S = 2.0
"""Time allowed for giving up the lease on settling. If a store hangs, the lease expires instead."""


class Gatherer:
    """Claims gather jobs from the job queue, and makes their focal-plane summaries.

    Parameters
    ----------
    gatherer_id
        The name of this process in the job queue.
    steps_of
        The focal-plane steps of the pipelines. If one fails, the summary gets a note. Only a transient `RapidError` of
        our own makes the whole gather fail, which is then retried.
    steps
        Further functions that get every summary before its verdict.
    on_stop
        Called at shutdown, before waiting for the running gather jobs.
    on_summary
        Called with each summary after its publication, e.g. to queue its plots.
    lease_ms
        Duration of the lease on a gather job. If it is not renewed in time, another process makes the summary.
    requirements
        Path of the site's file of image-quality requirements for verdicts, or None for the defaults.
    self_check
        Says when another gather can do the work that this one cannot. It then takes none.
    """

    def __init__(
        self,
        gatherer_id: str,
        job_queue: AsyncJobQueue,
        results: ResultsStore,
        products: ProductsStore,
        *,
        steps_of: StepsByStage = lambda _: StageSteps(),
        steps: tuple[SummaryStep, ...] = (),
        on_stop: Callable[[], None] = lambda: None,
        on_summary: Callable[[ExposureSummary], None] = lambda _: None,
        metrics: GatherMetrics | None = None,
        lease_ms: int = GATHER_LEASE_MS,
        requirements: Path | None = None,
        draws_mosaics: bool = True,
        self_check: SelfCheck | None = None,
    ) -> None:
        self._metrics = metrics or get_served_metrics(GatherMetrics)
        self._id = gatherer_id
        self._job_queue = job_queue
        self._results = results
        self._products = products
        self._summary_maker = SummaryMaker(
            results,
            products,
            steps=steps,
            steps_of=steps_of,
            requirements=requirements,
            draws_mosaics=draws_mosaics,
        )
        self._on_stop = on_stop
        self._on_summary = on_summary
        self._lease_ms = lease_ms
        self._requirements = requirements
        self._self_check = self_check or SelfCheck()
        self._errors = StageProgress(Stage.SUMMARIES, silence_s=MAX_FAILURE_GAP_S)
        self._has_made_summary = False
        self._steps_of = steps_of
        self._following: set[asyncio.Task[None]] = set()
        """The gather jobs whose steps follow the verdict. They take turns, and leave all places to the verdicts."""
        self._following_lock = asyncio.Lock()

    async def run(self, stop: asyncio.Event) -> None:
        """Gather until ``stop`` is set, then finish the current gathers."""
        structlog.contextvars.bind_contextvars(role="gather", gatherer_id=self._id)
        log.info("gather ready")
        running: set[asyncio.Task[None]] = set()
        outage = Outage("cannot poll for gather jobs", stop=stop, stage=Stage.SUMMARIES)
        camera = load_camera(self._job_queue.instrument)
        settler = Settler(self._summary_maker.recent_results, self._products, camera, requirements=self._requirements)
        self._self_check.record(Stage.SUMMARIES)
        await self._self_check.refresh()
        background = BackgroundSettler(settler, running, self._announce_revision, self._self_check)
        settling = asyncio.create_task(background.run(stop))
        while not stop.is_set():
            if len(running) >= MAX_PARALLEL_GATHERS:
                await run_unless_set(stop, work=wait_for_first(*running))
                continue
            if self._self_check.fault:
                log.warning("gather steps back", reason=self._self_check.fault)
                await run_unless_set(stop, work=self._self_check.wait_until_sound())
                continue
            self._self_check.changed.clear()
            async with outage:
                claim = self._job_queue.next_gather(self._id, timeout_s=CLAIM_TIMEOUT_S, lease_ms=self._lease_ms)
                gather_job = await run_unless_set(stop, self._self_check.changed, work=claim)
                if gather_job is not None:
                    task = asyncio.create_task(self._run_gather_job(gather_job))
                    tasks = self._following if self._has_steps_after_verdict(gather_job) else running
                    tasks.add(task)
                    task.add_done_callback(tasks.discard)
        for task in self._following:
            task.cancel()  # Another gather takes over its lease.
        if running:
            self._on_stop()
            await asyncio.gather(*running)
        await asyncio.wait([settling], timeout=SETTLING_STOP_TIMEOUT_S)
        log.info("gather stopped")

    def _has_steps_after_verdict(self, gather_job: GatherJob) -> bool:
        stage = gather_job.batch.pipeline
        return base_pipeline_name(stage) is not None and bool(self._steps_of(stage).steps)

    async def read_ahead(self, camera: str) -> None:
        """Decode a camera's results while they arrive, until cancelled. This shortens the gathers of a focal plane."""
        await decode_arriving_results(camera, self._job_queue, self._summary_maker.recent_results)

    async def _run_gather_job(self, gather_job: GatherJob) -> None:
        renewal = asyncio.create_task(self._keep_lease(gather_job))
        try:
            base_pipeline = base_pipeline_name(gather_job.batch.pipeline)
            if base_pipeline is not None:
                await self._gather_afterburner(gather_job, base_pipeline)
                return
            explained = await self._job_queue.execute(explain_failures, gather_job)
            summary = await asyncio.to_thread(self.make_summary, explained)
            await self._job_queue.complete_gather(
                gather_job, make_event_data(summary), awaits_raws=is_waiting_for_raws(summary)
            )
            self._errors.succeed()
            self._self_check.record(Stage.SUMMARIES)
            self._has_made_summary = True
            mosaics_ms = 0
            if summary.is_mosaic_pending:
                await cancel(renewal)
                mosaics_start_s = time.monotonic()
                await self._add_mosaics(summary, gather_job.batch)
                mosaics_ms = round(1000 * (time.monotonic() - mosaics_start_s))
            self._on_summary(summary)
            await self._announce_partner(summary)
            now_ms = await self._job_queue.now_ms() - mosaics_ms  # the metrics are the delays of the verdict
            self._metrics.observe(
                summary,
                arrival_s=(now_ms - gather_job.posted_ms) / 1000 + (summary.metadata.posted_after_s or 0.0),
                due_s=(now_ms - gather_job.due_ms) / 1000,
            )
            log.info(
                "summary ready",
                exposure_id=summary.exposure,
                pipeline=summary.pipeline,
                version=summary.version,
                reason=summary.reason.value,
                n_finished=summary.n_finished,
                n_expected=summary.n_expected,
                total_s=summary.durations.total_s,
            )
        except LeaseLostError:
            self._metrics.leases_lost.inc()
            log.warning("lease lost; another process took over the gather", batch=gather_job.batch.id)
        except StoreError as error:
            self._record_failure(error)
            log.warning("summary delayed: a store is unavailable", batch=gather_job.batch.id, error=error.message)
            with contextlib.suppress(RapidError):
                await self._job_queue.fail_gather(gather_job, max_failures=3 if error.retry is Retry.NEVER else 0)
        except Exception as error:
            self._metrics.failures.labels(pipeline=gather_job.batch.pipeline).inc()
            self._record_failure(error)
            log.exception("gather failed", batch=gather_job.batch.id, error=str(error))
            with contextlib.suppress(RapidError):
                await self._job_queue.fail_gather(gather_job)
        finally:
            await cancel(renewal)

    def _record_failure(self, error: Exception) -> None:
        self._errors.fail(error, waited_s=MIN_FAILING_S)
        self._self_check.record(Stage.SUMMARIES, describe_failure(error))

    def _find_allowed_s(self, gather_job: GatherJob) -> float:
        """Return the time that a gather job may take before it counts as waiting."""
        allowed_s = USUAL_SUMMARY_S if self._has_made_summary else FIRST_SUMMARY_S
        steps_s = sum(getattr(step, "time_limit_s", 0.0) for step in self._steps_of(gather_job.batch.pipeline).steps)
        if self._has_steps_after_verdict(gather_job):
            return (allowed_s + steps_s) * max(len(self._following), 1) + FIRST_SUMMARY_S
        return allowed_s + steps_s + find_fit_time_limit_s(gather_job.batch.pipeline)

    async def _add_mosaics(self, summary: ExposureSummary, batch: BatchKey) -> None:
        """Draw and announce the mosaics of a published summary. After a failure, the plot process tries again."""
        try:
            products = await asyncio.to_thread(self._summary_maker.draw_pending_mosaics, summary)
            data = {"version": summary.version, "products": products}
            await self._job_queue.publish(EventKind.PRODUCTS_ADDED, batch=batch, data=data)
        except Exception as error:
            log.exception("mosaics failed", batch=batch.id, error=str(error))

    async def _announce_partner(self, new_summary: ExposureSummary) -> None:
        """Announce the later exposure of a pair, if a new summary has given it its wavefront."""
        for partner in await asyncio.to_thread(find_later_partners, new_summary, self._results):
            self._on_summary(partner)
            await self._announce_change(partner)

    async def _announce_revision(self, summary: ExposureSummary) -> None:
        if SWEEP_POINTS_PRODUCT in summary.products:
            self._on_summary(summary)
        await self._announce_change(summary)

    async def _announce_change(self, summary: ExposureSummary) -> None:
        key = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
        await self._job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data=make_revision_data(summary))

    async def _gather_afterburner(self, gather_job: GatherJob, base_pipeline: str) -> None:
        """Add the metrics of an afterburner (a slow follow-up pipeline) to its exposure's summary, and announce that."""

        def add() -> ExposureSummary | None:
            key = gather_job.batch
            summary = self._results.latest_summary(
                gather_job.camera, key.exposure_id, pipeline=base_pipeline, run=key.run
            )
            if summary is None:
                return None
            added = add_afterburner(summary, self._results, self._products)
            return self._summary_maker.run_steps_after_verdict(added or summary) or added

        has_steps = self._has_steps_after_verdict(gather_job)
        async with self._following_lock if has_steps else contextlib.nullcontext():
            summary = await asyncio.to_thread(add)
        # The first event names the afterburner's batch; the second names the summary's own, so that readers refresh it.
        data = {
            "is_complete": len(gather_job.finished) == len(gather_job.expected),
            "n_finished": len(gather_job.finished),
        }
        await self._job_queue.complete_gather(gather_job, {**data, "n_expected": len(gather_job.expected)})
        if summary is not None:
            if has_steps:
                self._on_summary(summary)  # The steps may have added values that have maps.
            products = summary.products if has_steps else {}
            change_data = {"version": summary.version, "products": products, "n_afterburned": summary.n_afterburned}
            key = gather_job.batch.model_copy(update={"pipeline": base_pipeline})
            await self._job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data=change_data)
        log.info("afterburner ready", batch=gather_job.batch.id, **data)

    async def _keep_lease(self, gather_job: GatherJob) -> None:
        while True:
            await asyncio.sleep(gather_job.lease_ms / 3000)
            with contextlib.suppress(StoreError):
                await self._job_queue.renew_gather(gather_job, allowed_s=self._find_allowed_s(gather_job))

    def make_summary(self, gather_job: GatherJob) -> ExposureSummary:
        """Make and store one version of a summary."""
        return self._summary_maker.make_summary(gather_job)


def make_event_data(summary: ExposureSummary) -> dict[str, object]:
    """Return the data of the event for a new summary."""
    field_names = ("day_obs", "n_finished", "n_expected", "is_complete", "products")
    details = {"reason": summary.reason.value, "measured_fraction": summary.metrics.get("measured_fraction")}
    return make_revision_data(summary) | {name: getattr(summary, name) for name in field_names} | details
