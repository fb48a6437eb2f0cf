"""Provide the pixels of a detector, from its stored binned image or from its full-resolution image.

Requests are stateless: they name the exposure, the detector and the processing stage. Any replica of the display can
therefore serve them, even after a restart.
"""

import asyncio
import json
from collections import OrderedDict
from collections.abc import Mapping
from pathlib import Path
from statistics import median
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.mirrored_tables import correct_positions
from payloads.difference.detector_wcs import DetectorWcs
from payloads.focal_plane.binned_images import FluxScale, read_binned, subtract_sky
from payloads.focal_plane.mosaic import BINNING
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Detector
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.display.images.image_cache import CachedImage, ImageCache
from rapid.display.images.models import Correction, ImageTask, SegmentArea
from rapid.display.images.pyramids import Pyramids
from rapid.display.images.sky import fit_to_stars, header_map
from rapid.display.images.sources import PictureSource, PictureSources
from rapid.display.images.value_tiles import cut_tile
from rapid.display.live.archive import NightArchive
from rapid.display.live.reader import EventReader
from rapid.display.models import ExposureView
from rapid.display.settings import DisplaySettings
from rapid.errors import NotFoundError
from rapid.stores.products.store import ProductsStore

MAX_TILE_BYTES = 24_000_000
"""Size of the cache of binned tiles. It holds about 20 full views of LSSTCam, each of which needs 200 MB of reads."""
MAX_TILES = 4000
MAX_CACHED_FLUX_SCALES = 16


