"""The index of raws: which file is the raw of each exposure and detector, and which files are edited copies.

It is kept in the results store, and nothing else in the head remembers a raw once that is enqueued. So a running head
decides as a new one would, which skips processed raws and finds those that were replaced while no head ran.
"""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.naming import RawName
from rapid.errors import RapidError
from rapid.head.exposures import ArrivingExposure
from rapid.head.raw_update import RawUpdate
from rapid.outside.arrival.listing import find_detector_id
from rapid.outside.arrival.models import RawVersion
from rapid.stores.results.raw_changes import format_raw_key
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore, StoredRawVersion
from rapid.stores.results.raw_copies import EditedCopy, RawCopyStore
from rapid.stores.results.store import ResultsStore

MAX_TWINS = 3
"""Number of other exposures with the same pixels above which these are a test pattern, and identify no raw."""

MAX_WATCHED_COPIES = 2000
"""Number of edited copies whose originals are watched. The others are compared again when a head starts."""


class RawIndex:
    """The index of one camera's raws. The methods that are no coroutines block on the database."""

    def __init__(self, camera: Camera, results: ResultsStore) -> None:
        self._camera = camera
        self._records = EnqueuedRawStore(results.engine)
        self._copies = RawCopyStore(results.engine)

    def find_processed(self, versions: Sequence[RawVersion]) -> set[RawVersion]:
        """Return those of some raws that were enqueued as they are, and whose exposures are fully processed."""
        names_by_exposure: dict[int, dict[RawVersion, RawName]] = defaultdict(dict)
        for version in versions:
            name = parse_name(version.uri, self._camera)
            if name is not None and name.exposure_id is not None:
                names_by_exposure[name.exposure_id][version] = name

        processed: set[RawVersion] = set()
        for exposure_id, names in names_by_exposure.items():
            contents = self._read_if_complete(exposure_id)
            processed.update(version for version, name in names.items() if self._is_among(version, name, contents))
        return processed

    def _is_among(self, version: RawVersion, name: RawName, contents: Mapping[str, StoredRawVersion]) -> bool:
        detector = find_detector_id(name, self._camera)
        # The name of a multi-detector file has no detector, so compare its size and time with those of all detectors.
        raws = contents.values() if detector is None else [contents.get(format_raw_key((detector, name.is_guider)))]
        return (version.size_bytes, version.mtime_or_etag) in {(raw.size_bytes, raw.version_tag) for raw in raws if raw}

    def _read_if_complete(self, exposure_id: int) -> Mapping[str, StoredRawVersion]:
        """Return the fingerprints of an exposure's raws if it is fully processed, and an empty mapping otherwise."""
        try:
            record = self._records.get(self._camera.name, exposure_id)
            if not record.pipelines:
                return {}
            complete = self._records.list_summarised(self._camera.name, exposure_id, revision=record.changes.revision)
        except RapidError:
            return {}  # The raws are then read again, which is harmless.

        # After a correction, a batch begins again with the raws that its head has seen, and may be complete without others.
        detectors = {int(key) for key in record.contents if key.isdecimal() and record.is_current(key)}
        is_processed = record.pipelines <= complete.keys() and detectors <= set[int]().union(*complete.values())
        return record.contents if is_processed else {}

    def has_raws(self) -> bool:
        """Return whether any raw of the camera has ever been enqueued."""
        return self._records.has_records(self._camera.name)

    def list_enqueued_in_night(self, day_obs: int) -> dict[int, EnqueuedRaws]:
        """Return the enqueued raws of an observing day, by exposure id."""
        return self._records.of_night(self._camera.name, day_obs)

    async def read(self, exposure: ArrivingExposure) -> EnqueuedRaws:
        """Return the record of an exposure."""
        if exposure.enqueued_record is None:
            exposure.enqueued_record = await asyncio.to_thread(
                self._records.get, self._camera.name, exposure.exposure_id
            )
        return exposure.enqueued_record

    async def write(self, exposure: ArrivingExposure, update: RawUpdate) -> None:
        """Store the record of an exposure. That comes before its jobs, which look their raws up in it."""
        if update.record != exposure.enqueued_record:
            await asyncio.to_thread(self.put, exposure.exposure_id, update)
        exposure.enqueued_record = update.record

    def list_twins(self, exposure_id: int, digests: Collection[str]) -> dict[int, EnqueuedRaws]:
        """Return the records of the other exposures with the pixels of one, by id."""
        twins = set(self._records.find_by_pixels(self._camera.name, digests)) - {exposure_id}
        return {twin: self._records.get(self._camera.name, twin) for twin in twins} if len(twins) <= MAX_TWINS else {}

    def put(self, exposure_id: int, update: RawUpdate, *, successor: int | None = None) -> None:
        """Store the record of an exposure, as `EnqueuedRawStore.put` does."""
        withdrawn = update.withdrawn_detectors
        self._records.put(
            self._camera.name, exposure_id, update.record, withdrawn_detectors=withdrawn, successor=successor
        )

    def add_copy(self, copy: RawVersion, original: RawVersion) -> None:
        """Record that a file is an edited copy of another."""
        self._copies.put(self._camera.name, EditedCopy(_to_stored(copy), _to_stored(original)))

    def list_copies(self) -> list[EditedCopy]:
        """Return the edited copies that were seen last."""
        return self._copies.list_newest(self._camera.name, MAX_WATCHED_COPIES)

    def remove_copy(self, uri: str) -> None:
        """Record that a file is no edited copy any more."""
        self._copies.remove(self._camera.name, uri)


def _to_stored(version: RawVersion) -> StoredRawVersion:
    return StoredRawVersion(version.size_bytes, version.mtime_or_etag, version.fingerprint_text, uri=version.uri)
