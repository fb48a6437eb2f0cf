"""The read-only JSON routes for nights and exposures, the event stream, and the health checks."""

import asyncio
import gzip
from collections.abc import AsyncIterator
from typing import Annotated

from fastapi import APIRouter, Header, Path, Query, Response
from pydantic import BeforeValidator
from starlette.exceptions import HTTPException
from starlette.responses import StreamingResponse

from payloads.last_hour import LastHour, describe_last_hour
from payloads.night.rollup import NightRollup
from rapid.base.http.fair_queue import is_anonymous_request
from rapid.definitions.exposure.identifier_fields import AS_DETECTOR
from rapid.definitions.exposure.identifier_parsing import parse_day
from rapid.definitions.exposure.ids import MAX_EXPOSURE_ID
from rapid.display.api.night_csv import night_as_csv
from rapid.display.live.archive import NightArchive
from rapid.display.live.broadcast import heartbeat
from rapid.display.live.reader import EventReader
from rapid.display.live.summaries import read_night_summaries, wait_for_hindsight
from rapid.display.models import (
    CameraView,
    ExposureView,
    Health,
    NightCount,
    NightView,
    NowView,
    VerdictView,
)
from rapid.head.unprocessed import describe_unprocessed
from rapid.reports.rollup import roll_up
from rapid.stores.nightlog.night import grade_night
from rapid.stores.nightlog.store import NightLog

DayObs = Annotated[
    int,
    Path(ge=19900101, le=99991231, description="Observing day, YYYYMMDD or YYYY-MM-DD."),
    BeforeValidator(parse_day),
]
ExposureId = Annotated[int, Path(gt=0, le=MAX_EXPOSURE_ID, description="day_obs * 100000 + seq_num.")]
DetectorId = Annotated[int, Path(ge=0, le=100_000, description="Detector, by number or name."), AS_DETECTOR]


