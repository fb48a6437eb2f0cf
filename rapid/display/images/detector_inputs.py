"""Find the input from which a detector's image can be made: its raw file and, if it was processed, its result."""

import asyncio
import hashlib
import threading
import time
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

import structlog

from rapid.base.http.fair_queue import release_slot
from rapid.base.runtime.lru_cache import LruCache
from rapid.coordination.campaign.plan import Listing
from rapid.definitions.camera.readout import Readout
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.models import RawWcs
from rapid.definitions.pipeline.store import is_calib_build_pipeline, reads_guider_files
from rapid.display.images.models import MissingRawError
from rapid.display.live.archive import NightArchive
from rapid.display.models import ExposureView
from rapid.errors import NotFoundError, RapidError, StoreError
from rapid.job_queue.models import BatchKey
from rapid.outside.arrival.compressed_copies import compressed_uris
from rapid.outside.arrival.inspect_file import read_stat_signature
from rapid.outside.arrival.raw_locator import RawLocator
from rapid.outside.arrival.source import open_source
from rapid.stores.products.s3 import is_s3_uri
from rapid.stores.products.store import url_to_path
from rapid.stores.results.models import DetectorResult, DetectorState, Scalar

log = structlog.get_logger()

MAX_CACHED_EXPOSURES = 16
MAX_CACHED_HEADERS = 1000
UNPROCESSED_TTL_S = 10.0
"""Time for which the raw URIs of unprocessed detectors are cached, because one view requests hundreds of tiles."""
LISTING_TTL_S = 300.0
"""Time for which a listing of raws is cached. It is needed only for old raws, which Redis no longer lists."""
LISTING_WAIT_S = 1.0
"""Maximum wait for a listing. Listing an S3 bucket may take a minute, and processed detectors must be shown meanwhile."""
STATES_WITHOUT_RAW = frozenset({DetectorState.WAITING, DetectorState.QUARANTINED})


@dataclass(frozen=True)
class DetectorInput:
    """The input for the image of one detector of an exposure: the URI of its raw file, and its result if it has one.

    Attributes
    ----------
    uri
        The URI of its raw; None if the raw is no longer at the recorded place, and has not been found elsewhere.
    version
        A string that changes when the detector is reprocessed or its raw is replaced.
    result
        The processing result, or None if the detector failed or was not processed.
    """

    exposure: int
    detector: int
    pipeline: str
    uri: str | None
    version: str
    result: DetectorResult | None = None

    @classmethod
    def from_result(cls, result: DetectorResult) -> "DetectorInput":
        """Return the input of a processed detector."""
        provenance = result.provenance
        version = _digest(provenance.raw_sha256, provenance.config_hash, result.run, result.finished_at)
        return cls(result.exposure, result.detector, result.pipeline, provenance.raw, version, result)

    @property
    def raw_uri(self) -> str:
        """The URI of its raw. Raises `NotFoundError` if the raw is missing or has been replaced by another file."""
        if self.uri is None:
            raise MissingRawError
        return self.uri

    @property
    def products(self) -> Mapping[str, str]:
        """Keys of its products, by kind."""
        return self.result.products if self.result else {}

    @property
    def metrics(self) -> Mapping[str, Scalar]:
        """The detector's metrics."""
        return self.result.metrics if self.result else {}

    @property
    def amps(self) -> Mapping[str, Mapping[str, Scalar]]:
        """The metrics of each amplifier."""
        return self.result.amps if self.result else {}

    @property
    def has_catalogue_match(self) -> bool:
        """Whether the detector's stars were matched to a catalogue."""
        return bool(self.metrics.get("n_astrometry_stars"))