class Pictures:
    """Provides the images, tiles, star tables and sky coordinates of one camera's exposures."""

    def __init__(
        self,
        settings: DisplaySettings,
        archive: NightArchive,
        *,
        reader: EventReader,
        sources: PictureSources,
        products: ProductsStore,
        images: ImageCache,
    ) -> None:
        self.settings = settings
        self.archive = archive
        self.camera = archive.camera
        self.sources = sources
        self.images = images
        self.pyramids = Pyramids(products, self.camera)
        self._reader = reader
        self._products = products
        self._tiles: OrderedDict[tuple[ImageTask, int, int, int], bytes] = OrderedDict()
        self._n_tile_bytes = 0
        self._flux_scales: LruCache[tuple[int, str], FluxScale] = LruCache(MAX_CACHED_FLUX_SCALES)

    async def flux_scale(self, view: ExposureView, pipeline: str) -> FluxScale | None:
        """Return the scale of an exposure's newest calibrated mosaic; None if it has none."""
        summaries = sorted(view.summaries, key=lambda s: s.pipeline != pipeline)
        key = next(filter(None, (summary.products.get("mosaic_calibrated_tiles") for summary in summaries)), None)
        if key is None:
            return None
        try:
            info = await asyncio.to_thread(lambda: self.pyramids.of(key).info)
        except NotFoundError:
            return None
        default_factors = dict.fromkeys(
            self.camera.by_id, median(info.factors.values() or [1.0])
        )  # for unprocessed detectors
        scale = self._flux_scales[view.row.exposure_id, pipeline] = FluxScale(info.unit, default_factors | info.factors)
        return scale

    async def task(self, source: PictureSource, correction: Correction) -> ImageTask:
        """Return the task that makes an image. Raise `NotFoundError` if a calibrated image has no flux scale yet."""
        scale: FluxScale | None = FluxScale("", {})
        if correction.is_calibrated:
            key = (source.exposure, source.pipeline)
            # Cache the scale of past nights, because each tile would otherwise read all results of its exposure.
            cached = None if source.exposure in self._reader.night.exposures else self._flux_scales.get(key)
            scale = cached or await self.flux_scale(await self.archive.exposure(source.exposure), source.pipeline)
        if scale is None:
            raise NotFoundError("calibrated mosaic of exposure", source.exposure)
        return ImageTask(
            results_url=self.settings.results_url,
            calibs_path=self.settings.calibs_path or Path("calibs"),
            templates=self.settings.templates,
            raw_uri=source.raw_uri,
            raw_sha256=source.result.provenance.raw_sha256 if source.result else None,
            version=source.version,
            camera=self.camera.name,
            pipeline=source.pipeline,
            correction=correction,
            flux_factor=scale.factors.get(source.detector, 1.0),
            flux_unit=scale.unit,
            n_pixels=max(_n_pixels(variant, correction) for variant in self._list_variants(source.detector)),
        )

    async def image(self, source: PictureSource, correction: Correction) -> CachedImage:
        """Return a detector's image at full resolution; raises as `ImageCache.get`."""
        return await self.images.get(await self.task(source, correction))

    async def segments(self, source: PictureSource) -> list[SegmentArea]:
        """Return the locations of the amplifiers in the untrimmed image, without making it; raises as `ImageCache.get`."""
        task = await self.task(source, Correction.UNTRIMMED)
        return (await self.images.get(task.model_copy(update={"has_pixels": False, "n_pixels": 0}))).metadata.segments

    async def tile(self, source: PictureSource, correction: Correction, *, scale: int, column: int, row: int) -> bytes:
        """Return a tile in the format of `rapid.display.images.value_tiles`.

        It is cut from the stored binned image if that has enough resolution, otherwise from the full-resolution image.
        """
        task = await self.task(source, correction)
        key = (task, scale, column, row)
        if key in self._tiles:
            self._tiles.move_to_end(key)
            return self._tiles[key]

        def cut_from_binned_image() -> bytes | None:
            if (binned_image := self._read_binned_image(source)) is None:
                return None
            if correction.is_calibrated:
                binned_image = subtract_sky(binned_image, factor=task.flux_factor)
            return cut_tile(binned_image, None, binning=scale // BINNING, column=column, row=row)

        data = (
            await asyncio.to_thread(cut_from_binned_image) if scale >= BINNING and correction.has_stored_bins else None
        )
        if data is None:
            image = await self.images.get(task)
            data = await asyncio.to_thread(
                lambda: cut_tile(image.pixels, image.mask, binning=scale, column=column, row=row)
            )
        if scale >= BINNING and key not in self._tiles:
            self._tiles[key] = data
            self._n_tile_bytes += len(data)
            while self._n_tile_bytes > MAX_TILE_BYTES or len(self._tiles) > MAX_TILES:
                self._n_tile_bytes -= len(self._tiles.popitem(last=False)[1])
        return data

    def detector(self, source: PictureSource) -> Detector:
        """Return the definition of a source's detector, in the exposure's readout mode. This blocks.

        On a test stand, one slot may hold different types of CCD. The shape of the binned image then identifies the type.
        """
        if mode := self.sources.readout_mode(source):
            return camera_in_mode(self.camera, mode).by_id[source.detector]
        variants = self._list_variants(source.detector)
        if len(variants) == 1 or (binned_image := self._read_binned_image(source)) is None:
            return variants[0]
        return next(
            (
                variant
                for variant in variants
                if (variant.height // BINNING, variant.width // BINNING) == binned_image.shape
            ),
            variants[0],
        )

    def stars(self, source: PictureSource) -> Mapping[str, Any]:
        """Return the columns of a detector's star table, or an empty mapping if it is missing or damaged. This blocks."""
        try:
            table = json.loads(self._products.get(source.products["stars"]))
            return correct_positions(table, self.camera, self.camera.by_id[source.detector])
        except (KeyError, NotFoundError, ValueError):
            return {}

    def header_map(self, view: ExposureView, source: PictureSource) -> tuple[DetectorWcs | None, bool]:
        """Return a detector's WCS from its header or the pointing, and whether the rotation angle is known. This blocks."""
        wcs, metrics = self.sources.wcs(source), source.metrics
        if "solved_ra_deg" in metrics:
            centre = {"ra_deg": metrics["solved_ra_deg"], "dec_deg": metrics["solved_dec_deg"]}
            solved_wcs = header_map(
                self.camera, self.detector(source), centre | {"rotator_angle_deg": metrics["solved_angle_deg"]}, None
            )
            return solved_wcs and fit_to_stars(solved_wcs, self.stars(source)), True
        detector_wcs = header_map(self.camera, self.detector(source), view.info, wcs)
        return detector_wcs, wcs is not None or view.info.get("rotator_angle_deg") is not None

    def find_best_wcs(self, view: ExposureView, source: PictureSource) -> tuple[DetectorWcs | None, bool]:
        """Return a detector's best WCS, from the catalogue match if possible, and whether the angle is known. This blocks."""
        detector_wcs, is_angle_known = self.header_map(view, source)
        if detector_wcs is not None and (source.is_matched or self.sources.wcs(source) is None):
            detector_wcs = fit_to_stars(detector_wcs, self.stars(source))
        return detector_wcs, detector_wcs is not None and (is_angle_known or source.is_matched)

    def _list_variants(self, detector: int) -> list[Detector]:
        others = (variant for kind in self.camera.variants.values() for variant in kind if variant.id == detector)
        return [self.camera.by_id[detector], *others]

    def _read_binned_image(self, source: PictureSource) -> NDArray[np.float32] | None:
        try:
            return read_binned(self._products.get(source.products["binned"]))
        except (KeyError, NotFoundError, ValueError):
            return None  # The binned image is missing or damaged, but the raw may still exist.


def _n_pixels(detector: Detector, correction: Correction) -> int:
    if correction is Correction.UNTRIMMED:
        return sum(amp.raw_width * amp.raw_height for amp in detector.amps)
    return detector.width * detector.height
