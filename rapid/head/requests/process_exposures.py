"""Process the exposures of a request: reuse the night's regular batches if they match it, or else enqueue new ones."""

from collections.abc import Set as AbstractSet
from typing import Any

import structlog
from pydantic import ValidationError

from rapid.coordination.health.reports import read_present_code
from rapid.coordination.inputs.outdated import list_code_changes
from rapid.coordination.requests.models import PROMPT, Combine, RequestPriority, RequestRecord
from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.exposure.expected_detectors import ALL_DETECTORS, expected_detectors
from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline.store import choose_pipeline, load_pipeline, reads_guider_files
from rapid.head.batch_specs import make_batch_spec
from rapid.head.requests.batches import BatchStage, RequestBatch
from rapid.head.requests.known_exposures import LocatedExposure
from rapid.head.requests.request_context import RequestContext, require_spec
from rapid.job_queue.models import BatchKey, BatchSpec, Priority
from rapid.stores.results.models import DetectorState

log = structlog.get_logger()

ENQUEUED_BATCH_TIMEOUT_S = 3.0
"""Maximum wait for the regular batch of a enqueued exposure to appear in the job queue [s]."""

PENDING_BATCH_TIMEOUT_S = 60.0
"""Maximum wait for the regular batch of an exposure that the head has yet to enqueue, perhaps after many others [s]."""

GATHER_TIMEOUT_MS = 60_000
"""Time from the first result until an incomplete summary is made [ms]. It is long because a request needs all results."""

RAWS_TIMEOUT_MS = 120_000
"""Maximum wait for raws that the camera has announced [ms]. The night's regular batches have the same timeout."""

SKIPPED_STATES = frozenset({DetectorState.SUPERSEDED, DetectorState.EXCLUDED})


