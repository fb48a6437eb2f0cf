"""Provide the pixels of a detector, from its stored binned image or from its full-resolution image.

Requests are stateless: they name the exposure, the detector and the processing stage. Any replica of the display can
therefore serve them, even after a restart.
"""

import asyncio
from collections import OrderedDict
from collections.abc import Mapping
from pathlib import Path
from statistics import median
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.difference.detector_wcs import DetectorWcs
from payloads.focal_plane.binned_images import FluxScale, read_binned, subtract_sky
from payloads.focal_plane.mosaic import BINNING
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Detector
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.display.images.detector_inputs import DetectorInput, DetectorInputFinder
from rapid.display.images.image_cache import CachedImage, ImageCache
from rapid.display.images.models import ImageTask, ProcessingStage, SegmentArea
from rapid.display.images.pyramids import Pyramids
from rapid.display.images.value_tiles import cut_tile
from rapid.display.images.wcs import WcsSources, read_stars
from rapid.display.live.archive import NightArchive
from rapid.display.models import ExposureView
from rapid.errors import NotFoundError

MAX_TILE_BYTES = 24_000_000
"""Size of the cache of binned tiles: about 20 views of the whole LSSTCam, each of which takes 200 MB of reads to make."""
MAX_TILES = 4000
MAX_CACHED_FLUX_SCALES = 16


