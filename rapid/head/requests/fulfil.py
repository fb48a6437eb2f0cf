"""Fulfil a request about exposures: find them, process them, combine them, and report the progress."""

import asyncio
import contextlib
from collections.abc import Collection, Sequence
from typing import Any

import structlog

from payloads.focus.exposures import choose_sweep, compare_pair, convert_to_focuser_unit, fit_sweep
from rapid.base.text.name_lists import join_first
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.checks import LIMITS_NEED_SKY
from rapid.coordination.requests.completion import OnMissing
from rapid.coordination.requests.decide import decide_state
from rapid.coordination.requests.models import Combine, Progress, RequestFault, RequestRecord, RequestState
from rapid.coordination.requests.verify import extract_gains, make_calib_answer
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.exposure.models import may_be_on_sky
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline_kinds import PipelineKind
from rapid.errors import BadRequestError, RapidError
from rapid.head.requests.batches import (
    BatchStage,
    DetectorValues,
    RequestBatch,
    make_exposure_answers,
    read_detector_values,
)
from rapid.head.requests.build_calib import begin_build, list_missing_detectors
from rapid.head.requests.find_exposures import MemberTracker
from rapid.head.requests.grades import Grades
from rapid.head.requests.known_exposures import LocatedExposure
from rapid.head.requests.process_exposures import RAWS_TIMEOUT_MS, ExposureProcessor
from rapid.head.requests.request_context import RequestContext
from rapid.head.requests.request_handler import (
    CombineFailedError,
    NothingFinishedError,
    RequestFailedError,
    RequestHandler,
    is_transient,
)
from rapid.head.requests.wait_for_exposures import ExposureWait
from rapid.stores.results.focus_surface import list_sweep_summaries, read_focus_surface
from rapid.stores.results.models import DetectorResult, DetectorState, ExposureSummary

log = structlog.get_logger()

MAX_EXPOSURES_PER_STEP = 20
"""Number of exposures started per call of `advance`, so that a request for a whole night does not delay others."""


