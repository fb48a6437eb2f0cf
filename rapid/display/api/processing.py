"""The routes that say how exposures were processed: versions, timelines, failed jobs, quarantined raws and the queue."""

import contextlib
from typing import Any

from fastapi import APIRouter

from rapid.base.runtime.clock import utc_now
from rapid.coordination.publishing.store import get_sent
from rapid.definitions.exposure.times import as_utc
from rapid.display.api.routes import DetectorId, ExposureId
from rapid.display.expired_products import prune_records
from rapid.display.live.archive import NightArchive
from rapid.display.live.processing_timeline import Timeline, make_timeline
from rapid.display.models import (
    DetectorView,
    FailuresView,
    FailureView,
    QuarantineView,
    StatusView,
)
from rapid.errors import NotFoundError, StoreError
from rapid.job_queue.models import DeadLetter
from rapid.stores.results.models import ExposureSummary

MAX_DEAD_LETTERS = 200


def processing_routes(archive: NightArchive) -> APIRouter:
    """Return the routes on the processing."""
    reader, results, products = archive.reader, archive.reader.results, archive.reader.products
    router, camera = APIRouter(prefix="/api"), archive.camera.name

    @router.get("/exposures/{exposure_id}/versions", tags=["exposures"], summary="All versions of its summaries")
    async def versions(exposure_id: ExposureId) -> list[ExposureSummary]:
        """Return every version of every summary, newest first."""
        return await prune_records(products, await archive.versions(exposure_id))

    @router.get("/exposures/{exposure_id}/timeline", tags=["exposures"], summary="Timeline of an exposure's processing")
    async def timeline(exposure_id: ExposureId) -> Timeline:
        """Return when each detector's file arrived, was queued and was processed, and when the summaries were made."""
        view = await archive.exposure(exposure_id)
        is_live = exposure_id in reader.night.exposures
        try:
            deliveries = await reader.query_redis(reader.job_queue.execute(get_sent, view.row.day_obs))
        except StoreError:
            deliveries = []  # The other times come from the results store.
        return make_timeline(
            exposure_id,
            [result for result in await archive.results(exposure_id) if not result.is_build],
            [summary for summary in await archive.versions(exposure_id) if not summary.is_build],
            info=view.info,
            # For an exposure read from the store, first_seen is only the time of its summary, not when it was enqueued.
            enqueued_at=view.row.first_seen if is_live and view.row.first_seen != view.row.updated else None,
            deliveries=deliveries,
        )

    async def read_failures(exposure_id: int | None = None) -> list[FailureView]:
        """Return failed jobs, newest first: the stored ones, and newer ones that are only in the job queue."""
        stored = await reader.query_results(lambda: results.failures(camera, exposure=exposure_id))
        failures = {row["job_id"]: _convert_stored_failure(row) for row in stored}
        with contextlib.suppress(StoreError):  # The page reports separately that Redis is unavailable.
            for letter in await reader.query_redis(reader.job_queue.dead_letters(MAX_DEAD_LETTERS)):
                if exposure_id in {None, letter.batch.exposure_id}:
                    failures.setdefault(letter.job_id, _convert_dead_letter(letter))
        return list(failures.values())

    @router.get("/exposures/{exposure_id}/failures", tags=["failures"], summary="Failed jobs of an exposure")
    async def exposure_failures(exposure_id: ExposureId) -> FailuresView:
        """Return the failures with their tracebacks."""
        return FailuresView(failures=await read_failures(exposure_id))

    @router.get("/exposures/{exposure_id}/detectors/{detector}", tags=["exposures"], summary="One detector")
    async def detector(exposure_id: ExposureId, detector: DetectorId) -> DetectorView:
        """Return a detector's results with amps, timings and provenance, and its failures."""
        view = await archive.exposure(exposure_id)
        if (
            status := next((candidate for candidate in view.detectors if candidate.detector == detector), None)
        ) is None:
            raise NotFoundError("detector of this exposure", detector)
        return DetectorView(
            exposure_id=exposure_id,
            **status.model_dump(include={"detector", "name", "state", "reason"}),
            results=await prune_records(products, await archive.results(exposure_id, detector=detector)),
            failures=[failure for failure in await read_failures(exposure_id) if failure.detector == detector],
        )

    @router.get("/status", tags=["system"], summary="Job queues, workers and counters")
    async def status() -> StatusView:
        """Return the state of the job queue."""
        document = (await reader.query_redis(reader.job_queue.status())).model_dump(mode="json")
        return StatusView(
            server_time=utc_now(),
            workers=document.pop("workers"),
            board=document,
            sources=reader.backend_health,
            viewers=reader.broadcaster.n_browsers,
        )

    @router.get("/quarantine", tags=["failures"], summary="Raws that could not be read")
    async def quarantine() -> QuarantineView:
        """Return quarantined raws with the reason, newest first."""
        records = await reader.query_results(lambda: results.quarantined(camera, are_errors=True))
        return QuarantineView(records=records, other_files=await archive.other_files())

    @router.get("/failures", tags=["failures"], summary="Failed jobs")
    async def failures() -> FailuresView:
        """Return failed jobs of all nights, newest first."""
        return FailuresView(failures=await read_failures())

    return router


def _convert_stored_failure(row: dict[str, Any]) -> FailureView:
    return FailureView(
        **{name: row[name] for name in ("job_id", "detector", "pipeline", "code", "message", "attempts")},
        exposure_id=row["exposure"],
        traceback=(row["document"] or {}).get("traceback"),
        failed_at=row["failed_at"] and as_utc(row["failed_at"]),
    )


def _convert_dead_letter(letter: DeadLetter) -> FailureView:
    return FailureView(
        job_id=letter.job_id,
        exposure_id=letter.batch.exposure_id,
        detector=letter.detector,
        pipeline=letter.batch.pipeline,
        code=str(letter.error.get("code", "")),
        message=str(letter.error.get("message", "")),
        traceback=letter.error.get("traceback"),
        attempts=letter.attempts,
    )
