"""Recompute, at low priority, exactly those results that used a bad calib or exposure.

Calibs come first, in the order of their dependencies, then all other results, newest first. Each batch keeps its run,
exposure and pipeline, so that new results replace the bad ones, and one new summary follows.
"""

import asyncio
from typing import Any

import structlog

from rapid.coordination.requests.answers import RedoAnswer, RequestAnswer
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.models import PROMPT, Progress, RequestFault, RequestRecord, RequestState
from rapid.definitions.pipeline.store import load_pipeline
from rapid.errors import BadRequestError
from rapid.head.requests.redo_plan import (
    RedoBatch,
    RedoPlan,
    find_replacement_calibs,
    find_unreplaceable,
    prepare_redo,
)
from rapid.head.requests.request_context import RequestContext
from rapid.head.requests.request_handler import RequestHandler
from rapid.job_queue.models import BatchKey
from rapid.job_queue.redo import RedoSkipped
from rapid.stores.results.models import UNSETTLED, DetectorState, DetectorStatus

log = structlog.get_logger()

MAX_BATCHES_IN_FLIGHT = 40
"""Maximum number of batches in the job queue. Their 7600 LSSTCam jobs keep all workers busy and are quick to cancel."""

MAX_ATTEMPTS = 3
"""Maximum number of attempts to enqueue the jobs of a batch."""

MAX_REPORTED_ENTRIES = 300
"""Maximum number of entries in each list of the answer."""


