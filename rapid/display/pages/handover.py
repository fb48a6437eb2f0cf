"""The shift handover, a summary of what the next observer needs to know about a night, as JSON and above its log."""

from fastapi import APIRouter, Response

from rapid.base.runtime.clock import utc_now
from rapid.coordination.control.store import AsyncControlStore
from rapid.display.api.routes import DayObs
from rapid.display.live.archive import NightArchive
from rapid.display.live.summaries import read_night_summaries
from rapid.display.pages.routes import DayParameter, PageRenderer, page_router, read_day
from rapid.errors import StoreError
from rapid.reports.handover import Handover, read_handover
from rapid.reports.page import render_handover
from rapid.stores.alerts.store import AlertStore


def handover_routes(archive: NightArchive, control_store: AsyncControlStore) -> APIRouter:
    """Return the routes of the handover."""
    router, html_router, render = APIRouter(tags=["night log"]), page_router(archive), PageRenderer(archive)
    camera, reader, engine = archive.camera, archive.reader, archive.reader.results.engine
    alert_store = AlertStore(engine)

    @router.get("/api/nights/{day_obs}/handover", summary="What the next observer needs to know")
    async def handover(day_obs: DayObs) -> Handover:
        """Return open alerts, exclusions, CCD selections, the last focus, the transparency and the observers' notes."""
        summaries = await read_night_summaries(reader, day_obs)

        def read() -> Handover:
            now = utc_now()
            alerts = alert_store.of_night(camera, day_obs)
            if day_obs == reader.night.day_obs:  # An alert of an earlier night may still be firing.
                alerts = [*alert_store.list_firing(camera.name, now=now), *(one for one in alerts if not one.is_open)]
            return read_handover(
                reader.results,
                camera,
                day_obs,
                summaries=summaries,
                alerts=alerts,
                now=now,
            )

        return await reader.query_results(read)

    async def read_next_ccd_selection() -> str:
        """Return the expression that selects which CCDs of the next exposure are processed first."""
        try:
            return (await reader.query_redis(control_store.read())).state.pattern
        except StoreError:
            return ""  # The page reports the outage and shows the stored data.

    async def render_handover_page(day_obs: int, *, follows_newest_night: bool) -> Response:
        ccd_selection = await read_next_ccd_selection() if reader.night.day_obs in {None, day_obs} else ""
        state = await handover(day_obs)
        html = render_handover(state, link_to=reader.settings.base_path, next_pattern=ccd_selection, is_beside_log=True)
        return render("log", day_obs, follows_newest_night=follows_newest_night, template_data={"handover_html": html})

    @html_router.get("/handover/{day_obs}")
    async def handover_page(day: DayParameter) -> Response:
        return await render_handover_page(read_day(day), follows_newest_night=False)

    @html_router.get("/handover")
    async def newest_handover_page() -> Response:
        day_obs = reader.night.day_obs or camera.day_obs_at(utc_now())
        return await render_handover_page(day_obs, follows_newest_night=True)

    router.include_router(html_router)
    return router