class ExposureRequestHandler(RequestHandler):
    """The handler of one request about exposures.

    Parameters
    ----------
    record
        The request as accepted, or as another head left it.
    detectors
        Requested detectors; None for all science detectors.
    """

    def __init__(self, record: RequestRecord, detectors: frozenset[int] | None, context: RequestContext) -> None:
        super().__init__(record, context)
        self.tracked_batches: dict[str, RequestBatch] = {}
        self._detectors = detectors
        self._processor = ExposureProcessor(record, detectors, context)
        self._member_tracker = MemberTracker(record, context.finder, leader_since_ms=context.leader_since_ms)
        self._exposure_wait = ExposureWait(record, detectors, context)
        self._started_exposure_ids: set[int] = set()
        self._combined: dict[str, Any] = {}
        """The combined results, by their field of the answer."""
        self._recheck_times_ms: list[int] = []
        self._grades: dict[tuple[int, str], Grades] = {}
        self._detector_values: dict[tuple[int, str], DetectorValues] = {}
        self._outdated_notes: list[str] = []

    # The interface for the request server

    @property
    def next_recheck_ms(self) -> int | None:
        """Redis time at which the request must be advanced even without an event."""
        times = [*self._recheck_times_ms, *self._member_tracker.recheck_times_ms, *self._exposure_wait.recheck_times_ms]
        if self.record.deadline_ms is not None:
            times.append(self.record.deadline_ms)
        return min(times, default=None)

    async def find_exposures(self, now_ms: int) -> None:
        """Find the existing exposures of the request; see `MemberTracker.find`."""
        await self._member_tracker.find(now_ms, chosen=self.record.members)

    def may_concern(self, exposure_ids: Collection[int]) -> bool:
        """Return whether these newly arrived exposures, or further raws of them, may belong to this request."""
        return self._member_tracker.may_concern(exposure_ids)

    async def advance(self, now_ms: int) -> None:
        """Find the exposures, enqueue their batches, and combine the results once all have ended."""
        self._recheck_times_ms = []
        self.has_more_work = False
        await self.find_exposures(now_ms)
        self._exposure_wait.check(self._member_tracker, now_ms)
        if self._exposure_wait.has_timed_out:
            await self._handle_arrival_timeout(now_ms)
        if self.final_outcome is not None or not self._exposure_wait.may_start:
            return
        await self._start_exposures(now_ms)
        for batch in list(self.tracked_batches.values()):
            if batch.is_dedicated and batch.stage is BatchStage.PROCESS and not batch.has_ended:
                await self._processor.add_raws(batch)
            await self._read_outcome(batch, now_ms)
        if not self.has_more_work and self._is_processed:
            await self._combine_and_end(now_ms)

    async def _handle_arrival_timeout(self, now_ms: int) -> None:
        """Continue without the missing exposures, or end with an error, as the request specifies."""
        arrived_ids = self._member_tracker.membership.members
        missing = self._exposure_wait.missing_inputs.describe()
        if self.spec.on_missing is OnMissing.PROCESS and arrived_ids:
            log.info("request continues without missing exposures", request_id=self.record.request_id, missing=missing)
            self.record = self.record.model_copy(update={"closed_ms": now_ms, "members": arrived_ids})
            self._member_tracker.stop_waiting(self.record)
            await self.find_exposures(now_ms)
            self._exposure_wait.stop_waiting(self.record)
            return
        message = f"not arrived within {self.spec.arrival_s:g} s: {missing}"
        await self.end(RequestState.EXPIRED, RequestFault(code="incomplete", message=message), reason=message)

    @property
    def _is_processed(self) -> bool:
        membership = self._member_tracker.membership
        has_started_all = membership.is_complete and len(self._started_exposure_ids) >= len(membership.members)
        return has_started_all and all(batch.has_ended for batch in self._list_batches(BatchStage.PROCESS))

    # Processing

    async def _start_exposures(self, now_ms: int) -> None:
        n_started = 0
        for exposure_id in self._member_tracker.membership.members:
            if exposure_id in self._started_exposure_ids:
                continue
            if n_started >= MAX_EXPOSURES_PER_STEP:
                self.has_more_work = True
                return
            # Read the current state, because more raws may have arrived.
            exposure = self._context.finder.find_arrived(exposure_id) or self._member_tracker.exposures.get(exposure_id)
            if exposure is None:
                continue
            self._check_calib_input(exposure)
            if await self._start_exposure(exposure, now_ms):
                self._started_exposure_ids.add(exposure_id)
                n_started += 1
            else:
                self._recheck_times_ms.append(now_ms + 500)

    def _check_calib_input(self, exposure: LocatedExposure) -> None:
        combine = self.spec.combine
        if combine is None or combine.builds is None:
            return
        if exposure.image_type not in {kind.value for kind in combine.input_types}:
            type_names = " or ".join(sorted(kind.value for kind in combine.input_types))
            raise RequestFailedError(
                f"exposure {exposure.exposure_id} is a {exposure.image_type} image, not a {type_names}",
                field="select", exposure=exposure.exposure_id,
            )  # fmt: skip
        if calib_kind(combine.builds).needs_one_filter:
            filters = {
                str(StoredMetadata(member.info).physical_filter) for member in self._member_tracker.exposures.values()
            }
            if len(filters) > 1:
                raise RequestFailedError(
                    f"the {exposure.image_type}s are of several filters: {', '.join(sorted(filters))}", field="select"
                )

    async def _start_exposure(self, exposure: LocatedExposure, now_ms: int) -> bool:
        """Process one exposure in the night's regular batch or a separate one. Return False to retry shortly."""
        for pipeline, requested_detectors in self._processor.plan(exposure):
            batch = await self._processor.find_reusable_batch(exposure, pipeline, requested_detectors)
            if batch is not None:
                # If the camera has not announced which detectors it read out, the prompt batch may wait indefinitely
                # for raws that do not exist. The request therefore has its own timeout.
                batch.raws_deadline_ms = now_ms + RAWS_TIMEOUT_MS
            elif await self._processor.expects_regular_batch(exposure, pipeline, requested_detectors):
                return False
            else:
                batch = await self._processor.enqueue_dedicated(exposure, pipeline, requested_detectors, now_ms)
            self.tracked_batches[batch.key.id] = batch
        return True

    async def _read_outcome(self, batch: RequestBatch, now_ms: int) -> None:
        """Read the outcome of a batch if it may have changed."""
        if batch.has_ended:
            return
        if batch.is_summary_stale:
            batch.is_summary_stale = False  # before reading, because a new summary sets it again
            await self._read_summary(batch)
            if batch.has_ended:
                return
        if now_ms < batch.raws_deadline_ms:
            self._recheck_times_ms.append(batch.raws_deadline_ms)
        elif batch.raws_deadline_ms and batch.waits_for_raws_only:
            batch.has_ended = True

    async def _read_summary(self, batch: RequestBatch) -> None:
        if (summary := await self._context.batches.summary(batch.key)) is not None:
            batch.update(summary)

    # Combining and ending

    async def _combine_and_end(self, now_ms: int) -> None:
        """Combine the results if requested; end the request unless this needs further jobs."""
        processing_batches = self._list_batches(BatchStage.PROCESS)
        combine = self.spec.combine
        if not any(batch.n_finished for batch in processing_batches):
            raise NothingFinishedError(self._explain_no_results(processing_batches))
        if self.spec.requirements and len(self._list_ungraded()) == len(self._started_exposure_ids):
            raise BadRequestError("requirements", LIMITS_NEED_SKY)
        if combine is not None:
            summaries = [batch.summary for batch in processing_batches if batch.summary is not None]
            try:
                if combine is Combine.FOCUS_SWEEP:
                    self._combined |= await asyncio.to_thread(self._fit_focus, summaries)
                elif combine is Combine.DONUT_PAIR:
                    self._combined["donut_pair"] = compare_pair(summaries, self._context.camera)
                elif not await self._build(now_ms):
                    return
            except RapidError as error:
                if is_transient(error) or isinstance(error, RequestFailedError):
                    raise
                raise CombineFailedError(error.message) from error
        await self.end(RequestState.DONE, None)

    def _list_ungraded(self) -> list[int]:
        """Return the processed exposures to which no limit applies, because they are not of the sky."""
        summaries = [batch.summary for batch in self._list_batches(BatchStage.PROCESS) if batch.summary]
        graded = {
            one.exposure
            for one in summaries
            if may_be_on_sky(one.image_type, one.info) and one.pipeline_kind is not PipelineKind.CALIBRATION
        }
        return sorted({summary.exposure for summary in summaries} - graded)

    def _fit_focus(self, summaries: Sequence[ExposureSummary]) -> dict[str, Any]:
        """Return the fields of the answer on a focus sweep."""
        camera, results = self._context.camera, self._context.results
        focus = convert_to_focuser_unit(fit_sweep(summaries), camera.headers.focus)
        sweep, _ = choose_sweep(summaries, camera)
        members = list_sweep_summaries(results, camera, sweep, run=summaries[0].run, known=summaries)
        return {"focus": focus, "focus_surface": read_focus_surface(results, camera, members)}

    @staticmethod
    def _explain_no_results(batches: list[RequestBatch]) -> str:
        for batch in batches:
            for detector, reason in (batch.detectors_without_raw | batch.excluded | batch.unfinished_reasons).items():
                return f"no detector finished; exposure {batch.key.exposure_id}, detector {detector}: {reason}"
        return "no detector finished"

    def _list_batches(self, stage: BatchStage) -> list[RequestBatch]:
        return [batch for batch in self.tracked_batches.values() if batch.stage is stage]

    async def _build(self, now_ms: int) -> bool:
        """Build the calib and read the outcome of its verification; return whether the build has finished."""
        combine = self.spec.combine
        if combine is None or combine.builds is None:
            return True
        exposure_ids = tuple(sorted(self._member_tracker.membership.members))
        if not self._list_batches(BatchStage.BUILD):
            build = await begin_build(
                self._context, self.record, combine.builds, exposure_ids, detectors=self._detectors
            )
            self.tracked_batches[build.key.id] = build
            await self._read_outcome(build, now_ms)
        build = self._list_batches(BatchStage.BUILD)[0]
        if not build.has_ended:
            return False
        if not build.n_finished:
            raise CombineFailedError(f"no {combine.builds} was built: {self._explain_no_results([build])}")
        build_results = await asyncio.to_thread(self._read_build_results, build)
        if combine is Combine.BUILD_GAINS:
            self._combined["gains"] = extract_gains(build_results)
            return True
        missing, waived = list_missing_detectors(build, self._list_batches(BatchStage.PROCESS), self._context.camera)
        self._combined["calib"] = make_calib_answer(
            combine.builds,
            inputs=exposure_ids,
            built=build_results,
            not_built=missing,
            unusable=waived,
        )
        return True

    def _read_build_results(self, build: RequestBatch) -> list[DetectorResult]:
        key, camera = build.key, self._context.camera.name
        build_results = self._context.results.results(
            key.exposure_id, camera=camera, run=key.run, pipeline=key.pipeline
        )
        for result in build_results:
            if calib_id := result.metrics.get("calib_id"):  # it may have been rejected or withdrawn since
                result.metrics["calib_state"] = self._context.results.calib(camera, str(calib_id)).state.value
        return [result for result in build_results if result.detector in build.requested_detectors]

    async def end(self, state: RequestState, fault: RequestFault | None, *, reason: str = "") -> None:
        """End the request. Its own jobs that have not started are removed from the queue, and running jobs finish."""
        for batch in self.tracked_batches.values():
            if batch.is_dedicated and not batch.has_ended:
                reasons = dict.fromkeys(batch.requested_detectors, (reason or f"request {state.value}")[:300])
                await self._context.job_queue.settle(batch.key, DetectorState.EXCLUDED, reasons)
        if fault is not None and state is not RequestState.DONE:
            for batch in self.tracked_batches.values():
                if not batch.has_ended:
                    batch.is_summary_stale = True
                    await self._read_summary(batch)
        summaries = [batch.summary for batch in self._list_batches(BatchStage.PROCESS) if batch.summary]
        with contextlib.suppress(*([] if state is RequestState.DONE else [RapidError])):  # It may end for that error.
            self._grades = await self._grade(summaries)
            self._detector_values = await asyncio.to_thread(
                read_detector_values,
                self._list_batches(BatchStage.PROCESS),
                self._context.results,
                self.spec.detector_metrics,
            )
            self._outdated_notes = await asyncio.to_thread((await self._find_outdated()).make_notes, summaries)
        self.final_outcome = (state, fault)

    def as_record(self, now_ms: int) -> RequestRecord:
        """Return the current record; the caller sets the version."""
        batches = list(self.tracked_batches.values())
        processing_batches = self._list_batches(BatchStage.PROCESS)
        exposures_done = {batch.key.exposure_id for batch in processing_batches} - {
            batch.key.exposure_id for batch in processing_batches if not batch.has_ended
        }
        progress = Progress(
            done=sum(len(batch.done_detectors & batch.detectors_to_process) for batch in batches),
            of=sum(len(batch.detectors_to_process) for batch in batches),
            exposures_done=len(exposures_done),
            exposures_of=self._member_tracker.membership.n_wanted,
            lacks="" if self.final_outcome else self._exposure_wait.missing_inputs.describe(),
        )
        membership, n_ended = self._member_tracker.membership, sum(batch.has_ended for batch in batches)
        state = decide_state(is_complete=membership.is_complete, n_targets=len(batches), n_ended=n_ended)
        return self._make_record(
            now_ms, state, has_started=bool(batches), progress=progress, members=membership.members
        )

    def _make_answer(self, state: RequestState) -> RequestAnswer:  # noqa: ARG002 - the batches tell what is missing
        membership = self._member_tracker.membership
        answers, notes = make_exposure_answers(
            self._list_batches(BatchStage.PROCESS),
            self._context.camera,
            grades=self._grades,
            detector_values=self._detector_values,
        )
        if self.spec.requirements and (ungraded := self._list_ungraded()):
            notes += (f"the requirements were not applied to {join_first(ungraded, limit=10)}: they {LIMITS_NEED_SKY}",)
        return RequestAnswer(
            is_complete=bool(answers)
            and membership.is_complete
            and self._exposure_wait.missing_inputs.is_empty
            and all(answer.is_complete for answer in answers),
            exposures=answers,
            missing=membership.missing[:1000],
            lacking=None if self._exposure_wait.missing_inputs.is_empty else self._exposure_wait.missing_inputs,
            notes=(*notes, *self._outdated_notes),
            **self._combined,
        )
