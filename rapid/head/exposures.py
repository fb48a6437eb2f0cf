"""Collect the raws of the exposures that are arriving.

This is a bounded cache. The stored index (`rapid.head.raw_index`) says which file is the raw of each detector.
"""

import time
from collections import OrderedDict, deque
from collections.abc import Collection
from dataclasses import dataclass, field, replace

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.detector_files import name_exposure_files
from rapid.definitions.exposure.ids import chronological_key
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.head.decide import ProcessingChoice
from rapid.head.header_vote import HeaderVote
from rapid.head.raw_update import RawKey, RawUpdate
from rapid.outside.arrival.models import RawHeader, RawVersion
from rapid.stores.exclusions.decide import ExcludedComponents
from rapid.stores.results.raw_changes import format_raw_key
from rapid.stores.results.raw_contents import EnqueuedRaws

MAX_EXPOSURES = 400
"""Maximum number of exposures in memory, at about 70 kB each: four hours, and more than any sequence of flats."""

MAX_EXPOSURES_WITH_HEADERS = 40
"""Maximum number of exposures whose raws are kept with their headers, at 10 kB per raw. The raws of older exposures
have all been enqueued, and a raw that arrives for one of them later is enqueued by itself."""


@dataclass
class ArrivingExposure:
    """An exposure whose raws are arriving."""

    exposure_id: int
    first_arrival_s: float = field(default_factory=time.monotonic)
    """Time of its first arrival, on this process's monotonic clock [s]."""
    unadmitted: deque[tuple[RawHeader, RawVersion | None]] = field(default_factory=deque)
    """The files that have arrived, and are not yet compared with the index of raws."""
    raws: dict[RawKey, RawHeader] = field(default_factory=dict)
    """The raws with their headers. For an old exposure, only the latest arrivals are kept."""

    headers: HeaderVote = field(default_factory=HeaderVote)
    """The vote on its metadata. A raw that replaces an earlier one begins a new vote."""

    enqueued_info: ExposureInfo | None = None
    """The metadata with which its batches were last enqueued."""

    stamp: ArrivalStamp | None = None
    """Whether it is live or old, and its place in time; None until it is enqueued."""

    uris: dict[RawKey, str] = field(default_factory=dict)
    """URI of each raw that arrived."""

    read_out_names: frozenset[str] | None = None
    """Names of the detectors that the camera has read out; None until it has announced them."""
    sensor_list_uri: str = ""
    """URI of the camera's list of the sensors that it has read out."""
    quarantine_reasons: dict[int, str] = field(default_factory=dict)
    """Detectors whose raw could not be read, with the reason."""
    expected_by_pipeline: dict[str, frozenset[int]] = field(default_factory=dict)
    """Detectors that each enqueued batch expects, by pipeline."""
    finished_by_pipeline: dict[str, frozenset[int]] | None = None
    """Detectors that had stored results before its batches were enqueued, by pipeline. They are not processed again."""

    choice: ProcessingChoice | None = None
    """The pipelines and detectors to process. Chosen once, so that control changes affect only later exposures."""
    exclusions: ExcludedComponents = field(default_factory=ExcludedComponents)
    """Excluded detectors and amps, fixed together with the choice."""
    unrecorded_versions: dict[RawKey, RawVersion] = field(default_factory=dict)
    """Size and fingerprint of the raws that are not enqueued yet."""
    enqueued_record: EnqueuedRaws | None = None
    """Its enqueued raws, including those of earlier heads; None if not yet read from the store."""
    retaken_detectors: set[int] = field(default_factory=set)
    """The detectors whose raws were replaced."""
    is_enqueued: bool = False
    """Whether the batches of its first raws are in the job queue."""

    @property
    def info(self) -> ExposureInfo | None:
        """Its metadata; None if only the list of sensors has arrived."""
        return self.headers.info or (self.main_raw.info if self.main_raw else None)

    @property
    def main_raw(self) -> RawHeader | None:
        """The raw that provides its metadata. The first arrival stands in while none is admitted."""
        return self.headers.winner or (self.unadmitted[0][0] if self.unadmitted else None)

    def list_finished_before(self, pipeline: str) -> frozenset[int]:
        """Return the detectors that had results of a pipeline before its batch was enqueued."""
        return (self.finished_by_pipeline or {}).get(pipeline, frozenset())

    def compare_with(self, record: EnqueuedRaws) -> RawUpdate:
        """Add the raws that have arrived to a record. Forget those of an earlier take, and the headers that are corrected."""
        update = RawUpdate(record)
        for raw_key, version in self.unrecorded_versions.items():
            raw = self.raws.get(raw_key)
            update.add(raw_key, version, raw.info.begin if raw else None)
        self.retaken_detectors |= update.retaken_detectors

        outdated = [raw_key for raw_key in self.uris if not update.record.is_current(format_raw_key(raw_key))]
        for raw_key in outdated:
            del self.uris[raw_key]
            self.raws.pop(raw_key, None)

        changed = [raw for raw_key, raw in self.raws.items() if raw_key in update.relations and not raw.info.is_guider]
        if changed or outdated:
            self.headers = HeaderVote(changed or self.raws.values())
        return update

    def has_other_type(self, info: ExposureInfo) -> bool:
        """Return whether its images were enqueued with another image type."""
        earlier = self.enqueued_info
        return earlier is not None and not earlier.is_guider and earlier.image_type is not info.image_type

    def list_raws_as(self, image_type: ImageType) -> list[RawHeader]:
        """Return its raws with one image type, because the headers of a whole raft can be stale."""
        return [
            raw
            if raw.info.is_guider or raw.info.image_type is image_type
            else replace(raw, info=raw.info.model_copy(update={"image_type": image_type}))
            for raw in self.raws.values()
        ]

    def name_files(self, camera: Camera) -> str | None:
        """Return the exposure's file name, with a ``*`` if each detector has its own file; None before the first raw."""
        raw = self.main_raw
        return None if raw is None else name_exposure_files(raw.uri, raw.info.detector_name, camera)


