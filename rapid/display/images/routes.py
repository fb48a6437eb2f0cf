"""HTTP routes that serve images as JPEG tiles and pixel values as JSON, for clients other than the viewer."""

import asyncio
import re
from typing import Annotated

import numpy as np
from fastapi import APIRouter, Path, Query
from starlette.responses import Response

from payloads.focal_plane.mosaic import orient_for_display, to_jpeg
from payloads.focal_plane.pyramid import TILE_JPEG_QUALITY, TILE_PX, PyramidInfo
from payloads.focal_plane.stretch import Curve, Stretch
from rapid.base.runtime.lazy_opencv import cv2
from rapid.definitions.camera.models import Detector
from rapid.display.api.routes import DetectorId, ExposureId
from rapid.display.images.image_cache import CachedImage
from rapid.display.images.image_service import ImageService
from rapid.display.images.models import ImageResponse, ImageView, PixelsView, ProcessingStage, make_amp_areas
from rapid.display.images.responses import JpegResponse
from rapid.documents import from_attributes
from rapid.errors import NotFoundError
from rapid.stores.results.models import DetectorResult

BINNING_FACTORS = (1, 2, 4)
"""The binning factors at which a detector's tiles are served. Coarser tiles come from the mosaic."""
MAX_PATCH_PX = 128
IMAGE_ID_REGEX = re.compile(rf"([0-9]{{1,15}})~([0-9]{{1,6}})~([^~]{{1,200}})~({'|'.join(ProcessingStage)})~.+")
"""An image id consists of exposure, detector, pipeline, stage and version, so that any server can remake the image."""
IMMUTABLE_CACHE_CONTROL = "public, max-age=31536000, immutable"

Scale = Annotated[int, Path(ge=1, le=65536, description="Detector pixels per side of a tile's pixel.")]
TileIndex = Annotated[int, Path(ge=0, le=100_000)]
PipelineName = Annotated[str | None, Query(description="Pipeline of the image; default: the exposure's main pipeline.")]


