"""Follow a raw whose correction has changed its exposure id, or has left it only in an edited copy."""

import asyncio
import contextlib
import time
from collections.abc import Container

import structlog

from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import RawError, StoreError
from rapid.head.arrival_queue import ArrivalQueue
from rapid.head.batch_tracker import BatchTracker
from rapid.head.exposures import ArrivingExposure, RecentExposures
from rapid.head.raw_index import RawIndex
from rapid.head.raw_update import RawUpdate
from rapid.head.recorded_files import RecordedFiles
from rapid.job_queue.models import WITHDRAWN_KEY, BatchKey, EventKind
from rapid.job_queue.redo import remove_outdated_batch
from rapid.outside.arrival.messages import make_arrival
from rapid.outside.arrival.models import RawArrived, RawVersion
from rapid.outside.arrival.raw_relation import restore_version
from rapid.stores.results.raw_contents import EnqueuedRaws
from rapid.stores.results.raw_copies import EditedCopy

log = structlog.get_logger()

MIN_INTERVAL_S = 5.0
MAX_BUSY_FRACTION = 0.02
"""Fraction of the time that looking for the originals may take. Most are never deleted."""


class Corrections:
    """Compares the arriving raws with the files that had their pixels before."""

    def __init__(
        self, batches: BatchTracker, files: RecordedFiles, exposures: RecentExposures, index: RawIndex
    ) -> None:
        self._camera, self._job_queue, self._results = batches.camera, batches.job_queue, batches.results
        self._files = files
        self._exposures = exposures
        self._index = index

    async def withdraw_former_ids(
        self, exposure: ArrivingExposure, record: EnqueuedRaws, *, busy: Container[int]
    ) -> None:
        """Withdraw any other exposure that had the raws of this one, unless it is ``busy`` with new arrivals."""
        # The ids of Rubin's cameras do not follow from the start, and their simulators reuse pixels.
        if has_rubin_headers(self._camera) or not exposure.unrecorded_versions:
            return
        version = exposure.unrecorded_versions[min(exposure.unrecorded_versions)]
        fingerprint = version.fingerprint
        if not (fingerprint and record.pixel_digest) or fingerprint.is_blank:
            return

        own_files = {split_uri(stored.uri)[0] for stored in record.contents.values()}
        digests = {record.pixel_digest, *fingerprint.digests}
        twins = await asyncio.to_thread(self._index.list_twins, exposure.exposure_id, digests)
        for twin_id, twin in twins.items():
            versions = [restore_version(stored, "") for stored in twin.contents.values()]
            if await asyncio.to_thread(self._is_overtaken, version, versions):
                await self._withdraw(exposure.exposure_id, record, successor=twin_id)
                return

            others = [earlier for earlier in versions if split_uri(earlier.uri)[0] not in own_files]
            remaining = await asyncio.to_thread(next, filter(self._files.is_there, others), None)
            if remaining or twin_id in busy:
                await asyncio.to_thread(self._index.add_copy, version, remaining or versions[0])
            else:
                await self._withdraw(twin_id, twin, successor=exposure.exposure_id)

    def _is_overtaken(self, version: RawVersion, twin_versions: list[RawVersion]) -> bool:
        """Return whether a raw has changed again since it was read, and is now that of another exposure."""
        return not self._files.is_there(version) and any(map(self._files.is_there, twin_versions))

    async def watch_originals(self, arrivals: ArrivalQueue) -> None:
        """Let edited copies arrive again once their originals are gone, as after a move to another disk."""
        while True:
            start_s = time.monotonic()
            with contextlib.suppress(StoreError):  # The next round tries again.
                for edited in await asyncio.to_thread(self._index.list_copies):
                    if arrival := await asyncio.to_thread(self._release_if_orphaned, edited):
                        await arrivals.pending.put(arrival)
            await asyncio.sleep(max(MIN_INTERVAL_S, (time.monotonic() - start_s) / MAX_BUSY_FRACTION))

    def _release_if_orphaned(self, edited: EditedCopy) -> RawArrived | None:
        """Forget a copy whose original is gone, and return its arrival unless it is gone too."""
        if self._files.is_there(restore_version(edited.original, "")):
            return None
        copy, header = restore_version(edited.copy, ""), None
        with contextlib.suppress(RawError):  # It arrives by itself when it has been mended.
            header = self._files.find(copy)
        self._index.remove_copy(copy.uri)
        if header is None or header.fingerprint_text != copy.fingerprint_text:
            return None  # If it has changed, it has arrived by itself.
        return make_arrival(header.select_by_uri(copy.uri), copy)

    async def _withdraw(self, exposure_id: int, record: EnqueuedRaws, *, successor: int) -> None:
        summaries = await asyncio.to_thread(self._results.summary_versions, self._camera.name, exposure_id)
        pipelines = record.pipelines | {summary.pipeline for summary in summaries if summary.is_build}
        keys = [BatchKey(exposure_id=exposure_id, pipeline=pipeline) for pipeline in pipelines]
        for key in keys:
            await self._job_queue.execute(remove_outdated_batch, key)

        update = RawUpdate(record)
        update.give_up()
        await asyncio.to_thread(self._index.put, exposure_id, update, successor=successor)
        self._exposures.forget(exposure_id)
        log.info("an exposure is withdrawn, because its raws were corrected", exposure_id=exposure_id, now=successor)

        for key in keys:
            await self._job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data={WITHDRAWN_KEY: True})
        data = {"day_obs": exposure_id_to_day_obs(successor), "exposure_id": successor}
        await self._job_queue.publish(EventKind.LOG_CHANGED, data=data)