class RecentExposures:
    """An in-memory cache of the recently arrived exposures, in order of arrival."""

    def __init__(self) -> None:
        self._by_id: dict[int, ArrivingExposure] = {}
        self._ids_with_headers: OrderedDict[int, None] = OrderedDict()

    def get(self, exposure_id: int) -> ArrivingExposure:
        """Return an exposure; create it at its first arrival."""
        exposure = self._by_id.get(exposure_id)
        if exposure is None:
            exposure = self._by_id[exposure_id] = ArrivingExposure(exposure_id)
        return exposure

    def find(self, exposure_id: int) -> ArrivingExposure | None:
        """Return a recent exposure, or None."""
        return self._by_id.get(exposure_id)

    def forget(self, exposure_id: int) -> None:
        """Forget an exposure that has been withdrawn."""
        self._by_id.pop(exposure_id, None)

    def all(self) -> list[ArrivingExposure]:
        """Return all recent exposures."""
        return list(self._by_id.values())

    def add(self, raw: RawHeader, *, content: RawVersion | None = None) -> ArrivingExposure:
        """Add a raw to its exposure. It may replace an earlier one with other content."""
        exposure = self.get(raw.info.exposure_id)
        exposure.quarantine_reasons.pop(raw.info.detector, None)
        raw_key = (raw.info.detector, raw.info.is_guider)
        exposure.raws[raw_key] = raw
        exposure.uris[raw_key] = raw.uri
        if content is not None:
            exposure.unrecorded_versions[raw_key] = content
        exposure.headers.add(raw)
        self._ids_with_headers[exposure.exposure_id] = None
        self._ids_with_headers.move_to_end(exposure.exposure_id)
        return exposure

    def free_memory(self, not_yet_enqueued: Collection[int] = ()) -> None:
        """Free memory: remove headers of enqueued raws, then the oldest exposures.

        Parameters
        ----------
        not_yet_enqueued
            Exposures that are not enqueued yet. All of them are kept.
        """
        for exposure_id in [cached_id for cached_id in self._ids_with_headers if cached_id not in not_yet_enqueued][
            : max(0, len(self._ids_with_headers) - MAX_EXPOSURES_WITH_HEADERS)
        ]:
            del self._ids_with_headers[exposure_id]
            old_exposure = self._by_id.get(exposure_id)
            if old_exposure is not None:
                old_exposure.raws.clear()
                old_exposure.enqueued_record = None
        if len(self._by_id) > MAX_EXPOSURES:
            # Evict by exposure time, not by arrival, because a starting head reads the newest raws first.
            evictable = sorted(
                self._by_id.keys() - self._ids_with_headers.keys() - set(not_yet_enqueued), key=chronological_key
            )
            for exposure_id in evictable[: len(self._by_id) - MAX_EXPOSURES]:
                del self._by_id[exposure_id]
