"""Routes for the movie of a night and for the plots of an exposure, which are made when somebody asks for them."""

import asyncio
from functools import partial
from typing import Annotated

from fastapi import APIRouter, Path
from starlette.responses import RedirectResponse, Response

from rapid.base.http.fair_queue import release_slot
from rapid.base.runtime.line_process import ChildProcessFailedError, request_once
from rapid.display.api.routes import DayObs, ExposureId
from rapid.display.live.archive import NightArchive
from rapid.display.models import MovieView
from rapid.documents import from_attributes
from rapid.errors import NotFoundError, StoreError
from rapid.gather.plot_messages import (
    PLOT_MODULE,
    NightTask,
    PlotProcessResponse,
    PlotProcessTask,
    PlotTask,
)
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.results.models import ExposureSummary

PlotKind = Annotated[str, Path(pattern=r"^[a-z_]{1,64}$", description="Kind of product, such as `fwhm_map`.")]


class PlotRequests:
    """Has movies and plots made in a child process, one at a time, and only once for each state of the results."""

    def __init__(self, archive: NightArchive) -> None:
        self._reader, self._settings = archive.reader, archive.reader.settings
        self._drawing = asyncio.Lock()
        self._changes_in_movie: dict[int, int] = {}

    async def update_movie(self, day_obs: int) -> None:
        """Extend the movie of a night if it has changed since this display last did so."""
        if not self._settings.draw_plots:
            return
        async with release_slot(), self._drawing:
            n_changes = sum((await self._reader.count_changes(day_obs)).values())
            if n_changes != self._changes_in_movie.get(day_obs, 0):
                await self._run(NightTask(camera=self._reader.camera.name, day_obs=day_obs, run=self._settings.run))
                self._changes_in_movie[day_obs] = n_changes

    async def find_plot(self, exposure_id: int, kind: str) -> str:
        """Return the key of a plot of an exposure's main pipeline; raises `NotFoundError` if it has no such plot."""
        products = (await self._read_summary(exposure_id)).products
        if kind not in products and self._settings.draw_plots:
            async with release_slot(), self._drawing:
                summary = await self._read_summary(exposure_id)
                products = summary.products
                if summary.durations.plot_files_s is None:
                    products = products | await self._run(from_attributes(PlotTask, summary, plots="files"))
        if kind not in products:
            raise NotFoundError("plot", kind)
        return products[kind]

    async def _read_summary(self, exposure_id: int) -> ExposureSummary:
        read = partial(self._reader.results.summary_versions, self._reader.camera.name, exposure_id)
        versions = [one for one in await self._reader.query_results(read) if one.run == self._settings.run]
        if not (summaries := select_main_pipeline_summaries(reversed(versions))):
            raise NotFoundError("exposure", exposure_id)
        return summaries[0]

    async def _run(self, task: NightTask | PlotTask) -> dict[str, str]:
        settings = self._settings
        line = PlotProcessTask(results_url=settings.results_url, products_url=settings.products_url, task=task)
        try:
            reply = await request_once(PLOT_MODULE, line.model_dump_json(), timeout_s=settings.plot_timeout_s)
        except ChildProcessFailedError as error:
            raise StoreError(f"it could not be drawn: {error.message}") from error
        response = PlotProcessResponse.model_validate_json(reply)
        if response.error is not None:
            raise StoreError(f"it could not be drawn: {response.error['message']}")
        return response.products


def plot_routes(archive: NightArchive) -> APIRouter:
    """Return the routes of the movie and the plots."""
    router, requests = APIRouter(tags=["exposures"]), PlotRequests(archive)

    @router.get("/api/nights/{day_obs}/movie", summary="URL of a night's movie")
    async def movie(day_obs: DayObs) -> MovieView | None:
        """Bring a night's movie up to date, and return its URL and the exposure of each frame; null without mosaics."""
        try:
            await requests.update_movie(day_obs)
        except StoreError:
            if (stored := await archive.movie(day_obs)) is None:
                raise
            return stored
        return await archive.movie(day_obs)

    @router.get(
        "/api/exposures/{exposure_id}/plots/{kind}",
        summary="A plot of an exposure",
        status_code=307,
        response_class=RedirectResponse,
    )
    async def plot(exposure_id: ExposureId, kind: PlotKind) -> Response:
        """Redirect to a plot, such as `psf_whiskers_camera` or `fwhm_map`, after drawing it if necessary."""
        key = await requests.find_plot(exposure_id, kind)
        return RedirectResponse(f"{archive.reader.settings.base_path}/products/{key}")

    return router
