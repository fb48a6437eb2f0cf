"""Record ingest outcomes: announce ingested files, record failed ones, remove them from the Redis lists, count them.

A file is removed from its list last, so that if the process is killed midway, the steps are repeated rather than lost.
"""

import time
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime

import structlog

from rapid.definitions.camera.models import Camera
from rapid.errors import StoreError
from rapid.ingest import store
from rapid.ingest.models import FailedFileRecord, FinalState, IngestedMessage, IngestItem
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.models import RawQuarantined
from rapid.rubin.ingest.butler_writer import IngestOutcome
from rapid.rubin.ingest.metrics import IngestMetrics

log = structlog.get_logger()

IN_REPOSITORY_STATES = frozenset({FinalState.INGESTED, FinalState.ALREADY_INGESTED, FinalState.REPLACED})


class OutcomeRecorder:
    """Records the outcomes of one ingest process.

    Parameters
    ----------
    run
        RUN collection of the raws.
    """

    def __init__(self, camera: Camera, job_queue: AsyncJobQueue, *, run: str, metrics: IngestMetrics) -> None:
        self._camera = camera
        self._job_queue = job_queue
        self._run = run
        self._metrics = metrics
        self._failed_uris: set[str] = set()
        self.counts: Counter[str] = Counter()

    async def prepare(self) -> None:
        """Load the URIs of the files that are already recorded as failed."""
        records = await self._job_queue.execute(store.get_failed_files)
        self._failed_uris = {record.uri for record in records}

    async def record_outcomes(self, outcomes: Sequence[IngestOutcome]) -> list[IngestItem]:
        """Record finished files. Return those that must be retried because Redis did not respond."""
        to_retry: list[IngestItem] = []
        by_exposure: dict[tuple[int, str], list[IngestOutcome]] = defaultdict(list)
        unannounced_outcomes: list[IngestOutcome] = []
        for outcome in outcomes:
            header = outcome.item.header
            if outcome.final_state in IN_REPOSITORY_STATES and header is not None:
                dataset_type = "guider_raw" if header.info.is_guider else "raw"
                by_exposure[header.info.exposure_id, dataset_type].append(outcome)
            else:
                unannounced_outcomes.append(outcome)
        for (exposure_id, dataset_type), group in by_exposure.items():
            try:
                await self._announce(exposure_id, dataset_type, group)
                for outcome in group:
                    await self._finish(outcome)
            except StoreError as error:
                log.warning("ingested raws cannot be announced in Redis, will retry", error=error.message)
                to_retry += [outcome.item for outcome in group]
        for outcome in unannounced_outcomes:
            try:
                await self._finish(outcome)
            except StoreError as error:
                log.warning("Redis does not respond, will retry", error=error.message)
                to_retry.append(outcome.item)
        return to_retry

    async def _announce(self, exposure_id: int, dataset_type: str, outcomes: Iterable[IngestOutcome]) -> None:
        states = [
            (header.info.detector, outcome.final_state)
            for outcome in outcomes
            if (header := outcome.item.header) is not None
        ]
        to_announce = {detector for detector, state in states if state is not FinalState.ALREADY_INGESTED}
        already_ingested = {detector for detector, _ in states} - to_announce
        if already_ingested:
            # These may never have been announced: the process that ingested them was killed, or it was other software.
            to_announce |= already_ingested - await self._job_queue.execute(
                store.get_announced, exposure_id, dataset_type
            )
        if not to_announce:
            return
        message = IngestedMessage(
            camera=self._camera.name,
            exposure_id=exposure_id,
            detectors=tuple(sorted(to_announce)),
            dataset_type=dataset_type,
            run=self._run,
        )
        await self._job_queue.execute(store.announce_ingested, message)

    async def _finish(self, outcome: IngestOutcome) -> None:
        """Record the outcome of a file and remove it from its list."""
        item = outcome.item
        final_state = outcome.final_state or FinalState.FAILED
        if final_state is FinalState.FAILED:
            info = item.header.info if item.header is not None else None
            record = FailedFileRecord(
                uri=item.uri,
                code=outcome.code,
                reason=outcome.reason,
                attempts=item.attempts,
                exposure_id=info.exposure_id if info is not None else None,
                detector=info.detector if info is not None else None,
                at=datetime.now(UTC),
            )
            await self._record_failure(record)
        elif item.uri in self._failed_uris:
            await self._job_queue.execute(store.delete_failed_file_records, [item.uri])
            self._failed_uris.discard(item.uri)
        for queue_entry in item.queue_entries:
            await self._job_queue.connection.run(store.remove_claimed(queue_entry.claimed_list, queue_entry.entry))
        self.counts[final_state.value] += 1
        self._metrics.files.labels(fate=final_state.value).inc()
        if final_state in IN_REPOSITORY_STATES:
            self._metrics.seconds.observe(time.monotonic() - item.arrived_s)

    async def quarantine(self, raw: RawQuarantined) -> None:
        """Record a quarantined raw as a failed file."""
        detector = self._camera.by_name.get(raw.detector_name or "")
        record = FailedFileRecord(
            uri=raw.uri,
            code=raw.code,
            reason=raw.reason,
            exposure_id=raw.exposure_id,
            detector=detector.id if detector is not None else None,
            at=raw.quarantined_at,
        )
        await self.record_invalid_entry(record)

    async def record_invalid_entry(self, record: FailedFileRecord) -> None:
        """Record a failure that happened before the ingest, such as a list entry that names no file."""
        await self._record_failure(record)
        self.counts[FinalState.FAILED.value] += 1
        self._metrics.files.labels(fate=FinalState.FAILED.value).inc()

    async def _record_failure(self, record: FailedFileRecord) -> None:
        log.error("file could not be ingested", uri=record.uri, code=record.code, reason=record.reason)
        await self._job_queue.execute(store.record_failed_file, record)
        self._failed_uris.add(record.uri)
