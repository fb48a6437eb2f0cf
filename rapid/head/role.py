"""The head role: take part in the leader election and, as the leader, enqueue arriving exposures and run the services.

The head never polls. It keeps no essential state in memory: each new leader compares all raws with the results store,
and enqueueing is idempotent. Besides the fan-out, which turns arriving raws into jobs, the leader runs the services that
are listed in `rapid.head.services.registry`.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime
from typing import Any

import structlog

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.progress import Stage, StageProgress
from rapid.base.runtime.served_metrics import get_served_metrics
from rapid.base.runtime.tasks import cancel, run_unless_set
from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.health.self_check import SelfCheck
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.errors import RefusedError, StoreError
from rapid.head.arrival_queue import ArrivalQueue, HeadSource
from rapid.head.camera_clock import CameraClock
from rapid.head.chooser import ControlSource, ProcessingChooser
from rapid.head.decide import GatherTimeouts
from rapid.head.fan_out import MAX_BACKOFF_S, FanOut
from rapid.head.metrics import HeadMetrics
from rapid.head.raw_index import RawIndex
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.head.services.registry import SERVICES
from rapid.job_queue.address_watch import count_moves
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.data_loss import is_unused, read_data_id, record_data_loss
from rapid.job_queue.leadership import Leadership
from rapid.job_queue.rebuild import rebuild_if_outdated
from rapid.stores.results.newest import read_latest_summaries
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

STABLE_LEADERSHIP_S = 5.0
"""Time as the leader after which an earlier outage counts as over [s]."""


class Head:
    """One head process. If there are several, they elect one leader and the others stand by.

    Parameters
    ----------
    head_id
        The name under which the head appears in the job queue's status.
    camera
        The camera whose raws it watches.
    leader_ttl_s
        Time after which a standby takes over from a dead leader [s].
    batch_wait_s
        Time to wait for further raws after one has arrived [s], so that they are enqueued together.
    control
        Provides the operator's control settings (the control state); by default they are read from Redis.
    timeouts
        The timeouts for summarising an exposure, unless the control state overrides them.
    enqueued_raws
        The record of enqueued raws. Pass it if ``source``, which reports the arriving raws, shares it.
    services
        The configuration of the leader services.
    self_check
        Says when a standby can do the work that this head cannot. It then resigns, and does not take the lead.
    """

    def __init__(
        self,
        head_id: str,
        camera: Camera,
        job_queue: AsyncJobQueue,
        results: ResultsStore,
        source: HeadSource,
        registry: PipelineRegistry,
        *,
        leader_ttl_s: float = 3.0,
        batch_wait_s: float = 0.02,
        control: ControlSource | None = None,
        timeouts: GatherTimeouts | None = None,
        enqueued_raws: RawIndex | None = None,
        metrics: HeadMetrics | None = None,
        services: ServiceSettings | None = None,
        self_check: SelfCheck | None = None,
    ) -> None:
        self._id = head_id
        self._leadership = Leadership(job_queue, head_id, role="head", ttl_s=leader_ttl_s)
        self._camera = camera
        self._job_queue = job_queue
        self._results = results
        self._raw_source = source
        self._registry = registry
        self._batch_wait_s = batch_wait_s
        self._control_source = control or AsyncControlStore(job_queue.connection, camera, registry)
        self._timeouts = timeouts or GatherTimeouts()
        self._enqueued_raws = enqueued_raws or RawIndex(camera, results)
        self._metrics = metrics or get_served_metrics(HeadMetrics)
        self._settings = services or ServiceSettings()
        self._self_check = self_check or SelfCheck()
        self._progress = StageProgress(Stage.LEADING)
        self._known_data: tuple[bytes, int] | None = None
        self.ready = asyncio.Event()

    async def run(self, stop: asyncio.Event) -> None:
        """Act as the leader or stand by, until ``stop`` is set."""
        structlog.contextvars.bind_contextvars(role="head", head_id=self._id)
        stopped = asyncio.create_task(stop.wait())
        outage = Outage("the head cannot lead", stop=stop, longest_s=MAX_BACKOFF_S, stage=Stage.LEADING)
        try:
            while not stop.is_set():
                async with outage:
                    if not self.ready.is_set():
                        await self._job_queue.load_lua_functions()
                        self.ready.set()
                    await self._job_queue.execute(rebuild_if_outdated)
                    await self._notice_data_loss()
                    if self._self_check.fault:
                        await run_unless_set(stop, work=self._self_check.wait_until_sound())
                        continue
                    if not await self._leadership.take():
                        await run_unless_set(stop, work=self._leadership.wait_until_free())
                        continue
                    try:
                        await self._run_as_leader(self._leadership.token, stopped, outage)
                    finally:
                        await self._leadership.resign()
        finally:
            stopped.cancel()
            log.info("head stopped")

    async def _notice_data_loss(self) -> None:
        """Record a loss if Redis was emptied or replaced since the last election. Either ends the leader's term."""
        if await self._job_queue.execute(is_unused) and await asyncio.to_thread(self._enqueued_raws.has_raws):
            await self._job_queue.execute(record_data_loss)  # The head that enqueued them may have ended too.
        data = await self._job_queue.execute(read_data_id), count_moves(self._job_queue.connection.url)
        if self._known_data not in {None, data}:
            await self._job_queue.execute(record_data_loss)
        self._known_data = data

    async def _run_as_leader(self, fencing_token: int, stopped: asyncio.Task[bool], outage: Outage) -> None:
        """Run the leader's tasks until one of them ends, the leadership is lost, or the head is stopped.

        Raises
        ------
        StoreError
            Raised if a store is unavailable or a task has failed. The caller then starts again after a backoff.
        """
        log.info("head leads", token=fencing_token)
        # Renew the leader lease from the start, because the preparation is slow if the night has many raws.
        tasks: dict[str, asyncio.Task[Any]] = {
            "leader lease": asyncio.create_task(self._renew_lease(fencing_token, outage))
        }
        # Start searching for raws at once, because listing them takes as long as the rest of the preparation.
        arrivals = ArrivalQueue(self._raw_source)
        try:
            self._progress.begin()
            preparation = tasks["preparation"] = asyncio.create_task(self._start_tasks(fencing_token, arrivals))
            await asyncio.wait({*tasks.values(), stopped}, return_when=asyncio.FIRST_COMPLETED)
            self._progress.succeed()
            if preparation.done():
                tasks |= tasks.pop("preparation").result()
            await asyncio.wait({*tasks.values(), stopped}, return_when=asyncio.FIRST_COMPLETED)
            errors = {name: task.exception() for name, task in tasks.items() if task.done() and not task.cancelled()}
            for name, error in errors.items():
                if error is not None:
                    # An unavailable store and a lost election are expected, and need no traceback.
                    exc_info = None if isinstance(error, StoreError | RefusedError) else error
                    log.error("part of the head ended", part=name, error=str(error), exc_info=exc_info)
            for name, error in errors.items():
                if isinstance(error, StoreError):
                    raise error
                if error is not None:
                    raise StoreError(f"the head's task '{name}' ended with {type(error).__name__}: {error}")
        except RefusedError as error:  # the leadership was lost during the preparation
            raise StoreError(error.message) from error
        finally:
            await cancel(*tasks.values())
            await arrivals.close()

    async def _start_tasks(self, fencing_token: int, arrivals: ArrivalQueue) -> dict[str, asyncio.Task[None]]:
        """Prepare the services, then start them and the fan-out. Return the tasks by name."""
        started_at = datetime.now(UTC)
        context = LeaderContext(
            self._camera, self._job_queue, self._results, self._registry, fencing_token, self._settings
        )
        services = [service(context) for service in SERVICES if service.is_enabled(self._settings)]
        for service in services:
            await service.prepare()
        chooser = ProcessingChooser(self._camera, self._job_queue, self._registry, self._control_source, self._timeouts)
        await chooser.resume()
        camera_clock = CameraClock(
            self._camera,
            started_at=started_at,
            max_age_s=self._settings.alerts.max_exposure_age_s if self._settings.alerts else None,
            history=await asyncio.to_thread(read_latest_summaries, self._results, self._camera.name),
        )
        fan_out = FanOut(
            context.batches,
            self._raw_source,
            self._registry,
            exposures=context.exposures,
            chooser=chooser,
            camera_clock=camera_clock,
            requests=context.open_requests,
            enqueued_raws=self._enqueued_raws,
            batch_wait_s=self._batch_wait_s,
            metrics=self._metrics,
        )
        tasks = {"arrivals": asyncio.create_task(fan_out.run(arrivals))}
        for service in services:
            work = _restart_after_outages(service.name, service.run) if service.restarts_after_outage else service.run()
            tasks[service.name] = asyncio.create_task(work)
        return tasks

    async def _renew_lease(self, fencing_token: int, outage: Outage) -> None:
        """Keep renewing the leader lease. Return when it is lost or given up, or when Redis may have lost jobs.

        ``outage`` is marked as over once the lease has been held for `STABLE_LEADERSHIP_S`.
        """
        server_id = await self._job_queue.server_id()
        leader_since_s = time.monotonic()

        async def may_continue() -> bool:
            if self._self_check.fault:
                log.warning("head resigns, because a standby can work", reason=self._self_check.fault)
                return False
            if await self._job_queue.server_id() != server_id:
                # Redis syncs its append-only file once a second, so a power cut can lose jobs that it has acknowledged.
                # Enqueueing them again is safe.
                log.warning("Redis was restarted: comparing all raws again", token=fencing_token)
                return False
            if time.monotonic() - leader_since_s > STABLE_LEADERSHIP_S:
                outage.record_success()
            return True

        await self._leadership.keep(may_continue)


async def _restart_after_outages(name: str, run: Callable[[], Awaitable[None]]) -> None:
    """Run a task of the leader, and restart it after each outage of a store instead of ending the leadership."""
    outage = Outage(f"task '{name}' is paused: a store is unavailable")
    while True:
        async with outage:
            await run()
            return
