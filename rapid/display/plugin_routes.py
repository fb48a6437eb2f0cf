"""HTTP routes that packages add to the display.

A package registers a function in the entry-point group ``rapid.routes``. It gets a `RouteContext`, and returns a
`fastapi.APIRouter`. Its routes come after the display's own, so it cannot replace any of these.
"""

from dataclasses import dataclass

from fastapi import APIRouter

from rapid.base.http.access import Access
from rapid.base.runtime.plugins import ROUTES, load_usable_entries, report_unusable
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.camera.models import Camera
from rapid.display.api.waiters import WaitingClients
from rapid.stores.results.store import ResultsStore

__all__ = ["RouteContext"]


@dataclass(frozen=True)
class RouteContext:
    """What the routes of one camera can use.

    Attributes
    ----------
    access
        A route that changes something must depend on ``access.may_change``.
    requests, waiters
        The queue of requests, and the clients that wait for an answer.
    """

    camera: Camera
    results: ResultsStore
    access: Access
    requests: AsyncRequestQueue
    waiters: WaitingClients


def make_plugin_routes(context: RouteContext) -> list[APIRouter]:
    """Return the routes of all packages. Those that cannot be made are among the findings."""
    routers = []
    for name, make_routes in load_usable_entries(ROUTES).items():
        try:
            router = APIRouter()
            router.include_router(make_routes(context))
            routers.append(router)
        except Exception as error:  # noqa: BLE001 - the display works without them
            report_unusable(ROUTES, name, f"{type(error).__name__}: {error}")
    return routers
