"""Run a campaign: reprocess whole nights at low priority, to catch up after an outage or to apply a new pipeline.

The results are stored under a separate run name. Only a few exposures are in the job queue at a time, newest first.
Results that the run has already stored are not recomputed. Another head, or a user who resumes the campaign, can
therefore recreate it from its request at any time.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial

import structlog

from rapid.base.text.name_lists import join_first
from rapid.base.text.plurals import pluralize
from rapid.coordination.campaign.plan import CampaignExposure, choose_exposures, read_metadata
from rapid.coordination.inputs.outdated import OutdatedResults, describe_exposures
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.campaigns import MAX_REPORTED, CampaignAnswer
from rapid.coordination.requests.models import Progress, RequestFault, RequestPriority, RequestRecord, RequestState
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.errors import BadRequestError
from rapid.head.requests.batches import RequestBatch
from rapid.head.requests.known_exposures import LocatedExposure
from rapid.head.requests.process_exposures import ExposureProcessor
from rapid.head.requests.request_context import RequestContext
from rapid.head.requests.request_handler import NothingFinishedError, RequestHandler
from rapid.job_queue.models import BatchKey
from rapid.job_queue.redo import RedoSkipped
from rapid.stores.results.due_jobs import DueJobStore, DueReason, make_mark
from rapid.stores.results.models import DetectorState, ExposureSummary

log = structlog.get_logger()

MAX_BATCHES_IN_FLIGHT = 20
"""Maximum number of batches in the job queue. Their 3800 LSSTCam jobs keep all workers busy and are quick to cancel."""

MAX_EXPOSURES_PER_STEP = 20
"""Number of exposures checked per call of `advance`, so that a campaign does not delay other requests."""


@dataclass
class _InFlightBatch:
    """A batch of the campaign that is in the job queue.

    Attributes
    ----------
    enqueue
        `ExposureProcessor.enqueue_dedicated`, with the batch's exposure, pipeline and detectors.
    previous_summary_version
        Version of the batch's summary before it was requeued. Only a later version has the new outcome.
    is_retried
        Whether jobs without a result were queued a second time.
    """

    request_batch: RequestBatch
    exposure: LocatedExposure
    enqueue: Callable[..., Awaitable[RequestBatch]]
    previous_summary_version: int = 0
    is_retried: bool = False


@dataclass
class _Tally:
    """Counts and failures of the exposures that have ended. ``n_already_done`` counts batches that needed no work."""

    n_already_done: int = 0
    n_results: int = 0
    n_failed: int = 0
    failure_reasons: dict[str, str] = field(default_factory=dict)
    failed_exposures: set[int] = field(default_factory=set)
    outdated_exposures: dict[str, set[int]] = field(default_factory=dict)

    def add_failure(self, exposure_id: int, pipeline: str, reason: str, n_detectors: int) -> None:
        """Count detectors of an exposure without a result."""
        self.n_failed += n_detectors
        self.failed_exposures.add(exposure_id)
        if len(self.failure_reasons) < MAX_REPORTED:
            self.failure_reasons[f"{exposure_id} {pipeline}".strip()] = reason[:500]


class CampaignRequestHandler(RequestHandler):
    """The handler of one campaign.

    Parameters
    ----------
    record
        The request as accepted, or as another head left it.
    detectors
        Requested detectors; None for all with raws.
    """

    def __init__(self, record: RequestRecord, detectors: frozenset[int] | None, context: RequestContext) -> None:
        super().__init__(record, context)
        if self.spec.select.campaign is None:
            raise BadRequestError("select.campaign", "names no nights")
        self._selection = self.spec.select.campaign
        self._detectors = detectors
        # A campaign always runs as backlog, because it must never delay the current night.
        backlog_spec = self.spec.model_copy(update={"priority": RequestPriority.BACKLOG})
        self._backlog_record = record.model_copy(update={"spec": backlog_spec})
        self._pending_exposures: list[CampaignExposure] | None = None
        self._n_exposures = 0
        self._nights: tuple[int, ...] = ()
        self._in_flight: dict[str, _InFlightBatch] = {}
        self.tracked_batches: dict[str, RequestBatch] = {}
        self._n_total_jobs = 0
        self._tally = _Tally()
        self._outdated: OutdatedResults | None = None

    async def find_exposures(self, now_ms: int) -> None:  # noqa: ARG002 - only exposures that existed when it was accepted
        """Choose the exposures.

        Raises
        ------
        BadRequestError
            Raised, naming the field, for a night without data or an empty selection.
        """
        if self._pending_exposures is not None:
            return
        context, select = self._context, self._selection
        archive = RequestArchive(context.results.engine)
        accepted = await asyncio.to_thread(archive.get, context.camera.name, self.record.request_id)
        members = set(accepted.members if accepted else ())
        chosen = await asyncio.to_thread(
            choose_exposures,
            select,
            results=context.results,
            camera=context.camera.name,
            listing=context.listing,
            list_reasons=(await self._find_outdated()).list_reasons if select.outdated and not members else None,
        )
        if members:  # The nights may have grown since.
            chosen = [candidate for candidate in chosen if candidate.exposure_id in members]

        self.fixed_members = tuple(candidate.exposure_id for candidate in chosen)
        self._n_exposures = len(chosen)
        self._nights = tuple(sorted({candidate.day_obs for candidate in chosen}))
        self._pending_exposures = chosen[::-1]  # reversed, because exposures are popped from the end

    async def advance(self, now_ms: int) -> None:
        """Process finished batches and start the next exposures."""
        self.has_more_work = False
        await self.find_exposures(now_ms)
        for batch in list(self._in_flight.values()):
            if batch.request_batch.is_summary_stale:
                await self._read_outcome(batch, now_ms)
        await self._start_next_exposures(now_ms)
        if not self._pending_exposures and not self._in_flight:
            if not self._tally.n_results:
                first_failure = next(iter(self._tally.failure_reasons.items()), ("", "nothing is left to do"))
                raise NothingFinishedError(f"no detector has a result; {first_failure[0]}: {first_failure[1]}")
            await self.end(RequestState.DONE, None)

    async def _start_next_exposures(self, now_ms: int) -> None:
        n_started = 0
        while self._pending_exposures and len(self._in_flight) < MAX_BATCHES_IN_FLIGHT:
            if n_started >= MAX_EXPOSURES_PER_STEP:
                self.has_more_work = True
                return
            await self._start_exposure(self._pending_exposures[-1], now_ms)
            self._pending_exposures.pop()
            n_started += 1

    async def _start_exposure(self, candidate: CampaignExposure, now_ms: int) -> None:
        """Enqueue the missing detectors of one exposure."""
        exposure = await self._find_exposure(candidate)
        detectors_without_raws = candidate.detectors_without_raw
        if self._detectors is not None:
            detectors_without_raws &= self._detectors
        # With ``holes``, the campaign only fills in missing results.
        if detectors_without_raws and not self._selection.holes:
            names = join_first(map(self._detector_name, sorted(detectors_without_raws)), limit=6)
            self._tally.add_failure(candidate.exposure_id, "", f"raws are gone: {names}", len(detectors_without_raws))
        if exposure is None:
            if not candidate.detectors_without_raw:
                self._tally.add_failure(candidate.exposure_id, "", "it has no readable raw", 1)
            return
        requested_detectors = self._select_detectors(candidate, exposure)
        if not requested_detectors:
            if not self._selection.holes and not candidate.detectors_without_raw:
                self._tally.add_failure(candidate.exposure_id, "", "the selected detectors have no raw files", 1)
            return
        is_whole = self._detectors is None and not self._selection.holes
        if is_whole and requested_detectors & self._context.camera.science_ids:
            # A CCD whose raw has never arrived stays missing, and an excluded one stays excluded.
            requested_detectors |= (
                candidate.recorded_detectors & self._context.camera.science_ids
            ) - detectors_without_raws
        processor = ExposureProcessor(self._backlog_record, requested_detectors, self._context, is_whole=is_whole)
        plans = await asyncio.to_thread(processor.plan, exposure)
        for pipeline, detectors in plans:
            enqueue = partial(processor.enqueue_dedicated, exposure, pipeline, detectors)
            await self._track(_InFlightBatch(await enqueue(now_ms), exposure, enqueue), now_ms)

    def _select_detectors(self, candidate: CampaignExposure, exposure: LocatedExposure) -> frozenset[int]:
        available = frozenset({*exposure.raws, *exposure.guiders})
        if self.spec.pipeline and reads_guider_files(self.spec.pipeline):
            available = frozenset(exposure.guiders)
        elif self.spec.pipeline is not None and self._detectors is None:
            available &= self._context.camera.science_ids
        if self._detectors is not None:
            available &= self._detectors
        return available - candidate.finished_detectors if self._selection.holes else available

    async def _find_exposure(self, candidate: CampaignExposure) -> LocatedExposure | None:
        """Locate an exposure's raws: among this head's arrivals, or else in the listing of the raw directory or bucket."""
        arrived_exposure = self._context.finder.find_arrived(candidate.exposure_id)
        listing = self._context.listing
        if arrived_exposure is not None and listing is None:
            return arrived_exposure
        if arrived_exposure is not None and not candidate.image_type:  # It has no summary yet.
            candidate.image_type = arrived_exposure.image_type
            candidate.info = dict(arrived_exposure.info)

        # The head drops the headers of old raws, so one may have to be read again.
        header = dict(arrived_exposure.header) if arrived_exposure is not None and arrived_exposure.header else None
        if listing is not None and header is None:
            metadata = await asyncio.to_thread(read_metadata, candidate, listing)
            header = dict(metadata) if metadata is not None else None
        if not candidate.image_type or not (candidate.raws.raws or candidate.raws.guiders):
            return None
        return LocatedExposure(
            candidate.exposure_id,
            candidate.image_type,
            info=candidate.info,
            header=header,
            raws=candidate.raws.raws,
            guiders=candidate.raws.guiders,
        )

    async def _track(self, batch: _InFlightBatch, now_ms: int) -> None:
        request_batch = batch.request_batch
        self._n_total_jobs += len(request_batch.detectors_to_process)
        if request_batch.has_ended and not (
            request_batch.summary is not None and await self._retry_missing(batch, now_ms)
        ):
            if request_batch.summary is not None:
                self._tally.n_already_done += 1
                await self._take_over(request_batch.key, request_batch.summary)
            self._add_to_tally(batch)
            return
        self._in_flight[request_batch.key.id], self.tracked_batches[request_batch.key.id] = batch, batch.request_batch
        # An event of the batch may have been sent before it was tracked, so its summary is read once more.
        batch.request_batch.is_summary_stale = self.has_more_work = True

    async def _take_over(self, key: BatchKey, summary: ExposureSummary) -> None:
        """Note whether a batch of an earlier start is outdated, and have any afterburner of it that was called off run."""
        self._outdated = self._outdated or await self._find_outdated()
        for reason in await asyncio.to_thread(self._outdated.list_reasons, summary):
            self._tally.outdated_exposures.setdefault(reason, set()).add(key.exposure_id)
        mark = make_mark(summary.camera, DueReason.INPUTS, run=key.run, exposure=key.exposure_id, pipeline=key.pipeline)
        await asyncio.to_thread(DueJobStore(self._context.results.engine).replace, (), [mark])

    async def _select_retries(self, request_batch: RequestBatch, exposure: LocatedExposure) -> dict[int, str]:
        """Return the raws of detectors without a result, because they failed or an earlier campaign was cancelled."""
        if request_batch.summary is None:
            return {}
        excluded = (await self._context.batches.excluded_at(StoredMetadata(exposure.info).begin)).among(
            request_batch.requested_detectors
        )
        statuses = request_batch.summary.detectors
        raws = {**exposure.guiders, **exposure.raws}
        return {
            detector: raws[detector]
            for detector in request_batch.requested_detectors & raws.keys() - excluded.keys()
            if detector not in statuses or statuses[detector].state is not DetectorState.FINISHED
        }

    async def _retry_missing(self, batch: _InFlightBatch, now_ms: int) -> bool:
        """In a resumed campaign, queue detectors without a result again; return whether to wait for any."""
        if not self._selection.resume or batch.is_retried:
            return False
        raws = await self._select_retries(batch.request_batch, batch.exposure)
        if not raws:
            return False
        key, summary = batch.request_batch.key, batch.request_batch.summary
        queued = await self._context.batches.redo(key, raws)
        if queued is RedoSkipped.SUMMARY_IN_PROGRESS:
            # A summary is being made, and its event repeats this check. It may be the summary that was just read.
            batch.request_batch.has_ended = False
            return True
        batch.previous_summary_version = summary.version if summary is not None else 0
        batch.is_retried = True
        if not queued:
            return False
        await self._context.batches.forget_failures(key, raws)
        if queued is RedoSkipped.BATCH_NOT_FOUND:
            batch.request_batch = await batch.enqueue(now_ms, even_if_ended=True)
            self.tracked_batches[key.id] = batch.request_batch
        batch.request_batch.has_ended, batch.request_batch.is_summary_stale = False, True
        batch.request_batch.done_detectors -= raws.keys()
        return True

    async def _read_outcome(self, batch: _InFlightBatch, now_ms: int) -> None:
        """Read the outcome of a batch."""
        request_batch = batch.request_batch
        request_batch.is_summary_stale = False  # before reading, because a new event sets it again
        summary = await self._context.batches.summary(request_batch.key)
        if summary is None or summary.version <= batch.previous_summary_version:
            return
        request_batch.update(summary)
        if request_batch.has_ended and not await self._retry_missing(batch, now_ms):
            del self._in_flight[request_batch.key.id], self.tracked_batches[request_batch.key.id]
            self._add_to_tally(batch)

    def _add_to_tally(self, batch: _InFlightBatch) -> None:
        """Add the outcome of a batch to the tally."""
        request_batch = batch.request_batch
        self._tally.n_results += request_batch.n_finished
        missing = {**request_batch.detectors_without_raw, **request_batch.unfinished_reasons}
        if missing:
            first_detector = min(missing)
            names = ", ".join(self._detector_name(detector) for detector in sorted(missing)[:4]) + (
                " ..." if len(missing) > 4 else ""
            )
            n_expected = len(request_batch.detectors_to_process) + len(request_batch.detectors_without_raw)
            reason = f"{len(missing)} of {pluralize(n_expected, 'detector')} ({names}): {missing[first_detector]}"
            self._tally.add_failure(request_batch.key.exposure_id, request_batch.key.pipeline, reason, len(missing))

    def _detector_name(self, detector: int) -> str:
        definition = self._context.camera.by_id.get(detector)
        return definition.name if definition is not None else str(detector)

    async def end(self, state: RequestState, fault: RequestFault | None, *, reason: str = "") -> None:
        """End the campaign. Jobs that have not started are removed from the queue, and running jobs finish."""
        reason = (reason or f"campaign {state.value}")[:300]
        for batch in self.tracked_batches.values():
            reasons = dict.fromkeys(batch.requested_detectors, reason)
            await self._context.job_queue.settle(batch.key, DetectorState.EXCLUDED, reasons)
            if unprocessed := batch.detectors_to_process - batch.done_detectors:
                self._tally.add_failure(batch.key.exposure_id, batch.key.pipeline, reason, len(unprocessed))
            self._tally.n_results += len(batch.detectors_to_process) - len(unprocessed)
        for candidate in self._pending_exposures or ():
            self._tally.n_failed += self._count_detectors(candidate)
        self.final_outcome = (state, fault)

    def _count_detectors(self, candidate: CampaignExposure) -> int:
        """Return the number of detectors that the campaign would process for an exposure that it has not started."""
        exposure = LocatedExposure(
            candidate.exposure_id, candidate.image_type, raws=candidate.raws.raws, guiders=candidate.raws.guiders
        )
        return len(self._select_detectors(candidate, exposure))

    def as_record(self, now_ms: int) -> RequestRecord:
        """Return the current record; the caller sets the version."""
        n_open_jobs = sum(
            len(batch.detectors_to_process - batch.done_detectors) for batch in self.tracked_batches.values()
        )
        has_started = self._pending_exposures is not None and len(self._pending_exposures) < self._n_exposures
        progress = Progress(
            done=self._n_total_jobs - n_open_jobs,
            of=self._n_total_jobs,
            exposures_done=self._n_ended,
            exposures_of=self._n_exposures or None,
        )
        state = RequestState.RUNNING if has_started else RequestState.ACCEPTED
        return self._make_record(now_ms, state, has_started=has_started, progress=progress, members=())

    @property
    def _n_ended(self) -> int:
        return self._n_exposures - len(self._pending_exposures or ()) - len(self._open_exposure_ids)

    @property
    def _open_exposure_ids(self) -> set[int]:
        return {batch.key.exposure_id for batch in self.tracked_batches.values()}

    def _make_answer(self, state: RequestState) -> RequestAnswer:
        tally = self._tally
        answer = CampaignAnswer(
            run=self.record.run,
            nights=self._nights,
            n_exposures=self._n_exposures,
            n_done=max(self._n_ended - len(tally.failed_exposures - self._open_exposure_ids), 0),
            n_before=tally.n_already_done,
            n_results=tally.n_results,
            n_failed=tally.n_failed,
            not_done=dict(tally.failure_reasons),
        )
        notes = tuple(describe_exposures(exposures, reason) for reason, exposures in tally.outdated_exposures.items())
        is_complete = state is RequestState.DONE and not tally.failed_exposures
        return RequestAnswer(is_complete=is_complete, campaign=answer, notes=notes)
