"""Download the Gaia stars of each observed field after its first summary, so that no exposure waits for the network."""

import asyncio
import math
import time

import structlog

from payloads.measured import get_number
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.threads import in_thread
from rapid.definitions.exposure.models import is_on_sky
from rapid.errors import StoreError
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.job_queue.models import BatchKey, EventKind
from rapid.stores.results.models import ExposureSummary

log = structlog.get_logger()

FIELD_MARGIN_DEG = 0.1
"""Added to the radius of the field, for dithers and pointing errors."""
MAX_RADIUS_DEG = 3.0
"""Maximum radius to fetch. For a wider field, only the centre is fetched."""
RETRY_DELAY_S = 300.0
"""Time after a failed download during which no Gaia stars are requested [s]."""


class GaiaPrefetcher(LeaderService):
    """Leader service that fills the cache of Gaia stars."""

    name = "Gaia stars"

    def __init__(self, context: LeaderContext) -> None:
        if context.settings.gaia is None:
            raise ValueError("no cache of Gaia stars is configured")
        super().__init__(context)
        self._cache = context.settings.gaia
        self._paused_until_s = 0.0
        radius_mm = max(
            math.hypot(detector.x_mm, detector.y_mm) + math.hypot(*detector.focal_plane_size_mm) / 2
            for detector in context.camera.detectors
        )
        self._radius_deg = min(
            radius_mm * context.camera.plate_scale_arcsec_per_mm / 3600 + FIELD_MARGIN_DEG, MAX_RADIUS_DEG
        )

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether a cache of Gaia stars is configured."""
        return settings.gaia is not None

    async def run(self) -> None:
        """Fetch the sky tiles that the cache lacks after each summary of an on-sky exposure, until cancelled."""
        async with self._job_queue.feed.follow(lambda event: event.kind is EventKind.SUMMARY_READY) as follower:
            while True:
                for event in reversed(await follower.read()):
                    if event.batch_id is None or not is_on_sky(str(event.data.get("image_type")), {}):
                        continue
                    key = BatchKey.parse(event.batch_id)
                    summary = await asyncio.to_thread(
                        self._results.latest_summary, self._camera.name, key.exposure_id, pipeline=key.pipeline
                    )
                    if summary is not None:
                        await self.fetch_field(summary)

    async def fetch_field(self, summary: ExposureSummary) -> None:
        """Fetch the missing sky tiles of an exposure's field, around its plate-solved position or else its header's."""
        ra_deg, dec_deg = (get_number(summary.metrics, f"solved_{axis}_deg_median") for axis in ("ra", "dec"))
        if ra_deg is None or dec_deg is None:
            ra_deg, dec_deg = summary.metadata.ra_deg, summary.metadata.dec_deg
        if ra_deg is None or dec_deg is None or time.monotonic() < self._paused_until_s:
            return
        for dec_zone, tile in await asyncio.to_thread(self._cache.missing_tiles, ra_deg, dec_deg, self._radius_deg):
            try:
                n_stars = await in_thread(self._cache.fetch, dec_zone, tile, today=utc_now().date())
            except StoreError as error:
                log.warning("Gaia stars cannot be fetched", error=error.message, pause_s=RETRY_DELAY_S)
                self._paused_until_s = time.monotonic() + RETRY_DELAY_S
                return
            log.info("Gaia stars fetched", zone=dec_zone, tile=tile, n_stars=n_stars)
