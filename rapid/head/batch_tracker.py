"""Enqueue, requeue and track batches, for prompt processing, requests, calib builds and afterburners.

A batch is all jobs of one pipeline on one exposure. The caller decides what a batch contains, and includes the results
that are already stored, so that no work is done twice.
"""

import asyncio
from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

import structlog

from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline_kinds import JobKind
from rapid.head.batch_specs import make_batch_spec
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import PROMPT, BatchKey, BatchSpec, Event, EventKind, PostReceipt, Priority
from rapid.job_queue.redo import RedoSkipped, redo, remove_outdated_batch
from rapid.job_queue.replies import EXPIRED_CODE
from rapid.stores.exclusions.decide import ExcludedComponents
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.models import (
    SET_ASIDE_KEY,
    UNSETTLED,
    DetectorResult,
    DetectorState,
    DetectorStatus,
    ExposureSummary,
    Scalar,
)
from rapid.stores.results.provenance import format_detector_ranges
from rapid.stores.results.raw_contents import EnqueuedRawStore
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

N_COMPARED_BATCHES = 1000
"""Number of batches that are remembered as agreeing with the results store, so that further raws need no query."""

REQUEUED_GATHER_TIMEOUT_MS = 60_000
"""Time from the first result of a requeued batch until a summary is made even if detectors are missing [ms]."""


@dataclass(frozen=True)
class StoredBatch:
    """The results of a batch by detector, and its newest summary."""

    results: dict[int, DetectorResult]
    summary: ExposureSummary | None

    @property
    def version(self) -> int:
        """Version of the summary; 0 without one."""
        return self.summary.version if self.summary else 0

    @property
    def begin(self) -> datetime | None:
        """Start of the exposure [TAI]."""
        return self.summary.metadata.begin if self.summary else None

    @property
    def set_aside(self) -> frozenset[int]:
        """The detectors whose results do not count, because they were excluded afterwards."""
        return self.summary.set_aside if self.summary else frozenset()

    @property
    def physical_filter(self) -> str | None:
        """The filter of the exposure."""
        return self.summary.metadata.physical_filter if self.summary else None

    def select_metrics(self, detectors: Container[int]) -> dict[int, dict[str, Scalar]]:
        """Return the metrics of those of the given detectors that have a result."""
        return {detector: dict(result.metrics) for detector, result in self.results.items() if detector in detectors}


@dataclass(kw_only=True)
class TrackedBatch:
    """A batch that is tracked until it ends.

    Attributes
    ----------
    requested_detectors
        The detectors that must reach a final state before the batch counts as ended.
    done_detectors
        The requested detectors that have reached a final state.
    is_summary_stale
        Whether the batch's summary may have changed since it was last read.
    """

    key: BatchKey
    requested_detectors: frozenset[int]
    done_detectors: set[int] = field(default_factory=set)
    is_summary_stale: bool = True
    has_ended: bool = False

    def handle_event(self, event: Event) -> None:
        """Handle an event of this batch. A failed job may be retried, so final failures are read from the summary."""
        if event.kind is EventKind.SUMMARY_READY:
            self.is_summary_stale = True
        elif event.kind is EventKind.JOB_FINISHED and event.detector in self.requested_detectors and not self.has_ended:
            self.done_detectors.add(event.detector)


