"""Build the display's web application, and serve it."""

import asyncio
import contextlib
import socket
from collections.abc import AsyncIterator, Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import structlog
from fastapi import Depends, FastAPI
from starlette.middleware.gzip import GZipMiddleware
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from rapid import __version__
from rapid.base.http.access import Access, AccessSettings
from rapid.base.http.body_limit import MAX_ANONYMOUS_BODY_BYTES, BodySizeLimit
from rapid.base.http.fair_queue import FairQueue, is_anonymous_request
from rapid.base.http.http_server import HttpServer
from rapid.base.http.small_files import SmallFiles
from rapid.base.runtime.open_files import max_client_connections
from rapid.base.runtime.tasks import cancel
from rapid.coordination.campaign.listings import open_listing
from rapid.coordination.campaign.named_exposures import ExposureLookup
from rapid.coordination.campaign.plan import Listing
from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.identifier_fields import using_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.display.api.alerts import alert_routes
from rapid.display.api.baselines import baseline_routes
from rapid.display.api.calibrations.exclusions import calib_build_exclusion_routes
from rapid.display.api.calibrations.masters import calib_routes
from rapid.display.api.calibrations.routes import calibration_routes
from rapid.display.api.cameras import camera_routes
from rapid.display.api.campaigns.routes import CampaignService, campaign_routes
from rapid.display.api.changes import change_routes
from rapid.display.api.cluster.routes import cluster_routes
from rapid.display.api.control import control_routes
from rapid.display.api.detector_selection import detector_selection_routes
from rapid.display.api.evidence.routes import evidence_routes
from rapid.display.api.exclusions import exclusion_routes
from rapid.display.api.exposure_names import exposure_name_routes
from rapid.display.api.files import products_routes
from rapid.display.api.focus.routes import focus_routes
from rapid.display.api.nightlog import log_routes
from rapid.display.api.plots import plot_routes
from rapid.display.api.processing import processing_routes
from rapid.display.api.requests import request_routes
from rapid.display.api.review import review_routes
from rapid.display.api.routes import api_routes
from rapid.display.api.targets import target_routes
from rapid.display.api.trends import trend_routes
from rapid.display.api.unknown_parameters import check_parameters
from rapid.display.api.waiters import WaitingClients
from rapid.display.errors import add_error_handlers, document_errors
from rapid.display.images.detector_inputs import DetectorInputFinder
from rapid.display.images.detector_routes import detector_routes
from rapid.display.images.image_cache import ImageCache
from rapid.display.images.image_service import ImageService
from rapid.display.images.position_routes import position_routes
from rapid.display.images.prefetch import ImagePrefetcher
from rapid.display.images.routes import image_routes
from rapid.display.images.viewer_routes import viewer_routes
from rapid.display.live.archive import NightArchive
from rapid.display.live.available_roles import poll_available_roles
from rapid.display.live.broadcast import EventBroadcaster
from rapid.display.live.follower import EventFollower
from rapid.display.live.reader import EventReader
from rapid.display.live.summaries import follow_settling
from rapid.display.metrics import metrics_routes
from rapid.display.pages.handover import handover_routes
from rapid.display.pages.report import report_routes
from rapid.display.pages.routes import monitoring_page_routes, page_routes
from rapid.display.pages.url_parameters import make_url_validator
from rapid.display.path_prefix import PathPrefix
from rapid.display.plugin_routes import RouteContext, make_plugin_routes
from rapid.display.receipts import Receipts
from rapid.display.repeated_changes import RepeatedChanges
from rapid.display.settings import DisplaySettings
from rapid.display.shared_replies import SharedReplies
from rapid.display.site import CameraRouter, make_other_camera_settings
from rapid.documents import from_attributes
from rapid.errors import ConfigurationError
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.products.store import open_products
from rapid.stores.results.engine import NEEDS_MIGRATION, needs_migration
from rapid.stores.results.store import ResultsStore, open_results

log = structlog.get_logger()

STATIC_FOLDER = Path(__file__).parent / "static"

N_THREADS = 64
"""Size of the thread pool. It is larger than the number of requests that the `FairQueue` middleware runs at once, so
that threads are always left for live updates."""

REDIS_RETRY_TIMEOUT_S = 2.0
"""Maximum time to retry a Redis command. It is short, so that pages report an outage promptly."""

SECURITY_HEADERS = {
    b"content-security-policy": b"default-src 'self'; img-src 'self' data: blob:; style-src 'self' 'unsafe-inline'; "
    b"frame-ancestors 'self'; base-uri 'none'; form-action 'self'",
    b"x-content-type-options": b"nosniff",
    b"referrer-policy": b"same-origin",
}