class DetectorInputFinder:
    """Finds the `DetectorInput` of any detector in one camera's exposures.

    Parameters
    ----------
    listing
        Lists the raw files on disk or in a bucket, for those that the job queue no longer has. None if not configured.
    """

    def __init__(self, archive: NightArchive, listing: Listing | None) -> None:
        self._archive = archive
        self._camera = archive.camera
        self._reader = archive.reader
        self._results = archive.reader.results
        self._raw_listing = listing
        self._locator = RawLocator(self._camera, self._results)
        self._unprocessed_inputs: LruCache[int, tuple[float, dict[int, DetectorInput]]] = LruCache(MAX_CACHED_EXPOSURES)
        self._listed_uris: LruCache[int, tuple[float, Mapping[int, str]]] = LruCache(MAX_CACHED_EXPOSURES)
        self._listing_task: asyncio.Task[None] | None = None
        self._wcs_cache: LruCache[tuple[str, str], RawWcs | None] = LruCache(MAX_CACHED_HEADERS)
        self._wcs_lock = threading.Lock()

    async def find_all(self, view: ExposureView) -> tuple[list[DetectorInput], bool]:
        """Return the inputs of all detectors that have pixels, and whether a search for more raws is still running."""
        results = await self._read_results(view.row.exposure_id)
        results.sort(key=lambda result: result.pipeline == view.row.pipeline)
        processed = {
            result.detector: DetectorInput.from_result(result) for result in results if "binned" in result.products
        }
        unprocessed, is_searching = await self._find_unprocessed(view)
        return sorted(
            (unprocessed | processed).values(), key=lambda detector_input: detector_input.detector
        ), is_searching

    async def get_processed(self, exposure_id: int, detector: int, pipeline: str | None = None) -> DetectorInput | None:
        """Return the input of a detector that has a result, by default the result of the exposure's main pipeline."""
        results = [
            result for result in await self._read_results(exposure_id, detector) if pipeline in {None, result.pipeline}
        ]
        main_pipeline = (await self._archive.exposure(exposure_id)).row.pipeline if len(results) > 1 else None
        return (
            DetectorInput.from_result(min(results, key=lambda result: result.pipeline != main_pipeline))
            if results
            else None
        )

    async def get(self, exposure_id: int, detector: int, pipeline: str | None = None) -> DetectorInput:
        """Return the input of a detector, processed or not; raises `NotFoundError`."""
        if detector_input := await self.get_processed(exposure_id, detector, pipeline):
            return await self.with_current_uri(detector_input)
        cached_at_s, unprocessed = self._unprocessed_inputs.get(exposure_id, (0.0, {}))
        if detector not in unprocessed or time.monotonic() > cached_at_s + UNPROCESSED_TTL_S:
            unprocessed, _ = await self._find_unprocessed(await self._archive.exposure(exposure_id))
        if detector not in unprocessed or pipeline not in {None, unprocessed[detector].pipeline}:
            raise NotFoundError("result or raw of this detector", detector)
        return unprocessed[detector]

    def readout_mode(self, detector_input: DetectorInput) -> str:
        """Return the readout mode of the exposure; empty for the default mode or without a summary. This call blocks."""
        if self._camera.readout == Readout():
            return ""
        summary = self._results.latest_summary(
            self._camera.name, detector_input.exposure, pipeline=detector_input.pipeline
        )
        return summary.metadata.readout_mode if summary else ""

    def wcs(self, detector_input: DetectorInput) -> RawWcs | None:
        """Return the WCS in the header of a raw; None if it has none, or cannot be read now. This call blocks."""
        if has_rubin_headers(self._camera):
            return None
        try:
            uri = detector_input.raw_uri
            folder = split_uri(uri)[0].rpartition("/")[0] or "."
            with self._wcs_lock:  # Held during the read, because a compressed raw is expanded in memory.
                return self._wcs_cache.fetch(
                    (uri, detector_input.version),
                    lambda: open_source(folder, camera=self._camera).read_header(uri).info.wcs,
                )
        except RapidError:
            return None  # The caller then derives a WCS from the pointing and the star table.

    async def with_current_uri(self, detector_input: DetectorInput) -> DetectorInput:
        """Return the input with the current URI of its raw, which may have been moved or compressed."""
        if (result := detector_input.result) is None:
            return detector_input
        (raw,) = await self._reader.query_results(lambda: self._locator.describe([result]))
        for file in (raw.file, *compressed_uris(raw.file)):
            if await asyncio.to_thread(self._locator.is_in, raw, file):
                return replace(detector_input, uri=raw.uri_in(file))
        uri = (await self._get_listed_uris(detector_input.exposure) or {}).get(detector_input.detector)
        is_found = uri is not None and await asyncio.to_thread(self._locator.is_in, raw, split_uri(uri)[0])
        return replace(detector_input, uri=uri if is_found else None)

    async def _read_results(self, exposure_id: int, detector: int | None = None) -> list[DetectorResult]:
        results = await self._archive.results(exposure_id, detector=detector)
        return [result for result in results if not result.is_build and result.detector in self._camera.by_id]

    async def _find_unprocessed(self, view: ExposureView) -> tuple[dict[int, DetectorInput], bool]:
        exposure_id = view.row.exposure_id
        pipeline_by_detector = {
            detector_status.detector: detector_status.pipeline
            for detector_status in view.detectors
            if detector_status.state not in {DetectorState.FINISHED, *STATES_WITHOUT_RAW}
            and detector_status.detector in self._camera.by_id
            and not reads_guider_files(detector_status.pipeline)
            and not is_calib_build_pipeline(detector_status.pipeline)
        }
        if not pipeline_by_detector:
            return {}, False

        def make_inputs(uris: Mapping[int, str]) -> dict[int, DetectorInput]:
            versions = {
                detector_id: _get_raw_version(uris[detector_id])
                for detector_id in pipeline_by_detector.keys() & uris.keys()
            }
            return {
                detector_id: DetectorInput(
                    exposure_id, detector_id, pipeline_by_detector[detector_id], uris[detector_id], version
                )
                for detector_id, version in versions.items()
                if version is not None
            }

        inputs = await asyncio.to_thread(
            make_inputs, await self._read_enqueued_raws(exposure_id, set(pipeline_by_detector.values()))
        )
        listed_uris = {} if inputs.keys() == pipeline_by_detector.keys() else await self._get_listed_uris(exposure_id)
        if listed_uris:
            inputs = await asyncio.to_thread(make_inputs, listed_uris) | inputs
        self._unprocessed_inputs[exposure_id] = (time.monotonic(), inputs)
        return inputs, listed_uris is None

    async def _read_enqueued_raws(self, exposure_id: int, pipelines: set[str]) -> dict[int, str]:
        uris: dict[int, str] = {}
        try:
            for pipeline in pipelines:
                key = BatchKey(run=self._reader.settings.run, exposure_id=exposure_id, pipeline=pipeline)
                uris |= await self._reader.query_redis(self._reader.job_queue.raws(key))
        except StoreError:
            pass  # The page reports the outage, and the listing finds the same raws.
        return uris

    async def _get_listed_uris(self, exposure_id: int) -> Mapping[int, str] | None:
        """Return the current URIs of an exposure's raws, or None while they are being listed (one exposure at a time)."""
        if self._raw_listing is None:
            return {}
        is_fresh = (
            exposure_id in self._listed_uris and time.monotonic() < self._listed_uris[exposure_id][0] + LISTING_TTL_S
        )
        if not is_fresh and (self._listing_task is None or self._listing_task.done()):
            self._listing_task = asyncio.create_task(self._refresh_listing(self._raw_listing, exposure_id))
        if exposure_id not in self._listed_uris and self._listing_task is not None:
            async with release_slot():
                await asyncio.wait([self._listing_task], timeout=LISTING_WAIT_S)
        return self._listed_uris[exposure_id][1] if exposure_id in self._listed_uris else None

    async def _refresh_listing(self, listing: Listing, exposure_id: int) -> None:
        raws: Mapping[int, str] = {}
        try:
            raws = (await asyncio.to_thread(listing.exposure, exposure_id)).raws
        except RapidError as error:
            log.warning("raws cannot be listed", exposure_id=exposure_id, error=error.message)
        finally:
            self._listed_uris[exposure_id] = (time.monotonic(), raws)


def _get_raw_version(uri: str) -> str | None:
    """Return a version string for a raw, or None if the file is gone. Objects in a bucket are assumed to exist."""
    file = split_uri(uri)[0]
    if is_s3_uri(file):
        return _digest(uri)
    size_and_mtime = read_stat_signature(str(url_to_path(file) if "://" in file else Path(file)))
    return _digest(uri, size_and_mtime.size_bytes, size_and_mtime.modified_ns) if size_and_mtime else None


def _digest(*parts: object) -> str:
    return hashlib.sha256("\n".join(map(str, parts)).encode()).hexdigest()[:12]
