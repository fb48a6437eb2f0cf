"""The API behind the Cameras page: the newest exposure of each camera, with its verdict and its age."""

import contextlib
from collections.abc import Sequence
from datetime import datetime
from urllib.parse import quote

from fastapi import APIRouter
from pydantic import Field

from payloads.verdict.current import CurrentVerdict
from rapid.base.runtime.clock import utc_now
from rapid.coordination.verdicts.decide import make_current_verdict
from rapid.coordination.verdicts.last_image import LastImage
from rapid.coordination.verdicts.reader import (
    QueueNews,
    SituationAssembler,
    read_published_or_news,
    read_situation,
)
from rapid.coordination.verdicts.situation import CameraSituation
from rapid.definitions.camera.store import list_cameras
from rapid.definitions.exposure.names import short_name_exposure
from rapid.display.current_headline import ShownVerdict, show_verdict
from rapid.display.expired_products import prune_records
from rapid.display.headline import Headline, HeadlineStatus, make_verdict_headline
from rapid.display.live.reader import EventReader
from rapid.display.live.summaries import read_hindsight
from rapid.documents import NoExtraFieldsModel, from_attributes
from rapid.errors import StoreError
from rapid.job_queue.commands import JobQueueCommands
from rapid.judging.hindsight import NO_HINDSIGHT, read_stored_hindsight
from rapid.stores.alerts.night_state import NightState, NightStateStore
from rapid.stores.nightlog.night import select_last_exposures
from rapid.stores.results.due import NightKey
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.newest import read_latest_summaries

N_RECENT_SUMMARIES = 8
"""Number of summaries read per camera: enough for all pipelines of one exposure."""


class CameraState(NoExtraFieldsModel):
    """The current state of one camera."""

    camera: str
    address: str = Field(description="URL of the camera's display; empty if it is not configured.")
    headline: Headline = Field(description="The grade that counts for the newest verdict, and its main reason.")
    current: CurrentVerdict | None = Field(default=None, description="That verdict; null without one.")
    exposure_id: int | None = None
    day_obs: int | None = None
    seq_num: int | None = None
    short_name: str = Field(default="", description="Its real sequence number, else a short file name or its UTC time.")
    gathered_at: datetime | None = Field(default=None, description="Time of its newest summary, UTC.")
    last: LastImage | None = Field(default=None, description="The newest image, and when the next one is overdue.")
    night_state: NightState = Field(default=NightState.OBSERVING, description="Images are due only while observing.")
    picture: str | None = Field(default=None, description="Key of the newest mosaic under /products/.")
    picture_url: str | None = Field(default=None, description="Path of that mosaic on this display.")


def _make_state(
    summary: ExposureSummary, current: ShownVerdict, last: LastImage | None, *, address: str, base_path: str
) -> CameraState:
    mosaic_key = summary.products.get("mosaic")
    return CameraState(
        camera=summary.camera,
        address=address,
        headline=current.headline,
        current=from_attributes(CurrentVerdict, current),
        exposure_id=summary.exposure,
        day_obs=summary.day_obs,
        seq_num=summary.seq_num,
        short_name=short_name_exposure(summary.exposure, summary.info),
        gathered_at=summary.gathered_at,
        last=last and last.model_copy(update={"word": current.headline.word}),
        picture=mosaic_key,
        picture_url=f"{base_path}/products/{quote(mosaic_key)}" if mosaic_key else None,
    )


def camera_routes(readers: Sequence[EventReader]) -> APIRouter:
    """Return the route that lists all cameras."""
    router = APIRouter()

    @router.get("/api/cameras", tags=["cameras"], summary="All cameras, each with its newest exposure")
    async def cameras() -> list[CameraState]:
        """Return the cameras that this display serves, followed by others that have stored results or a display URL."""
        states = [await _read_served_camera(reader) for reader in readers]
        served_names, display_urls = {state.camera for state in states}, readers[0].settings.other_displays
        for name in dict.fromkeys([*display_urls, *list_cameras()]):
            if name not in served_names:
                state = await _read_other_camera(readers[0], name, display_urls.get(name, ""))
                if state.exposure_id is not None or state.address:
                    states.append(state)
        return states

    return router


async def _read_served_camera(reader: EventReader) -> CameraState:
    """Return the state of a camera whose night this display follows. It has the verdict that *Now* shows."""
    if reader.night.day_obs is not None:
        await read_hindsight(reader, reader.night.day_obs)
    await reader.read_people()
    night, address = reader.night, reader.settings.now_page_path
    state = CameraState(camera=reader.camera.name, address=address, headline=night.headline)
    if (exposure_id := night.situation.newest.exposure_id) in night.exposures and exposure_id is not None:
        row, summary = night.row(exposure_id), night.exposures[exposure_id].main_batch.summary
        if summary is None:
            state = from_attributes(
                CameraState, row, camera=state.camera, address=address, headline=row.current.headline, current=None
            )
        else:
            last = reader.last_image
            (summary,) = await prune_records(reader.products, [summary])
            state = _make_state(summary, row.current, last, address=address, base_path=reader.settings.base_path)
    return state.model_copy(update={"night_state": reader.night_state})


async def _read_other_camera(reader: EventReader, camera: str, address: str) -> CameraState:
    """Return the state of a camera of which this display knows only the stored results, if any."""
    results, now = reader.results, utc_now()
    found: CameraSituation | QueueNews = QueueNews(stoppage=None)
    with contextlib.suppress(StoreError):  # This display's account may have no access to that camera.
        job_queue = JobQueueCommands(reader.settings.redis_url, camera)
        news = await reader.job_queue.connection.run(read_published_or_news(job_queue))
        has_jobs = await reader.job_queue.connection.run(JobQueueCommands.recent(job_queue, 1))
        if has_jobs or isinstance(news, CameraSituation):  # Otherwise it may well use another Redis.
            found = news

    def read() -> CameraState:
        stored = select_last_exposures(read_latest_summaries(results, camera, limit=N_RECENT_SUMMARIES), now=now)
        if not stored:
            reason = "This display has none of its results. Open its own display."
            headline = Headline(mark=HeadlineStatus.NO_IMAGE, word="Not known here", reason=reason)
            return CameraState(camera=camera, address=address, headline=headline)

        night = NightKey(camera, stored[0].run, stored[0].day_obs)
        record = SituationAssembler(results, camera).complete(found)
        situation = read_situation(results, camera, night.day_obs, record)
        summary = next((one for one in stored if one.exposure == situation.newest.exposure_id), stored[0])
        summary = (read_stored_hindsight(results, night) or NO_HINDSIGHT).revise_one(summary)
        current = show_verdict(
            make_current_verdict(summary.exposure, summary, situation), summary.verdict, make_verdict_headline
        )
        return _make_state(summary, current, record.last, address=address, base_path=reader.settings.base_path)

    state = await reader.query_results(read)
    night = await reader.query_results(lambda: NightStateStore(results.engine).current(camera))
    return state.model_copy(update={"night_state": night.state})
