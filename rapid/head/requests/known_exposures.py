"""Look up exposures for requests, first among the arrivals at this head and then in the results store."""

import asyncio
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from rapid.coordination.requests.decide import ExposureMetadata
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import chronological_key
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.head.exposures import ArrivingExposure, RecentExposures
from rapid.outside.arrival.models import RawHeader
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

N_NIGHTS_SEARCHED = 3
"""Number of nights in the results store that are searched for a GROUPID. Newer exposures are in the head's memory."""


@dataclass(frozen=True)
class LocatedExposure:
    """An exposure that was found among the arrivals or in the results store, with the locations of its raws.

    Attributes
    ----------
    info
        The exposure's metadata, in the form that batches use.
    header
        Primary header of one of its raws; None if it is known only from results.
    raws, guiders
        URIs of images and of guider files, by detector.
    read_out_names
        Names of the detectors that were read out; None if unknown.
    quarantine_reasons
        Detectors whose raw cannot be read, with the reason.
    is_arriving
        Whether it was found among this head's arrivals, so that more of its raws may arrive.
    is_enqueued
        Whether the night's regular batches for it have been enqueued.
    """

    exposure_id: int
    image_type: str
    info: Mapping[str, Any] = field(default_factory=dict)
    header: Mapping[str, Any] | None = None
    raws: Mapping[int, str] = field(default_factory=dict)
    guiders: Mapping[int, str] = field(default_factory=dict)
    read_out_names: frozenset[str] | None = None
    quarantine_reasons: Mapping[int, str] = field(default_factory=dict)
    is_arriving: bool = False
    is_enqueued: bool = True

    @property
    def metadata(self) -> ExposureMetadata:
        """The metadata that decide whether the exposure belongs to a request."""
        stored = StoredMetadata(self.info)
        return ExposureMetadata(
            self.exposure_id, self.image_type, stored.group_id, stored.group_index, stored.group_size
        )


class ExposureFinder:
    """Looks up exposures by id or group.

    Parameters
    ----------
    exposures
        The exposures that have arrived since this head became the leader.
    """

    def __init__(self, camera: Camera, results: ResultsStore, exposures: RecentExposures) -> None:
        self._camera = camera
        self._results = results
        self._exposures = exposures
        self._newest_stored_key: int | None = None

    @property
    def has_id_gaps(self) -> bool:
        """Whether the exposure ids have gaps, because their sequence numbers are seconds of the night."""
        return self._camera.headers.is_numbered_by_time and self._camera.headers.seq_num is None

    def day_obs_at(self, now_ms: int) -> int:
        """Return the camera's observing day at a Redis time."""
        return self._camera.day_obs_at(datetime.fromtimestamp(now_ms / 1000, UTC))

    async def read_newest(self) -> None:
        """Read the newest exposure from the results store, once."""
        stored = await asyncio.to_thread(self._results.summaries, self._camera.name, limit=1, run=None)
        self._newest_stored_key = chronological_key(stored[0].exposure) if stored else None

    @property
    def newest_exposure_key(self) -> int | None:
        """Sort key (`chronological_key`) of the newest known exposure; None if there is none."""
        keys = [chronological_key(exposure.exposure_id) for exposure in self._exposures.all() if exposure.main_raw]
        return max(filter(None, (*keys, self._newest_stored_key)), default=None)

    def find_arrived(self, exposure_id: int) -> LocatedExposure | None:
        """Return an exposure whose raws have arrived at this leader, or None."""
        exposure = self._exposures.find(exposure_id)
        return _from_arrivals(exposure, exposure.main_raw) if exposure and exposure.main_raw else None

    def age_s(self, exposure_id: int) -> float:
        """Return the time since the first arrival of an exposure [s]; infinite if it did not arrive."""
        exposure = self._exposures.find(exposure_id)
        return float("inf") if exposure is None else time.monotonic() - exposure.first_arrival_s

    def list_arrived_metadata(self) -> dict[int, ExposureMetadata]:
        """Return the metadata of all exposures that have arrived at this leader."""
        infos = filter(None, (exposure.info for exposure in self._exposures.all()))
        return {info.exposure_id: ExposureMetadata.from_info(info) for info in infos if not info.is_anonymous_guider}

    async def find(self, exposure_ids: Iterable[int], *, only_arrived: bool = False) -> dict[int, LocatedExposure]:
        """Return those of the given exposures that exist, by id. ``only_arrived`` leaves out the results store."""
        arrived = {exposure_id: self.find_arrived(exposure_id) for exposure_id in exposure_ids}
        exposures = {exposure_id: exposure for exposure_id, exposure in arrived.items() if exposure}
        if not only_arrived and (missing := [exposure_id for exposure_id in arrived if exposure_id not in exposures]):
            exposures |= await asyncio.to_thread(self._find_stored, missing)
        return exposures

    async def list_stored_metadata(self) -> dict[int, ExposureMetadata]:
        """Return the metadata of the newest nights' stored exposures, among which a group and its end are found."""

        def search() -> dict[int, ExposureMetadata]:
            by_exposure: dict[int, ExposureMetadata] = {}
            for day_obs in self._results.list_days(self._camera.name)[:N_NIGHTS_SEARCHED]:
                for summary in iter_summaries(self._results, self._camera.name, day_obs=day_obs):
                    metadata = LocatedExposure(summary.exposure, summary.image_type, summary.info).metadata
                    by_exposure.setdefault(summary.exposure, metadata)
                    if metadata.group_id is not None:  # A guider's summary may lack it.
                        by_exposure[summary.exposure] = metadata
            return by_exposure

        return await asyncio.to_thread(search)

    def _find_stored(self, exposure_ids: list[int]) -> dict[int, LocatedExposure]:
        by_exposure: dict[int, LocatedExposure] = {}
        for exposure_id in exposure_ids:
            # One query for each exposure is fast enough: even a request for a whole night has only a few hundred.
            results = self._results.results(exposure_id, camera=self._camera.name)
            if not results:
                continue
            summaries = self._results.summary_versions(self._camera.name, exposure_id)
            info = next((summary.info for summary in summaries if summary.info), {})
            by_exposure[exposure_id] = LocatedExposure(
                exposure_id,
                results[0].image_type,
                info=info,
                raws={
                    result.detector: result.provenance.raw
                    for result in results
                    if not reads_guider_files(result.pipeline)
                },
                guiders={
                    result.detector: result.provenance.raw for result in results if reads_guider_files(result.pipeline)
                },
            )
        return by_exposure


def _from_arrivals(exposure: ArrivingExposure, main_raw: RawHeader) -> LocatedExposure:
    return LocatedExposure(
        exposure.exposure_id,
        main_raw.info.image_type.value,
        info=main_raw.info.to_stored(),
        header=main_raw.header,
        raws={detector: uri for (detector, is_guider), uri in exposure.uris.items() if not is_guider},
        guiders={detector: uri for (detector, is_guider), uri in exposure.uris.items() if is_guider},
        read_out_names=exposure.read_out_names,
        quarantine_reasons=dict(exposure.quarantine_reasons),
        is_arriving=True,
        is_enqueued=exposure.is_enqueued,
    )
