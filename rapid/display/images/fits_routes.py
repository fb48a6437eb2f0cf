"""Routes that send a CCD or a whole exposure as a FITS file, for DS9, JS9 and Firefly."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from typing import Annotated

from fastapi import APIRouter, Query, Request, Response
from fastapi.responses import StreamingResponse

from rapid.display.api.routes import DetectorId, ExposureId
from rapid.display.images.detector_inputs import DetectorInput
from rapid.display.images.fits_file import CHUNK_PX, Plane, encode_exposure_header, encode_missing_ccd
from rapid.display.images.image_service import ImageService
from rapid.display.images.models import ImageTask, ProcessingStage
from rapid.display.images.routes import PipelineName
from rapid.display.models import ExposureView
from rapid.errors import NotFoundError, RapidError

ProcessingStageQuery = Annotated[ProcessingStage, Query(description="Processing stage of the image.")]
_FITS_RESPONSE: dict[int | str, dict[str, object]] = {200: {"content": {"application/fits": {}}}}


def fits_routes(service: ImageService) -> APIRouter:
    """Return the routes, to be included under the path of an exposure."""
    router = APIRouter()
    camera, cache = service.camera, service.image_cache

    def respond(request: Request, chunks: AsyncIterator[bytes], name: str) -> Response:
        disposition = f'attachment; filename="{camera.name}_{name}.fits"'
        headers = {"Content-Disposition": disposition, "Content-Encoding": "identity"}
        if (origin := request.headers.get("origin", "")) in service.settings.embedding_origins:
            headers["Access-Control-Allow-Origin"] = origin
        return StreamingResponse(chunks, media_type="application/fits", headers=headers)

    async def stream_ccd(
        view: ExposureView, source: DetectorInput, task: ImageTask, planes: Sequence[Plane], *, is_alone: bool
    ) -> AsyncIterator[bytes]:
        """Map the cached image anew for each chunk, because a mapping for a slow client would keep its disk space."""
        sky_grid = None
        if task.correction is not ProcessingStage.UNTRIMMED:
            sky_grid = await asyncio.to_thread(service.sample_known_wcs, view, source)
        metadata = (await cache.get(task)).metadata
        ccd = await asyncio.to_thread(metadata.to_fits, sky_grid, source.result, is_alone=is_alone)

        for plane in planes:
            pixels = getattr(await cache.get(task), plane)
            header, n_pixels = await asyncio.to_thread(ccd.encode_header, plane, pixels), pixels.size
            del pixels
            yield header
            for start in range(0, n_pixels, CHUNK_PX):
                yield ccd.encode_chunk(plane, getattr(await cache.get(task), plane), start)
                await asyncio.sleep(0)  # Yield to the event loop even if the client is fast.

    @router.get(
        "/detectors/{detector}/image.fits",
        summary="A detector as a FITS file",
        response_class=Response,
        responses=_FITS_RESPONSE,
    )
    async def fits(
        request: Request,
        exposure_id: ExposureId,
        detector: DetectorId,
        correction: ProcessingStageQuery = ProcessingStage.POST_ISR,
        pipeline: PipelineName = None,
    ) -> Response:
        """Return the image at full resolution with its WCS, and the mask as an extension."""
        source = await service.input_finder.get(exposure_id, detector, pipeline)
        task = (await service.make_image_task(source, correction)).for_file()
        await cache.get(task)  # Raise any error before the response starts.
        view = await service.archive.exposure(exposure_id)
        chunks = stream_ccd(view, source, task, [Plane.IMAGE, Plane.MASK], is_alone=True)
        return respond(request, chunks, f"{exposure_id}_{detector:03d}_{correction}")

    @router.get("/image.fits", summary="An exposure as a FITS file", response_class=Response, responses=_FITS_RESPONSE)
    async def exposure_fits(
        request: Request,
        exposure_id: ExposureId,
        mask: Annotated[bool, Query(description="Add the mask of each CCD.")] = False,
        variance: Annotated[bool, Query(description="Add the variance of each CCD.")] = False,
    ) -> Response:
        """Return the calibrated image of each CCD as an extension, as `rapid export` writes it."""
        view = await service.archive.exposure(exposure_id)
        found, _ = await service.input_finder.find_all(view)
        planes = [Plane.IMAGE, *[Plane.MASK] * mask, *[Plane.VARIANCE] * variance]
        failures: dict[int, RapidError] = {}

        async def prepare(source: DetectorInput) -> ImageTask | None:
            try:
                task = await service.make_image_task(
                    await service.input_finder.with_current_uri(source), ProcessingStage.POST_ISR
                )
                task = (task.with_variance() if variance else task).for_file()
                await cache.get(task)
            except RapidError as error:
                failures[source.detector] = error
                return None
            return task

        async def stream(first: ImageTask) -> AsyncIterator[bytes]:
            yield await asyncio.to_thread(encode_exposure_header, (await cache.get(first)).metadata.cards)
            for source in found:
                if source.detector in failures or (task := await prepare(source)) is None:
                    yield encode_missing_ccd(camera.by_id[source.detector].name, failures[source.detector].message)
                    continue
                async for chunk in stream_ccd(view, source, task, planes, is_alone=False):
                    yield chunk

        for source in found:
            if task := await prepare(source):
                return respond(request, stream(task), str(exposure_id))
        raise next(iter(failures.values()), NotFoundError("image of exposure", exposure_id))

    return router