class SecurityHeaders:
    """ASGI middleware that adds security headers unless a response has its own. It does not buffer streams."""

    def __init__(self, app: ASGIApp, embedding_sites: Sequence[str] = ()) -> None:
        self._app = app
        self_only = b"frame-ancestors 'self'"
        allowed = b" ".join([self_only, *(site.encode() for site in embedding_sites)])
        self._headers = {name: value.replace(self_only, allowed) for name, value in SECURITY_HEADERS.items()}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request, and add the headers to its response."""

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = list(message.get("headers", []))
                existing_names = {name.lower() for name, _ in headers}
                headers += [(name, value) for name, value in self._headers.items() if name not in existing_names]
                message = {**message, "headers": headers}
            await send(message)

        await self._app(scope, receive, send_with_headers if scope["type"] == "http" else send)


class CollapseLeadingSlashes:
    """ASGI middleware that treats ``//job`` as ``/job``, because clients append paths to URLs that end in a slash."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward the request with a single leading slash."""
        root, path = scope.get("root_path", ""), scope.get("path", "")
        route_path = path.removeprefix(root)
        if route_path.startswith("//"):
            scope = {**scope, "path": f"{path[: len(path) - len(route_path)]}/{route_path.lstrip('/')}"}
        await self._app(scope, receive, send)


