"""What every role needs to run: its stop signal, its job queue, its stores and its health endpoints."""

import asyncio
import contextlib
import os
import signal
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeVar

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.progress import Stage
from rapid.base.runtime.stack_dumps import dump_stacks_on_signal
from rapid.base.runtime.store_probe import StoreProbe, exit_if_store_is_unresponsive
from rapid.base.runtime.tasks import background_tasks
from rapid.errors import Store, StoreError
from rapid.job_queue.address_watch import watch_address
from rapid.job_queue.client import AsyncJobQueue
from rapid.system.camera import load_and_register_camera
from rapid.system.private_data import create_data_folder
from rapid.system.role_monitor import RoleMonitor
from rapid.system.settings import RoleSettings
from rapid.system.supervisor_pipe import stop_with_supervisor

if TYPE_CHECKING:
    from fastapi import APIRouter, FastAPI

    from rapid.base.http.health import HealthChecks
    from rapid.stores.results.store import ResultsStore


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
    outage = Outage("the role cannot start without its store", stop=stop, stage=Stage.START)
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


@dataclass
class StartingRole:
    """What `open_role` provides. The role's health is reported from the start, also while it waits for a store."""

    job_queue: AsyncJobQueue
    monitor: RoleMonitor
    endpoints: "tuple[HealthChecks, FastAPI] | None" = None

    def attach(
        self,
        ready: asyncio.Event,
        *,
        probes: Sequence[StoreProbe],
        routers: "Iterable[APIRouter]" = (),
        describe: Callable[[], Mapping[str, str]] | None = None,
    ) -> None:
        """Add what an assembled role has: the event that it sets once it has started, its stores, routes and definitions."""
        self.monitor.attach(probes, describe)
        if self.endpoints is not None:
            health, app = self.endpoints
            health.ready = ready
            for router in routers:
                app.include_router(router)


@contextlib.asynccontextmanager
async def open_role(settings: RoleSettings, stop: asyncio.Event, name: str) -> AsyncIterator[StartingRole]:
    """Open a role's job queue, and report its health during a ``with`` block. Serve its endpoints if a port is set."""
    if not (settings.results_url and settings.products_url):
        await asyncio.to_thread(create_data_folder, settings.data)
    async with contextlib.AsyncExitStack() as stack:
        job_queue = await stack.enter_async_context(open_async_job_queue(settings, stop, is_head=name == "head"))
        role = StartingRole(
            job_queue, RoleMonitor(job_queue, role=name, process=settings.process_name(name), host=settings.node)
        )
        tasks = [role.monitor.run()]

        if settings.metrics_port:
            from rapid.base.http.health import HealthChecks, make_health_app, serve_app
            from rapid.system.queue_metrics import QueueMetrics

            health = HealthChecks(role.monitor.check, asyncio.Event())
            if name == "head":
                health.before_scrape = (await stack.enter_async_context(QueueMetrics(job_queue))).refresh
            app = make_health_app(health)
            role.endpoints = health, app
            tasks.append(serve_app(app, port=settings.metrics_port, host=settings.metrics_address))
        await stack.enter_async_context(background_tasks(*tasks))
        yield role


def open_results_as_role(settings: RoleSettings) -> "ResultsStore":
    """Return the results store, migrated; raises `StoreError` while it is unavailable or waits for ``rapid migrate``."""
    from rapid.stores.results.engine import migrate_store, needs_migration
    from rapid.stores.results.store import open_results

    if settings.migrate_at_start:
        migrate_store(settings.results)
    elif needs_migration(settings.results):
        raise StoreError("the results store has an older schema: waiting for `rapid migrate`", store=Store.RESULTS)
    return open_results(settings.results)


async def open_results_with_retries(settings: RoleSettings, stop: asyncio.Event) -> "ResultsStore":
    """Return the results store, as soon as it is available, and migrated if that is left to another process."""
    return await open_with_retries(lambda: asyncio.to_thread(open_results_as_role, settings), stop)
