"""The health endpoints of a role.

They are ``/healthz`` (it lives), ``/readyz`` (it has started, and its stores work) and ``/metrics``.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from fastapi import APIRouter, FastAPI, Response
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

from rapid.base.http.fair_queue import FairQueue
from rapid.base.http.http_server import HttpServer
from rapid.errors import RapidError

SCRAPE_TIMEOUT_S = 2.0
"""Maximum time that a Prometheus scrape waits for Redis [s]. After that, the previous values are returned."""


@dataclass
class HealthChecks:
    """Checks for the health endpoints of a role.

    Parameters
    ----------
    check
        Raises `RapidError` if the role cannot do its work.
    ready
        Event that is set once the role has started and can accept work.
    routers
        Further HTTP endpoints of the role, e.g. for bucket notifications.
    before_scrape
        Awaited before the metrics are returned, for example to read the job queue's status.
    """

    check: Callable[[], Awaitable[None]]
    ready: asyncio.Event
    routers: tuple[APIRouter, ...] = ()
    before_scrape: Callable[[], Awaitable[None]] | None = None


def make_health_app(health: HealthChecks) -> FastAPI:
    """Return the web application with the health endpoints and the role's additional routes."""
    app = FastAPI(title="rapid role", docs_url=None, redoc_url=None, openapi_url=None)
    app.add_middleware(FairQueue, n_slots=8)  # limits memory, because each request may have a body of megabytes

    @app.get("/healthz")
    async def alive() -> dict[str, str]:
        return {"status": "alive"}

    @app.get("/readyz")
    async def is_ready(response: Response, *, check_stores: bool = True) -> dict[str, str]:
        if not health.ready.is_set():
            response.status_code = 503
            return {"status": "starting"}
        if not check_stores:
            return {"status": "started"}

        try:
            async with asyncio.timeout(2.0):
                await health.check()
        except (RapidError, TimeoutError) as error:
            response.status_code = 503
            return {"status": "not ready", "reason": str(error) or "no answer in time"}
        return {"status": "ready"}

    @app.get("/metrics")
    async def metrics() -> Response:
        if health.before_scrape is not None:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(SCRAPE_TIMEOUT_S):
                    await health.before_scrape()
        return Response(generate_latest(), media_type=CONTENT_TYPE_LATEST)

    for router in health.routers:
        app.include_router(router)
    return app


async def serve_app(app: FastAPI, *, port: int, host: str) -> None:
    """Serve a small application until cancelled."""
    server = HttpServer(app, host=host, port=port, log_level="warning", lifespan="off")
    try:
        await server.serve()
    finally:
        # A cancelled server does not release its port. Open requests are not awaited, so that the role stops at once.
        for listener in server.servers if server.started else ():
            listener.close()