class ImageService:
    """Provides the images, tiles, star tables and sky coordinates of one camera's exposures."""

    def __init__(self, archive: NightArchive, input_finder: DetectorInputFinder, image_cache: ImageCache) -> None:
        self.settings = archive.reader.settings
        self.archive = archive
        self.camera = archive.camera
        self.input_finder = input_finder
        self.image_cache = image_cache
        self.products = archive.reader.products
        self.pyramids = Pyramids(self.products, self.camera)
        self._tiles: OrderedDict[tuple[ImageTask, int, int, int], bytes] = OrderedDict()
        self._n_tile_bytes = 0
        self._flux_scales: LruCache[tuple[int, str], FluxScale] = LruCache(MAX_CACHED_FLUX_SCALES)

    async def flux_scale(self, view: ExposureView, pipeline: str) -> FluxScale | None:
        """Return the flux scale of an exposure's newest calibrated mosaic; None if it has none."""
        summaries = sorted(view.summaries, key=lambda candidate: candidate.pipeline != pipeline)
        pyramid_key = next(
            filter(None, (summary.products.get("mosaic_calibrated_tiles") for summary in summaries)), None
        )
        if pyramid_key is None:
            return None
        try:
            pyramid_info = await asyncio.to_thread(lambda: self.pyramids.load(pyramid_key).info)
        except NotFoundError:
            return None
        # Detectors that were not processed get the median factor.
        default_factors = dict.fromkeys(self.camera.by_id, median(pyramid_info.factors.values() or [1.0]))
        scale = self._flux_scales[view.row.exposure_id, pipeline] = FluxScale(
            pyramid_info.unit, default_factors | pyramid_info.factors
        )
        return scale

    async def make_image_task(self, detector_input: DetectorInput, stage: ProcessingStage) -> ImageTask:
        """Return the task that makes an image. Raise `NotFoundError` if a calibrated image has no flux scale yet."""
        scale: FluxScale | None = FluxScale("", {})
        if stage.is_calibrated:
            key = (detector_input.exposure, detector_input.pipeline)
            # Cache the scale of past nights, because each tile would otherwise read all results of its exposure.
            cached = (
                None if detector_input.exposure in self.archive.reader.night.exposures else self._flux_scales.get(key)
            )
            scale = cached or await self.flux_scale(
                await self.archive.exposure(detector_input.exposure), detector_input.pipeline
            )
        if scale is None:
            raise NotFoundError("calibrated mosaic of exposure", detector_input.exposure)
        return ImageTask(
            results_url=self.settings.results_url,
            calibs_path=self.settings.calibs_path or Path("calibs"),
            templates=self.settings.templates,
            raw_uri=detector_input.uri,
            raw_sha256=detector_input.result.provenance.raw_sha256 if detector_input.result else None,
            version=detector_input.version,
            camera=self.camera.name,
            pipeline=detector_input.pipeline,
            correction=stage,
            flux_factor=scale.factors.get(detector_input.detector, 1.0),
            flux_unit=scale.unit,
            n_pixels=max(_count_pixels(variant, stage) for variant in self._list_ccd_types(detector_input.detector)),
        )

    async def image(self, detector_input: DetectorInput, stage: ProcessingStage) -> CachedImage:
        """Return a detector's image at full resolution; raises the errors of `ImageCache.get`."""
        return await self.image_cache.get(await self.make_image_task(detector_input, stage))

    async def segments(self, detector_input: DetectorInput) -> list[SegmentArea]:
        """Return the locations of the amplifiers in the untrimmed image, from the raw's headers alone."""
        task = await self.make_image_task(detector_input, ProcessingStage.UNTRIMMED)
        return (
            await self.image_cache.get(task.model_copy(update={"has_pixels": False, "n_pixels": 0}))
        ).metadata.segments

    async def tile(
        self, detector_input: DetectorInput, stage: ProcessingStage, *, scale: int, column: int, row: int
    ) -> bytes:
        """Return a tile in the format of `rapid.display.images.value_tiles`.

        It is cut from the stored binned image if that has enough resolution, otherwise from the full-resolution image.
        """
        task = await self.make_image_task(detector_input, stage)
        key = (task, scale, column, row)
        if key in self._tiles:
            self._tiles.move_to_end(key)
            return self._tiles[key]

        def cut_from_binned_image() -> bytes | None:
            if (binned_image := self._read_binned_image(detector_input)) is None:
                return None
            if stage.is_calibrated:
                binned_image = subtract_sky(binned_image, factor=task.flux_factor)
            return cut_tile(binned_image, None, binning=scale // BINNING, column=column, row=row)

        data = (
            await asyncio.to_thread(cut_from_binned_image)
            if scale >= BINNING and stage.has_stored_binned_image
            else None
        )
        if data is None:
            image = await self.image_cache.get(task)
            data = await asyncio.to_thread(
                lambda: cut_tile(image.pixels, image.mask, binning=scale, column=column, row=row)
            )
        if scale >= BINNING and key not in self._tiles:
            self._tiles[key] = data
            self._n_tile_bytes += len(data)
            while self._n_tile_bytes > MAX_TILE_BYTES or len(self._tiles) > MAX_TILES:
                self._n_tile_bytes -= len(self._tiles.popitem(last=False)[1])
        return data

    def get_detector_definition(self, detector_input: DetectorInput) -> Detector:
        """Return a detector's definition (size and amplifiers) in the exposure's readout mode. This call blocks.

        On a test stand, one slot may hold different types of CCD. The shape of the binned image then identifies the type.
        """
        if mode := self.input_finder.readout_mode(detector_input):
            return camera_in_mode(self.camera, mode).by_id[detector_input.detector]
        variants = self._list_ccd_types(detector_input.detector)
        if len(variants) == 1 or (binned_image := self._read_binned_image(detector_input)) is None:
            return variants[0]
        return next(
            (
                variant
                for variant in variants
                if (variant.height // BINNING, variant.width // BINNING) == binned_image.shape
            ),
            variants[0],
        )

    def stars(self, detector_input: DetectorInput) -> Mapping[str, Any]:
        """Return the columns of a detector's star table; empty if it is missing or damaged. This call blocks."""
        return read_stars(self.products, detector_input.products, self.camera, detector_input.detector)

    def find_initial_wcs(self, view: ExposureView, detector_input: DetectorInput) -> tuple[DetectorWcs | None, bool]:
        """Return `WcsSources.find_initial` of a detector. This call blocks."""
        return self._list_wcs_sources(view, detector_input).find_initial()

    def find_best_wcs(self, view: ExposureView, detector_input: DetectorInput) -> tuple[DetectorWcs | None, bool]:
        """Return `WcsSources.find_best` of a detector. This call blocks."""
        return self._list_wcs_sources(view, detector_input).find_best()

    def sample_known_wcs(self, view: ExposureView, detector_input: DetectorInput) -> NDArray[np.float64] | None:
        """Return `WcsSources.sample_known` of a detector. This call blocks."""
        return self._list_wcs_sources(view, detector_input).sample_known()

    def _list_wcs_sources(self, view: ExposureView, source: DetectorInput) -> WcsSources:
        detector, raw_wcs = self.get_detector_definition(source), self.input_finder.wcs(source)
        return WcsSources(self.camera, detector, view.info, raw_wcs, source.metrics, lambda: self.stars(source))

    def _list_ccd_types(self, detector: int) -> list[Detector]:
        """Return the definitions of all types of CCD that a detector's slot may hold, the default first."""
        others = (variant for kind in self.camera.variants.values() for variant in kind if variant.id == detector)
        return [self.camera.by_id[detector], *others]

    def _read_binned_image(self, detector_input: DetectorInput) -> NDArray[np.float32] | None:
        try:
            return read_binned(self.products.get(detector_input.products["binned"]))
        except (KeyError, NotFoundError, ValueError):
            return None  # The binned image is missing or damaged, but the raw may still exist.


def _count_pixels(detector: Detector, stage: ProcessingStage) -> int:
    if stage is ProcessingStage.UNTRIMMED:
        return sum(amp.raw_width * amp.raw_height for amp in detector.amps)
    return detector.width * detector.height
