"""Prefetch the full-resolution image of the newest exposure's *witness detector*: the CCD that observers view first."""

import asyncio
import time

import structlog

from rapid.display.images.image_service import ImageService
from rapid.display.images.models import ProcessingStage
from rapid.errors import RapidError

log = structlog.get_logger()

PREFETCH_DURATION_S = 1800.0
"""Images are prefetched for this long after somebody has opened the viewer, so that an unused display stays idle."""
POLL_INTERVAL_S = 1.0


class ImagePrefetcher:
    """Prefetches images while the image viewer is in use.

    The child process that makes images starts earlier: as soon as any page is open and the newest exposure has a mosaic.
    """

    def __init__(self, image_service: ImageService) -> None:
        self._image_service = image_service
        self._reader = image_service.archive.reader
        self._prefetch_until_s = 0.0

    def note_viewer_opened(self) -> None:
        """Record that somebody has opened the viewer."""
        self._prefetch_until_s = time.monotonic() + PREFETCH_DURATION_S

    async def run(self) -> None:
        """Prefetch the image of each new exposure once, until cancelled."""
        prefetched_id, is_process_started = None, False
        while True:
            newest_exposure_id = self._reader.night.newest
            if (
                newest_exposure_id is not None
                and newest_exposure_id != prefetched_id
                and time.monotonic() < self._prefetch_until_s
            ):
                prefetched_id = newest_exposure_id if await self._prefetch(newest_exposure_id) else prefetched_id
            elif (
                newest_exposure_id is not None
                and not is_process_started
                and self._reader.broadcaster.n_browsers
                and self._has_mosaic(newest_exposure_id)
            ):
                await self._image_service.image_cache.start()
                is_process_started = True
            await asyncio.sleep(POLL_INTERVAL_S)

    def _has_mosaic(self, exposure_id: int) -> bool:
        return "mosaic_tiles" in self._reader.night.view(exposure_id).products

    async def _prefetch(self, exposure_id: int) -> bool:
        """Make the image of an exposure's witness detector. Return False if that detector has no result yet."""
        image_service = self._image_service
        try:
            detector_input = await image_service.input_finder.get_processed(
                exposure_id, image_service.camera.witness_detector
            )
            if detector_input is not None:
                await image_service.image(detector_input, ProcessingStage.POST_ISR)
        except RapidError as error:
            log.info("cannot prefetch the image of the witness detector", exposure_id=exposure_id, error=error.message)
            return True
        return detector_input is not None
