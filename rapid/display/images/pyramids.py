"""Serve the tiles of focal-plane mosaics from their tile pyramids: ZIP files with JPEG tiles at several zoom levels.

Levels finer than the stored ones are drawn on request from the detectors' binned images.
"""

import threading

import numpy as np
from numpy.typing import NDArray

from payloads.focal_plane.binned_images import SKY_CELL_PX, bin_further, read_binned, subtract_sky
from payloads.focal_plane.mosaic import BINNING, draw_square, mosaic_shape, to_jpeg
from payloads.focal_plane.pyramid import TILE_JPEG_QUALITY, TILE_PX, Pyramid, PyramidInfo, PyramidLevel
from payloads.focal_plane.stretch import BACKGROUND_GREY
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import NotFoundError
from rapid.stores.products.naming import is_safe_key, sibling_detector_key
from rapid.stores.products.store import ProductsStore

MAX_CACHED_PYRAMIDS = 3
"""Maximum number of tile pyramids in memory, 5 to 20 MB each for LSSTCam."""


class Pyramids:
    """A cache of tile pyramids. All methods block, are thread-safe, and may raise `NotFoundError` or `StoreError`."""

    def __init__(self, products: ProductsStore, camera: Camera) -> None:
        self._products = products
        self._camera = camera
        self._cache: LruCache[str, Pyramid] = LruCache(MAX_CACHED_PYRAMIDS)
        self._lock = threading.Lock()

    def load(self, key: str) -> Pyramid:
        """Return the tile pyramid that has this key in the products store, reading it unless it is cached."""
        if not is_safe_key(key) or not key.endswith(".zip"):
            raise NotFoundError("tile pyramid", key[:200])
        with self._lock:  # Held during the read, so that concurrent requests do not each load a copy.
            return self._cache.fetch(key, lambda: Pyramid(self._products.get(key)))

    def info(self, key: str) -> PyramidInfo:
        """Return the description of a pyramid, including the levels that are drawn on request."""
        stored_info = self.load(key).info
        return stored_info.model_copy(update={"levels": (*self._finer_levels(stored_info), *stored_info.levels)})

    def tile(self, key: str, scale: int, column: int, row: int) -> bytes | None:
        """Return a tile as a JPEG; None for a tile without a detector."""
        pyramid = self.load(key)
        info = pyramid.info
        matching_levels = (level for level in self._finer_levels(info) if level.scale == scale)
        if not any(column < level.columns and row < level.rows for level in matching_levels):
            return pyramid.tile(scale, column, row)

        def read_image(detector: Detector) -> NDArray[np.float32] | None:
            try:
                data = self._products.get(sibling_detector_key(key, detector.name, kind="binned", extension="fits"))
                image = bin_further(read_binned(data), scale // BINNING)
            except (NotFoundError, ValueError):
                return None  # Omit this detector, as the stored levels do.
            if not key.rpartition("/")[2].startswith("mosaic_calibrated"):
                return image
            return subtract_sky(
                image, factor=info.factors.get(detector.id, 1.0), cell_px=SKY_CELL_PX * BINNING // scale
            )

        corner = column * TILE_PX, row * TILE_PX
        grey_levels = draw_square(self._camera, read_image, info.stretch, corner=corner, side_px=TILE_PX, binning=scale)
        return to_jpeg(grey_levels, quality=TILE_JPEG_QUALITY) if (grey_levels != BACKGROUND_GREY).any() else None

    def _finer_levels(self, stored_info: PyramidInfo) -> list[PyramidLevel]:
        levels, scale = list[PyramidLevel](), BINNING
        while stored_info.levels and scale < stored_info.levels[0].scale:
            levels.append(PyramidLevel.from_shape(scale, mosaic_shape(self._camera, binning=scale)))
            scale *= 2
        return levels
