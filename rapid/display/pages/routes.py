"""The HTML pages. The server renders them with their data, and the scripts in ``static/js`` update them."""

import asyncio
import json
from collections.abc import Mapping
from datetime import datetime
from functools import lru_cache
from pathlib import Path as FilePath
from typing import Annotated, Any
from urllib.parse import urlencode

from fastapi import APIRouter, Depends, Path, Request
from jinja2 import Environment, FileSystemLoader, StrictUndefined, select_autoescape
from pydantic import BaseModel
from starlette.responses import HTMLResponse, RedirectResponse, Response

from payloads.analyses import analysis_names
from rapid.base.runtime.clock import utc_now
from rapid.coordination.requests.models import Combine, RequestPriority
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.camera.store import load_camera, load_guesses
from rapid.definitions.exposure.identifier_parsing import parse_day
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.simulated_clock import list_clock_readings
from rapid.definitions.exposure.times import leap_seconds
from rapid.definitions.patterns import VisitMode
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.display.api.routes import ExposureId
from rapid.display.live.archive import NightArchive
from rapid.display.models import DashboardTileView, ExposureView, NowView
from rapid.display.pages.url_parameters import get_page_parameters, make_url_validator
from rapid.display.settings import DisplaySettings
from rapid.errors import NotFoundError, RapidError
from rapid.job_queue.models import WorkerMode
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.models import IMPORTED_PIPELINE, QuarantineRecord, Scalar

PAGES_IN_COMPUTER_TIME = frozenset({"campaigns", "cluster", "requests"})
"""The pages that keep this computer's clock during a simulated night. Engineers compare their times with logs."""

MISSING_VALUE_TEXT = "—"

DayParameter = Annotated[str, Path(alias="day_obs")]
"""An observing day in a URL path, before it is validated."""

_JINJA_ENVIRONMENT = Environment(
    loader=FileSystemLoader(FilePath(__file__).parents[1] / "templates"),
    autoescape=select_autoescape(default=True),
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
)
_JINJA_ENVIRONMENT.globals["leap_seconds"] = lambda day_obs: leap_seconds(
    datetime.strptime(f"{day_obs}+0000", "%Y%m%d%z") if day_obs else utc_now()
)


def format_day(day_obs: int | None) -> str:
    """Return an observing day with dashes.

    Examples
    --------
    >>> format_day(20261120), format_day(None)
    ('2026-11-20', '—')
    """
    text = str(day_obs or "")
    return f"{text[:4]}-{text[4:6]}-{text[6:]}" if len(text) == 8 else MISSING_VALUE_TEXT


def read_day(text: str) -> int:
    """Return the observing day in a URL, with or without dashes.

    Raises
    ------
    NotFoundError
        Raised for other text.

    Examples
    --------
    >>> read_day("20261120"), read_day("2026-11-20")
    (20261120, 20261120)
    """
    try:
        return parse_day(text)
    except ValueError:
        raise NotFoundError("night", text) from None


def format_tile_value(tile: DashboardTileView, metrics: dict[str, Scalar]) -> str:
    """Return a tile's number as text; an em dash without a measurement."""
    number = next((value for key in tile.keys if isinstance(value := metrics.get(key), int | float)), None)
    if number is None:
        return MISSING_VALUE_TEXT
    text = f"{100 * number:.0f}" if tile.id == "transparency" else f"{number:.{tile.decimals}f}"
    return text.replace("-", "−")


def choose_tile_set(view: ExposureView | None) -> str:
    """Return the name of the set of dashboard tiles that suits an exposure."""
    return "calibration" if view is not None and not view.row.is_sky else "sky"


def encode_page_data(**data: Any) -> str:
    """Return data as JSON for use inside a page. ``<`` is escaped, so that it cannot end the script element."""
    serializable = {
        name: value.model_dump(mode="json") if isinstance(value, BaseModel) else value for name, value in data.items()
    }
    return json.dumps(serializable, separators=(",", ":"), ensure_ascii=False).replace("<", "\\u003c")


