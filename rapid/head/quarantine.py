"""Quarantine unusable raws, so that none is lost silently, and release those that were repaired."""

import asyncio
import contextlib

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.mappings import select_keys
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.camera.models import Camera
from rapid.errors import (
    NOT_A_RAW_CODES,
    BadRecordError,
    ProcessedCopyError,
    SharedBeginError,
    SmallerCopyError,
)
from rapid.head.exposures import ArrivingExposure, RecentExposures
from rapid.head.metrics import HeadMetrics
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, EventKind
from rapid.outside.arrival.models import RawHeader, RawQuarantined
from rapid.stores.results.models import MAX_REASON_LENGTH, DetectorState, QuarantineRecord
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()


class Quarantine:
    """The quarantined raws of a camera.

    Attributes
    ----------
    errors_by_uri
        Error code and reason of each quarantined raw in the results store, by URI.
    """

    def __init__(
        self,
        camera: Camera,
        job_queue: AsyncJobQueue,
        results: ResultsStore,
        exposures: RecentExposures,
        metrics: HeadMetrics,
    ) -> None:
        self._camera = camera
        self._job_queue = job_queue
        self._results = results
        self._exposures = exposures
        self._metrics = metrics
        self.errors_by_uri: dict[str, tuple[str, str]] = {}

    async def load(self) -> None:
        """Read the raws that earlier heads have quarantined."""
        records = await asyncio.to_thread(self._results.quarantined, self._camera.name, limit=100_000)
        self.errors_by_uri = {record.uri: (record.code, record.reason) for record in records}

    async def release(self, uri: str, raw: RawHeader) -> bool:
        """Release a quarantined raw that can be read now; return False if it must stay."""
        # A duplicate is readable but stays quarantined. Otherwise a restarted head that finds the duplicate first would
        # process it instead of the raw that was chosen earlier.
        code = self.errors_by_uri[uri][0]
        if code in {SharedBeginError.code, SmallerCopyError.code} and raw.has_guessed_id(self._camera):
            return False
        if code == ProcessedCopyError.code and raw.fingerprint is not None and raw.fingerprint.n_processing_indications:
            return False
        del self.errors_by_uri[uri]
        await asyncio.to_thread(self._results.release_quarantine, self._camera.name, uri)
        return True

    async def add(self, raw: RawQuarantined) -> None:
        """Quarantine a raw, and record this in the results store, on the event stream and in its exposure.

        The first two steps are skipped if an earlier head has already recorded the same error.
        """
        detector = self._camera.by_name.get(raw.detector_name or "")
        code_and_reason = raw.code, raw.reason[:MAX_REASON_LENGTH]
        if self.errors_by_uri.get(raw.uri) != code_and_reason:
            # Set a placeholder first, so that a good raw still releases the quarantine if recording fails halfway.
            self.errors_by_uri[raw.uri] = ("", "")
            await self._record(raw, detector.id if detector else None)
            self.errors_by_uri[raw.uri] = code_and_reason
        if raw.exposure_id is not None and detector is not None:
            exposure = self._exposures.get(raw.exposure_id)
            exposure.quarantine_reasons[detector.id] = raw.reason
            await self.report_to_job_queue(exposure)

    async def _record(self, raw: RawQuarantined, detector: int | None) -> None:
        if raw.code in NOT_A_RAW_CODES:
            log.info("file is not a raw of this camera", uri=raw.uri, code=raw.code, reason=raw.reason)
        else:
            log.warning("raw quarantined", uri=raw.uri, code=raw.code, reason=raw.reason)
        self._metrics.quarantined.labels(code=raw.code).inc()
        record = QuarantineRecord(
            camera=self._camera.name,
            uri=raw.uri,
            code=raw.code,
            reason=raw.reason,
            size_bytes=raw.size_bytes,
            exposure=raw.exposure_id,
            detector=detector,
            quarantined_at=utc_now(),
        )
        try:
            await asyncio.to_thread(self._results.put_quarantine, record)
        except BadRecordError:
            # The database rejects the size or the exposure id from the file name, so store the record without them.
            record = record.model_copy(update={"exposure": None, "size_bytes": None})
            with contextlib.suppress(BadRecordError):
                await asyncio.to_thread(self._results.put_quarantine, record)
        await self._job_queue.publish(
            EventKind.RAW_QUARANTINED, data={"uri": raw.uri, "code": raw.code, "reason": raw.reason}
        )

    async def report_to_job_queue(self, exposure: ArrivingExposure) -> None:
        """Mark the quarantined detectors of an exposure as final in the job queue, so the summary does not wait for them."""
        for pipeline, expected in exposure.expected_by_pipeline.items():
            reasons = select_keys(exposure.quarantine_reasons, expected)
            if reasons:
                key = BatchKey(run=PROMPT, exposure_id=exposure.exposure_id, pipeline=pipeline)
                await self._job_queue.settle(key, DetectorState.QUARANTINED, reasons)
