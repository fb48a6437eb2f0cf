"""Add each arriving raw to its exposure, and enqueue the exposures' jobs, newest exposure first.

`decide`, `batch_plans` and `exposure_to_post` decide, and `exposures` holds the state. An unusable raw, message or exposure
is quarantined with the reason, and all others continue. While a store is unavailable, exposures wait. The work ends only
when another head has become the leader (`RefusedError`).
"""

import asyncio
import time
from datetime import timedelta
from typing import Any

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.progress import Stage, StageProgress
from rapid.base.runtime.tasks import cancel
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.expected_detectors import awaited_detectors
from rapid.definitions.exposure.ids import chronological_key
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import split_stand_in_uri
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import load_pipeline, reads_guider_files
from rapid.errors import BadRecordError, RapidError, RawError, RefusedError, StoreError, WrongCameraError
from rapid.head.admission import RawAdmission
from rapid.head.arrival_queue import MAX_WAITING_RAWS, ArrivalQueue, HeadSource
from rapid.head.batch_plans import BatchPlan, plan_batches
from rapid.head.batch_tracker import BatchTracker, StoredBatch
from rapid.head.camera_clock import CameraClock, get_modification_time
from rapid.head.chooser import ProcessingChooser
from rapid.head.corrections import Corrections
from rapid.head.decide import ProcessingChoice
from rapid.head.exposure_to_post import ExposureToPost
from rapid.head.exposures import ArrivingExposure, RecentExposures
from rapid.head.metrics import HeadMetrics
from rapid.head.quarantine import Quarantine
from rapid.head.raw_index import RawIndex
from rapid.head.raw_update import RawUpdate
from rapid.head.recorded_files import RecordedFiles
from rapid.head.requests.open_requests import OpenRequests
from rapid.head.retake_notes import RetakeNotes
from rapid.job_queue.models import WITHDRAWN_KEY, BatchKey, BatchSpec, EventKind, PostReceipt
from rapid.job_queue.redo import remove_outdated_batch
from rapid.outside.arrival.messages import format_uri, make_quarantine
from rapid.outside.arrival.models import (
    Arrival,
    ExpectedSensors,
    HeaderCorrected,
    RawArrived,
    RawHeader,
    RawQuarantined,
)
from rapid.outside.arrival.source import get_raw_header

log = structlog.get_logger()

MAX_BACKOFF_S = 1.0
"""Maximum backoff while a store is unavailable [s]. It is short because the newest exposure is waiting."""