def wants_page(request: Request) -> bool:
    """Return whether an error should be an HTML page, because a browser navigated to the URL."""
    path = request.url.path.removeprefix(request.scope.get("root_path", ""))
    return "text/html" in request.headers.get("accept", "") and not path.startswith(("/api/", "/products/", "/static/"))


@lru_cache(maxsize=16)
def _has_one_ccd(camera: str) -> bool:
    return len(load_camera(camera).detectors) == 1


def is_small_site(settings: DisplaySettings) -> bool:
    """Return whether the display serves a single CCD from one computer, so that few of its pages are needed."""
    is_local = "://" not in settings.results_url or settings.results_url.startswith("sqlite")
    return is_local and not settings.has_other_cameras and _has_one_ccd(settings.camera)


def render_page(template: str, settings: DisplaySettings, *, status: int = 200, **data: Any) -> HTMLResponse:
    """Render a template as a page that caches must not keep."""
    text = _JINJA_ENVIRONMENT.get_template(template).render(
        title=settings.title,
        base=settings.base_path,
        now_address=settings.now_page_path,
        address=get_page_parameters(),
        has_other_cameras=settings.has_other_cameras,
        is_small_site=is_small_site(settings),
        **data,
    )
    return HTMLResponse(text, status_code=status, headers={"Cache-Control": "no-store"})


def error_page(settings: DisplaySettings, *, status: int, message: str) -> Response:
    """Return a page with an error message and a link back."""
    return render_page(
        "error.html", settings, status=status, message=message, camera=settings.camera, page="", day_obs=None
    )


def page_router(archive: NightArchive) -> APIRouter:
    """Return an empty router for pages, which validates their URL parameters."""
    return APIRouter(
        include_in_schema=False,
        default_response_class=HTMLResponse,
        dependencies=[Depends(make_url_validator(archive))],
    )


def _get_query_string(request: Request) -> str:
    """Return the query string of a request, to be kept in a redirect."""
    return f"?{request.url.query}" if request.url.query else ""


def _redirect_to_day(settings: DisplaySettings, page: str) -> Response | None:
    """Redirect a URL like ``/night?day=20261120`` to the page of that day. Return None without a valid ``day``."""
    values = dict(get_page_parameters().values)
    day = values.pop("day", None)
    query = f"?{urlencode(values)}" if values else ""
    if day is None:
        return None
    return RedirectResponse(f"{settings.base_path}/{page}/{day}{query}", status_code=307)


async def _read_non_raw_files(archive: NightArchive) -> list[QuarantineRecord]:
    """Return the quarantined files that are not raws of the camera; none during an outage, so that the page still opens."""
    try:
        async with asyncio.timeout(1.0):
            return await archive.other_files()
    except (RapidError, TimeoutError):
        return []


def _list_pipelines() -> list[str]:
    """Return the pipelines for exposures; those that build calibs are left out."""
    registry = default_pipeline_registry()
    return [name for name in registry.names if (pipeline := registry.get(name)) and pipeline.builds is None]


