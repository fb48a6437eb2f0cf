"""Enqueue the difference between the wanted and the stored inputs of one batch."""

import asyncio
import math
from collections.abc import Sequence
from datetime import timedelta

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.mappings import select_keys
from rapid.coordination.inputs.differences import Difference, Input
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.head.batch_specs import make_afterburner_spec
from rapid.head.batch_tracker import StoredBatch
from rapid.head.due.attempts import Attempts, is_busy, stamp_outcome
from rapid.head.due.marked_batch import MarkedBatch, MarkedBatchReader, Stage
from rapid.head.due.schedule import Lane, Schedule, Wait, Waiting
from rapid.head.services.protocol import LeaderContext
from rapid.job_queue.models import PROMPT, BatchKey, BatchState
from rapid.job_queue.redo import RedoSkipped, remove_outdated_batch, request_summary
from rapid.outside.arrival.listing import ExposureRaws
from rapid.stores.results.due_jobs import DueJobStore, DueMark, DueReason, make_mark
from rapid.stores.results.models import UNSETTLED, DetectorState, ExposureSummary

log = structlog.get_logger()

PARTIAL_SUMMARY_TIMEOUT = timedelta(seconds=120)
"""Maximum wait of an afterburner for a summary to become complete. The night's batches wait equally long for raws."""

CALIB_INPUTS = frozenset({Input.LATE_CALIB, Input.LOST_CALIB})
PLAIN_REASONS = frozenset({DueReason.SUMMARY, DueReason.INPUTS})
"""The reasons of the marks that usually need no work, and so no look at the job queue."""