class FanOut:
    """Enqueues the jobs of arriving exposures, one for each detector and pipeline, while this head is the leader.

    Parameters
    ----------
    exposures
        In-memory cache of the recently arrived exposures.
    chooser
        Chooses detectors and pipelines for an exposure.
    camera_clock
        Decides whether an exposure is live or old.
    requests
        The open requests. They are notified of every enqueued exposure, and may require all of its detectors.
    enqueued_raws
        Record of enqueued raws, including those of other heads.
    """

    def __init__(
        self,
        batches: BatchTracker,
        raw_source: HeadSource,
        registry: PipelineRegistry,
        *,
        exposures: RecentExposures,
        chooser: ProcessingChooser,
        camera_clock: CameraClock,
        requests: OpenRequests,
        enqueued_raws: RawIndex,
        batch_wait_s: float,
        metrics: HeadMetrics,
    ) -> None:
        self._camera = batches.camera
        self._job_queue = batches.job_queue
        self._results = batches.results
        self._raw_source = raw_source
        self._registry = registry
        self._exposures = exposures
        self._chooser = chooser
        self._camera_clock = camera_clock
        self._requests = requests
        self._retake_notes = RetakeNotes(batches)
        self._enqueued_raws = enqueued_raws
        files = RecordedFiles(raw_source)
        self._admission = RawAdmission(enqueued_raws, files, exposures)
        self._corrections = Corrections(batches, files, exposures, enqueued_raws)
        self._batches = batches
        self._batch_wait_s = batch_wait_s
        self._metrics = metrics
        self._quarantine = Quarantine(batches.camera, batches.job_queue, batches.results, exposures, metrics)
        self._raws_to_quarantine: dict[str, RawQuarantined] = {}
        """Raws to quarantine once no exposure waits to be enqueued, by URI."""
        self._waiting_exposures: dict[int, list[float]] = {}
        """Arrival times of the raws of each exposure that waits to be enqueued, by exposure id [s, monotonic clock]."""

    async def run(self, arrivals: ArrivalQueue) -> None:
        """Enqueue arrivals until cancelled."""
        await self._quarantine.load()
        watcher = asyncio.create_task(self._corrections.watch_originals(arrivals))
        try:
            await self._enqueue_arrivals(arrivals)
        finally:
            await cancel(watcher)

    async def _enqueue_arrivals(self, arrivals: ArrivalQueue) -> None:
        outage = Outage("exposures cannot be enqueued", longest_s=MAX_BACKOFF_S)
        progress = StageProgress(Stage.ENQUEUING)
        while True:
            if not self._waiting_exposures and not self._raws_to_quarantine:
                for arrival in await arrivals.read_burst(self._batch_wait_s):
                    await self._add_arrival(arrival)
            while not arrivals.pending.empty() and self._n_waiting_raws < MAX_WAITING_RAWS:
                await self._add_arrival(arrivals.pending.get_nowait())
            async with outage:
                with progress.attempt():
                    await self._enqueue_next()

    async def _enqueue_next(self) -> None:
        """Enqueue the newest waiting exposure, or else quarantine a raw. After an error, the item stays queued."""
        if self._waiting_exposures:
            # Choose the newest each time, so that new exposures do not wait for older ones.
            exposure_id = max(self._waiting_exposures, key=chronological_key)
            await self._enqueue_or_quarantine(self._exposures.get(exposure_id))
            arrival_times_s = self._waiting_exposures.pop(exposure_id)
            self._exposures.free_memory(self._waiting_exposures)
            now_s = time.monotonic()
            for arrived_s in arrival_times_s:
                self._metrics.dispatch_seconds.observe(now_s - arrived_s)
        elif self._raws_to_quarantine:
            uri = next(iter(self._raws_to_quarantine))
            await self._quarantine.add(self._raws_to_quarantine[uri])
            del self._raws_to_quarantine[uri]

    @property
    def _n_waiting_raws(self) -> int:
        return sum(map(len, self._waiting_exposures.values())) + len(self._raws_to_quarantine)

    async def _add_arrival(self, arrival: Arrival) -> None:
        """Add an arrival to its exposure and mark the exposure for enqueueing."""
        if isinstance(arrival, RawQuarantined):
            self._raws_to_quarantine[arrival.uri] = arrival
        elif isinstance(arrival, ExpectedSensors):
            exposure = self._exposures.get(arrival.exposure_id)
            exposure.read_out_names, exposure.sensor_list_uri = arrival.detector_names, arrival.uri
            if exposure.raws:
                self._waiting_exposures.setdefault(exposure.exposure_id, [])
        elif isinstance(arrival, HeaderCorrected):
            self._exposures.get(arrival.exposure_id).unadmitted.append((arrival.header, None))
            self._waiting_exposures.setdefault(arrival.exposure_id, [])
        else:
            raw = await self._read_header_or_quarantine(arrival)
            if raw is not None:
                self._exposures.get(raw.info.exposure_id).unadmitted.append((raw, arrival.content))
                self._waiting_exposures.setdefault(raw.info.exposure_id, []).append(arrival.arrived_monotonic_s)

    async def _read_header_or_quarantine(self, arrival: RawArrived) -> RawHeader | None:
        """Return the header of a raw; None if the raw is quarantined."""
        try:
            raw = arrival.header
            if raw is None:
                raw = await asyncio.to_thread(get_raw_header, arrival, self._raw_source)
            if raw.info.detector not in self._camera.by_id:
                raise WrongCameraError(f"{self._camera.name} has no detector {raw.info.detector_name}")
        except RawError as error:
            await self._quarantine.add(_make_quarantine_record(arrival, error))
            return None
        uri = format_uri(arrival.uri)
        # A file that could not be read was quarantined before any number was assigned to it.
        for quarantined_uri in dict.fromkeys((uri, split_stand_in_uri(uri)[0])):
            is_quarantined = quarantined_uri in self._quarantine.errors_by_uri
            if is_quarantined and not await self._quarantine.release(quarantined_uri, raw):
                return None
        self._metrics.arrivals.inc()
        self._raws_to_quarantine.pop(uri, None)
        return raw

    async def _enqueue_or_quarantine(self, exposure: ArrivingExposure) -> None:
        """Enqueue an exposure. If that fails, quarantine its raws, so that the other exposures can continue."""
        try:
            await self._enqueue(exposure)
            return
        except RefusedError:
            raise  # another head is the leader: stop and stand by
        except RapidError as error:
            if isinstance(error, StoreError) and not isinstance(error, BadRecordError):
                raise  # a store is unavailable
            raw_error = RawError(f"its exposure cannot be enqueued: {error.message}", cause=error.code)
        except Exception as error:
            log.exception("exposure cannot be enqueued", exposure_id=exposure.exposure_id)
            raw_error = RawError(f"its exposure cannot be enqueued: {type(error).__name__}: {error}")
        for raw in (*exposure.raws.values(), *(raw for raw, _ in exposure.unadmitted)):
            await self._quarantine.add(make_quarantine(raw.uri, raw_error, None))
        exposure.unadmitted.clear()

    async def _enqueue(self, exposure: ArrivingExposure) -> None:
        """Record the raws of an exposure, and then enqueue its batches or add to existing ones."""
        record = await self._enqueued_raws.read(exposure)
        while exposure.unadmitted:
            if quarantined := await self._admission.admit_next(exposure, record):
                self._raws_to_quarantine[quarantined.uri] = quarantined
        update = exposure.compare_with(record)
        info = exposure.info
        if info is None or not exposure.raws:
            return

        await self._recover_history(exposure, info)
        choice = await self._get_choice(exposure, info, has_changed_raws=bool(update.relations))
        plans = self._plan_batches(exposure, info, choice)
        await self._record(exposure, info, update, {plan.pipeline for plan in plans})

        to_post = ExposureToPost(exposure, info, choice, self._describe(exposure, info), update.record.changes)
        for plan in plans:
            of_pipeline = (one.expected for one in plans if one.pipeline == plan.pipeline)
            await self._post(to_post, plan, frozenset[int]().union(*of_pipeline))
        exposure.is_enqueued = True
        exposure.enqueued_info = info
        await self._corrections.withdraw_former_ids(exposure, update.record, busy=self._waiting_exposures)
        exposure.unrecorded_versions.clear()

        await self._retake_notes.add(info, exposure.retaken_detectors)
        if exposure.quarantine_reasons:
            await self._quarantine.report_to_job_queue(exposure)
        self._requests.notify_exposure_enqueued(exposure.exposure_id)

    async def _record(
        self, exposure: ArrivingExposure, info: ExposureInfo, update: RawUpdate, planned: set[str]
    ) -> None:
        """Store the record of an exposure's raws, and withdraw the work on an earlier take or for a wrong image type."""
        if exposure.has_other_type(info):
            update.revise(raw_key for raw_key in exposure.raws if not raw_key[1])
        keys = (BatchKey(exposure_id=exposure.exposure_id, pipeline=name) for name in update.record.pipelines - planned)
        retired = [key for key in keys if await self._is_of_wrong_type(key, exposure, info)]
        update.choose_pipelines(planned, retired={key.pipeline for key in retired})

        for key in retired:
            await self._job_queue.execute(remove_outdated_batch, key)
            exposure.expected_by_pipeline.pop(key.pipeline, None)
        await self._enqueued_raws.write(exposure, update)
        for key in retired:
            await self._job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data={WITHDRAWN_KEY: True})

    async def _is_of_wrong_type(self, key: BatchKey, exposure: ArrivingExposure, info: ExposureInfo) -> bool:
        """Return whether a batch that is no longer planned has another image type, and all its raws were read again."""
        if reads_guider_files(key.pipeline):
            return False
        state = await self._job_queue.state(key)
        if state is not None and state.image_type == info.image_type:
            return False

        stored = await self._batches.load_stored(key)
        has_same_type = stored.summary is not None and stored.summary.image_type == info.image_type
        return not has_same_type and all((detector, False) in exposure.raws for detector in stored.results)

    def _plan_batches(
        self, exposure: ArrivingExposure, info: ExposureInfo, choice: ProcessingChoice
    ) -> list[BatchPlan]:
        return plan_batches(
            exposure.list_raws_as(info.image_type),
            camera=self._camera,
            registry=self._registry,
            expected=awaited_detectors(self._camera, read_out_names=exposure.read_out_names),
            backlog_reasons=choice.backlog_reasons,
            excluded=choice.excluded,
            pipelines=choice.pipelines,
        )

    def _describe(self, exposure: ArrivingExposure, info: ExposureInfo) -> dict[str, Any]:
        """Return the metadata for an exposure's summaries."""
        return {
            **info.to_stored(),
            "file_name": exposure.name_files(self._camera),
            "posted_after_s": round(time.monotonic() - exposure.first_arrival_s, 3),
            **(exposure.stamp.to_info() if exposure.stamp else {}),
            **exposure.exclusions.metadata,
        }

    async def _post(self, to_post: ExposureToPost, plan: BatchPlan, expected: frozenset[int]) -> None:
        """Enqueue one batch, or add to it, unless an earlier head has finished it.

        ``expected`` has all its detectors. Science detectors and other sensors have separate plans, but can share a batch.
        """
        exposure, key = to_post.exposure, to_post.make_key(plan)
        stored, revision = StoredBatch({}, None), to_post.changes.revision
        if revision or exposure.list_finished_before(plan.pipeline):
            stored = await self._batches.load_stored(key)
        if to_post.is_done(plan, stored):
            return

        min_version = 0
        if revision:
            n_kept = len(to_post.select_current(stored))
            min_version = await self._job_queue.execute(remove_outdated_batch, key, revision=revision, n_kept=n_kept)
        pipeline = load_pipeline(plan.pipeline, self._registry)
        spec = to_post.make_spec(plan, pipeline, stored, min_version=min_version)
        _log_post(spec, await self._batches.enqueue(spec))

        exposure.expected_by_pipeline[plan.pipeline] = expected
        if exposure.read_out_names is not None:
            await self._job_queue.expect(key, expected)

    async def _recover_history(self, exposure: ArrivingExposure, info: ExposureInfo) -> None:
        """Look up which results an exposure already has, and its stamp. A guider's header has no time for one."""
        if exposure.finished_by_pipeline is None or await self._has_expired_batch(exposure):
            exposure.finished_by_pipeline = await asyncio.to_thread(
                self._results.finished_detectors, self._camera.name, exposure.exposure_id, run=PROMPT
            )
        if exposure.stamp is None and not info.is_anonymous_guider:
            exposure.stamp = await self._find_stamp(exposure, info)

    async def _has_expired_batch(self, exposure: ArrivingExposure) -> bool:
        """Return whether the job queue has forgotten results that were made since the exposure's first arrival."""
        for pipeline in exposure.expected_by_pipeline:
            key = BatchKey(run=PROMPT, exposure_id=exposure.exposure_id, pipeline=pipeline)
            if not await self._job_queue.has_batch(key):
                return True
        return False

    async def _find_stamp(self, exposure: ArrivingExposure, info: ExposureInfo) -> ArrivalStamp:
        """Return the stamp that an earlier head has given to an exposure, or else a new one."""
        for pipeline in exposure.finished_by_pipeline or ():
            summary = await self._batches.summary(
                BatchKey(run=PROMPT, exposure_id=exposure.exposure_id, pipeline=pipeline)
            )
            if summary is not None and (stamp := ArrivalStamp.from_info(summary.info)):
                return stamp
        version = next(iter(exposure.unrecorded_versions.values()), None)
        return self._camera_clock.stamp(
            info,
            modified_at=get_modification_time(version),
            size_bytes=version.size_bytes if version else 0,
            now=utc_now() - timedelta(seconds=time.monotonic() - exposure.first_arrival_s),
        )

    async def _get_choice(
        self, exposure: ArrivingExposure, info: ExposureInfo, *, has_changed_raws: bool
    ) -> ProcessingChoice:
        """Return the detectors and pipelines for an exposure. They are chosen once for each image type that it has.

        Its batches begin again when raws have changed, possibly hours later, and then get the present exclusions.
        """
        had_only_guiders = exposure.enqueued_info is not None and exposure.enqueued_info.is_anonymous_guider
        has_new_type = (had_only_guiders and not info.is_anonymous_guider) or exposure.has_other_type(info)
        if exposure.choice is None or has_new_type:
            header = exposure.main_raw.header if exposure.main_raw else {}
            exclusions = exposure.exclusions = await self._batches.excluded_at(info.begin)
            exposure.choice = await self._chooser.choose(
                info,
                header,
                age_s=time.monotonic() - exposure.first_arrival_s,
                excluded=exclusions.detectors,
                expected=awaited_detectors(self._camera, read_out_names=exposure.read_out_names),
                is_requested=self._requests.requires_all_detectors(info),
            )
        elif has_changed_raws:
            exposure.exclusions = await self._batches.excluded_at(info.begin)
            exposure.choice = exposure.choice.with_exclusions(exposure.exclusions.detectors)
        return exposure.choice


def _make_quarantine_record(arrival: RawArrived, error: RawError) -> RawQuarantined:
    record = make_quarantine(arrival.uri, error, arrival.size_bytes)
    return record.model_copy(update={"exposure_id": arrival.exposure_id})


def _log_post(spec: BatchSpec, receipt: PostReceipt) -> None:
    if receipt.queued or receipt.created:
        log.info(
            "exposure posted",
            exposure_id=spec.key.exposure_id,
            pipeline=spec.key.pipeline,
            image_type=spec.image_type,
            n_queued=receipt.queued,
            n_expected=len(spec.expected),
            created=receipt.created,
        )
