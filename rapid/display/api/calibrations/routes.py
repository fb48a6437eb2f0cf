"""HTTP routes with verification results and master calibs for the Calibrations page."""

import asyncio
from typing import Annotated

from fastapi import APIRouter, Path, Query

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.display.api.calibrations.models import (
    CalibrationNight,
    DetectorTests,
    MasterCalibSet,
    VerificationMatrix,
    VerifiedItemView,
)
from rapid.display.api.calibrations.readiness import describe_readiness
from rapid.display.api.calibrations.verification_views import (
    add_detector_outcomes,
    make_detector_tests,
    make_master_views,
    make_verification_matrix,
    make_verified_item_view,
)
from rapid.display.api.query_checks import check_kind
from rapid.display.api.routes import DayObs, DetectorId, ExposureId
from rapid.display.live.archive import NightArchive
from rapid.display.live.summaries import read_stored_summaries
from rapid.errors import NotFoundError
from rapid.stores.calibs.night_flats import describe_night_flats
from rapid.stores.results.models import CalibRecord, CalibState, ExposureSummary

Pipeline = Annotated[str, Path(pattern=r"^[A-Za-z0-9_-]{1,64}$", description="bias, build_bias, ...")]
MAX_CACHED_MATRICES = 8
"""Maximum number of cached verification matrices (detectors by tests), about 120 kB each."""
MAX_CALIBS = 10_000
"""Maximum number of masters in a response: about 50 builds of 205 detectors. ``rapid calib list`` shows older ones."""


def calibration_routes(archive: NightArchive) -> APIRouter:
    """Return the routes below ``/api/calibrations``."""
    reader, results = archive.reader, archive.reader.results
    router = APIRouter(tags=["calibrations"])
    camera = reader.camera.name
    matrix_cache: LruCache[tuple[object, ...], VerificationMatrix] = LruCache(MAX_CACHED_MATRICES)

    async def read_verified_item(exposure_id: int, pipeline: str) -> tuple[VerifiedItemView, ExposureSummary]:
        summary = await reader.query_results(
            lambda: results.latest_summary(camera, exposure_id, pipeline=pipeline, run=reader.settings.run)
        )
        verified_item = make_verified_item_view(summary) if summary is not None else None
        if summary is None or verified_item is None:
            raise NotFoundError("verification", f"{exposure_id} {pipeline}")
        return verified_item, summary

    @router.get("/api/calibrations/nights/{day_obs}", summary="Verifications of a night")
    async def night(day_obs: DayObs) -> CalibrationNight:
        """Return calibration exposures and builds of masters with their verification outcomes, newest first."""
        summaries = await read_stored_summaries(reader, day_obs)
        verified_items = [
            verified_item for summary in summaries if (verified_item := make_verified_item_view(summary)) is not None
        ]
        for index, item in enumerate(verified_items):
            if item.is_master and item.outcome is None:
                verified_items[index] = add_detector_outcomes(
                    item, await archive.results(item.exposure_id, pipeline=item.pipeline)
                )
        nights = sorted(await reader.query_results(lambda: results.list_days(camera)))
        unconfirmed = await reader.query_results(
            lambda: results.calibs(camera, state=CalibState.UNCONFIRMED, near_night=day_obs)
        )
        builds = {(item.kind, item.exposure_id): item for item in verified_items if item.is_master}
        for calib in unconfirmed:
            if build := builds.get((calib.kind, calib.build_exposure or 0)):
                build.unconfirmed.append(calib.detector)
        return CalibrationNight(
            readiness=describe_readiness(
                summaries,
                archive.camera,
                masters=await reader.query_results(lambda: results.list_calib_keys(camera)),
                unconfirmed_kinds=(item.kind for item in verified_items if item.unconfirmed),
            ),
            flats=await reader.query_results(lambda: describe_night_flats(results, archive.camera, summaries)),
            day_obs=day_obs,
            previous=max((day for day in nights if day < day_obs), default=None),
            next=min((day for day in nights if day > day_obs), default=None),
            subjects=sorted(verified_items, key=lambda item: (item.exposure_id, item.is_master), reverse=True),
        )

    @router.get("/api/calibrations/matrix/{exposure_id}/{pipeline}", summary="Verification over the focal plane")
    async def matrix(exposure_id: ExposureId, pipeline: Pipeline) -> VerificationMatrix:
        """Return the verification of every detector and amp of a calibration exposure or a build."""
        verified_item, summary = await read_verified_item(exposure_id, pipeline)
        # Making the matrix reads about 25 000 test results and takes a second, so cache it for the next request.
        cache_key = (exposure_id, pipeline, summary.version, str(summary.gathered_at), summary.n_afterburned)
        matrix_view = matrix_cache.get(cache_key)
        if matrix_view is None:
            detector_results = await archive.results(exposure_id, pipeline=pipeline)
            matrix_view = await asyncio.to_thread(
                lambda: make_verification_matrix(
                    add_detector_outcomes(verified_item, detector_results),
                    summary,
                    detector_results,
                    reader.detector_names,
                )
            )
            matrix_cache[cache_key] = matrix_view
        return matrix_view

    @router.get("/api/calibrations/matrix/{exposure_id}/{pipeline}/{detector}", summary="Every test of a detector")
    async def tests(exposure_id: ExposureId, pipeline: Pipeline, detector: DetectorId) -> DetectorTests:
        """Return every test of every amp of a detector: value, limits, outcome."""
        verified_item, _ = await read_verified_item(exposure_id, pipeline)
        detector_results = await archive.results(exposure_id, pipeline=pipeline, detector=detector)
        if not detector_results:
            raise NotFoundError("result of detector", detector)
        return make_detector_tests(verified_item, detector_results[0])

    @router.get("/api/calibrations/masters", summary="Masters, grouped by build")
    async def masters(
        kind: Annotated[str | None, Query(max_length=32, description="Only this kind: bias, dark, flat, ...")] = None,
    ) -> list[MasterCalibSet]:
        """Return masters with state, version and validity, newest first, including rejected ones."""

        def read_store() -> list[CalibRecord]:
            check_kind(results, reader.camera, kind)
            return results.calibs(camera, kind=kind, state=None, limit=MAX_CALIBS)

        calibs = await reader.query_results(read_store)
        return await asyncio.to_thread(
            make_master_views,
            calibs,
            reader.detector_names,
            camera=reader.camera,
            now=utc_now(),
        )

    return router
