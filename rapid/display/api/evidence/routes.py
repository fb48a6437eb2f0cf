"""HTTP routes for the evidence that supports an exposure's verdict: checks, maps of the field and star cutouts."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Annotated

from fastapi import APIRouter, Query, Response

from payloads.measured import as_finite_float
from payloads.quality.cutouts import choose_half_side
from rapid.display.api.evidence import field_map
from rapid.display.api.evidence.decide import decide_evidence
from rapid.display.api.evidence.fault_report import write_fault_report
from rapid.display.api.evidence.models import EvidenceView, FaultReport, FieldMap, MapQuantity, Stamp, StampGrid
from rapid.display.api.evidence.stamps import choose_star, cut_stamp, divide_field
from rapid.display.api.routes import ExposureId
from rapid.display.headline import HeadlineStatus
from rapid.display.images.detector_inputs import DetectorInput
from rapid.display.images.image_service import ImageService
from rapid.display.images.models import ProcessingStage
from rapid.display.live.single_flight import SingleFlightCache
from rapid.display.live.summaries import read_stored_summaries
from rapid.display.models import ExposureRow, ExposureView
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RapidError
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.results.models import DetectorResult


class EvidenceReader:
    """Reads the results and pixels that evidence is made from."""

    def __init__(self, image_service: ImageService) -> None:
        self._image_service = image_service
        self._camera = image_service.camera

    async def make_map(self, row: ExposureRow, quantity: MapQuantity) -> FieldMap:
        """Return a map. Without a catalogue, the transparency is relative to the last good exposure of the field."""
        results = await self._read_results(row)
        get_region_values = (
            field_map.fwhm_by_region if quantity is MapQuantity.FWHM else field_map.catalogue_transparency
        )
        values_by_detector = {number: get_region_values(result) for number, result in results.items()}
        needs_reference = quantity is MapQuantity.TRANSPARENCY and not any(map(any, values_by_detector.values()))
        reference = await self._find_reference_exposure(row) if needs_reference else None
        if reference is not None:
            reference_results = await self._read_results(reference)
            exposure_times_s = row.exposure_time_s, reference.exposure_time_s
            compute_relative_transparency = partial(
                field_map.relative_transparency, time_ratio=(exposure_times_s[0] or 1.0) / (exposure_times_s[1] or 1.0)
            )
            values_by_detector = await asyncio.to_thread(
                lambda: {
                    detector_id: compute_relative_transparency(
                        result, reference_results.get(detector_id), self._camera.by_id[detector_id]
                    )
                    for detector_id, result in results.items()
                }
            )
        cells = field_map.make_cells(self._camera, values_by_detector)
        return FieldMap(
            quantity=quantity,
            cells=cells,
            reference_id=reference.exposure_id if reference else None,
            has_expired_details=any(field_map.has_expired_areas(result) for result in results.values()),
        )

    async def make_stamps(self, row: ExposureRow, *, count: int, fwhm_arcsec: float | None) -> StampGrid:
        """Return the stamps of up to ``count`` stars, those near the centre first, with room for a FWHM.

        If the image of a CCD cannot be made, only its stamps are left out.
        """
        results = await self._read_results(row)
        detector_inputs = {
            detector_id: DetectorInput.from_result(result)
            for detector_id, result in results.items()
            if "stars" in result.products
        }
        scale_arcsec = self._camera.pixel_scale_arcsec
        fwhm_arcsec = fwhm_arcsec or as_finite_float(row.metrics.get("psf_fwhm_arcsec_median")) or 0.0
        half_side_px = choose_half_side(fwhm_arcsec / scale_arcsec)
        stamps: list[Stamp] = []
        errors_by_detector = {}
        cells = divide_field([self._camera.by_id[number] for number in detector_inputs]) if detector_inputs else []
        for cell in sorted(cells, key=lambda cell: abs(cell.row - 1) + abs(cell.column - 1)):
            if len(stamps) == count:
                break
            detector = cell.detector
            stars = await asyncio.to_thread(self._image_service.stars, detector_inputs[detector.id])
            index = choose_star(stars, cell, half_side_px=half_side_px)
            if index is None or detector.id in errors_by_detector:
                continue
            try:
                detector_input = await self._image_service.input_finder.with_current_uri(detector_inputs[detector.id])
                image = await self._image_service.image(detector_input, ProcessingStage.POST_ISR)
            except RapidError as error:
                errors_by_detector[detector.id] = f"{detector.name}: {error.message}"
                continue
            x, y = stars["x"][index], stars["y"][index]
            stamps.append(
                Stamp(
                    row=cell.row,
                    column=cell.column,
                    detector=detector.id,
                    detector_name=detector.name,
                    x=x,
                    y=y,
                    fwhm_arcsec=stars["fwhm_arcsec"][index] if "fwhm_arcsec" in stars else None,
                    pixels=cut_stamp(image.pixels, detector, x, y, half_side_px),
                )
            )
        stamps.sort(key=lambda stamp: (stamp.row, stamp.column))
        side_arcsec = (2 * half_side_px + 1) * scale_arcsec
        return StampGrid(stamps=stamps, side_arcsec=side_arcsec, problems=list(errors_by_detector.values()))

    async def _read_results(self, row: ExposureRow) -> dict[int, DetectorResult]:
        results = await self._image_service.archive.results(row.exposure_id, pipeline=row.pipeline)
        return {result.detector: result for result in results if result.detector in self._camera.science_ids}

    async def _find_reference_exposure(self, row: ExposureRow) -> ExposureRow | None:
        """Return the night's last earlier exposure with a good verdict and the same target, filter and pipeline."""
        night = await self._image_service.archive.night(row.day_obs)
        target_filter_pipeline = row.object_name, row.physical_filter, row.pipeline
        earlier_rows = night.exposures[::-1]
        earlier_rows = earlier_rows[
            : next((i for i, other in enumerate(earlier_rows) if other.exposure_id == row.exposure_id), 0)
        ]
        good_rows = [
            other
            for other in earlier_rows
            if other.headline.mark is HeadlineStatus.GOOD
            and (other.object_name, other.physical_filter, other.pipeline) == target_filter_pipeline
        ]
        return good_rows[-1] if good_rows else None


