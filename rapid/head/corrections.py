"""Follow a raw that was corrected in another file, or whose correction has changed its exposure id.

Equal pixels whose earlier file is gone are the same raw. While that file is there, the other one is only an edited copy.
"""

import asyncio
import contextlib
import time
from collections.abc import Container
from dataclasses import replace

import structlog

from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import NotFoundError, RawError, StoreError
from rapid.head.arrival_queue import ArrivalQueue, RawSource
from rapid.head.batch_tracker import BatchTracker
from rapid.head.exposures import ArrivingExposure, EnqueuedRawsStore, RecentExposures
from rapid.head.raw_update import RawKey, RawUpdate
from rapid.job_queue.models import WITHDRAWN_KEY, BatchKey, EventKind
from rapid.job_queue.redo import remove_outdated_batch
from rapid.outside.arrival.models import HeaderCorrected, RawHeader, RawVersion
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws, is_same_file, restore_version
from rapid.stores.results.raw_changes import format_raw_key
from rapid.stores.results.raw_contents import EnqueuedRaws

log = structlog.get_logger()

MAX_COPIES = 2000
"""Number of edited copies whose originals are watched. The others are compared again when a head starts."""

MIN_INTERVAL_S = 5.0
MAX_BUSY_FRACTION = 0.02
"""Fraction of the time that looking for the originals may take. Most are never deleted."""


class Corrections:
    """Compares the arriving raws with the files that had their pixels before."""

    def __init__(
        self, batches: BatchTracker, source: RawSource, exposures: RecentExposures, records: EnqueuedRawsStore
    ) -> None:
        self._camera, self._job_queue, self._results = batches.camera, batches.job_queue, batches.results
        self._read_header = getattr(source, "read_header", None)
        self._exposures = exposures
        self._records = records
        self._copies: LruCache[RawVersion, HeaderCorrected] = LruCache(MAX_COPIES)
        """The edited copies, by their originals."""

    async def prefer_originals(self, exposure: ArrivingExposure, record: EnqueuedRaws) -> None:
        """Put the recorded file of a raw in the place of any copy that has arrived, unless that file is gone."""
        for raw_key, version in list(exposure.unrecorded_versions.items()):
            stored = record.contents.get(format_raw_key(raw_key))
            if stored is None or not stored.uri or is_same_file(version, earlier := restore_version(stored, "")):
                continue
            relation = compare_raws(version, earlier)
            original = None
            with contextlib.suppress(RawError, StoreError):  # The copy can at least be read.
                original = await asyncio.to_thread(self._find, earlier) if relation.has_same_pixels else None
            if original is None:
                continue

            raw = original.select_by_uri(earlier.uri)
            if raw.info.exposure_id != exposure.exposure_id:
                continue  # It has been corrected itself.
            if relation is not RawRelation.DUPLICATE:
                self._watch(earlier, exposure, raw_key)
            fingerprint_text = original.fingerprint_text
            self._exposures.add(raw, content=replace(earlier, fingerprint_text=fingerprint_text))

    async def withdraw_former_ids(
        self, exposure: ArrivingExposure, record: EnqueuedRaws, *, busy: Container[int]
    ) -> None:
        """Withdraw any other exposure that had the raws of this one, unless it is ``busy`` with new arrivals."""
        if has_rubin_headers(self._camera):
            return  # Its ids do not follow from the start, and its simulators reuse pixels.
        raw_key = min(exposure.unrecorded_versions, default=None)
        fingerprint = raw_key and exposure.unrecorded_versions[raw_key].fingerprint
        if not (raw_key and fingerprint and record.pixel_digest) or fingerprint.is_blank:
            return

        own_files = {split_uri(stored.uri)[0] for stored in record.contents.values()}
        digests = {record.pixel_digest, *fingerprint.digests}
        twins = await asyncio.to_thread(self._records.list_twins, exposure.exposure_id, digests)
        for twin_id, twin in twins.items():
            versions = [restore_version(stored, "") for stored in twin.contents.values()]
            others = [earlier for earlier in versions if split_uri(earlier.uri)[0] not in own_files]
            remaining = await asyncio.to_thread(next, filter(self._is_there, others), None)
            if remaining or twin_id in busy:
                self._watch(remaining or versions[0], exposure, raw_key)
            else:
                await self._withdraw(twin_id, twin, successor=exposure.exposure_id)

    async def watch_originals(self, arrivals: ArrivalQueue) -> None:
        """Let edited copies arrive again once their originals are gone, as after a move to another disk."""
        while True:
            start_s = time.monotonic()
            for earlier in list(self._copies):
                is_gone = not await asyncio.to_thread(self._is_there, earlier)
                copy = self._copies.pop(earlier, None) if is_gone else None
                if copy is None or copy.content is None:
                    continue
                if await asyncio.to_thread(self._is_there, copy.content):  # Both may be archived.
                    await arrivals.pending.put(copy)
            await asyncio.sleep(max(MIN_INTERVAL_S, (time.monotonic() - start_s) / MAX_BUSY_FRACTION))

    def _watch(self, earlier: RawVersion, exposure: ArrivingExposure, raw_key: RawKey) -> None:
        if raw := exposure.raws.get(raw_key):
            content = exposure.unrecorded_versions[raw_key]
            self._copies[earlier] = HeaderCorrected(
                uri=raw.uri, exposure_id=exposure.exposure_id, header=raw, content=content
            )

    def _find(self, earlier: RawVersion) -> RawHeader | None:
        """Return the present header of a file if it still has its pixels. Raises `RawError` or `StoreError`."""
        if self._read_header is None:
            return None
        try:
            header: RawHeader = self._read_header(split_uri(earlier.uri)[0])
        except NotFoundError:
            return None
        return header if compare_raws(header.make_version(earlier.uri), earlier).has_same_pixels else None

    def _is_there(self, earlier: RawVersion) -> bool:
        """Return whether a raw is not known to have left its file, or to have another start in it."""
        if not earlier.uri:
            return True
        try:
            header = self._find(earlier)
        except (RawError, StoreError):
            return True
        return header is not None and compare_raws(header.make_version(earlier.uri), earlier) is not RawRelation.REDATED

    async def _withdraw(self, exposure_id: int, record: EnqueuedRaws, *, successor: int) -> None:
        summaries = await asyncio.to_thread(self._results.summary_versions, self._camera.name, exposure_id)
        pipelines = record.pipelines | {summary.pipeline for summary in summaries if summary.is_build}
        keys = [BatchKey(exposure_id=exposure_id, pipeline=pipeline) for pipeline in pipelines]
        for key in keys:
            await self._job_queue.execute(remove_outdated_batch, key)

        update = RawUpdate(record)
        update.give_up()
        await asyncio.to_thread(self._records.put, exposure_id, update, successor=successor)
        self._exposures.forget(exposure_id)
        log.info("an exposure is withdrawn, because its raws were corrected", exposure_id=exposure_id, now=successor)

        for key in keys:
            await self._job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data={WITHDRAWN_KEY: True})
        data = {"day_obs": exposure_id_to_day_obs(successor), "exposure_id": successor}
        await self._job_queue.publish(EventKind.LOG_CHANGED, data=data)
