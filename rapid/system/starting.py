"""What every role needs to run: its stop signal, its job queue, its stores and its health endpoints."""

import asyncio
import contextlib
import os
import signal
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import TYPE_CHECKING, TypeVar

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.stack_dumps import dump_stacks_on_signal
from rapid.base.runtime.store_probe import StoreProbe, exit_if_store_is_unresponsive
from rapid.base.runtime.tasks import background_tasks
from rapid.board.dispatch.address_watch import watch_address
from rapid.board.dispatch.board import AsyncJobQueue
from rapid.errors import StoreError
from rapid.system.camera import load_and_register_camera
from rapid.system.settings import RoleSettings
from rapid.system.store_watch import StoreMonitor
from rapid.system.supervisor_pipe import stop_with_supervisor

if TYPE_CHECKING:
    from fastapi import APIRouter


T = TypeVar("T")


async def open_with_retries(open_store: Callable[[], Awaitable[T]], stop: asyncio.Event) -> T:
    """Call ``open_store`` with retries until it succeeds, and return its result.

    If the role exited instead, it would be restarted with backoff (up to five minutes in Kubernetes), and so would return
    long after a short outage.

    Raises
    ------
    StoreError
        Raised if ``stop`` is set before that.
    """
    outage = Outage("the role cannot start without its store", stop=stop)
    while True:
        try:
            opened = await open_store()
        except StoreError as error:
            await outage.back_off(error)
            if stop.is_set():
                raise
        else:
            outage.record_success()
            return opened


def stop_on_signals(*, timeout_s: float | None = None) -> asyncio.Event:
    """Return an event that is set by SIGTERM, by SIGINT, and by the end of the supervisor.

    With ``timeout_s``, the process exits that long after a signal, even if a thread is still waiting for a lock.
    """
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()

    def on_signal() -> None:
        stop.set()
        exit_if_store_is_unresponsive()
        if timeout_s is not None:
            deadline = threading.Timer(timeout_s, os._exit, (1,))
            deadline.daemon = True
            deadline.start()

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, on_signal)
    stop_with_supervisor(stop)
    dump_stacks_on_signal()
    return stop


@contextlib.asynccontextmanager
async def open_async_job_queue(
    settings: RoleSettings, stop: asyncio.Event | None = None, *, is_head: bool = False
) -> AsyncIterator[AsyncJobQueue]:
    """Open the job queue of the camera in the settings, and close it at the end of the ``with`` block."""
    camera = load_and_register_camera(settings.camera)
    job_queue = AsyncJobQueue(
        settings.redis_url,
        camera.name,
        lease_ms=settings.lease_ms,
        grace_ms=settings.grace_ms,  # how long a job is reserved for the worker that has its calibs loaded
        backlog_age_ms=round(settings.backlog_age_s * 1000),
        batch_ttl_ms=round(settings.queue_retention_s * 1000),
        outage_s=settings.outage_s,  # how long calls are retried while Redis is unavailable
    )
    job_queue.connection.closing = stop or asyncio.Event()  # a stopping role does not wait for Redis
    try:
        with watch_address(settings.redis_url, is_head=is_head):
            yield job_queue
    finally:
        await job_queue.close()


async def run_with_health(
    settings: RoleSettings,
    job_queue: AsyncJobQueue,
    ready: asyncio.Event,
    run: Callable[[], Awaitable[None]],
    *,
    role: str,
    probes: Iterable[StoreProbe],
    routers: "tuple[APIRouter, ...]" = (),
    exports_queue_metrics: bool = False,
) -> None:
    """Run a role and monitor its stores. Serve its health endpoints if a port is set."""
    store_monitor = StoreMonitor(job_queue, settings.process_name(role), probes)
    tasks = [store_monitor.run()]
    with contextlib.ExitStack() as collectors:
        if settings.metrics_port:
            from rapid.base.http.health import HealthChecks, serve_health
            from rapid.system.queue_metrics import QueueMetrics

            before_scrape = collectors.enter_context(QueueMetrics(job_queue)).refresh if exports_queue_metrics else None
            health = HealthChecks(store_monitor.check, ready, routers=routers, before_scrape=before_scrape)
            tasks.append(serve_health(health, port=settings.metrics_port, host=settings.metrics_address))
        async with background_tasks(*tasks):
            await run()