class BatchTracker:
    """Accesses a camera's batches in the job queue and in the results store. Any method may raise `StoreError`.

    Parameters
    ----------
    fencing_token
        The number of this head's term as leader, with which Redis rejects writes of a former leader; 0 for read-only use.
    """

    def __init__(self, camera: Camera, job_queue: AsyncJobQueue, results: ResultsStore, fencing_token: int = 0) -> None:
        self.camera = camera
        self.job_queue = job_queue
        self.results = results
        self._fencing_token = fencing_token
        self._exclusions = ExclusionStore(results.engine)
        self.compared_batches: LruCache[BatchKey, bool] = LruCache(N_COMPARED_BATCHES)
        """The batches that it has enqueued, and that agreed with the results store then."""

    async def summary(self, key: BatchKey) -> ExposureSummary | None:
        """Return the newest summary of a batch, or None."""
        return await asyncio.to_thread(
            self.results.latest_summary, self.camera.name, key.exposure_id, pipeline=key.pipeline, run=key.run
        )

    async def load_stored(self, key: BatchKey) -> StoredBatch:
        """Return the results and the newest summary of a batch."""
        rows = await asyncio.to_thread(
            self.results.results, key.exposure_id, camera=self.camera.name, run=key.run, pipeline=key.pipeline
        )
        return StoredBatch({row.detector: row for row in rows}, await self.summary(key))

    async def drop_replaced(self, key: BatchKey, stored: StoredBatch) -> StoredBatch:
        """Return a batch without the results of raws that have been replaced. Redis must not count these as done."""
        if key.run != PROMPT or not stored.results:
            return stored
        record = await asyncio.to_thread(EnqueuedRawStore(self.results.engine).get, self.camera.name, key.exposure_id)
        is_current = record.changes.is_of_current_raw
        current = {detector: result for detector, result in stored.results.items() if is_current(result)}
        return StoredBatch(current, stored.summary)

    async def excluded_at(self, begin_tai: datetime | None) -> ExcludedComponents:
        """Return the detectors and amps that are excluded for an exposure, by its start [TAI, as in its header]."""
        return await asyncio.to_thread(self._exclusions.find_excluded, self.camera, begin_tai)

    async def enqueue(self, spec: BatchSpec) -> PostReceipt:
        """Enqueue a batch or extend it. Raises `RefusedError` if another head is the leader."""
        if "pattern" in spec.control:
            # Once the backlog is done, nothing else shows which detectors were left to it.
            backlog = format_detector_ranges(spec.superseded) or "none"
            spec = spec.model_copy(update={"control": {"backlog": backlog, **spec.control}})
        receipt = await self.job_queue.post(spec, fencing_token=self._fencing_token)
        if not receipt.created and spec.key not in self.compared_batches and await self.is_ahead_of_store(spec.key):
            log.warning("the results store lacks what Redis calls done: processing it again", batch=spec.key.id)
            version = await self.job_queue.execute(remove_outdated_batch, spec.key, n_kept=len(spec.finished))
            spec = spec.model_copy(update={"version": max(spec.version, version)})
            receipt = await self.job_queue.post(spec, fencing_token=self._fencing_token)
        self.compared_batches[spec.key] = True
        return receipt

    async def is_ahead_of_store(self, key: BatchKey) -> bool:
        """Return whether Redis has results or a summary of a batch that the results store lacks, as after a restoration."""
        # Workers and gathers write to the store first, so Redis must be read first.
        state = await self.job_queue.state(key)
        if state is None or not state.finished or key.job_kind is JobKind.AFTERBURNER:
            return False
        # This runs every few seconds, and decoding the results of a focal plane would hold up the next exposure.
        by_pipeline = await asyncio.to_thread(
            self.results.finished_detectors, self.camera.name, key.exposure_id, run=key.run
        )
        if not state.finished <= by_pipeline.get(key.pipeline, frozenset()):
            return True
        if state.version == 0 or state.changed or state.gathering:
            return False
        summary = await self.summary(key)
        return summary is None or summary.n_finished < len(state.finished)

    async def redo(self, key: BatchKey, raws: Mapping[int, str]) -> int | RedoSkipped:
        """Requeue detectors whose jobs have ended, at low priority; return their number, or why none was queued."""
        return await self.job_queue.execute(redo, key, raws)

    async def enqueue_again(
        self,
        key: BatchKey,
        pipeline: Pipeline,
        stored: StoredBatch,
        *,
        raws: dict[int, str],
        config: Mapping[str, dict[str, Any]],
        excluded: ExcludedComponents | None = None,
        min_version: int = 0,
    ) -> None:
        """Enqueue a summarised batch again that is not in Redis, as backlog.

        Parameters
        ----------
        raws
            Raw URIs of the detectors to process again, by detector. Without any, only the summary is made again.
        config
            The payload settings that the batch's run overrides.
        excluded
            The exclusions that replace those of its summary. They must be the ones for which ``raws`` was chosen, or a
            detector that is no longer excluded would get no job.
        min_version
            The last version of a summary that the batch has begun before it was removed from Redis.
        """
        if excluded is not None:
            stored = await asyncio.to_thread(self._apply_exclusions, stored, excluded)
        summary = stored.summary
        assert summary is not None  # noqa: S101 - a batch without a summary is enqueued when its raws are found

        raws = drop_keys(raws, stored.set_aside)
        current = await self.drop_replaced(key, stored)
        unchanged_detectors = current.results.keys() - raws.keys() - stored.set_aside
        reasons_by_state: dict[DetectorState, dict[int, str]] = {}
        for detector, status in summary.detectors.items():
            if detector not in unchanged_detectors | raws.keys() and status.state not in UNSETTLED:
                reasons_by_state.setdefault(status.state, {})[detector] = status.reason or ""
        if deferred := reasons_by_state.get(DetectorState.SUPERSEDED):  # Their jobs are gone with the batch.
            reasons_by_state[DetectorState.SUPERSEDED] = dict.fromkeys(deferred, EXPIRED_CODE)
        repeated = (result for detector, result in stored.results.items() if detector in raws)
        inputs = {exposure_id for result in repeated for exposure_id in result.provenance.inputs}
        spec = make_batch_spec(
            key,
            pipeline,
            camera=self.camera.name,
            image_type=summary.image_type,
            expected=frozenset(raws).union(unchanged_detectors, summary.detectors),
            raws=raws,
            excluded=reasons_by_state.get(DetectorState.EXCLUDED, {}),
            priority=Priority.BACKLOG,
            info=summary.info,
            config=config,
            inputs=tuple(sorted(inputs)),
            control=summary.control,
            finished=stored.select_metrics(unchanged_detectors),
            version=max(stored.version, min_version),
            summary_finished=0,
            gather_timeout_ms=REQUEUED_GATHER_TIMEOUT_MS,
            regather_timeout_ms=REQUEUED_GATHER_TIMEOUT_MS,
            deadline_ms=max(int(4000 * pipeline.time_limit_s), 2 * REQUEUED_GATHER_TIMEOUT_MS),
        )
        await self.enqueue(spec)
        for state in reasons_by_state.keys() - {DetectorState.EXCLUDED, DetectorState.FINISHED}:
            await self.job_queue.settle(key, state, reasons_by_state[state])

    def _apply_exclusions(self, stored: StoredBatch, excluded: ExcludedComponents) -> StoredBatch:
        """Return a batch whose summary has these exclusions in place of any others."""
        if (summary := stored.summary) is None:
            return stored
        reasons = excluded.among(summary.detectors)
        statuses = {
            detector: status
            for detector, status in summary.detectors.items()
            if status.state is not DetectorState.EXCLUDED
            or status.reason not in self._exclusions.list_descriptions(self.camera.name, detector)
        }
        statuses |= {
            number: DetectorStatus(state=DetectorState.EXCLUDED, reason=why) for number, why in reasons.items()
        }
        control = drop_keys(summary.control, {SET_ASIDE_KEY})
        if set_aside := sorted(reasons.keys() & stored.results.keys()):
            control[SET_ASIDE_KEY] = set_aside
        changes = {"detectors": statuses, "info": excluded.enter_into(summary.info), "control": control}
        return StoredBatch(stored.results, summary.model_copy(update=changes))

    async def forget_failures(self, key: BatchKey, detectors: Iterable[int]) -> None:
        """Remove the stored failures of detectors that are processed again."""
        for detector in detectors:
            await asyncio.to_thread(self.results.forget_failure, key.job_id(detector))
