"""Draw and store an exposure's mosaics: the binned images of all detectors, arranged as on the focal plane."""

import time
from collections.abc import Sequence
from functools import partial

import numpy as np
import structlog
from numpy.typing import NDArray

from payloads.array_pool import ArrayPool
from payloads.focal_plane.binned_images import (
    SKY_CELL_PX,
    FluxScale,
    bin_further,
    flux_scale,
    read_binned,
    subtract_sky,
)
from payloads.focal_plane.mosaic import BINNING, choose_overview_binning, draw_mosaic, mosaic_shape
from payloads.focal_plane.pyramid import draw_pyramid
from payloads.focal_plane.stretch import choose_stretch
from payloads.measured import get_number
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.errors import NotFoundError
from rapid.gather.additions import add_product, add_to_published
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

MAX_PROMPT_MOSAIC_PIXELS = 100_000_000
"""Number of detector pixels above which the mosaics take so long that the verdict is published first."""


def is_slow_to_draw(summary: ExposureSummary) -> bool:
    """Return whether the mosaics would noticeably delay a summary."""
    detectors = camera_in_mode(load_camera(summary.camera), summary.metadata.readout_mode).detectors
    return summary.n_finished * detectors[0].width * detectors[0].height > MAX_PROMPT_MOSAIC_PIXELS


def add_pending_mosaics(
    summary: ExposureSummary, results: ResultsStore, products: ProductsStore, array_pool: ArrayPool | None = None
) -> dict[str, str]:
    """Draw the mosaics of a stored summary, add them to it in both stores, and return their keys by kind."""
    draft, start = summary.model_copy(update={"products": {}, "timings": {}}), time.perf_counter()
    finished = {number for number, status in summary.detectors.items() if status.state is DetectorState.FINISHED}
    add_mosaics(
        draft, [result for result in results.results_of(summary) if result.detector in finished], products, array_pool
    )
    timings = {"mosaic_s": time.perf_counter() - start} | draft.timings  # there may be no image to draw
    add_to_published(summary, results, products, products=draft.products, timings=timings)
    return draft.products


def add_mosaics(
    summary: ExposureSummary,
    detector_results: Sequence[DetectorResult],
    products: ProductsStore,
    array_pool: ArrayPool | None = None,
) -> None:
    """Draw the mosaic of the binned images. For on-sky exposures, also draw one that is sky-subtracted and flux-scaled."""
    start, array_pool = time.perf_counter(), array_pool or ArrayPool()
    camera = camera_in_mode(load_camera(summary.camera), summary.metadata.readout_mode)
    is_sky = ImageType(summary.image_type).is_sky
    # Use coarser bins if a later version of the summary will replace the mosaic, or if only some rows were processed
    # under overload. This leaves the CPU to the workers. The display makes finer tiles on request.
    is_partial = (get_number(summary.metrics, "measured_fraction") or 1.0) < 1.0
    binning = choose_overview_binning(camera, is_preview=summary.is_in_progress or is_partial)
    images = _load_binned(
        [result for result in detector_results if result.detector in camera.by_id],
        products,
        binning // BINNING,
        array_pool,
    )
    summary.timings["load_s"] = load_s = time.perf_counter() - start
    if not images:
        return

    def draw(kind: str, flux: FluxScale) -> None:
        canvas = array_pool.array(f"mosaic by {binning}", mosaic_shape(camera, binning=binning), np.uint8)
        stretch = choose_stretch(images.values(), is_sky_image=is_sky)
        grey_levels = draw_mosaic(camera, images, stretch, out=canvas, binning=binning)
        pyramid = draw_pyramid(camera, grey_levels, stretch, unit=flux.unit, factors=flux.factors, binning=binning)
        add_product(summary, products, kind, "jpg", pyramid.picture)
        add_product(summary, products, f"{kind}_tiles", "zip", pyramid.tiles)

    for result in detector_results:
        if camera.has_close_ups and "monitor" in result.products:
            summary.products["monitor"] = result.products["monitor"]

    draw("mosaic", FluxScale("e⁻", {}))
    if is_sky:
        exposure_time_s = summary.metadata.exposure_time_s
        flux = flux_scale(
            {result.detector: result.metrics for result in detector_results}, exposure_time_s=exposure_time_s
        )
        for detector, image in images.items():
            subtract_sky(
                image, factor=flux.factors.get(detector, 1.0), out=image, cell_px=SKY_CELL_PX * BINNING // binning
            )
        draw("mosaic_calibrated", flux)
    summary.timings["mosaic_s"] = time.perf_counter() - start - load_s


def _load_binned(
    detector_results: Sequence[DetectorResult], products: ProductsStore, extra_binning: int, array_pool: ArrayPool
) -> dict[int, NDArray[np.float32]]:
    """Return the binned image of each detector, binned again by the given factor."""
    keys = {result.detector: key for result in detector_results if (key := result.products.get("binned")) is not None}
    images: dict[int, NDArray[np.float32]] = {}
    for detector, key in keys.items():
        allocate_output, allocate_buffer = (
            partial(array_pool.array, name, dtype=np.float32) for name in (f"{detector} by {extra_binning}", "as read")
        )
        try:
            images[detector] = bin_further(
                read_binned(products.get(key), allocate_buffer), extra_binning, allocate_output
            )
        except (NotFoundError, OSError, ValueError) as error:
            log.warning("binned image skipped", key=key, error=str(error))
    return images
