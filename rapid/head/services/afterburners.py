"""Enqueue afterburners: slow, optional pipelines that add to an exposure's results after its summary was made.

Afterburners always run at low priority, so they never delay current jobs. An afterburner is missing if the result of a
finished detector lacks its metrics. A new leader checks the newest nights, reprocessing campaigns and requests, so no
afterburner is lost if Redis loses its data. If a result is recomputed with other calibs, its afterburner is enqueued
again.

Only a few batches of campaigns and requests are in the job queue at a time, because a campaign can be larger than a
night, and because cancelling it must also cancel its afterburners.
"""

import asyncio
import math
import time
from collections.abc import Iterable, Mapping

import structlog

from rapid.base.runtime.mappings import drop_keys
from rapid.base.runtime.numbers import clamp
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.pipeline.models import Pipeline, base_pipeline_name
from rapid.errors import RapidError, RefusedError, StoreError
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.head.services.run_plans import RunInfo, RunLookup
from rapid.job_queue.event_feed import EVENT_READ_TIMEOUT_S
from rapid.job_queue.models import BatchKey, BatchSpec, BatchState, Event, EventKind, Priority
from rapid.job_queue.redo import RedoSkipped
from rapid.stores.exclusions.decide import merge_config
from rapid.stores.results.missing_afterburner import MissingAfterburnerQuery
from rapid.stores.results.models import UNSETTLED, DetectorResult, DetectorState, DetectorStatus, ExposureSummary

log = structlog.get_logger()

N_NIGHTS_CHECKED = 2
"""Number of recent nights that a new leader checks. Low-priority jobs are not kept for longer than that."""

MAX_BATCHES_IN_FLIGHT = 20
"""Maximum number of batches of campaigns and requests in the job queue. A campaign itself has the same limit."""

PARTIAL_SUMMARY_TIMEOUT_S = 120.0
"""Maximum wait for an incomplete summary to become complete. The night's batches wait equally long for raws."""

GATHER_DEADLINE_MS = 2 * 24 * 3600 * 1000
"""Timeout after which an unfinished afterburner is summarised anyway [ms].

It is long because low-priority jobs may wait all night, and an early summary would plot incomplete results.
"""

FOLLOWED_EVENTS = frozenset({EventKind.SUMMARY_READY, EventKind.REQUEST_CHANGED})