class PageRenderer:
    """Renders pages with the data that all of them need."""

    def __init__(self, archive: NightArchive) -> None:
        self._settings = archive.reader.settings
        self._archive = archive

    def __call__(
        self,
        name: str,
        day_obs: int | None = None,
        *,
        follows_newest_night: bool = False,
        initial_state: NowView | None = None,
        template_data: Mapping[str, Any] | None = None,
        **script_data: Any,
    ) -> Response:
        """Return a page.

        Parameters
        ----------
        day_obs
            The night that the page shows, or None for the newest one.
        follows_newest_night
            Whether the page moves on from ``day_obs`` when the next night begins. A page without ``day_obs`` always does.
        initial_state
            The state that the page starts from; its scripts follow the event stream from there. Default: the current one.
        template_data
            Further variables for the Jinja template.
        script_data
            Further data for the page's scripts, which is embedded in the page as JSON (the template variable ``boot``).
        """
        initial_state = initial_state or self._archive.now()
        is_for_one_night = day_obs is not None and not follows_newest_night
        day_obs = day_obs or initial_state.day_obs
        return render_page(
            f"{name}.html",
            self._settings,
            page=name,
            camera=self._archive.camera.name,
            day_obs=day_obs,
            day=format_day(day_obs),
            is_for_one_night=is_for_one_night,
            is_single_ccd=len(self._archive.camera.detectors) == 1,
            boot=encode_page_data(
                camera=self._archive.camera_view,
                day_obs=day_obs,
                as_of=initial_state.as_of,
                revision=self._archive.reader.broadcaster.revision,
                heartbeat_s=self._settings.heartbeat_s,
                last=initial_state.last,
                clock_readings=None if name in PAGES_IN_COMPUTER_TIME else self._list_clock_readings(),
                **script_data,
            ),
            **(template_data or {}),
        )

    def _list_clock_readings(self) -> list[list[str]]:
        exposures = self._archive.reader.night.exposures.values()
        readings = list_clock_readings(exposure.main_batch.info for exposure in exposures)
        return [[time.isoformat() for time in reading] for reading in readings]


def page_routes(archive: NightArchive) -> APIRouter:
    """Return the pages' routes."""
    router = page_router(archive)
    render, settings = PageRenderer(archive), archive.reader.settings

    # A camera definition that was made from a FITS header marks the values that had to be guessed.
    n_guessed_camera_values = len(load_guesses(settings.camera)[1])

    @router.get("/")
    async def first_page(request: Request) -> Response:
        """Show the main page, *Now*. A multi-camera display redirects to its camera list, unless the URL has parameters."""
        if settings.now_page_path != f"{settings.base_path}/" and not request.query_params:
            return RedirectResponse(f"{settings.base_path}/cameras", status_code=307)
        return await now()

    @router.get("/now")
    async def now() -> Response:
        view = await archive.now_without_expired()
        shown = view.held or view.exposure
        row = shown.row if shown is not None else None
        metrics = row.metrics if row is not None else {}
        tiles = [(tile, format_tile_value(tile, metrics)) for tile in archive.camera_view.tiles[choose_tile_set(shown)]]
        template_data = {
            "row": row,
            "headline": row.current.headline if row is not None else view.headline,
            "problem": view.problem,
            "n_guesses": n_guessed_camera_values,
            "tiles": tiles,
            "n_tiles": sum(not tile.is_optional or value != MISSING_VALUE_TEXT for tile, value in tiles),
        }
        return render("now", initial_state=view, template_data=template_data, now=view)

    @router.get("/night")
    async def newest_night(request: Request) -> Response:
        if redirect := _redirect_to_day(settings, "night"):
            return redirect
        nights = await archive.nights()
        if not nights:
            message = "No exposure has arrived yet. The night's table appears with the first one."
            return render_page(
                "error.html", settings, message=message, camera=archive.camera.name, page="night", day_obs=None
            )
        return RedirectResponse(
            f"{settings.base_path}/night/{nights[0].day_obs}{_get_query_string(request)}", status_code=307
        )

    @router.get("/report")
    async def newest_report() -> Response:
        day_obs = archive.now().day_obs or archive.camera.day_obs_at(utc_now())
        return RedirectResponse(f"{settings.base_path}/night/{day_obs}/report", status_code=307)

    @router.get("/night/{day_obs}")
    async def night(request: Request, day: DayParameter) -> Response:
        if redirect := _redirect_to_day(settings, "night"):
            return redirect
        if meant := await archive.find_meant_night(read_day(day)):
            return RedirectResponse(f"{settings.base_path}/night/{meant}{_get_query_string(request)}", status_code=307)
        return render("night", read_day(day))

    @router.get("/exposure/{exposure_id}")
    async def exposure(exposure_id: ExposureId) -> Response:
        state_before_read = archive.now()  # Events that occur during the read are replayed, so none is lost.
        view = await archive.exposure_without_expired(exposure_id)
        return render(
            "exposure", view.row.day_obs, initial_state=state_before_read, template_data={"row": view.row}, view=view
        )

    @router.get("/control")
    async def control() -> Response:
        return render(
            "control",
            amps={detector.id: list(detector.amp_by_name) for detector in archive.camera.detectors},
            image_types=[kind.value for kind in ImageType],
            pipelines=_list_pipelines(),
            visit_modes=[mode.value for mode in VisitMode],
            worker_modes=[mode.value for mode in WorkerMode],
        )

    @router.get("/requests")
    async def requests() -> Response:
        return render(
            "requests",
            image_types=[kind.value for kind in ImageType],
            pipelines=_list_pipelines(),
            analyses=analysis_names(),
            combines=[kind.value for kind in Combine],
            priorities=[kind.value for kind in RequestPriority],
        )

    return router


