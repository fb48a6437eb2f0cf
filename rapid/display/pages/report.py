"""The report of a night, as JSON and as a page that users can save."""

from fastapi import APIRouter, Request, Response
from starlette.responses import HTMLResponse

from payloads.night.digest import NightDigest, digest_night
from payloads.night.story import Chapter
from rapid.base.text.plurals import pluralize
from rapid.display.api.routes import DayObs
from rapid.display.expired_products import prune_story
from rapid.display.live.reader import EventReader
from rapid.display.live.summaries import read_exact_summaries, read_hindsight, read_stored_summaries, wait_for_hindsight
from rapid.display.pages.url_parameters import get_page_parameters
from rapid.reports.page import IllustratedReport, render_reports
from rapid.reports.report import list_regraded, night_report
from rapid.reports.report_models import NightReport
from rapid.stores.nightlog.night import grade_night, select_main_pipeline_summaries


def report_routes(reader: EventReader) -> APIRouter:
    """Return the routes of night reports."""
    results, products, settings = reader.results, reader.products, reader.settings
    router = APIRouter(tags=["night log"])

    async def make_report(day_obs: int) -> NightReport:
        hindsight = await wait_for_hindsight(reader, day_obs)
        summaries = await read_exact_summaries(reader, day_obs)
        return await reader.query_results(
            lambda: night_report(
                reader.camera,
                results,
                day_obs,
                run=settings.run,
                hindsight=hindsight,
                stored_summaries=summaries,
                requirements=settings.requirements,
            )
        )

    @router.get("/api/nights/{day_obs}/report", summary="The report of a night")
    async def report(day_obs: DayObs) -> NightReport:
        """Return the current report: efficiency, counts, quality, missing results, calibrations, comments."""
        report_data = await make_report(day_obs)
        return report_data.model_copy(update={"story": await prune_story(products, report_data.story)})

    async def read_digest(day_obs: int) -> NightDigest:
        hindsight = await read_hindsight(reader, day_obs)
        summaries, camera = await read_stored_summaries(reader, day_obs), reader.camera

        def read() -> NightDigest:
            night = grade_night(results, camera.name, day_obs, hindsight.revise(summaries))
            shown = digest_night(night, camera)
            if regraded := list_regraded(night, select_main_pipeline_summaries(summaries)):
                shown.sentences.append(f"Hindsight has changed {pluralize(len(regraded), 'grade')}.")
            return shown

        return await reader.query_results(read)

    @router.get("/api/nights/{day_obs}/story", summary="The fault periods of a night")
    async def fault_periods(day_obs: DayObs) -> list[Chapter]:
        """Return the night's fault periods as in its report, with their exposures and a few thumbnails."""
        return await prune_story(products, (await read_digest(day_obs)).story)

    @router.get("/api/nights/{day_obs}/digest", summary="How a night went")
    async def digest(day_obs: DayObs) -> NightDigest:
        """Return the start of the report: three sentences, good time, lost time and fault periods. It lists no exposures.

        Further sentences say if hindsight makes the counts differ from the stored grades, or from the report.
        """
        night = await read_digest(day_obs)
        return night.model_copy(update={"story": await prune_story(products, night.story), "exposures": []})

    @router.get("/night/{day_obs}/report", include_in_schema=False, response_class=HTMLResponse)
    async def report_page(request: Request, day_obs: DayObs, download: str = "") -> Response:  # noqa: ARG001 - parsed by the router's dependency
        url_parameters = get_page_parameters()
        is_download = url_parameters.values.get("download") == "true"
        report_data = await make_report(day_obs)

        def render() -> str:
            return render_reports(
                [IllustratedReport.read(report_data, products)],
                # A saved page is opened elsewhere, so its links must be absolute.
                link_to=str(request.url).partition("/night/")[0] if is_download else "../..",
                problems=() if is_download else url_parameters.problems,
            )

        html = await reader.query_results(render)
        headers = {"Cache-Control": "no-store"}
        if is_download:
            file_name = f"{reader.camera.name}_{day_obs}_report.html"
            headers["Content-Disposition"] = f'attachment; filename="{file_name}"'
        return HTMLResponse(html, headers=headers)

    return router