def image_routes(image_service: ImageService) -> APIRouter:
    """Return the routes of tiles and images."""
    router = APIRouter(tags=["pictures"])
    pyramids = image_service.pyramids

    async def image_by_id(image_id: str) -> CachedImage:
        match = IMAGE_ID_REGEX.fullmatch(image_id)
        if match is None:
            raise NotFoundError("image", image_id[:200])
        exposure_id, detector, pipeline, stage = match.groups()
        detector_input = await image_service.input_finder.get(int(exposure_id), int(detector), pipeline)
        return await image_service.image(detector_input, ProcessingStage(stage))

    @router.get("/tiles/{key:path}/info", summary="Sizes and scales of a mosaic's tiles")
    async def info(key: str) -> PyramidInfo:
        """Return scales, sizes and the stretch of a tile pyramid, given its key in an exposure's ``products``."""
        return await asyncio.to_thread(pyramids.info, key)

    @router.get(
        "/tiles/{key:path}/{scale}/{column}/{row}",
        summary="A tile of a mosaic",
        response_class=JpegResponse,
        responses={204: {"description": "No detector there"}},
    )
    async def tile(key: str, scale: Scale, column: TileIndex, row: TileIndex) -> Response:
        """Return a tile as a JPEG; columns and rows count from the upper left."""
        data = await asyncio.to_thread(pyramids.tile, key, scale, column, row)
        headers = {"Cache-Control": IMMUTABLE_CACHE_CONTROL}
        return Response(status_code=204, headers=headers) if data is None else JpegResponse(data, headers=headers)

    @router.get("/api/exposures/{exposure_id}/detectors/{detector}/image", summary="A detector at full resolution")
    async def image(
        exposure_id: ExposureId,
        detector: DetectorId,
        pipeline: PipelineName = None,
        calibrated: Annotated[
            bool,
            Query(
                description="True for the sky-subtracted image on the calibrated mosaic's flux scale; false for the post-ISR image."
            ),
        ] = False,
        correction: Annotated[
            ProcessingStage | None, Query(description="Processing stage; overrides calibrated.")
        ] = None,
    ) -> ImageView:
        """Make the image of a detector from its raw, unless it is cached, and return the data for the viewer."""
        detector_input = await image_service.input_finder.get(exposure_id, detector, pipeline)
        correction = correction or (ProcessingStage.CALIBRATED if calibrated else ProcessingStage.POST_ISR)
        task = await image_service.make_image_task(detector_input, correction)
        detector_definition = await asyncio.to_thread(lambda: image_service.get_detector_definition(detector_input))
        cached_image = await image_service.image_cache.get(task)
        height, width = cached_image.pixels.shape[:: -1 if detector_definition.n_quarter % 2 else 1]
        return from_attributes(
            ImageView,
            cached_image.metadata,
            exposure_id=exposure_id,
            detector=detector,
            name=detector_definition.name,
            image_id=f"{exposure_id}~{detector}~{detector_input.pipeline}~{correction}~{task.version}-{task.flux_factor:.7f}",
            width=width,
            height=height,
            n_quarter=detector_definition.n_quarter,
            tile_px=TILE_PX,
            scales=list(BINNING_FACTORS),
            is_calibrated=correction.is_calibrated,
            notes=cached_image.metadata.notes
            + (
                _describe_differences(detector_input.result, cached_image.metadata)
                if detector_input.result and correction.has_stored_binned_image
                else []
            ),
            amps=make_amp_areas(detector_definition, detector_input.amps or cached_image.metadata.amps),
        )

    @router.get(
        "/api/images/{image_id}/{detector}/{scale}/{column}/{row}",
        summary="A tile of a detector's image",
        response_class=JpegResponse,
    )
    async def image_tile(
        image_id: str,
        detector: DetectorId,
        scale: Scale,
        column: TileIndex,
        row: TileIndex,
        curve: Annotated[Curve | None, Query(description="Shape of the stretch.")] = None,
        low: Annotated[float | None, Query(description="Value of the darkest grey.")] = None,
        high: Annotated[float | None, Query(description="Value of the brightest grey.")] = None,
        softening: Annotated[float | None, Query(gt=0, description="Softening of an asinh stretch.")] = None,
    ) -> Response:
        """Return a tile as a JPEG, in the detector's orientation in the focal plane."""
        cached_image = await image_by_id(image_id)
        detector_definition = image_service.camera.by_id.get(detector)
        if detector_definition is None or scale not in BINNING_FACTORS:
            raise NotFoundError("tile", f"{detector}/{scale}")
        stretch = cached_image.metadata.stretch.model_copy(
            update={
                name: value
                for name, value in (("curve", curve), ("low", low), ("high", high), ("softening", softening))
                if value is not None
            }
        )
        if not stretch.high > stretch.low:
            raise NotFoundError("stretch", f"from {stretch.low} to {stretch.high}")
        data = await asyncio.to_thread(
            lambda: _draw_tile(cached_image, detector_definition, scale, column, row, stretch)
        )
        return JpegResponse(data, headers={"Cache-Control": IMMUTABLE_CACHE_CONTROL})

    @router.get("/api/images/{image_id}/pixels", summary="Values of some pixels")
    async def pixels(
        image_id: str,
        x: Annotated[int, Query(ge=0, le=100_000, description="First column, detector frame [px].")],
        y: Annotated[int, Query(ge=0, le=100_000, description="First row [px].")],
        width: Annotated[int, Query(ge=1, le=MAX_PATCH_PX)] = 64,
        height: Annotated[int, Query(ge=1, le=MAX_PATCH_PX)] = 64,
    ) -> PixelsView:
        """Return the values of a rectangle of an image."""
        cached_image = await image_by_id(image_id)
        patch = np.asarray(cached_image.pixels[y : y + height, x : x + width])
        if patch.size == 0:
            raise NotFoundError("pixel", f"{x}, {y}")
        values = np.ma.masked_invalid(patch.astype(np.float64).round(3)).tolist()
        return PixelsView(
            x0=x, y0=y, width=patch.shape[1], height=patch.shape[0], values=values, unit=cached_image.metadata.unit
        )

    return router


def _describe_differences(result: DetectorResult, metadata: ImageResponse) -> list[str]:
    """Describe how the calibs and steps of a newly made image differ from those with which a result was measured."""
    notes = []
    for kind in sorted(result.provenance.calibs.keys() | metadata.calibs.keys()):
        original, current = result.provenance.calibs.get(kind, "none"), metadata.calibs.get(kind, "none")
        if original != current:
            notes.append(f"{kind}: measured with {original}, shown with {current}")
    if steps := sorted(set(result.provenance.applied) ^ set(metadata.applied)):
        notes.append(f"corrections differ: {', '.join(steps)}")
    return notes


def _draw_tile(
    cached_image: CachedImage, detector: Detector, scale: int, column: int, row: int, stretch: Stretch
) -> bytes:
    """Return one tile; only the pixels it shows are read."""
    oriented_image = orient_for_display(cached_image.pixels, detector)
    span_px = TILE_PX * scale
    tile_pixels = oriented_image[row * span_px : (row + 1) * span_px, column * span_px : (column + 1) * span_px]
    if tile_pixels.size == 0:
        raise NotFoundError("tile", f"{scale}/{column}_{row}")
    tile_pixels = np.ascontiguousarray(tile_pixels)
    if scale > 1:
        size = (max(tile_pixels.shape[1] // scale, 1), max(tile_pixels.shape[0] // scale, 1))
        tile_pixels = np.asarray(cv2.resize(tile_pixels, size, interpolation=cv2.INTER_AREA), np.float32)
    return to_jpeg(stretch.levels(tile_pixels), quality=TILE_JPEG_QUALITY + 6)