class ExposureProcessor:
    """Finds and enqueues the batches of one request.

    Parameters
    ----------
    detectors
        Requested detectors; None for all science detectors.
    is_whole
        Whether the given detectors are all that the exposure has, so that any other counts as missing.
    """

    def __init__(
        self,
        record: RequestRecord,
        detectors: frozenset[int] | None,
        context: RequestContext,
        *,
        is_whole: bool = False,
    ) -> None:
        self._is_whole = is_whole or detectors is None
        self.spec = require_spec(record)
        self._record = record
        self._detectors = detectors
        self._context = context

    async def expects_regular_batch(
        self, exposure: LocatedExposure, pipeline: Pipeline, requested_detectors: frozenset[int]
    ) -> bool:
        """Return whether the regular batch of an exposure may shortly appear in the job queue, or grow to match.

        The batch of the corner sensors grows with each raw. The active optics asks for it during the readout, and a
        separate batch would then fit every corner a second time.
        """
        age_s = self._context.finder.age_s(exposure.exposure_id)
        if not exposure.is_arriving or age_s >= PENDING_BATCH_TIMEOUT_S or self._is_custom:
            return False
        key = BatchKey(run=PROMPT, exposure_id=exposure.exposure_id, pipeline=pipeline.name)
        state, corners = await self._context.job_queue.state(key), self._find_due_corners(exposure)
        if state is None:
            has_nothing_to_process = requested_detectors <= corners - exposure.raws.keys()
            return has_nothing_to_process or not exposure.is_enqueued or age_s < ENQUEUED_BATCH_TIMEOUT_S
        is_whole = all(status.state not in SKIPPED_STATES for status in state.detectors.values())
        return is_whole and state.detectors.keys() < requested_detectors <= corners

    def _find_due_corners(self, exposure: LocatedExposure) -> frozenset[int]:
        """Return the halves of corner sensors whose raws have arrived or may still do so."""
        names = exposure.read_out_names
        return frozenset(
            detector.id
            for detector in self._context.camera.detectors
            if detector.purpose is DetectorPurpose.WAVEFRONT and detector.id not in exposure.quarantine_reasons
            if names is None or detector.name in names
        )

    def plan(self, exposure: LocatedExposure) -> list[tuple[Pipeline, frozenset[int]]]:
        """Return the pipelines of an exposure and the detectors of each."""
        camera = self._context.camera
        requested_detectors = self._detectors if self._detectors is not None else camera.science_ids
        if self.spec.pipeline is not None:
            return [(load_pipeline(self.spec.pipeline, self._context.registry), requested_detectors)]
        plans: dict[str, tuple[Pipeline, frozenset[int]]] = {}
        for purpose in DetectorPurpose:
            detectors = frozenset(
                detector_id for detector_id in requested_detectors if camera.by_id[detector_id].purpose is purpose
            )
            if detectors:
                pipeline = choose_pipeline(
                    self._make_info(exposure, min(detectors)),
                    dict(exposure.header or {}),
                    self._context.registry,
                    purpose=purpose,
                )
                earlier_detectors = plans.get(pipeline.name, (pipeline, frozenset()))[1]
                plans[pipeline.name] = (pipeline, earlier_detectors | detectors)
        return list(plans.values())

    def _make_info(self, exposure: LocatedExposure, detector: int) -> ExposureInfo:
        camera = self._context.camera
        detector_fields = {"detector": detector, "detector_name": camera.by_id[detector].name}
        detector_fields["is_guider"] = detector in exposure.guiders and detector not in exposure.raws
        try:
            return ExposureInfo.model_validate({**exposure.info, **detector_fields})
        except ValidationError:
            return ExposureInfo(
                camera=camera.name,
                exposure_id=exposure.exposure_id,
                obs_id=str(exposure.exposure_id),
                controller="O",
                day_obs=exposure_id_to_day_obs(exposure.exposure_id),
                seq_num=exposure_id_to_seq_num(exposure.exposure_id),
                image_type=ImageType(exposure.image_type),
                detector=detector,
                detector_name=camera.by_id[detector].name,
            )

    @property
    def _is_custom(self) -> bool:
        """Whether the request differs from the night's regular processing."""
        return bool(self.spec.config) or self.spec.run is not None or not self.spec.reuse

    async def find_reusable_batch(
        self, exposure: LocatedExposure, pipeline: Pipeline, requested_detectors: frozenset[int]
    ) -> RequestBatch | None:
        """Return the regular batch of an exposure if it has the request's settings and detectors, and None otherwise."""
        if self._is_custom and not (self.spec.combine and self.spec.combine.builds and self.spec.reuse):
            return None
        key = BatchKey(run=PROMPT, exposure_id=exposure.exposure_id, pipeline=pipeline.name)
        state = await self._context.job_queue.state(key) or await self._context.batches.summary(key)
        if state is None or not await self._has_present_code(key):
            return None
        statuses = state.detectors
        finished = {detector for detector, status in statuses.items() if status.state is DetectorState.FINISHED}
        if self._detectors is not None:
            # The summary's metrics are medians over its detectors, so it is reusable only for exactly these detectors.
            processed = {detector for detector, status in statuses.items() if status.state not in SKIPPED_STATES}
            if processed != requested_detectors:
                return None
        elif self.spec.combine not in {Combine.FOCUS_SWEEP, Combine.DONUT_PAIR} and any(
            status.state is DetectorState.SUPERSEDED and detector not in finished
            for detector, status in statuses.items()
        ):
            return None
        lacking = requested_detectors - statuses.keys() if requested_detectors & statuses.keys() else set()
        requested_detectors = frozenset(statuses) if self._detectors is None else requested_detectors
        return RequestBatch(
            key=key,
            stage=BatchStage.PROCESS,
            is_dedicated=False,
            requested_detectors=requested_detectors,
            done_detectors=set(finished & requested_detectors),
            detectors_without_raw=self._list_without_raw(lacking),
        )

    async def _has_present_code(self, key: BatchKey) -> bool:
        """Return False if a batch was processed with other code or settings than the workers and gathers have now."""
        summary = await self._context.batches.summary(key)
        return summary is None or not list_code_changes(
            summary, await self._context.job_queue.execute(read_present_code)
        )

    def _list_without_raw(self, lacking: AbstractSet[int]) -> dict[int, str]:
        """Return the reasons for detectors that have no raw. One that is known to be dead counts only if it was named."""
        if self._is_whole:
            lacking = expected_detectors(self._context.camera, selected=lacking)
        return dict.fromkeys(lacking, "it has no raw")

    async def enqueue_dedicated(
        self,
        exposure: LocatedExposure,
        pipeline: Pipeline,
        requested_detectors: frozenset[int],
        now_ms: int,
        *,
        even_if_ended: bool = False,
    ) -> RequestBatch:
        """Enqueue a batch under the request's own run name. ``even_if_ended`` also enqueues one that has already ended."""
        camera = self._context.camera
        raws = exposure.guiders if reads_guider_files(pipeline.name) else exposure.raws
        expected = requested_detectors
        if exposure.read_out_names is not None:
            expected &= {camera.by_name[name].id for name in exposure.read_out_names & camera.by_name.keys()} | set(
                raws
            )
        elif not exposure.is_arriving:
            expected &= set(raws)
        exclusions = await self._context.batches.excluded_at(StoredMetadata(exposure.info).begin)
        if expected:  # An excluded CCD is often not read out either, and must not count as missing.
            expected = expected.union(exclusions.among(requested_detectors))
        batch = RequestBatch(
            key=BatchKey(run=self._record.run, exposure_id=exposure.exposure_id, pipeline=pipeline.name),
            stage=BatchStage.PROCESS,
            is_dedicated=True,
            requested_detectors=expected,
            detectors_without_raw=self._list_without_raw(requested_detectors - expected),
            raws_deadline_ms=now_ms + RAWS_TIMEOUT_MS,
        )
        if not expected:
            batch.has_ended = True
            return batch
        stored_summary = await self._context.batches.summary(batch.key)
        if stored_summary is not None and batch.is_final_in(stored_summary) and not even_if_ended:
            batch.update(stored_summary)
            return batch
        batch.spec = make_batch_spec(
            batch.key,
            pipeline,
            camera=camera.name,
            image_type=exposure.image_type,
            expected=expected,
            raws={detector: raws[detector] for detector in expected & set(raws)},
            excluded=exclusions.among(expected),
            info=exclusions.enter_into(exposure.info),
            config=self.spec.config,
            control={
                "request": self._record.request_id,
                "guaranteed": self.spec.guaranteed,
                **(ALL_DETECTORS if self._is_whole else {}),
                **self.spec.own_limits,
            },
            gather_timeout_ms=GATHER_TIMEOUT_MS,
            regather_timeout_ms=2 * GATHER_TIMEOUT_MS,
            deadline_ms=max(RAWS_TIMEOUT_MS, int(2 * pipeline.time_limit_s * 1000)),
            **self._priority_fields(exposure.exposure_id),
        )
        await self._enqueue(batch, batch.spec)
        await self._settle_quarantined(batch, exposure)
        return batch

    def _priority_fields(self, exposure_id: int) -> dict[str, Any]:
        if self.spec.priority is RequestPriority.BACKLOG:
            return {"priority": Priority.BACKLOG}
        if self.spec.priority is RequestPriority.URGENT:
            return {"order": max(chronological_key(exposure_id), self._context.finder.newest_exposure_key or 0)}
        return {}

    async def _enqueue(self, batch: RequestBatch, spec: BatchSpec) -> None:
        """Enqueue a batch together with its stored results, so that these are not computed again."""
        stored_batch = await self._context.batches.load_stored(batch.key)
        finished = stored_batch.select_metrics(batch.requested_detectors)
        spec = spec.model_copy(update={"finished": finished, "version": stored_batch.version})
        receipt = await self._context.batches.enqueue(spec)
        batch.done_detectors |= set(finished)
        batch.enqueued_detectors = frozenset(spec.raws)
        if receipt.created:
            log.info(
                "request enqueued",
                request_id=self._record.request_id,
                batch=batch.key.id,
                n_expected=len(batch.requested_detectors),
                n_queued=receipt.queued,
            )

    async def add_raws(self, batch: RequestBatch) -> None:
        """Enqueue the jobs of raws that arrived after the batch was submitted."""
        exposure = self._context.finder.find_arrived(batch.key.exposure_id)
        if exposure is None or batch.spec is None:
            return
        raws = exposure.guiders if reads_guider_files(batch.key.pipeline) else exposure.raws
        new_raws = {
            detector: raws[detector] for detector in batch.requested_detectors & set(raws) - batch.enqueued_detectors
        }
        if new_raws:
            await self._context.job_queue.arrive(batch.key, new_raws)
            batch.enqueued_detectors |= set(new_raws)
        await self._settle_quarantined(batch, exposure)

    async def _settle_quarantined(self, batch: RequestBatch, exposure: LocatedExposure) -> None:
        quarantined = batch.requested_detectors & exposure.quarantine_reasons.keys()
        if reasons := {detector: exposure.quarantine_reasons[detector] for detector in quarantined}:
            await self._context.job_queue.settle(batch.key, DetectorState.QUARANTINED, reasons)
