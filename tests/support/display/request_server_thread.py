"""Run the head's request server beside a `Stage`, which simulates the workers and the gather."""

import asyncio
import threading

from rapid.base.runtime.tasks import run_until_first_ends
from rapid.coordination.campaign.plan import Listing
from rapid.head.alerts.settings import AlertSettings
from rapid.head.alerts.watch import AlertService
from rapid.head.requests.request_server import RequestServer
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.job_queue.client import AsyncJobQueue
from tests.support.display.stage import HEAD, Stage
from tests.support.waiting import TIMEOUT_S


class RequestServerThread:
    """A context manager that runs the head's request server in its own thread."""

    def __init__(self, stage: Stage, *, listing: Listing | None = None, with_alerts: bool = False) -> None:
        self._stage = stage
        self._listing, self._with_alerts = listing, with_alerts
        self._ready = threading.Event()
        self._error: BaseException | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._task: asyncio.Task | None = None
        self._thread = threading.Thread(target=self._run, name="request-server", daemon=True)

    def _run(self) -> None:
        async def main() -> None:
            self._loop, self._task = asyncio.get_running_loop(), asyncio.current_task()
            job_queue = AsyncJobQueue(self._stage.settings.redis_url, self._stage.camera.name)
            try:
                await job_queue.load_lua_functions()
                token, _ = await job_queue.acquire_leadership(HEAD, ttl_ms=600_000)
                settings = ServiceSettings(listing=self._listing, alerts=AlertSettings(max_exposure_age_s=None))
                context = LeaderContext(
                    self._stage.camera, job_queue, self._stage.results, fencing_token=token, settings=settings
                )
                server = RequestServer(context)
                await server.prepare()
                self._ready.set()
                await run_until_first_ends(server.run(), *([AlertService(context).run()] if self._with_alerts else []))
            finally:
                await job_queue.close()

        try:
            asyncio.run(main())
        except asyncio.CancelledError:
            pass
        except BaseException as error:  # noqa: BLE001 - reported when the thread is joined
            self._error = error
        finally:
            self._ready.set()

    def __enter__(self) -> "RequestServerThread":
        self._thread.start()
        assert self._ready.wait(TIMEOUT_S)
        assert self._error is None, self._error
        self._stage.publish_situation(self._stage.camera)
        return self

    def __exit__(self, *_: object) -> None:
        if self._loop is not None and self._task is not None and self._thread.is_alive():
            self._loop.call_soon_threadsafe(self._task.cancel)
        self._thread.join(TIMEOUT_S)
        assert not self._thread.is_alive()
        assert self._error is None, self._error
