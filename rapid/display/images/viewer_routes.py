"""HTTP routes for the image viewer: an exposure's detectors, tiles of pixel values, and FITS downloads."""

import asyncio
import math
from dataclasses import replace
from typing import Annotated

from fastapi import APIRouter, Query
from starlette.responses import Response

from rapid.display.api.routes import DetectorId, ExposureId
from rapid.display.images.detector_inputs import DetectorInput
from rapid.display.images.fits_routes import ProcessingStageQuery, fits_routes
from rapid.display.images.image_service import ImageService
from rapid.display.images.models import (
    VIEWER_MASK_PLANES,
    DetectorDetails,
    ProcessingStage,
    SegmentArea,
    ViewerDetector,
    ViewerExposure,
    make_amp_areas,
)
from rapid.display.images.prefetch import ImagePrefetcher
from rapid.display.images.routes import PipelineName, Scale, TileIndex
from rapid.display.images.wcs import compute_aim_position_deg, fit_tangent_plane_wcs
from rapid.documents import from_attributes
from rapid.errors import NotFoundError
from rapid.stores.results.models import DetectorState

BINNING_FACTORS = tuple(2**power for power in range(9))
TILE_CACHE_CONTROL = "private, max-age=600"
"""Tiles expire, because an image that is made again later may use newer calibs."""


def viewer_routes(image_service: ImageService, prefetcher: ImagePrefetcher) -> APIRouter:
    """Return the routes of the viewer."""
    router = APIRouter(prefix="/api/exposures/{exposure_id}", tags=["pictures"])
    camera, settings = image_service.camera, image_service.settings

    def distance_from_boresight_mm(detector_input: DetectorInput) -> float:
        return math.hypot(camera.by_id[detector_input.detector].x_mm, camera.by_id[detector_input.detector].y_mm)

    @router.get("/picture", summary="The detectors of an exposure that have pixels, with their positions")
    async def describe_exposure(exposure_id: ExposureId) -> ViewerExposure:
        """Return what the viewer needs before it loads tiles."""
        view = await image_service.archive.exposure(exposure_id)
        detector_inputs, is_searching = await image_service.input_finder.find_all(view)
        central_wcs, is_angle_known = None, False
        states = {detector_status.detector: detector_status.state for detector_status in view.detectors}
        if detector_inputs:
            prefetcher.note_viewer_opened()
            # The header of the detector nearest to the boresight is enough to locate all detectors on the sky.
            central_input = await image_service.input_finder.with_current_uri(
                min(detector_inputs, key=distance_from_boresight_mm)
            )
            central_wcs, is_angle_known = await asyncio.to_thread(image_service.find_initial_wcs, view, central_input)

        def describe_detector(detector_input: DetectorInput) -> ViewerDetector:
            detector = image_service.get_detector_definition(detector_input)
            return from_attributes(
                ViewerDetector,
                detector,
                pipeline=detector_input.pipeline,
                is_angle_known=is_angle_known or detector_input.has_catalogue_match,
                sky_note=detector_input.metrics.get("plate_solver_note"),
                version=detector_input.version,
                state=DetectorState.FINISHED if detector_input.result else states[detector_input.detector],
                unit="ADU" if _is_in_adu(detector_input) else "e⁻",
                sky=fit_tangent_plane_wcs(replace(central_wcs, detector=detector)) if central_wcs else None,
            )

        return ViewerExposure(
            day_obs=view.row.day_obs,
            seq_num=view.row.seq_num,
            detectors=await asyncio.to_thread(
                lambda: [describe_detector(detector_input) for detector_input in detector_inputs]
            ),
            is_searching=is_searching,
            version=view.row.version or 0,
            has_calibrated="mosaic_calibrated_tiles" in view.products,
            has_template=view.row.is_sky
            and (
                bool(settings.templates)
                or any("difference" in detector_input.products for detector_input in detector_inputs)
            ),
            arcsec_per_mm=camera.plate_scale_arcsec_per_mm,
            aim=camera.aim_point,
            aim_deg=compute_aim_position_deg(central_wcs) if central_wcs else None,
            mask_planes=VIEWER_MASK_PLANES,
            links=settings.viewer_links,
            copies=settings.viewer_copies,
            embedding_sites=settings.embedding_origins,
        )

    @router.get("/detectors/{detector}/picture", summary="Amps, stars and sky positions of a detector")
    async def detector_details(
        exposure_id: ExposureId, detector: DetectorId, pipeline: PipelineName = None
    ) -> DetectorDetails:
        """Return what the viewer needs to describe a pixel."""
        detector_input = await image_service.input_finder.get(exposure_id, detector, pipeline)
        view = await image_service.archive.exposure(exposure_id)
        scale = await image_service.flux_scale(view, detector_input.pipeline)
        detector_wcs, _ = await asyncio.to_thread(image_service.find_best_wcs, view, detector_input)
        return DetectorDetails(
            amps=await asyncio.to_thread(
                lambda: make_amp_areas(image_service.get_detector_definition(detector_input), detector_input.amps)
            ),
            stars=await asyncio.to_thread(lambda: dict(image_service.stars(detector_input))),
            sky=fit_tangent_plane_wcs(detector_wcs) if detector_wcs else None,
            aim_deg=compute_aim_position_deg(detector_wcs) if detector_wcs else None,
            metrics=dict(detector_input.metrics),
            flux_factor=scale.factors.get(detector, 1.0) if scale else 1.0,
            flux_unit=scale.unit if scale else "",
        )

    @router.get("/detectors/{detector}/segments", summary="The amps of a raw with their prescans and overscans")
    async def segments(
        exposure_id: ExposureId, detector: DetectorId, pipeline: PipelineName = None
    ) -> list[SegmentArea]:
        """Return the location of each amplifier in the untrimmed image, from the raw's headers."""
        return await image_service.segments(await image_service.input_finder.get(exposure_id, detector, pipeline))

    @router.get(
        "/detectors/{detector}/values/{scale}/{column}/{row}",
        summary="A tile of 256 x 256 pixels or bins, as values",
        response_class=Response,
        responses={200: {"content": {"application/octet-stream": {}}}},
    )
    async def values(
        exposure_id: ExposureId,
        detector: DetectorId,
        scale: Scale,
        column: TileIndex,
        row: TileIndex,
        correction: ProcessingStageQuery = ProcessingStage.POST_ISR,
        pipeline: PipelineName = None,
        version: Annotated[str, Query(description="Any string. If it is set, browsers may cache the tile.")] = "",
    ) -> Response:
        """Return the numbers of columns and rows (16 bits each), the four byte planes of the floats, and the mask."""
        if scale not in BINNING_FACTORS:
            raise NotFoundError(f"scale (one of {', '.join(map(str, BINNING_FACTORS))})", scale)
        detector_input = await image_service.input_finder.get(exposure_id, detector, pipeline)
        data = await image_service.tile(detector_input, correction, scale=scale, column=column, row=row)
        headers = {"Content-Encoding": "gzip", "Cache-Control": TILE_CACHE_CONTROL if version else "no-cache"}
        return Response(data, media_type="application/octet-stream", headers=headers)

    router.include_router(fits_routes(image_service))
    return router


def _is_in_adu(detector_input: DetectorInput) -> bool:
    applied_steps = detector_input.result.provenance.applied if detector_input.result else [detector_input.pipeline]
    return "assemble" in applied_steps and "gain" not in applied_steps
