"""Recompute, at low priority, exactly those results that used a bad calib or exposure.

The request marks their jobs as due, and `rapid.head.due` repeats them. Calibs come first, in the order of their
dependencies, and then all other results. Each batch keeps its run, exposure and pipeline, so that new results replace the
bad ones, and one new summary follows.
"""

import asyncio
from typing import Any

import structlog

from rapid.coordination.requests.answers import RedoAnswer, RequestAnswer
from rapid.coordination.requests.models import Progress, RequestFault, RequestRecord, RequestState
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
from rapid.stores.results.due_jobs import DueJobStore, DueMark, DueReason, make_mark
from rapid.stores.results.models import DetectorState, DetectorStatus

log = structlog.get_logger()

MAX_MARKED_BATCHES = 40
"""Maximum number of batches that are marked at a time, so that a large request delays no other."""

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
        self._selection = self.spec.select.affected
        self._marks = DueJobStore(context.results.engine)
        self._plan: RedoPlan | None = None
        self._n_done_earlier = record.progress.done
        self._answer: RedoAnswer | None = None

    async def advance(self, now_ms: int) -> None:  # noqa: ARG002 - independent of the time
        """Read the outcomes of the batches that are no longer due, and mark the next ones."""
        results, camera = self._context.results, self._context.camera
        if self._plan is None:
            self._plan = await asyncio.to_thread(prepare_redo, results, camera, self._selection, author=self.author)
        plan = self._plan

        due = {(mark.run, mark.exposure, mark.pipeline) for mark in await self._list_marks()}
        for batch in plan.batches:
            if (batch.key.run, batch.key.exposure_id, batch.key.pipeline) in due:
                batch.is_marked = True
            elif batch.is_marked and not batch.has_ended:
                await self._read_outcome(plan, batch)

        waiting = [batch for batch in plan.batches if not batch.has_ended]
        stage = min((batch.affected_batch.stage for batch in waiting), default=0)
        of_stage = [batch for batch in waiting if batch.affected_batch.stage == stage][:MAX_MARKED_BATCHES]
        for batch in of_stage:
            if not batch.is_marked:
                await self._mark(plan, batch)
        self.has_more_work = any(batch.has_ended for batch in of_stage)
        if not waiting:
            await self._answer_and_end(plan)

    async def _list_marks(self) -> list[DueMark]:
        marks = await asyncio.to_thread(self._marks.list_marks, self._context.camera.name, DueReason.REPEAT)
        return [mark for mark in marks if mark.details.get("request") == self.record.request_id]

    async def _mark(self, plan: RedoPlan, batch: RedoBatch) -> None:
        results, camera, key = self._context.results, self._context.camera, batch.key
        stored = await self._context.batches.load_stored(key)
        reasons = await asyncio.to_thread(find_unreplaceable, results, camera, batch, stored, plan.bad_calib_ids)
        reasons |= dict.fromkeys(batch.detectors - stored.results.keys(), "its result has since been deleted")
        reasons |= dict.fromkeys(batch.detectors & stored.set_aside, "its detector has since been excluded")
        plan.skip(key, reasons)
        batch.detectors = batch.detectors.difference(reasons)

        job: dict[str, Any] = {"run": key.run, "exposure": key.exposure_id, "pipeline": key.pipeline}
        job["request"] = self.record.request_id
        rows = [make_mark(camera.name, DueReason.REPEAT, detector=detector, **job) for detector in batch.detectors]
        await asyncio.to_thread(self._marks.replace, (), rows)
        batch.is_marked, batch.has_ended = True, not rows

    async def _read_outcome(self, plan: RedoPlan, batch: RedoBatch) -> None:
        state = await self._context.job_queue.state(batch.key)
        stored = await self._context.batches.load_stored(batch.key)
        batch.failure_reasons = {
            detector: _explain_end(state.detectors.get(detector) if state else None)
            for detector in batch.detectors
            if detector not in stored.results or plan.has_bad_inputs(stored.results[detector])
        }
        batch.has_ended = True
        plan.skip(batch.key, batch.failure_reasons)

    async def _answer_and_end(self, plan: RedoPlan) -> None:
        rebuilt = await asyncio.to_thread(
            find_replacement_calibs, self._context.results, self._context.camera, plan.affected
        )
        self._record_answer(plan, rebuilt)
        n_done = self._n_done_earlier + sum(batch.n_redone for batch in plan.batches)
        if plan.batches and plan.not_redone and not n_done:
            # The state "done" would suggest that something was repaired.
            reason = next(iter(plan.not_redone.values()))
            fault = RequestFault(code="nothing_redone", message=f"no result could be recomputed: {reason}"[:1000])
            await self.end(RequestState.FAILED, fault, reason=fault.message)
            return
        await self.end(RequestState.DONE, None)

    def _record_answer(self, plan: RedoPlan, rebuilt: dict[str, str]) -> None:
        self._answer = RedoAnswer(
            bad=tuple(map(str, (*plan.affected.calibs, *plan.affected.exposures)))[:MAX_REPORTED_ENTRIES],
            n_results=plan.affected.n_results,
            n_redone=sum(batch.n_redone for batch in plan.batches),
            exposures=tuple(sorted({batch.key.exposure_id for batch in plan.batches if batch.n_redone})),
            rebuilt=dict(list(rebuilt.items())[:MAX_REPORTED_ENTRIES]),
            not_redone=dict(list(plan.not_redone.items())[:MAX_REPORTED_ENTRIES]),
        )

    async def end(self, state: RequestState, fault: RequestFault | None, *, reason: str = "") -> None:
        """End the request. Queued jobs still run to their end, so each result is either new or unchanged."""
        await asyncio.to_thread(self._marks.replace, [mark.id for mark in await self._list_marks()])
        if self._plan is not None and self._answer is None and state is not RequestState.FAILED:
            self._record_answer(self._plan, {})
        if reason:
            log.info("redo ended", request_id=self.record.request_id, state=state.value, reason=reason)
        self.final_outcome = (state, fault)

    def as_record(self, now_ms: int) -> RequestRecord:
        """Return the current record; the caller sets the version."""
        batches = self._plan.batches if self._plan else []
        exposures = {batch.key.exposure_id for batch in batches}
        unfinished = {batch.key.exposure_id for batch in batches if not batch.has_ended}
        progress = Progress(
            done=self._n_done_earlier + sum(len(batch.detectors) for batch in batches if batch.has_ended),
            of=self._n_done_earlier + sum(len(batch.detectors) for batch in batches),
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
    """Return why a job has left a result with bad inputs."""
    if status is None:
        return "not processed"
    if status.state is DetectorState.FINISHED:
        return "its new result used bad inputs again"
    if status.state is DetectorState.EXCLUDED and status.reason:  # This is also the state of a job whose raw is gone.
        return status.reason
    return f"{status.state.value}: {status.reason}"
