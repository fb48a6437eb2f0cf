"""The HTTP route that sends a position marked in the image viewer to the observing scripts that wait for one.

It does not move the telescope.
"""

import asyncio

from fastapi import APIRouter
from pydantic import BaseModel, ConfigDict, Field

from payloads.astrometry.projections import project
from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.display.api.routes import DetectorId, ExposureId
from rapid.display.images.image_service import ImageService
from rapid.display.images.wcs import compute_aim_position_deg
from rapid.errors import BadRequestError
from rapid.job_queue.marked_positions import MarkedPosition
from rapid.job_queue.models import EventKind


class Pixel(BaseModel):
    """A position in a detector; (0, 0) is the centre of its lower left pixel."""

    model_config = ConfigDict(extra="forbid", allow_inf_nan=False)

    x: float = Field(description="Column [px].")
    y: float = Field(description="Row [px].")


def position_routes(image_service: ImageService) -> APIRouter:
    """Return the route for marked positions."""
    router = APIRouter(tags=["pictures"])
    camera, reader = image_service.camera, image_service.archive.reader

    @router.post(
        "/api/exposures/{exposure_id}/detectors/{detector}/places", summary="Send a position to waiting scripts"
    )
    async def mark_position(
        exposure_id: ExposureId,
        detector: DetectorId,
        pixel: Pixel,
        user: Author,
    ) -> MarkedPosition:
        """Send a position to the scripts waiting in `RapidClient.next_position`, and to its exposure's open pages."""
        detector_input = await image_service.input_finder.get(exposure_id, detector)
        ccd = await asyncio.to_thread(image_service.get_detector_definition, detector_input)
        for field, value, size in (("x", pixel.x, ccd.width), ("y", pixel.y, ccd.height)):
            if not -0.5 <= value <= size - 0.5:
                raise BadRequestError(field, f"{value:g} is outside of {ccd.name}, which has pixels 0 to {size - 1}")
        ra = dec = offset_east_arcsec = offset_north_arcsec = None
        view = await image_service.archive.exposure(exposure_id)
        detector_wcs, is_angle_known = await asyncio.to_thread(image_service.find_best_wcs, view, detector_input)
        if detector_wcs is not None and is_angle_known:
            (ra,), (dec,) = detector_wcs.to_sky(pixel.x, pixel.y)
            aim_ra, aim_dec = compute_aim_position_deg(detector_wcs)
            offset_east_arcsec, offset_north_arcsec = project(ra, dec, centre_ra_deg=aim_ra, centre_dec_deg=aim_dec)[0]
        position = MarkedPosition(
            exposure_id=exposure_id,
            detector=detector,
            detector_name=ccd.name,
            x=pixel.x,
            y=pixel.y,
            ra_deg=ra,
            dec_deg=dec,
            offset_east_arcsec=offset_east_arcsec,
            offset_north_arcsec=offset_north_arcsec,
            aim=camera.aim_point.name if camera.aim_point else "boresight",
            by=user.name,
            marked_at=utc_now(),
        )
        event_data = position.model_dump(mode="json")
        await reader.query_redis(reader.job_queue.publish(EventKind.POSITION_MARKED, data=event_data))
        return position

    return router