class BatchRepeater:
    """Does the next step for marked batches."""

    def __init__(self, context: LeaderContext, schedule: Schedule) -> None:
        self._context, self._schedule = context, schedule
        self._batches, self._job_queue = context.batches, context.job_queue
        self._marks = DueJobStore(context.results.engine)
        self._reader = MarkedBatchReader(context.results, context.camera, context.registry)
        self._listed_nights: dict[int, dict[int, ExposureRaws]] = {}

    def forget_listings(self) -> None:
        """Drop the listings of the raws, which the batches of one step share."""
        self._listed_nights.clear()

    def pass_on(self, key: BatchKey, marks: Sequence[DueMark]) -> bool:
        """Mark the batches that read a new summary's results, and return whether its own marks have changed. It blocks."""
        summary_marks = [mark.id for mark in marks if mark.reason is DueReason.SUMMARY]
        if not (summary_marks and any(pipeline.needs for pipeline in self._context.registry.pipelines)):
            return False
        rows = [
            make_mark(
                self._context.camera.name,
                DueReason.INPUTS,
                run=one.run,
                exposure=one.exposure_id,
                pipeline=one.pipeline,
            )
            for one in (key, *self._reader.list_readers(key))
        ]
        self._marks.replace(summary_marks, rows)
        return True

    async def advance(self, key: BatchKey, marks: Sequence[DueMark], lane: Lane | None) -> Waiting | None:
        """Enqueue what a batch needs, and return what it waits for; None if its marks can be cleared.

        ``lane`` is the one in which it has been enqueued, if that is known.
        """
        is_plain = all(mark.reason in PLAIN_REASONS for mark in marks)
        if is_plain and lane is None:
            batch = await asyncio.to_thread(self._reader.read, key, marks)
            if batch is None or batch.needs_nothing:
                return None

        # Workers and gathers write to the store first, so the job queue must be read before the comparison that counts.
        state = await self._job_queue.state(key)
        if is_busy(state):
            return Waiting(Wait.WORK, lane)
        batch = await asyncio.to_thread(self._reader.read, key, marks)
        if batch is None:
            return Waiting(Wait.WORK) if state and not state.version and not is_plain else None

        waiting = await self._repeat_jobs(batch, state)
        if batch.afterburner and (waiting is None or waiting.reason is Wait.BUILDS):
            return await self._follow_up(key, marks, batch) or waiting
        return waiting

    # The jobs of the batch itself

    async def _repeat_jobs(self, batch: MarkedBatch, state: BatchState | None) -> Waiting | None:
        stage = batch.jobs
        stamps = await asyncio.to_thread(_stamp_all, batch, stage)
        ended = [one.key for one in stage.differences if stage.attempts.has_ended(one, stamps[one.key], state)]
        due = [one for one in stage.differences if one.key not in ended]
        if not due:
            await self._remember(stage, Attempts(ended=ended))
            return None

        # An image is processed again once, and not after each of the builds of its bias, its dark and its flat.
        if self._context.builds.are_pending and all(one.kind in CALIB_INPUTS for one in due):
            return Waiting(Wait.BUILDS)
        lane = Lane.REPEATS if any(one.detector is not None or one.kind is Input.EXCLUSION for one in due) else None
        if not self._schedule.has_room(lane):
            return Waiting(Wait.ROOM, lane)

        enqueued = await self._enqueue_jobs(batch, due)
        if enqueued is None:
            return Waiting(Wait.WORK)
        ended += [one.key for one in due if one not in enqueued]
        await self._remember(stage, Attempts({one.key: stamps[one.key] for one in enqueued}, ended))
        return Waiting(Wait.WORK, lane) if enqueued else None

    async def _enqueue_jobs(self, batch: MarkedBatch, due: list[Difference]) -> list[Difference] | None:
        """Return those of some differences whose work was enqueued, or None if a summary is in the way."""
        key, stored = batch.jobs.key, StoredBatch(batch.stored.results, batch.stored.summary)
        detectors = {one.detector for one in due if one.detector is not None}
        has_other_exclusions = any(one.kind is Input.EXCLUSION for one in due)
        # The jobs that were deferred to the backlog are removed with their batch.
        deferred = _list_deferred(batch.stored.summary) if has_other_exclusions else set()
        deferred -= batch.stored.excluded.detectors.keys() if batch.stored.excluded else set()
        raws = await self._find_raws(batch, detectors | deferred)
        possible = [one for one in due if one.detector is None or one.detector in raws]
        if not possible:
            return []

        min_version = 0
        if has_other_exclusions:
            n_kept = len(stored.results.keys() - raws.keys())
            min_version = await self._job_queue.execute(remove_outdated_batch, key, n_kept=n_kept)
        outcome = await self._batches.redo(key, raws)
        if outcome is RedoSkipped.SUMMARY_IN_PROGRESS:
            return None
        if outcome is RedoSkipped.BATCH_NOT_FOUND:
            await self._batches.enqueue_again(
                key,
                batch.jobs.pipeline,
                stored,
                raws=raws,
                config=batch.config,
                excluded=batch.stored.excluded if key.run == PROMPT else None,
                min_version=min_version,
            )
        if not raws:
            await self._job_queue.execute(request_summary, key)
        await self._batches.forget_failures(key, raws)
        reasons = sorted({one.clause or one.kind.name.lower() for one in possible})
        log.info("a batch is repeated", batch=key.id, n_jobs=len(raws), reasons=reasons[:10])
        return possible

    async def _find_raws(self, batch: MarkedBatch, detectors: set[int]) -> dict[int, str]:
        """Return the URIs of some detectors' raws, as far as they are known. A worker finds one that has been moved."""
        raws = {detector: result.provenance.raw for detector, result in batch.stored.results.items()}
        raws |= batch.returned_raws
        if not detectors <= raws.keys():
            raws = await self._list_raws(batch.jobs.key) | raws
        return select_keys(raws, detectors)

    async def _list_raws(self, key: BatchKey) -> dict[int, str]:
        day_obs, listing = exposure_id_to_day_obs(key.exposure_id), self._context.settings.listing
        if day_obs not in self._listed_nights:
            self._listed_nights[day_obs] = await asyncio.to_thread(listing.night, day_obs) if listing else {}
        listed = self._listed_nights[day_obs].get(key.exposure_id, ExposureRaws())

        is_guider = reads_guider_files(key.pipeline)
        arrived = exposure.uris if (exposure := self._context.exposures.find(key.exposure_id)) else {}
        uris = {detector: uri for (detector, is_guider_file), uri in arrived.items() if is_guider_file == is_guider}
        return uris | (listed.guiders if is_guider else listed.raws)

    # Its afterburner

    async def _follow_up(self, key: BatchKey, marks: Sequence[DueMark], batch: MarkedBatch) -> Waiting | None:
        assert batch.afterburner is not None  # noqa: S101 - the caller has checked it
        lane = None if key.run == PROMPT else Lane.REQUESTED_AFTERBURNERS
        state = await self._job_queue.state(batch.afterburner.key)
        if batch.is_called_off:
            await self._call_off(batch.afterburner, state)
            return None
        if is_busy(state):
            return Waiting(Wait.WORK, lane)
        if state is not None:  # Its jobs may have ended since the batch was read.
            newer = await asyncio.to_thread(self._reader.read, key, marks)
            batch = newer or batch
        return await self._enqueue_afterburner(batch, batch.afterburner, state, lane) if batch.afterburner else None

    async def _enqueue_afterburner(
        self, batch: MarkedBatch, stage: Stage, state: BatchState | None, lane: Lane | None
    ) -> Waiting | None:
        summary = batch.stored.summary
        stamps = await asyncio.to_thread(_stamp_afterburners, batch, stage, state)
        ended = [one.key for one in stage.differences if stage.attempts.has_ended(one, stamps[one.key], state)]
        due = [one for one in stage.differences if one.key not in ended]
        if not due:
            await self._remember(stage, Attempts(ended=ended))
            return None
        if (remaining_s := _find_wait_for_all_results_s(summary, batch.stored.pipeline)) > 0:
            return Waiting(Wait.WORK, max_s=remaining_s)  # The afterburner should run once, on all results.
        if stage.not_before and (remaining_s := (stage.not_before - utc_now()).total_seconds()) > 0:
            return Waiting(Wait.WORK, max_s=remaining_s)
        if not self._schedule.has_room(lane):
            return Waiting(Wait.ROOM, lane)

        raws = await self._find_raws(batch, {one.detector for one in due if one.detector is not None})
        if await self._batches.redo(stage.key, select_keys(raws, state.expected if state else ())) is (
            RedoSkipped.SUMMARY_IN_PROGRESS
        ):
            return Waiting(Wait.WORK, lane)
        if state is None or not raws.keys() <= state.expected:
            request_id = batch.request.request_id if batch.request else None
            spec = make_afterburner_spec(stage.key, stage.pipeline, summary, raws, batch.config, request_id=request_id)
            await self._batches.enqueue(spec)
        elif not raws:
            await self._job_queue.execute(request_summary, stage.key)
        await self._remember(stage, Attempts({one.key: stamps[one.key] for one in due}, ended))
        log.info("afterburner enqueued", exposure_id=summary.exposure, pipeline=stage.pipeline.name, n_queued=len(raws))
        return Waiting(Wait.WORK, lane)

    async def _call_off(self, stage: Stage, state: BatchState | None) -> None:
        if state is not None:
            reasons = dict.fromkeys(state.expected - state.finished, "its afterburner was called off")
            await self._job_queue.settle(stage.key, DetectorState.EXCLUDED, reasons)
        await self._remember(stage, Attempts())

    async def _remember(self, stage: Stage, attempts: Attempts) -> None:
        details = attempts.to_details()
        if details == stage.attempts.to_details():
            return
        key, camera = stage.key, self._context.camera.name
        row = make_mark(
            camera, DueReason.TRIED, run=key.run, exposure=key.exposure_id, pipeline=key.pipeline, **details
        )
        await asyncio.to_thread(
            self._marks.replace, [mark.id for mark in stage.attempt_marks], [row] if details else []
        )