def evidence_routes(image_service: ImageService) -> APIRouter:
    """Return the routes of the evidence."""
    router = APIRouter(prefix="/api/exposures/{exposure_id}/evidence", tags=["exposures"])
    evidence, archive, reader = EvidenceReader(image_service), image_service.archive, image_service.archive.reader
    map_cache, stamp_cache = SingleFlightCache(), SingleFlightCache()

    async def respond_from_cache(
        cache: SingleFlightCache,
        view: ExposureView,
        name: str,
        make_document: Callable[[], Awaitable[NoExtraFieldsModel]],
    ) -> Response:
        """Compute a response only once for each version of the exposure, because all open pages request it together."""

        async def make_json() -> bytes:
            return (await make_document()).model_dump_json().encode()

        content = await cache.get((view.row.exposure_id, name), make_json, version=view.row.version)
        return Response(content, media_type="application/json")

    @router.get("", summary="The kind of evidence for a verdict, and the actions that it suggests")
    async def overview(exposure_id: ExposureId) -> EvidenceView:
        """Return the checks, the outlines of faulty components, and the focus correction."""
        view = await archive.exposure(exposure_id)
        summary = next((summary for summary in view.summaries if summary.pipeline == view.row.pipeline), None)
        if summary is not None:
            summary = reader.hindsight.get_cached(view.row.day_obs).revise_one(summary)
        return decide_evidence(archive.camera, summary, view.summaries)

    @router.get("/report", summary="A fault report for an engineer")
    async def fault_report(exposure_id: ExposureId) -> FaultReport:
        """Return a description of an exposure's faults as plain text."""
        view = await archive.exposure(exposure_id)
        camera, day_obs = archive.camera.name, view.row.day_obs
        # The exposure's own summaries come last, so that the report has the verdict that its page shows.
        stored = select_main_pipeline_summaries([*await read_stored_summaries(reader, day_obs), *view.summaries])
        night = reader.hindsight.get_cached(day_obs).revise(stored)
        return FaultReport(text=write_fault_report(camera, view.row, night, view.row.current.note or None))

    @router.get("/maps/{quantity}", summary="FWHM or transparency across the field", response_model=FieldMap)
    async def quantity_map(exposure_id: ExposureId, quantity: MapQuantity) -> Response:
        """Return 4 x 4 cells for each CCD, or one cell for each CCD of a large mosaic."""
        view = await archive.exposure(exposure_id)
        return await respond_from_cache(map_cache, view, quantity, partial(evidence.make_map, view.row, quantity))

    @router.get("/stamps", summary="Images of nine stars across the field", response_model=StampGrid)
    async def stamps(
        exposure_id: ExposureId,
        count: Annotated[int, Query(ge=1, le=9, description="Number of stars; the centre comes first.")] = 9,
        fwhm_arcsec: Annotated[
            float | None, Query(gt=0, le=1e4, description="FWHM that sets the size; by default the exposure's own.")
        ] = None,
    ) -> Response:
        """Return the brightest PSF star of each ninth of the field."""
        view = await archive.exposure(exposure_id)
        make_stamps = partial(evidence.make_stamps, view.row, count=count, fwhm_arcsec=fwhm_arcsec)
        if count == 1:  # A grid asks for each star once, and must not hold up the nine stars of the newest exposure.
            return Response((await make_stamps()).model_dump_json(), media_type="application/json")
        return await respond_from_cache(stamp_cache, view, f"stamps {count} {fwhm_arcsec}", make_stamps)

    return router
