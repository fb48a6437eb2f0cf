"""The API behind the Cameras page: the newest exposure of each camera, with its verdict and its age."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from urllib.parse import quote

from fastapi import APIRouter
from pydantic import Field

from rapid.alerts.rhythm import AnnouncedVisit, Beat
from rapid.board.requests.models import PROMPT
from rapid.definitions.camera.store import list_cameras, load_camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.names import short_name_exposure
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.store import main_pipeline
from rapid.display.expired_products import prune_records
from rapid.display.headline import Headline, make_empty_headline, make_verdict_headline
from rapid.display.live.image_age import describe_last_image, make_beat
from rapid.display.live.reader import EventReader
from rapid.display.models import LastImage
from rapid.documents import NoExtraFieldsModel
from rapid.errors import NotFoundError
from rapid.stores.alerts.night_state import NightState, NightStateStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.newest import read_latest_summaries, select_newest_summaries

N_RECENT_SUMMARIES = 8
"""Number of summaries read per camera: enough for all pipelines of one exposure."""


class CameraState(NoExtraFieldsModel):
    """The current state of one camera."""

    camera: str
    address: str = Field(description="URL of the camera's display; empty if it is not configured.")
    headline: Headline = Field(description="The grade of the newest exposure and its main reason.")
    exposure_id: int | None = None
    day_obs: int | None = None
    seq_num: int | None = None
    short_name: str = Field(default="", description="Its real sequence number, else a short file name or its UTC time.")
    gathered_at: datetime | None = Field(default=None, description="Time of its newest summary, UTC.")
    last: LastImage | None = Field(default=None, description="The newest image, and when the next one is overdue.")
    night_state: NightState = Field(default=NightState.OBSERVING, description="Images are due only while observing.")
    picture: str | None = Field(default=None, description="Key of the newest mosaic under /products/.")
    picture_url: str | None = Field(default=None, description="Path of that mosaic on this display.")


def make_camera_state(
    camera: str,
    display_url: str,
    recent_summaries: list[ExposureSummary],
    *,
    base_path: str = "",
    earlier: Sequence[Beat] | None = None,
    visits: Sequence[AnnouncedVisit] = (),
) -> CameraState:
    """Return the current state of a camera from its most recent summaries.

    Parameters
    ----------
    base_path
        URL prefix under which the camera's products are served.
    earlier
        The rhythm of the exposures before the newest one; by default that of the summaries.
    visits
        The announced visits.
    """
    if not recent_summaries:
        return CameraState(camera=camera, address=display_url, headline=make_empty_headline(None))
    now = datetime.now(UTC)
    newest_summaries = select_newest_summaries(recent_summaries, now=now)
    summaries_by_pipeline = {summary.pipeline: summary for summary in newest_summaries}
    if earlier is None:
        beats = {
            summary.exposure: make_beat(
                summary.info, arrived_at=as_utc(summary.gathered_at or now), is_sky=summary.is_sky
            )
            for summary in recent_summaries
            if summary.exposure != newest_summaries[0].exposure
        }
        earlier = sorted(beats.values(), key=lambda beat: beat.ended_at)
    # An exposure has one summary per pipeline. The verdict is in that of its main pipeline, usually the quick look.
    main_pipeline_summary = summaries_by_pipeline[
        main_pipeline({name: summary.n_expected for name, summary in summaries_by_pipeline.items()})
    ]
    headline, camera_definition = make_verdict_headline(main_pipeline_summary.verdict), None
    with suppress(NotFoundError):  # The definition of a camera that another display serves may be missing here.
        camera_definition = load_camera(camera)
    return CameraState(
        camera=camera,
        address=display_url,
        headline=headline,
        exposure_id=main_pipeline_summary.exposure,
        day_obs=exposure_id_to_day_obs(main_pipeline_summary.exposure),
        seq_num=main_pipeline_summary.seq_num,
        short_name=short_name_exposure(main_pipeline_summary.exposure, main_pipeline_summary.info),
        gathered_at=main_pipeline_summary.gathered_at,
        last=describe_last_image(
            main_pipeline_summary.exposure,
            headline.word,
            camera_definition,
            arrived_at=None if main_pipeline_summary.gathered_at is None else as_utc(main_pipeline_summary.gathered_at),
            info=main_pipeline_summary.info,
            is_sky=main_pipeline_summary.is_sky,
            earlier=earlier,
            visits=visits,
        ),
        picture=main_pipeline_summary.products.get("mosaic"),
        picture_url=f"{base_path}/products/{quote(mosaic_key)}"
        if (mosaic_key := main_pipeline_summary.products.get("mosaic"))
        else None,
    )


def camera_routes(readers: Sequence[EventReader]) -> APIRouter:
    """Return the route that lists all cameras."""
    router = APIRouter()

    @router.get("/api/cameras", tags=["cameras"], summary="All cameras, each with its newest exposure")
    async def cameras() -> list[CameraState]:
        """Return the cameras that this display serves, followed by others that have stored results or a display URL."""
        states = [
            await _read_camera_state(reader, reader.settings.camera, reader.settings.now_page_path)
            for reader in readers
        ]
        served_names, display_urls = {state.camera for state in states}, readers[0].settings.other_displays
        for name in dict.fromkeys([*display_urls, *list_cameras()]):
            if name not in served_names:
                state = await _read_camera_state(readers[0], name, display_urls.get(name, ""))
                if state.exposure_id is not None or state.address:
                    states.append(state)
        return states

    return router


async def _read_camera_state(reader: EventReader, camera: str, display_url: str) -> CameraState:
    state = await _read_newest_exposure(reader, camera, display_url)
    night = await reader.query_results(lambda: NightStateStore(reader.results.engine).current(camera))
    return state.model_copy(update={"night_state": night.state})


async def _read_newest_exposure(reader: EventReader, camera: str, display_url: str) -> CameraState:
    run, results = reader.settings.run, reader.results
    recent_summaries = await reader.query_results(
        lambda: (
            read_latest_summaries(results, camera, limit=N_RECENT_SUMMARIES)
            if run == PROMPT
            else results.summaries(camera, limit=N_RECENT_SUMMARIES, run=run)
        )
    )
    base_path = reader.settings.base_path
    if camera != reader.settings.camera:  # Other cameras may keep their products in another store.
        return make_camera_state(camera, display_url, recent_summaries, base_path=base_path)
    return make_camera_state(
        camera,
        display_url,
        await prune_records(reader.products, select_newest_summaries(recent_summaries, now=datetime.now(UTC))),
        base_path=base_path,
        earlier=reader.night.earlier_beats,
        visits=reader.announced_visits,
    )