def _stamp_all(batch: MarkedBatch, stage: Stage) -> dict[str, str]:
    stored = batch.stored
    return {one.key: stamp_outcome(one, stored.results, stored.summary.version) for one in stage.differences}


def _stamp_afterburners(batch: MarkedBatch, stage: Stage, state: BatchState | None) -> dict[str, str]:
    def stamp(detector: int | None) -> str:
        if detector is None:
            return str(state.version if state else 0)
        afterburner = batch.stored.results[detector].provenance.afterburner
        return str(afterburner and afterburner.finished_at)

    return {one.key: stamp(one.detector) for one in stage.differences}


def _list_deferred(summary: ExposureSummary) -> set[int]:
    return {detector for detector, status in summary.detectors.items() if status.state is DetectorState.SUPERSEDED}


def _find_wait_for_all_results_s(summary: ExposureSummary, pipeline: Pipeline) -> float:
    """Return the time for which an afterburner still waits for a partial summary. A deadline in ``needs`` shortens it."""
    if summary.gathered_at is None or not any(status.state in UNSETTLED for status in summary.detectors.values()):
        return 0.0
    limit_s = min(PARTIAL_SUMMARY_TIMEOUT.total_seconds(), pipeline.needs.wait_s if pipeline.needs else math.inf)
    return limit_s - (utc_now() - as_utc(summary.gathered_at)).total_seconds()
