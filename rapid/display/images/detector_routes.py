"""HTTP routes for a whole detector: the FITS headers of its raw file, and a preview of its image."""

import asyncio

import numpy as np
from fastapi import APIRouter, Response
from numpy.typing import NDArray
from pydantic import Field

from payloads.focal_plane.binned_images import read_binned
from payloads.focal_plane.mosaic import orient_for_display, to_jpeg
from payloads.focal_plane.stretch import choose_stretch
from rapid.base.runtime.lazy_opencv import cv2
from rapid.definitions.camera.models import Detector
from rapid.definitions.exposure.detector_files import extract_file_name
from rapid.display.api.routes import DetectorId, ExposureId
from rapid.display.images.image_service import ImageService
from rapid.display.images.models import ProcessingStage
from rapid.display.images.responses import JpegResponse
from rapid.display.images.routes import PipelineName
from rapid.display.live.single_flight import SingleFlightCache
from rapid.documents import NoExtraFieldsModel
from rapid.errors import NotFoundError, RawError
from rapid.image_files.fits_header import scan
from rapid.outside.arrival.source import read_raw

FITS_CARD_BYTES, FITS_BLOCK_BYTES = 80, 2880
PREVIEW_SIDE_PX = 1400
"""Maximum width and height of a preview, enough for half of a wall screen."""


class HduHeader(NoExtraFieldsModel):
    """The header of one HDU."""

    name: str
    cards: list[str] = Field(description="The cards as they are in the file, without trailing spaces.")


class RawHeaders(NoExtraFieldsModel):
    """The headers of a raw."""

    file_name: str
    hdus: list[HduHeader]


def read_headers(uri: str) -> RawHeaders:
    """Return the cards of all HDUs of a raw, with their comments.

    Raises
    ------
    NotFoundError
        Raised if the raw is gone, or is not a readable FITS file.
    """
    file_name = extract_file_name(uri)
    try:
        structure = scan(read_raw(uri))
    except RawError as error:
        raise NotFoundError("FITS header", f"{file_name} ({error.message})") from error
    hdus, start = [], 0
    for hdu in structure.hdus:
        text = bytes(structure.data[start : hdu.data_offset]).decode("ascii", "replace")
        cards = [text[offset : offset + FITS_CARD_BYTES].rstrip() for offset in range(0, len(text), FITS_CARD_BYTES)]
        name = hdu.name or ("PRIMARY" if hdu.index == 0 else "")
        hdus.append(HduHeader(name=name, cards=cards[: cards.index("END")] if "END" in cards else cards))
        start = hdu.data_offset + hdu.data_length + -hdu.data_length % FITS_BLOCK_BYTES
    return RawHeaders(file_name=file_name, hdus=hdus)


def draw_preview(pixels: NDArray[np.float32], detector: Detector, *, is_sky: bool) -> bytes:
    """Return a detector's image as a JPEG, oriented like the mosaic."""
    height, width = pixels.shape
    factor = min(PREVIEW_SIDE_PX / max(height, width), 1.0)
    size = (max(round(width * factor), 1), max(round(height * factor), 1))
    downsampled = np.asarray(cv2.resize(pixels, size, interpolation=cv2.INTER_AREA), np.float32)
    downsampled = np.ascontiguousarray(orient_for_display(downsampled, detector))
    return to_jpeg(choose_stretch([downsampled], is_sky_image=is_sky).levels(downsampled))


def detector_routes(image_service: ImageService) -> APIRouter:
    """Return the routes for headers and previews."""
    router = APIRouter(prefix="/api/exposures/{exposure_id}/detectors/{detector}", tags=["pictures"])
    preview_cache = SingleFlightCache()
    read_lock = asyncio.Lock()  # A raw is read in full, so allow only one in memory at a time.

    @router.get("/header", summary="The FITS headers of a detector's raw")
    async def header(exposure_id: ExposureId, detector: DetectorId, pipeline: PipelineName = None) -> RawHeaders:
        """Return the cards of every HDU."""
        detector_input = await image_service.input_finder.get(exposure_id, detector, pipeline)
        async with read_lock:
            return await asyncio.to_thread(read_headers, detector_input.raw_uri)

    @router.get("/preview.jpg", summary="A detector's image, at most 1400 pixels wide", response_class=JpegResponse)
    async def preview(exposure_id: ExposureId, detector: DetectorId) -> Response:
        """Return the image after instrument signature removal. It is sharper than the mosaic, which is binned 8 x 8."""
        detector_input = await image_service.input_finder.get(exposure_id, detector)
        is_sky = (await image_service.archive.exposure(exposure_id)).row.is_sky

        async def make_jpeg() -> bytes:
            image = await image_service.image(detector_input, ProcessingStage.POST_ISR)
            return await asyncio.to_thread(
                lambda: draw_preview(
                    np.asarray(image.pixels), image_service.get_detector_definition(detector_input), is_sky=is_sky
                )
            )

        return JpegResponse(await preview_cache.get((exposure_id, detector), make_jpeg, version=detector_input.version))

    @router.get("/master.jpg", summary="The binned image of a master calib", response_class=JpegResponse)
    async def master(exposure_id: ExposureId, detector: DetectorId, pipeline: PipelineName = None) -> Response:
        """Return the master that was built with this exposure as its newest input. ``pipeline`` selects the build."""
        results = await image_service.archive.results(exposure_id, detector=detector)
        keys = [
            result.products["binned"]
            for result in results
            if result.is_build and pipeline in {None, result.pipeline} and "binned" in result.products
        ]
        if not keys:
            raise NotFoundError("image of the master calib of exposure", exposure_id)

        def draw() -> bytes:
            pixels = read_binned(image_service.products.get(keys[0]))
            return draw_preview(pixels, image_service.camera.by_id[detector], is_sky=False)

        return JpegResponse(await asyncio.to_thread(draw))

    return router