def api_routes(archive: NightArchive) -> APIRouter:
    """Return the routes below ``/api``, and the health checks."""
    reader, results, broadcaster = archive.reader, archive.reader.results, archive.reader.broadcaster
    router = APIRouter()

    @router.get("/api/camera", tags=["cameras"], summary="The camera's layout and metrics")
    async def camera() -> CameraView:
        """Return the detectors with their positions in mm, the metrics with their units, and the dashboard tiles."""
        return archive.camera_view

    @router.get("/api/now", tags=["exposures"], summary="The newest exposure")
    async def now() -> NowView:
        """Return the current state of the newest exposure, and the event id from which to follow `/api/events`.

        `headline` is that of the computed verdict. In each row, `current` has the grade that counts, the state of each
        action, and whether the verdict is still current.
        """
        return await archive.now_without_expired()

    @router.get("/api/nights", tags=["exposures"], summary="All nights, newest first")
    async def nights() -> list[NightCount]:
        """Return each night with its number of exposures."""
        return await archive.nights()

    @router.get(
        "/api/nights/{day_obs}",
        tags=["exposures"],
        summary="A night, newest exposure first",
        response_model=NightView,
    )
    async def night(
        day_obs: DayObs,
        *,
        wait: Annotated[bool, Query(description="Wait until the grades reflect all changes so far.")] = False,
        accept_encoding: Annotated[str, Header(include_in_schema=False)] = "",
    ) -> Response:
        """Return a night's exposures; a night without any is empty, not an error."""
        if wait:
            await wait_for_hindsight(reader, day_obs)
        compressed = await archive.compressed_night(day_obs)
        headers = {"Vary": "Accept-Encoding"}
        if "gzip" in accept_encoding:
            return Response(compressed, media_type="application/json", headers=headers | {"Content-Encoding": "gzip"})
        return Response(
            await asyncio.to_thread(gzip.decompress, compressed), media_type="application/json", headers=headers
        )

    @router.get("/api/nights/{day_obs}/csv", tags=["exposures"], summary="A night as CSV", response_class=Response)
    async def night_csv(day_obs: DayObs) -> Response:
        """Return all columns of all exposures, oldest first, with the observers' flags and comments.

        ``verdict`` is the computed grade, and ``grade`` the one that counts, which may be an observer's. The response waits
        until the night is settled. Its header ``X-Rapid-Warning`` names raws and calibs that are still unprocessed.
        """
        await wait_for_hindsight(reader, day_obs)
        view = await archive.night(day_obs)
        log_entries = await reader.query_results(
            lambda: NightLog(results.engine).entries(archive.camera.name, day_obs=day_obs)
        )
        unmeasured = await archive.list_unmeasured_metrics(view.exposures)
        text = await asyncio.to_thread(night_as_csv, view.exposures, log_entries, unmeasured)
        name = f"{archive.camera.name}_{day_obs}.csv"
        headers = {"Content-Disposition": f'attachment; filename="{name}"'}
        if warnings := await reader.query_results(lambda: describe_unprocessed(results, archive.camera, day_obs)):
            headers["X-Rapid-Warning"] = "; ".join(warnings)
        return Response(text, media_type="text/csv; charset=utf-8", headers=headers)

    @router.get("/api/exposures/{exposure_id}", tags=["exposures"], summary="One exposure")
    async def exposure(exposure_id: ExposureId) -> ExposureView:
        """Return the newest summary of each pipeline and every detector's state, with reasons."""
        return await archive.exposure_without_expired(exposure_id)

    @router.get("/api/exposures/{exposure_id}/verdict", tags=["exposures"], summary="Whether an exposure is good")
    async def verdict(exposure_id: ExposureId) -> VerdictView:
        """Return the verdict, its evidence, and explanations of its causes."""
        return await archive.verdict(exposure_id)

    @router.get("/api/nights/{day_obs}/rollup", tags=["exposures"], summary="Statistics of a night")
    async def rollup(day_obs: DayObs) -> NightRollup:
        """Return counts by type and filter, missing results with reasons, and the distribution of the main metrics."""
        await wait_for_hindsight(reader, day_obs)
        summaries = await read_night_summaries(reader, day_obs)
        return await asyncio.to_thread(roll_up, archive.camera.name, day_obs, summaries, run=reader.settings.run)

    @router.get("/api/nights/{day_obs}/last-hour", tags=["exposures"], summary="What changed in the last hour")
    async def last_hour(day_obs: DayObs) -> LastHour | None:
        """Describe the hour up to a night's newest exposure of the sky; null if it has fewer than two of them."""
        summaries = await read_night_summaries(reader, day_obs)

        def describe() -> LastHour | None:
            night = grade_night(results, archive.camera.name, day_obs, summaries)
            return describe_last_hour(night, has_pixel_scale=archive.camera.has_pixel_scale)

        return await reader.query_results(describe)

    @router.get(
        "/api/events",
        tags=["live"],
        summary="Live changes as server-sent events",
        response_class=StreamingResponse,
        responses={200: {"content": {"text/event-stream": {}}}},
    )
    async def events(
        after: Annotated[str | None, Query(description="Id of the last known event, from /api/now.")] = None,
        last_event_id: Annotated[str | None, Header(description="Sent by browsers when they reconnect.")] = None,
    ) -> StreamingResponse:
        """Stream changes: ``exposures``, ``sources``, ``alert``, ``control``, ``exclusions``, ``requests``, ``heartbeat``.

        ``sources`` is the health of the backends (Redis and the results store). ``reset`` means that the client must load
        its data again.
        """
        if broadcaster.is_full:
            raise HTTPException(
                503,
                f"this display has reached its limit of {broadcaster.n_browsers} connected browsers",
                {"Retry-After": "30", "Connection": "close"},  # each open connection uses a file descriptor
            )
        return StreamingResponse(
            _stream_events(reader, last_event_id or after),
            media_type="text/event-stream",
            headers={"Cache-Control": "no-store", "X-Accel-Buffering": "no"},
        )

    @router.get("/healthz", tags=["system"], summary="Liveness check")
    async def healthz() -> Health:
        """Return 200 while the process is running."""
        return Health(status="alive")

    @router.get("/readyz", tags=["system"], summary="Readiness check")
    async def readyz(response: Response) -> Health:
        """Return 200 if Redis and the results store are available, otherwise 503."""
        await reader.backend_monitor.check()
        response.status_code = 200 if reader.is_ready else 503
        return Health(status="ready" if reader.is_ready else "not ready", sources=reader.backend_health)

    return router


async def _stream_events(reader: EventReader, after: str | None) -> AsyncIterator[bytes]:
    with reader.broadcaster.subscribe(after, is_anonymous=is_anonymous_request()) as subscriber:
        # Send the first bytes at once, so that the browser knows that it is connected.
        last_image_json = None if (last_image := reader.last_image) is None else last_image.model_dump(mode="json")
        broadcaster = reader.broadcaster
        sources = reader.backend_monitor.make_event(last=last_image_json).frame
        # A tab that is level with the browser's shared stream leaves its own one at the first heartbeat.
        yield b"retry: 1000\n\n" + sources + subscriber.take_repeated() + heartbeat(broadcaster.revision)
        async for frame in subscriber.frames(
            heartbeat_s=reader.settings.heartbeat_s, get_revision=lambda: broadcaster.revision
        ):
            yield frame