class AfterburnerScheduler(LeaderService):
    """Leader service that enqueues missing afterburners.

    Parameters
    ----------
    partial_summary_timeout_s
        Maximum wait for a partial summary to become complete. The afterburner then starts with the existing results.
    max_in_flight
        Maximum number of batches of campaigns and requests in the job queue at a time.
    """

    name = "afterburners"

    def __init__(
        self,
        context: LeaderContext,
        *,
        partial_summary_timeout_s: float = PARTIAL_SUMMARY_TIMEOUT_S,
        max_in_flight: int = MAX_BATCHES_IN_FLIGHT,
    ) -> None:
        super().__init__(context)
        self._partial_summary_timeout_s = partial_summary_timeout_s
        self._max_in_flight = max_in_flight
        self._pipelines = {pipeline.name: pipeline for pipeline in context.registry.pipelines if pipeline.afterburner}
        self._pipelines_for_all_runs = {
            name for name, pipeline in self._pipelines.items() if pipeline.after_runs == "every"
        }
        self._run_lookup = RunLookup(context.camera, context.results)
        self._find_missing = MissingAfterburnerQuery(context.results.engine).lacking
        self._partial_since_s: dict[BatchKey, float] = {}
        self._waiting_batches: set[BatchKey] = set()
        self._in_flight: set[BatchKey] = set()

    async def run(self) -> None:
        """Enqueue missing afterburners at startup and after every summary, until cancelled."""
        if not self._pipelines:
            await asyncio.Event().wait()
        async with self._job_queue.feed.follow(lambda event: event.kind in FOLLOWED_EVENTS) as follower:
            await self._check_recent_runs()
            while True:
                await self._handle_events(await follower.read(self._read_timeout_s))

    async def _handle_events(self, events: list[Event]) -> None:
        now_s = time.monotonic()
        overdue = {
            key for key, since_s in self._partial_since_s.items() if now_s - since_s >= self._partial_summary_timeout_s
        }
        for key in sorted(
            self._find_newly_summarised(events) | overdue, key=lambda batch: batch.exposure_id, reverse=True
        ):
            await self._try_enqueue_afterburner(key, accept_partial=key in overdue)
        for request_id in self._find_ended_requests(events):
            await self._check_request(request_id)
        if not events:
            await self._untrack_ended_batches()
        await self._enqueue_waiting()

    @property
    def _read_timeout_s(self) -> float:
        due_s = min(self._partial_since_s.values(), default=math.inf) + self._partial_summary_timeout_s
        return clamp(due_s - time.monotonic(), 0.05, EVENT_READ_TIMEOUT_S)

    def _find_newly_summarised(self, events: Iterable[Event]) -> set[BatchKey]:
        """Return the batches that have an afterburner and a new summary.

        For the summary of an afterburner, the result is the batch of the pipeline that the afterburner extends.
        """
        keys = set()
        for event in events:
            if event.kind is not EventKind.SUMMARY_READY or event.batch_id is None:
                continue
            key = BatchKey.parse(event.batch_id)
            base_pipeline = base_pipeline_name(key.pipeline)
            key = key.model_copy(update={"pipeline": base_pipeline or key.pipeline})
            if base_pipeline is not None:
                self._in_flight.discard(key)
            if key.pipeline in (self._pipelines if key.run == PROMPT else self._pipelines_for_all_runs):
                keys.add(key)
        return keys

    @staticmethod
    def _find_ended_requests(events: Iterable[Event]) -> list[str]:
        """Return the ids of the requests that these events report as ended."""
        final_states = ("done", "failed", "cancelled", "expired")
        changes = (event.data for event in events if event.kind is EventKind.REQUEST_CHANGED)
        return [str(data.get("request_id")) for data in changes if data.get("state") in final_states]

    async def _check_recent_runs(self) -> None:
        """Check every exposure of the newest nights and of recent campaigns and requests."""
        nights = (await asyncio.to_thread(self._results.nights, self._camera.name))[:N_NIGHTS_CHECKED]
        for key in await asyncio.to_thread(self._list_missing, PROMPT, [day_obs for day_obs, _ in nights]):
            await self._try_enqueue_afterburner(key)
        if not self._pipelines_for_all_runs:
            return
        now_ms = await self._job_queue.now_ms()
        for run_info in await asyncio.to_thread(self._run_lookup.recent, now_ms):
            await self._queue_run(run_info)
        await self._enqueue_waiting()

    def _list_missing(self, run: str, nights: Iterable[int]) -> list[BatchKey]:
        names = self._pipelines if run == PROMPT else self._pipelines_for_all_runs
        without_afterburner = self._find_missing(self._camera.name, run=run, nights=list(nights), pipelines=list(names))
        return [BatchKey(run=run, exposure_id=exposure_id, pipeline=name) for exposure_id, name in without_afterburner]

    # Runs of campaigns and requests

    async def _check_request(self, request_id: str) -> None:
        """Check a whole run after its request has ended: a resumed campaign sends no events for older results."""
        if not self._pipelines_for_all_runs:
            return
        run_info = await asyncio.to_thread(self._run_lookup.find_by_request, request_id)
        if run_info is not None:
            await self._queue_run(run_info)

    async def _queue_run(self, run_info: RunInfo) -> None:
        """Queue the missing afterburners of a run, or remove its waiting jobs if the run was cancelled."""
        keys = await asyncio.to_thread(lambda: self._list_missing(run_info.run, self._run_lookup.nights(run_info)))
        if not run_info.is_cancelled:
            self._waiting_batches.update(key for key in keys if key not in self._in_flight)
            return
        self._waiting_batches = {key for key in self._waiting_batches if key.run != run_info.run}
        self._partial_since_s = {
            key: since_s for key, since_s in self._partial_since_s.items() if key.run != run_info.run
        }
        for key in {*keys, *(key for key in self._in_flight if key.run == run_info.run)}:
            afterburner_key = self._make_afterburner_key(key)
            state = await self._job_queue.state(afterburner_key)
            if state is not None:
                reasons = dict.fromkeys(state.expected - state.finished, _cancellation_reason(run_info.run))
                await self._job_queue.settle(afterburner_key, DetectorState.EXCLUDED, reasons)

    async def _enqueue_waiting(self) -> None:
        """Enqueue the queued afterburners, newest exposure first."""
        while self._waiting_batches and len(self._in_flight) < self._max_in_flight:
            key = max(self._waiting_batches, key=lambda batch: (batch.exposure_id, batch.id))
            self._waiting_batches.discard(key)
            await self._try_enqueue_afterburner(key)

    async def _untrack_ended_batches(self) -> None:
        """Stop tracking batches that are no longer in Redis, or that ended during an outage."""
        for key in list(self._in_flight) if self._waiting_batches else []:
            state = await self._job_queue.state(self._make_afterburner_key(key))
            if state is None or not _has_unsettled(state.detectors):
                self._in_flight.discard(key)

    def _get_afterburner(self, key: BatchKey) -> Pipeline:
        """Return the afterburner of a batch's pipeline, which must still be defined."""
        afterburner = self._pipelines[key.pipeline].after
        if afterburner is None:
            raise KeyError(key.pipeline)
        return afterburner

    def _make_afterburner_key(self, key: BatchKey) -> BatchKey:
        return key.model_copy(update={"pipeline": self._get_afterburner(key).name})

    # One exposure

    async def _try_enqueue_afterburner(self, key: BatchKey, *, accept_partial: bool = False) -> None:
        """Enqueue the missing afterburners of an exposure. An error does not stop the others."""
        try:
            await self._enqueue_if_missing(key, accept_partial=accept_partial)
        except (StoreError, RefusedError):
            raise
        except RapidError as error:
            log.error("afterburner cannot be enqueued", exposure_id=key.exposure_id, error=error.message)

    async def _enqueue_if_missing(self, key: BatchKey, *, accept_partial: bool) -> None:
        summary = await self._batches.summary(key)
        if summary is None:
            self._partial_since_s.pop(key, None)
            return
        if not accept_partial and _has_unsettled(summary.detectors):
            # The summary will be updated. Wait for that, so that the afterburner runs once on all results.
            self._partial_since_s.setdefault(key, time.monotonic())
            return
        self._partial_since_s.pop(key, None)
        stored_batch = await self._batches.load_stored(key)
        results_without_afterburner = {
            detector: result
            for detector, result in stored_batch.results.items()
            if result.provenance.afterburner is None
        }
        if not results_without_afterburner:
            return
        run_info = None
        if key.run != PROMPT:
            run_info = await asyncio.to_thread(self._run_lookup.find_by_run, key.run)
            if run_info is None or run_info.is_cancelled:
                return
            if key not in self._in_flight and len(self._in_flight) >= self._max_in_flight:
                self._waiting_batches.add(key)
                return
        await self._enqueue(key, summary, results_without_afterburner, run_info)

    async def _enqueue(
        self,
        base_key: BatchKey,
        summary: ExposureSummary,
        results_without_afterburner: dict[int, DetectorResult],
        run_info: RunInfo | None,
    ) -> None:
        key, afterburner = self._make_afterburner_key(base_key), self._get_afterburner(base_key)
        excluded = await self._batches.excluded_at(next(iter(results_without_afterburner.values())).begin)
        raws = {detector: result.provenance.raw for detector, result in results_without_afterburner.items()}
        state = await self._job_queue.state(key)
        if state is not None:
            to_rerun = {
                detector: raws[detector]
                for detector in raws.keys() - excluded.detectors.keys()
                if self._must_redo(state, detector)
            }
            if to_rerun:
                # These results were recomputed in the meantime. If a summary is being made, its event triggers this
                # check again.
                n_queued = await self._batches.redo(key, to_rerun)
                if not isinstance(n_queued, RedoSkipped) and n_queued:
                    log.info("afterburner enqueued again", exposure_id=key.exposure_id, n_queued=n_queued)
            if run_info is not None and (to_rerun or _has_unsettled(state.detectors)):
                self._in_flight.add(base_key)
            raws = drop_keys(raws, state.expected)
            if not raws:
                return
        config = excluded.config_for(afterburner)
        if run_info is not None:
            names = {step.payload for step in afterburner.steps}
            config = merge_config(config, {name: run_info.config[name] for name in run_info.config.keys() & names})
            self._in_flight.add(base_key)
        receipt = await self._batches.enqueue(
            BatchSpec(
                key=key,
                camera=self._camera.name,
                image_type=summary.image_type,
                expected=frozenset(raws),
                raws=raws,
                pool=afterburner.pool,
                priority=Priority.BACKLOG,
                info=summary.info,
                config=config,
                control={"request": run_info.request_id} if run_info is not None else {},
                time_limit_ms=int(afterburner.time_limit_s * 1000),
                gather_timeout_ms=GATHER_DEADLINE_MS,
                regather_timeout_ms=GATHER_DEADLINE_MS,
                deadline_ms=GATHER_DEADLINE_MS,
            )
        )
        log.info(
            "afterburner enqueued", exposure_id=key.exposure_id, pipeline=afterburner.name, n_queued=receipt.queued
        )

    @staticmethod
    def _must_redo(state: BatchState, detector: int) -> bool:
        """Whether a job has finished for an earlier result, or was cancelled with its run."""
        status = state.detectors.get(detector)
        return detector in state.finished or (
            status is not None and status.reason == _cancellation_reason(state.key.run)
        )


def _cancellation_reason(run: str) -> str:
    # The text is stored in Redis and compared by heads of other versions, so it must not change.
    return f"{run} was called off"


def _has_unsettled(statuses: Mapping[int, DetectorStatus]) -> bool:
    return any(status.state in UNSETTLED for status in statuses.values())
