"""The API behind the Cameras page: the newest exposure of each camera, with its verdict and its age."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from urllib.parse import quote

from fastapi import APIRouter
from pydantic import Field

from rapid.definitions.camera.store import list_cameras, load_camera
from rapid.definitions.exposure.times import as_utc, exposure_id_to_day_obs
from rapid.definitions.pipeline.store import main_pipeline
from rapid.display.api.routes import ERRORS
from rapid.display.headline import Headline, make_empty_headline, make_verdict_headline
from rapid.display.live.image_age import describe_last_image
from rapid.display.models import LastImage
from rapid.display.site import ServedCamera
from rapid.documents import NoExtraFieldsModel
from rapid.errors import NotFoundError
from rapid.stores.results.models import ExposureSummary

N_RECENT_SUMMARIES = 8
"""Number of summaries read per camera: enough for all pipelines of one exposure."""


class CameraNow(NoExtraFieldsModel):
    """The current state of one camera."""

    camera: str
    address: str = Field(description="URL of the camera's display; empty if it is not configured.")
    headline: Headline
    exposure_id: int | None = None
    day_obs: int | None = None
    seq_num: int | None = None
    gathered_at: datetime | None = Field(default=None, description="Time of its newest summary, UTC.")
    last: LastImage | None = Field(default=None, description="The newest image, and when the next one is overdue.")
    picture: str | None = Field(default=None, description="Key of the newest mosaic under /products/.")
    picture_url: str | None = Field(default=None, description="Path of that mosaic on this display.")


def make_camera_state(
    camera: str, address: str, recent_summaries: list[ExposureSummary], *, base: str = "", cadence_s: float = 40.0
) -> CameraNow:
    """Return the current state of a camera from its most recent summaries, which are given newest first.

    Parameters
    ----------
    base
        URL prefix under which the camera's products are served.
    cadence_s
        Typical time between the camera's exposures.
    """
    if not recent_summaries:
        return CameraNow(camera=camera, address=address, headline=make_empty_headline(None))
    by_pipeline = {
        summary.pipeline: summary for summary in recent_summaries if summary.exposure == recent_summaries[0].exposure
    }
    main = by_pipeline[main_pipeline({name: summary.n_expected for name, summary in by_pipeline.items()})]
    headline, definition = make_verdict_headline(main.verdict), None
    with suppress(NotFoundError):  # The definition of a camera that another display serves may be missing here.
        definition = load_camera(camera)
    return CameraNow(
        camera=camera,
        address=address,
        headline=headline,
        exposure_id=main.exposure,
        day_obs=exposure_id_to_day_obs(main.exposure),
        seq_num=main.seq_num,
        gathered_at=main.gathered_at,
        last=describe_last_image(
            main.exposure,
            headline.word,
            definition,
            seen=None if main.gathered_at is None else as_utc(main.gathered_at),
            info=main.info,
            is_sky=main.is_sky,
            cadence_s=cadence_s,
        ),
        picture=main.products.get("mosaic"),
        picture_url=f"{base}/products/{quote(key)}" if (key := main.products.get("mosaic")) else None,
    )


def camera_routes(served: Sequence[ServedCamera]) -> APIRouter:
    """Return the route that lists all cameras."""
    router = APIRouter(responses=ERRORS)

    @router.get("/api/cameras", tags=["cameras"], summary="All cameras, each with its newest exposure")
    async def cameras() -> list[CameraNow]:
        """Return the cameras that this display serves, followed by others that have stored results or a display URL."""
        states = [
            await _read_camera_state(served_camera, served_camera.settings.camera, served_camera.address)
            for served_camera in served
        ]
        first, served_names = served[0], {served_camera.settings.camera for served_camera in served}
        addresses = first.settings.other_displays
        for name in dict.fromkeys([*addresses, *list_cameras()]):
            if name not in served_names:
                other = await _read_camera_state(first, name, addresses.get(name, ""))
                states += [other] if other.exposure_id is not None or other.address else []
        return states

    return router


async def _read_camera_state(served_camera: ServedCamera, camera: str, address: str) -> CameraNow:
    run = served_camera.settings.run
    recent_summaries = await served_camera.reader.query_results(
        lambda: served_camera.results.summaries(camera, limit=N_RECENT_SUMMARIES, run=run)
    )
    cadence_s = (
        served_camera.reader.cadence_s if camera == served_camera.settings.camera else served_camera.settings.cadence_s
    )
    return make_camera_state(
        camera, address, recent_summaries, base=served_camera.settings.base_path, cadence_s=cadence_s
    )
