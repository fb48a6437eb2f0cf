"""Draw and store the mosaics of a summary."""

import time
from collections.abc import Sequence
from functools import partial

import numpy as np
import structlog
from numpy.typing import NDArray

from payloads.array_pool import ArrayPool
from payloads.focal_plane.binned_images import CELL_PX, FluxScale, bin_further, flux_scale, read_binned, subtract_sky
from payloads.focal_plane.mosaic import BINNING, draw_mosaic, mosaic_shape, picture_binning
from payloads.focal_plane.pyramid import draw_pyramid
from payloads.focal_plane.stretch import choose_stretch
from payloads.measured import number_of
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.errors import NotFoundError
from rapid.stores.products.naming import summary_key
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary

log = structlog.get_logger()


def add_mosaics(
    summary: ExposureSummary, found: Sequence[DetectorResult], products: ProductsStore, pool: ArrayPool | None = None
) -> None:
    """Draw the binned images as they are; for sky exposures, also with the sky subtracted and on one flux scale."""
    begin, pool = time.perf_counter(), pool or ArrayPool()
    camera = camera_in_mode(load_camera(summary.camera), summary.facts.readout_mode)
    is_sky = ImageType(summary.image_type).is_sky
    # Pictures that will be replaced, or are mostly smooth sky, do not take the workers' time. Finer tiles come on request.
    is_in_part = (number_of(summary.metrics.get("measured_fraction")) or 1.0) < 1.0
    binning = picture_binning(camera, is_sketch=summary.is_in_hand or is_in_part)
    images = _load_binned([one for one in found if one.detector in camera.by_id], products, binning // BINNING, pool)
    summary.timings["load_s"] = time.perf_counter() - begin
    if not images:
        return

    def draw(kind: str, flux: FluxScale) -> None:
        out = pool.array(f"mosaic by {binning}", mosaic_shape(camera, binning=binning), np.uint8)
        stretch = choose_stretch(images.values(), sky=is_sky)
        levels = draw_mosaic(camera, images, stretch, out=out, binning=binning)
        drawn = draw_pyramid(camera, levels, stretch, unit=flux.unit, factors=flux.factors, binning=binning)
        for name, extension, data, content_type in (
            (kind, "jpg", drawn.picture, "image/jpeg"),
            (f"{kind}_tiles", "zip", drawn.tiles, "application/zip"),
        ):
            summary.products[name] = key = summary_key(summary, kind=name, extension=extension)
            products.put(key, data, content_type=content_type)

    draw("mosaic", FluxScale("e⁻", {}))
    if is_sky:
        seconds = summary.facts.exposure_time_s
        flux = flux_scale({result.detector: result.metrics for result in found}, exposure_time_s=seconds)
        for number, image in images.items():
            subtract_sky(image, factor=flux.factors.get(number, 1.0), out=image, cell_px=CELL_PX * BINNING // binning)
        draw("mosaic_calibrated", flux)
    summary.timings["mosaic_s"] = time.perf_counter() - begin - summary.timings["load_s"]


def _load_binned(
    found: Sequence[DetectorResult], products: ProductsStore, further: int, pool: ArrayPool
) -> dict[int, NDArray[np.float32]]:
    """Return the binned images by detector, binned further by a factor."""
    keys = {result.detector: key for result in found if (key := result.products.get("binned")) is not None}
    images: dict[int, NDArray[np.float32]] = {}
    for detector, key in keys.items():
        own, shared = (partial(pool.array, name, dtype=np.float32) for name in (f"{detector} by {further}", "as read"))
        try:
            images[detector] = bin_further(read_binned(products.get(key), shared), further, own)
        except (NotFoundError, OSError, ValueError) as error:
            log.warning("binned image left out", key=key, error=str(error))
    return images
