"""Compare each file that arrives with the index of raws, and add those that count to their exposure.

Equal pixels whose earlier file is gone are the same raw. While that file is there, the other one is only a copy.
"""

import asyncio
import contextlib
from dataclasses import replace

import structlog

from rapid.errors import RawError, StoreError
from rapid.head.exposures import ArrivingExposure, RecentExposures
from rapid.head.raw_index import RawIndex
from rapid.head.recorded_files import RecordedFiles
from rapid.outside.arrival.copies import quarantine_loser
from rapid.outside.arrival.models import RawHeader, RawQuarantined, RawVersion
from rapid.outside.arrival.raw_relation import (
    RawRelation,
    compare_raws,
    is_compressed_copy,
    is_same_file,
    restore_version,
)
from rapid.stores.results.raw_changes import format_raw_key
from rapid.stores.results.raw_contents import EnqueuedRaws

log = structlog.get_logger()


class RawAdmission:
    """Decides whether a file that has arrived is the raw of its exposure and detector."""

    def __init__(self, index: RawIndex, files: RecordedFiles, exposures: RecentExposures) -> None:
        self._index = index
        self._files = files
        self._exposures = exposures

    async def admit_next(self, exposure: ArrivingExposure, record: EnqueuedRaws) -> RawQuarantined | None:
        """Decide on an exposure's first unadmitted file, and return the quarantine of a file that does not count."""
        raw, version = exposure.unadmitted[0]
        earlier = _find_earlier(exposure, record, raw, version) if version else None
        if version is None or earlier is None:
            self._exposures.add(raw, content=version)
            exposure.unadmitted.popleft()
            return None

        relation = compare_raws(version, earlier)
        if relation.has_same_pixels and not is_same_file(version, earlier):
            await self._admit_copy(exposure, raw, version, earlier)
        elif not relation.is_overruled:
            self._exposures.add(raw, content=version)
        if relation is RawRelation.REPLACEMENT:
            facts = {"exposure_id": exposure.exposure_id, "detector": raw.info.detector}
            log.warning("raw replaces an earlier one", uri=version.uri, replaces=earlier.uri, **facts)
        exposure.unadmitted.popleft()
        return quarantine_loser(raw, version, earlier, relation)

    async def _admit_copy(
        self, exposure: ArrivingExposure, raw: RawHeader, version: RawVersion, earlier: RawVersion
    ) -> None:
        """Add the earlier file of the same pixels to the exposure, or the copy if that file is gone."""
        if not earlier.fingerprint_text:
            # Nothing would show whether the earlier file is unchanged. A retake would be written to the plain file.
            if (raw.info.detector, raw.info.is_guider) not in exposure.uris or is_compressed_copy(earlier, version):
                self._exposures.add(raw, content=version)
            return

        header = None
        with contextlib.suppress(RawError, StoreError):  # The copy can at least be read.
            header = await asyncio.to_thread(self._files.find, earlier) if earlier.uri else None
        original = header.select_by_uri(earlier.uri) if header else None
        if header is None or original is None or original.info.exposure_id != exposure.exposure_id:
            self._exposures.add(raw, content=version)
            return

        if compare_raws(version, earlier) is not RawRelation.DUPLICATE:
            await asyncio.to_thread(self._index.add_copy, version, earlier)
        self._exposures.add(original, content=replace(earlier, fingerprint_text=header.fingerprint_text))


def _find_earlier(
    exposure: ArrivingExposure, record: EnqueuedRaws, raw: RawHeader, version: RawVersion
) -> RawVersion | None:
    """Return the raw that counts so far for a detector. It may have been admitted a moment ago, and not be recorded yet."""
    raw_key = (raw.info.detector, raw.info.is_guider)
    if unrecorded := exposure.unrecorded_versions.get(raw_key):
        return unrecorded
    stored = record.contents.get(format_raw_key(raw_key))
    return restore_version(stored, version.uri, default_uri=exposure.uris.get(raw_key, "")) if stored else None
