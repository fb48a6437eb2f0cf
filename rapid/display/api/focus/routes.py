"""HTTP routes for focus and wavefront results."""

import asyncio
import json
from typing import Annotated, Any

from fastapi import APIRouter, Query

from rapid.coordination.verdicts.focus import read_focus_advice
from rapid.display.api.focus.assemble import has_wavefront, make_focus_night, make_wavefront_detail
from rapid.display.api.focus.focuser import make_focuser_view
from rapid.display.api.focus.models import FocusNight, WavefrontDetail
from rapid.display.api.routes import DayObs, ExposureId
from rapid.display.expired_products import find_expired, prune_records
from rapid.display.live.reader import EventReader
from rapid.display.live.summaries import read_stored_summaries
from rapid.errors import NotFoundError
from rapid.stores.results.focus import FocusAdvice, FocusStore
from rapid.stores.results.models import ExposureSummary


def focus_routes(reader: EventReader) -> APIRouter:
    """Return the routes of focus and wavefront."""
    results, products, run = reader.results, reader.products, reader.settings.run
    router = APIRouter(tags=["focus"])
    camera, store = reader.camera.name, FocusStore(results, reader.camera, run)
    unit_mm = reader.camera.headers.focus.unit_mm if reader.camera.headers.focus else 1.0

    def read_night(day_obs: int, summaries: list[ExposureSummary]) -> FocusNight:
        if reader.camera.has_hexapod:  # A survey's night has many features, which are read only if it has such a sweep.
            has_sweep = any(summary.verdict and summary.verdict.is_in_sweep for summary in summaries)
            return make_focus_night(day_obs, summaries, store.read_night(day_obs).sweeps if has_sweep else ())
        state = store.read_state(day_obs)
        night = make_focus_night(day_obs, summaries, state.night.sweeps, unit_mm=unit_mm)
        if state.night.points:
            by_exposure = {summary.exposure: summary for summary in summaries}
            night.focuser = make_focuser_view(state, read_focus_advice(results, store, state), by_exposure)
        elif reader.camera.headers.focus is None:
            night.note = (
                "For advice on the focus, name the focuser's position in headers.focus of the camera's definition."
            )
        else:
            night.note = "The advice appears with the first exposure that has a position of the focuser."
        return night

    def add_surfaces(night: FocusNight, summaries: list[ExposureSummary]) -> FocusNight:
        measured = {summary.exposure: summary for summary in summaries if summary.metrics.get("psf_fwhm_arcsec_median")}
        for sweep in night.sweeps:
            used = (point.exposure_id for point in sweep.points if point.is_used)
            sweep.surface = store.read_surface([measured[exposure] for exposure in used if exposure in measured])
        return night

    @router.get("/api/focus", summary="Where to set the focuser")
    async def focus_advice(
        physical_filter: Annotated[
            str | None, Query(alias="filter", max_length=160, description="Default: that of the newest exposure.")
        ] = None,
        temperature: Annotated[
            float | None, Query(ge=-100, le=100, description="In °C. Default: that of the newest exposure.")
        ] = None,
    ) -> FocusAdvice:
        """Return the advice for the next exposure, in the focuser's own unit, as `rapid focus --json` prints it."""

        def read_advice() -> FocusAdvice:
            state = store.read_state()
            advice = read_focus_advice(
                results, store, state, physical_filter=physical_filter, temperature_c=temperature
            )
            return advice.model_copy(update={"surface": store.read_newest_surface(state)})

        return await reader.query_results(read_advice)

    @router.get("/api/focus/{day_obs}", summary="Focus and wavefront of a night")
    async def focus(day_obs: DayObs) -> FocusNight:
        """Return the focuser, sweeps, donut pairs, wavefronts and the history of the focus; empty if there are none."""
        summaries = await read_stored_summaries(reader, day_obs)
        night = await reader.query_results(lambda: add_surfaces(read_night(day_obs, summaries), summaries))
        expired = await find_expired(products, (sweep.plot for sweep in night.sweeps))
        sweeps = [sweep.model_copy(update={"plot": None}) if sweep.plot in expired else sweep for sweep in night.sweeps]
        return night.model_copy(update={"sweeps": sweeps})

    @router.get("/api/exposures/{exposure_id}/wavefront", summary="The wavefront of an exposure by field position")
    async def wavefront(exposure_id: ExposureId) -> WavefrontDetail:
        """Return an exposure's newest wavefront: the values at each field position, and the fit over the whole field."""
        summary_versions = await reader.query_results(lambda: results.summary_versions(camera, exposure_id))
        # The versions are sorted newest first. Prefer one that has the full report of the fit among its products.
        candidates = [summary for summary in summary_versions if summary.run == run and has_wavefront(summary)]
        wavefront_summary = next(
            (summary for summary in candidates if "wavefront" in summary.products),
            candidates[0] if candidates else None,
        )
        if wavefront_summary is None:
            raise NotFoundError("wavefront of exposure", exposure_id)
        (wavefront_summary,) = await prune_records(products, [wavefront_summary])
        report: dict[str, Any] = {}
        if (report_key := wavefront_summary.products.get("wavefront")) is not None:
            report = json.loads(await asyncio.to_thread(products.get, report_key))
        return make_wavefront_detail(wavefront_summary, report)

    return router