class DetectorNameContext:
    """ASGI middleware that lets paths and queries refer to the camera's detectors by name."""

    def __init__(self, app: ASGIApp, camera: Camera) -> None:
        self._app = app
        self._camera = camera

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward the request with the camera set as the context for detector names."""
        with using_camera(self._camera):
            await self._app(scope, receive, send)


def create_app(
    settings: DisplaySettings, *, readers: list[EventReader] | None = None, image_cache: ImageCache | None = None
) -> FastAPI:
    """Return the display as an ASGI application.

    Parameters
    ----------
    readers
        Those of the cameras of a multi-camera display, to which this camera is added. None for a standalone display.
    image_cache
        The image cache of a multi-camera display, whose memory and disk limits apply to all cameras together.

    Raises
    ------
    ConfigurationError
        Raised if camera, results or products cannot be opened with these settings.
    NotFoundError
        Raised for an unknown camera.
    StoreError
        Raised if the results store is unavailable. If Redis is unavailable, the display starts and reports that.
    """
    access = Access(from_attributes(AccessSettings, settings))
    camera = load_camera(settings.camera)
    if readers and needs_migration(settings.results_url):  # A copy of another camera's store would soon be stale.
        raise ConfigurationError("results_url", f"camera {camera.name}: {NEEDS_MIGRATION}")
    results = open_results(settings.results_url, with_imported=True)
    products = open_products(settings.products_url)
    job_queue = AsyncJobQueue(settings.redis_url, camera.name, outage_s=REDIS_RETRY_TIMEOUT_S)
    broadcaster = EventBroadcaster(
        history_length=settings.history, max_queued_events=settings.viewer_queue, max_browsers=max_client_connections()
    )
    reader = EventReader(settings, camera, job_queue, results, products, broadcaster)
    request_queue, waiters = AsyncRequestQueue(job_queue.connection, camera.name), WaitingClients()
    follower = EventFollower(reader, waiters.wake)
    archive = NightArchive(reader)
    image_cache = image_cache or ImageCache(
        max_images=settings.max_cached_images, max_mb=settings.images_mb, timeout_s=settings.image_timeout_s
    )
    raw_listing = _open_raw_listing(settings, camera, results)
    image_service = ImageService(archive, DetectorInputFinder(archive, raw_listing), image_cache)
    prefetcher = ImagePrefetcher(image_service)

    readers = [] if readers is None else readers
    readers.append(reader)
    other_camera_apps = {
        other_settings.camera: create_app(other_settings, readers=readers, image_cache=image_cache)
        for other_settings in make_other_camera_settings(settings)
    }

    @contextlib.asynccontextmanager
    async def lifespan(_: FastAPI) -> AsyncIterator[None]:
        loops = (
            follower.run(),
            poll_available_roles(reader),
            reader.follow_situation(),
            reader.backend_monitor.run(),
            prefetcher.run(),
            follow_settling(reader),
        )
        background_tasks = [asyncio.create_task(loop) for loop in loops]
        for task in background_tasks:
            task.add_done_callback(_log_task_failure)
        try:
            async with contextlib.AsyncExitStack() as stack:
                for other_app in other_camera_apps.values():
                    await stack.enter_async_context(other_app.router.lifespan_context(other_app))
                yield
        finally:
            await cancel(*background_tasks)
            await image_cache.close()
            await job_queue.close()
            await asyncio.to_thread(reader.hindsight.close)
            results.close()

    app = FastAPI(
        title=settings.title,
        version=__version__,
        description="Quick-look results of the newest exposures. `/api/events` streams live changes. Reading needs no "
        "login; changes require a token.",
        lifespan=lifespan,
        docs_url=None,  # Swagger UI would load external scripts; the OpenAPI document is at /openapi.json
        redoc_url=None,
        dependencies=[Depends(access.check_host), Depends(check_parameters)],
    )
    app.state.access, app.state.readers = access, readers
    app.add_middleware(SharedReplies, broadcaster=broadcaster)
    app.add_middleware(Receipts)
    app.add_middleware(RepeatedChanges, job_queue=job_queue, authenticate=access.authenticate)
    app.add_middleware(BodySizeLimit)
    app.add_middleware(BodySizeLimit, max_bytes=MAX_ANONYMOUS_BODY_BYTES, applies=is_anonymous_request)
    app.add_middleware(GZipMiddleware, minimum_size=1024, compresslevel=5)
    app.add_middleware(FairQueue, is_authenticated=access.is_authenticated)
    app.add_middleware(SecurityHeaders, embedding_sites=settings.embedding_origins)
    app.add_middleware(CollapseLeadingSlashes)
    app.add_middleware(DetectorNameContext, camera=camera)
    if other_camera_apps:
        app.add_middleware(CameraRouter, first_camera=settings.camera, other_camera_apps=other_camera_apps)
    if settings.base_path:
        app.add_middleware(PathPrefix, prefix=settings.base_path)
    # Routes are tried in order, and most requests of a page are for its scripts.
    app.mount("/static", SmallFiles(directory=STATIC_FOLDER), name="static")
    control_store = AsyncControlStore(job_queue.connection, camera, default_pipeline_registry())
    known_exposures = ExposureLookup(camera, results, lambda: raw_listing)
    app.include_router(api_routes(archive))
    app.include_router(plot_routes(archive))
    app.include_router(exposure_name_routes(reader))
    app.include_router(processing_routes(archive))
    app.include_router(image_routes(image_service))
    app.include_router(viewer_routes(image_service, prefetcher))
    app.include_router(detector_routes(image_service))
    app.include_router(evidence_routes(image_service))
    app.include_router(position_routes(image_service))
    app.include_router(products_routes(products))
    app.include_router(camera_routes(readers))
    app.include_router(page_routes(archive))
    app.include_router(metrics_routes(reader))
    app.include_router(access.routes())
    app.include_router(control_routes(control_store))
    app.include_router(request_routes(request_queue, control_store, waiters, results))
    app.include_router(campaign_routes(CampaignService(reader, request_queue, control_store, raw_listing)))
    app.include_router(detector_selection_routes(camera))
    app.include_router(focus_routes(reader))
    app.include_router(alert_routes(archive))
    app.include_router(log_routes(archive, known_exposures))
    app.include_router(review_routes(archive))
    app.include_router(change_routes(reader, control_store))
    app.include_router(calibration_routes(archive))
    app.include_router(report_routes(reader), dependencies=[Depends(make_url_validator(archive))])
    app.include_router(target_routes(reader))
    app.include_router(handover_routes(archive, control_store))
    app.include_router(baseline_routes(reader))
    app.include_router(cluster_routes(reader))
    app.include_router(monitoring_page_routes(archive))
    app.include_router(exclusion_routes(reader))
    app.include_router(calib_routes(reader))
    app.include_router(calib_build_exclusion_routes(reader, known_exposures))
    app.include_router(trend_routes(reader))
    for router in make_plugin_routes(RouteContext(camera, results, access, request_queue, waiters)):
        app.include_router(router)
    add_error_handlers(app, settings)
    document_errors(app)
    return app


def _open_raw_listing(settings: DisplaySettings, camera: Camera, results: ResultsStore) -> Listing | None:
    """Open the listing of raw files. If that fails, return None: only reports on unprocessed raws need it."""
    try:
        return open_listing(settings.raws_url, camera, adapter_settings=settings.adapter_settings, results=results)
    except ConfigurationError as error:
        log.warning("cannot list the raws from this host", error=error.message)
        return None


def _log_task_failure(task: asyncio.Task[None]) -> None:
    if not task.cancelled() and (error := task.exception()) is not None:
        log.error("a background task of the display failed", error=str(error))


async def serve(settings: DisplaySettings, *, host: str, port: int, ready: Callable[[str], None]) -> None:
    """Serve the display until the task is cancelled. The event streams are closed first.

    Parameters
    ----------
    host, port
        Address to listen on; port 0 for a free one.
    ready
        Called with the URL once it listens.

    Raises
    ------
    ConfigurationError
        Raised if the address cannot be used, and for the same reasons as in `create_app`.
    """
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(N_THREADS))
    app = await asyncio.to_thread(create_app, settings)
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    with socket.socket(family, socket.SOCK_STREAM) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            listener.bind((host, port))
        except OSError as error:
            raise ConfigurationError("port", f"cannot listen on {host}:{port}: {error.strerror}") from error
        bound_port = listener.getsockname()[1]

        def close_streams() -> None:
            for reader in app.state.readers:
                reader.broadcaster.close()

        server = HttpServer(
            app,
            ready=lambda: ready(f"http://{_format_host(host)}:{bound_port}/"),
            close=close_streams,
            log_config=None,
            timeout_graceful_shutdown=5,
            lifespan="on",
        )
        server_task = asyncio.create_task(server.serve(sockets=[listener]))
        try:
            await asyncio.shield(server_task)
        except asyncio.CancelledError:
            close_streams()  # open streams would delay the server's end until its timeout
            server.should_exit = True
            await server_task
            raise


def _format_host(host: str) -> str:
    if host in {"0.0.0.0", "::"}:
        return socket.gethostname()
    return f"[{host}]" if ":" in host else host
