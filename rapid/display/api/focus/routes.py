"""HTTP routes for focus and wavefront results."""

import asyncio
import json
from typing import Any

from fastapi import APIRouter

from rapid.display.api.focus.assemble import has_wavefront, make_focus_night, make_wavefront_detail
from rapid.display.api.focus.models import FocusNight, WavefrontDetail
from rapid.display.api.routes import COMMON_ERROR_RESPONSES, DayObs, ExposureId
from rapid.display.expired_products import find_expired, prune_records
from rapid.display.live.reader import EventReader
from rapid.display.live.summaries import read_night_summaries
from rapid.errors import NotFoundError
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.store import ResultsStore


def focus_routes(reader: EventReader, results: ResultsStore, products: ProductsStore, run: str) -> APIRouter:
    """Return the routes of focus and wavefront."""
    router = APIRouter(tags=["focus"], responses=COMMON_ERROR_RESPONSES)
    camera = reader.camera.name

    @router.get("/api/focus/{day_obs}", summary="Focus and wavefront of a night")
    async def focus(day_obs: DayObs) -> FocusNight:
        """Return sweeps, donut pairs, wavefronts and the history of the focus offset; empty if there are none."""
        summaries = await read_night_summaries(reader, day_obs)
        night = await asyncio.to_thread(make_focus_night, day_obs, summaries)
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