def monitoring_page_routes(archive: NightArchive) -> APIRouter:
    """Return the routes of the other pages: focus, calibrations, cluster, campaigns, night log."""
    router = page_router(archive)
    render, settings = PageRenderer(archive), archive.reader.settings
    camera_file, guessed_camera_values = load_guesses(settings.camera)
    focus_keyword = archive.camera.headers.focus
    focuser_unit = focus_keyword and {"unit": focus_keyword.unit_name, "mm": focus_keyword.unit_mm}
    focus_data: dict[str, Any] = {"focuser": focuser_unit, "camera_file": str(camera_file)}

    @router.get("/focus")
    async def newest_focus() -> Response:
        # The page of the newest night, which can stay open from night to night.
        return _redirect_to_day(settings, "focus") or render("focus", **focus_data)

    @router.get("/focus/{day_obs}")
    async def focus(day: DayParameter) -> Response:
        return _redirect_to_day(settings, "focus") or render("focus", read_day(day), **focus_data)

    @router.get("/cameras")
    async def cameras() -> Response:
        return render("cameras")

    @router.get("/cluster")
    async def cluster() -> Response:
        template_data = {
            "camera_file": camera_file,
            "guesses": guessed_camera_values,
            "other_files": await _read_non_raw_files(archive),
        }
        return render("cluster", template_data=template_data)

    @router.get("/calibrations")
    async def calibrations() -> Response:
        return render("calibrations", sequences={name: kind.sequence for name, kind in CALIB_KINDS.items()})

    @router.get("/campaigns")
    async def campaigns() -> Response:
        return render("campaigns", image_types=[kind.value for kind in ImageType], pipelines=_list_pipelines())

    @router.get("/log")
    async def newest_log() -> Response:
        return _redirect_to_day(settings, "log") or render("log")

    @router.get("/log/{day_obs}")
    async def log(day: DayParameter) -> Response:
        return _redirect_to_day(settings, "log") or render("log", read_day(day))

    @router.get("/baselines")
    async def baselines() -> Response:
        return render("baselines")

    @router.get("/alerts")
    async def alerts() -> Response:
        now = archive.now()
        is_imported = now.exposure is not None and now.exposure.row.pipeline == IMPORTED_PIPELINE
        # Show the alerts that are firing now, not those of one night.
        return render("alerts", initial_state=now, is_present=True, is_imported=is_imported)

    @router.get("/night/{day_obs}/alerts")
    async def alerts_of_night(day: DayParameter) -> Response:
        return render("alerts", read_day(day))

    @router.get("/alerts/{alert_id}")
    async def alert(alert_id: Annotated[int, Path(gt=0, le=2**53)]) -> Response:
        store = AlertStore(archive.reader.results.engine)
        stored = await archive.reader.query_results(lambda: store.get(archive.camera.name, alert_id))
        return render("alert", stored.day_obs, template_data={"number": alert_id}, alert_id=alert_id)

    return router