class RedoRequestHandler(RequestHandler):
    """The handler of one request to recompute the affected results.

    Parameters
    ----------
    record
        The request as accepted, or as another head left it. It continues with the results that still use bad inputs.
    """

    def __init__(self, record: RequestRecord, context: RequestContext) -> None:
        super().__init__(record, context)
        if self.spec.select.affected is None:
            raise BadRequestError("select.affected", "does not specify a bad calib or exposure")
        self.tracked_batches: dict[str, RedoBatch] = {}
        self._selection = self.spec.select.affected
        self._plan: RedoPlan | None = None
        self._n_done_earlier = record.progress.done
        self._answer: RedoAnswer | None = None

    async def advance(self, now_ms: int) -> None:  # noqa: ARG002 - independent of the time
        """Process finished batches and enqueue the next ones."""
        self.has_more_work = False
        results, camera = self._context.results, self._context.camera
        if self._plan is None:
            self._plan = await asyncio.to_thread(prepare_redo, results, camera, self._selection, author=self.author)
            self.tracked_batches = {batch.key.id: batch for batch in self._plan.batches}
        plan = self._plan
        for batch in self.tracked_batches.values():
            if batch.is_in_flight and batch.is_summary_stale:
                await self._read_outcome(plan, batch)
        await self._requeue_next_batches(plan)
        if all(batch.has_ended for batch in self.tracked_batches.values()):
            await self._answer_and_end(plan)

    async def _requeue_next_batches(self, plan: RedoPlan) -> None:
        """Enqueue the next batches of the first unfinished stage; the stages order the calibs by their dependencies."""
        waiting = [batch for batch in self.tracked_batches.values() if not batch.has_ended]
        stage = min((batch.affected_batch.stage for batch in waiting), default=0)
        n_in_flight = sum(batch.is_in_flight for batch in waiting)
        for batch in waiting:
            if n_in_flight >= MAX_BATCHES_IN_FLIGHT:
                return
            if batch.affected_batch.stage == stage and batch.n_attempts == 0:
                await self._requeue_batch(plan, batch)
                n_in_flight += 1
        if n_in_flight == 0 and waiting:
            self.has_more_work = True  # this stage ended at once: continue with the next

    async def _requeue_batch(self, plan: RedoPlan, batch: RedoBatch) -> None:
        results, camera = self._context.results, self._context.camera
        stored_batch = await self._context.batches.load_stored(batch.key)
        skip_reasons = await asyncio.to_thread(
            find_unreplaceable, results, camera, batch, stored_batch, plan.bad_calib_ids
        )
        skip_reasons |= dict.fromkeys(
            batch.requested_detectors - stored_batch.results.keys(), "its result has since been deleted"
        )
        plan.skip(batch.key, skip_reasons)
        batch.requested_detectors = batch.requested_detectors.difference(skip_reasons)
        if not batch.requested_detectors:
            batch.has_ended = True
            return
        raws = {detector: stored_batch.results[detector].provenance.raw for detector in batch.requested_detectors}
        state = await self._context.job_queue.state(batch.key)
        batch.previous_summary_version = state.version if state else stored_batch.version
        queued = await self._context.batches.redo(batch.key, raws)
        if queued is RedoSkipped.SUMMARY_IN_PROGRESS:
            batch.n_attempts, batch.is_summary_stale = 1, False  # the pending summary's event triggers a retry
            batch.done_detectors.clear()
            return
        if queued is RedoSkipped.BATCH_NOT_FOUND:
            await self._context.batches.enqueue_again(
                batch.key,
                load_pipeline(batch.key.pipeline, self._context.registry),
                stored_batch,
                raws=raws,
                config=await self._read_run_config(batch.key),
                control={"redo": self.record.request_id},
            )
        await self._context.batches.forget_failures(batch.key, raws)
        batch.n_attempts += 1
        batch.is_summary_stale = True  # its event may have come already
        log.info("redo queued", batch=batch.key.id, n_detectors=len(raws), request_id=self.record.request_id)

    async def _read_run_config(self, key: BatchKey) -> dict[str, dict[str, Any]]:
        """Return the payload settings that were overridden by the request that created the batch's run."""
        if key.run == PROMPT:
            return {}
        archive = RequestArchive(self._context.results.engine)
        record = await asyncio.to_thread(archive.by_run, self._context.camera.name, key.run)
        return dict(record.spec.config) if record is not None and record.spec is not None else {}

    async def _read_outcome(self, plan: RedoPlan, batch: RedoBatch) -> None:
        """Read the outcome of a batch."""
        batch.is_summary_stale = False  # before reading, because a new event sets it again
        state = await self._context.job_queue.state(batch.key)
        if state is None:
            if batch.n_attempts < MAX_ATTEMPTS:
                await self._requeue_batch(plan, batch)
            else:
                self._mark_ended(
                    plan, batch, dict.fromkeys(batch.requested_detectors, "it is no longer in the job queue")
                )
            return
        if any(
            detector in state.detectors and state.detectors[detector].state in UNSETTLED
            for detector in batch.requested_detectors
        ):
            return
        finished = batch.requested_detectors & state.finished
        if finished and state.version <= batch.previous_summary_version:
            return  # the new summary will come as an event
        still_bad_detectors = finished & await self._find_still_bad(plan, batch.key)
        if still_bad_detectors and batch.n_attempts < MAX_ATTEMPTS:
            # Either a summary in progress kept the jobs from being requeued, or the worker still had the old exclusions.
            await self._requeue_batch(plan, batch)
            return
        failure_reasons = dict.fromkeys(still_bad_detectors, "its new result used bad inputs again")
        for detector in batch.requested_detectors - finished:
            status = state.detectors.get(detector)
            failure_reasons[detector] = _explain_end(status)
        self._mark_ended(plan, batch, failure_reasons)

    async def _find_still_bad(self, plan: RedoPlan, key: BatchKey) -> set[int]:
        """Return the detectors of a batch whose stored result used bad inputs."""
        bad_exposure_ids = set(plan.affected.exposures)
        stored_batch = await self._context.batches.load_stored(key)
        return {
            detector
            for detector, result in stored_batch.results.items()
            if plan.bad_calib_ids & set(result.provenance.calibs.values())
            or bad_exposure_ids & set(result.provenance.inputs)
        }

    def _mark_ended(self, plan: RedoPlan, batch: RedoBatch, failure_reasons: dict[int, str]) -> None:
        batch.has_ended = True
        batch.failure_reasons = failure_reasons
        batch.done_detectors = set(batch.requested_detectors) - failure_reasons.keys()
        plan.skip(batch.key, failure_reasons)

    async def _answer_and_end(self, plan: RedoPlan) -> None:
        rebuilt = await asyncio.to_thread(
            find_replacement_calibs, self._context.results, self._context.camera, plan.affected
        )
        self._record_answer(plan, rebuilt)
        n_done = self._n_done_earlier + sum(len(batch.done_detectors) for batch in plan.batches)
        if plan.batches and plan.not_redone and not n_done:
            # The state "done" would suggest that something was repaired.
            reason = next(iter(plan.not_redone.values()))
            fault = RequestFault(code="nothing_redone", message=f"no result could be recomputed: {reason}"[:1000])
            await self.end(RequestState.FAILED, fault, reason=fault.message)
            return
        await self.end(RequestState.DONE, None)

    def _record_answer(self, plan: RedoPlan, rebuilt: dict[str, str]) -> None:
        ended = [batch for batch in plan.batches if batch.has_ended]
        self._answer = RedoAnswer(
            bad=tuple(map(str, (*plan.affected.calibs, *plan.affected.exposures)))[:MAX_REPORTED_ENTRIES],
            n_results=plan.affected.n_results,
            n_redone=sum(len(batch.done_detectors) for batch in ended),
            exposures=tuple(sorted({batch.affected_batch.exposure for batch in ended if batch.done_detectors})),
            rebuilt=dict(list(rebuilt.items())[:MAX_REPORTED_ENTRIES]),
            not_redone=dict(list(plan.not_redone.items())[:MAX_REPORTED_ENTRIES]),
        )

    async def end(self, state: RequestState, fault: RequestFault | None, *, reason: str = "") -> None:
        """End the request. Queued jobs still run to their end, so each result is either new or unchanged."""
        if self._plan is not None and self._answer is None and state is not RequestState.FAILED:
            self._record_answer(self._plan, {})
        if reason:
            log.info("redo ended", request_id=self.record.request_id, state=state.value, reason=reason)
        self.final_outcome = (state, fault)

    def as_record(self, now_ms: int) -> RequestRecord:
        """Return the current record; the caller sets the version."""
        batches = list(self.tracked_batches.values())
        exposures = {batch.affected_batch.exposure for batch in batches}
        unfinished = {batch.affected_batch.exposure for batch in batches if not batch.has_ended}
        progress = Progress(
            done=self._n_done_earlier
            + sum(
                len(batch.done_detectors & batch.requested_detectors) + len(batch.failure_reasons) for batch in batches
            ),
            of=self._n_done_earlier + sum(len(batch.requested_detectors) for batch in batches),
            exposures_done=len(exposures - unfinished),
            exposures_of=len(exposures),
        )
        state = RequestState.RUNNING if batches else RequestState.WAITING
        members = tuple(sorted(exposures)) or self.record.members
        return self._make_record(now_ms, state, has_started=bool(batches), progress=progress, members=members)

    def _make_answer(self, state: RequestState) -> RequestAnswer:
        is_complete = self._plan is not None and not self._plan.not_redone and state is RequestState.DONE
        return RequestAnswer(is_complete=is_complete, redo=self._answer)


def _explain_end(status: DetectorStatus | None) -> str:
    if status is None:
        return "not processed"
    if status.state is DetectorState.EXCLUDED and status.reason:  # This is also the state of a job whose raw is gone.
        return status.reason
    return f"{status.state.value}: {status.reason}"
