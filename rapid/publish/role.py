"""The publish role, which sends results to other systems.

One role is elected to publish. It wakes its destinations at each new result, and writes their status to Redis. It needs no
state, because each destination finds what it lacks in the results store.
"""

import asyncio
from collections.abc import Coroutine, Sequence
from typing import Any

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.tasks import background_tasks, cancel, run_unless_set, wait_for_first
from rapid.coordination.publishing.store import put_sent, put_status
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.leadership import Leadership
from rapid.job_queue.models import PROMPT, Event, EventKind
from rapid.publish.destinations import Mirror, RowSink
from rapid.publish.report import PublishReport

log = structlog.get_logger()

MIN_STATUS_INTERVAL_S, MAX_STATUS_INTERVAL_S = 1.0, 10.0

LEASE_S = 10.0
"""Duration of the leader's lease, after which a killed publisher is replaced [s]."""

_RESULT_CHANGE_EVENTS = frozenset({EventKind.SUMMARY_READY, EventKind.PRODUCTS_ADDED, EventKind.CALIB_CERTIFIED})


def _concerns_sinks(event: Event) -> bool:
    has_alert_changed = event.kind is EventKind.ALERT_CHANGED and event.data.get("status") != "update"
    return event.kind in _RESULT_CHANGE_EVENTS or has_alert_changed


class Publisher:
    """The main loop of the publish role.

    Parameters
    ----------
    sinks
        The destinations.
    drain_s
        Time for which mirrors may still send after a stop [s].
    lead
        The leader election. Only the leader publishes, and the others stand by.
    """

    def __init__(
        self,
        name: str,
        job_queue: AsyncJobQueue,
        *,
        camera: str,
        sinks: Sequence[RowSink] = (),
        report: PublishReport | None = None,
        drain_s: float = 20.0,
        lead: Leadership | None = None,
    ) -> None:
        self._name = name
        self._job_queue = job_queue
        self._camera = camera
        self._sinks = sinks
        self._mirrors = [sink for sink in sinks if isinstance(sink, Mirror)]
        self._report = report or PublishReport()
        self._report.list_destinations = lambda: [sink.status for sink in sinks]
        self._drain_timeout_s = drain_s
        self._leadership = lead or Leadership(job_queue, name, role="publish", ttl_s=LEASE_S)
        self._leader_tasks: list[asyncio.Task[None]] = []
        self.ready = asyncio.Event()
        """Set once the mirrors have read their nights, or once the role stands by because another one publishes."""

    async def list_pending(self) -> list[str]:
        """Return what remains to be done for the mirrors. The other destinations have their ledgers."""
        if not self.ready.is_set():
            return ["has not read the stored nights"]
        return [text for mirror in self._mirrors for text in await mirror.list_pending()]

    async def run(self, stop: asyncio.Event) -> None:
        """Publish until ``stop`` is set, then send waiting messages for some more seconds."""
        structlog.contextvars.bind_contextvars(role="publish", name=self._name)
        stop_sending = asyncio.Event()
        senders = [asyncio.create_task(sink.run(stop_sending)) for sink in self._sinks]
        election_task = asyncio.create_task(self._run_election())
        log.info("publish is starting", n_sinks=len(self._sinks))
        try:
            await run_unless_set(stop, work=wait_for_first(election_task, *senders))  # they end only with an error
        finally:
            await cancel(*self._leader_tasks)
            # Remain the leader until the waiting messages are sent.
            if self._leadership.is_held():
                await asyncio.gather(*map(self._drain, self._mirrors))
            stop_sending.set()
            election_task.cancel()
            await asyncio.gather(election_task, *senders, return_exceptions=True)
            await self._leadership.resign()
        log.info("publish stopped")

    async def _drain(self, mirror: Mirror) -> None:
        if not await mirror.drain(self._drain_timeout_s):
            n_waiting = mirror.status.n_waiting
            log.warning("stopped before everything was sent; the next start sends the rest", n_waiting=n_waiting)

    # Leader election

    async def _run_election(self) -> None:
        """Alternate between publishing and standing by until cancelled. Raises the errors of the steps."""
        outage = Outage("leader election of the publishers failed")
        while True:
            is_leader = False
            async with outage:
                if not (is_leader := await self._leadership.take()):
                    log.info("another role publishes: standing by")
                    self.ready.set()
                    await self._leadership.wait_until_free()
            if is_leader:
                log.info("publishing")
                async with background_tasks(self._leadership.keep(), *self._make_leader_tasks()) as tasks:
                    lease_task, *self._leader_tasks = tasks
                    await wait_for_first(*tasks)
                    # At a stop the other tasks are cancelled first. Keep the lease until the waiting messages are sent.
                    await lease_task

    def _make_leader_tasks(self) -> list[Coroutine[Any, Any, None]]:
        return [
            self._become_ready(),
            self._write_status(),
            self._wake_sinks(),
            *(sink.catch_up() for sink in self._sinks),
        ]

    async def _become_ready(self) -> None:
        for mirror in self._mirrors:
            await mirror.ready.wait()
        self.ready.set()
        await asyncio.Event().wait()

    # Events and status

    async def _wake_sinks(self) -> None:
        """Wake the sinks at each new result or alert."""

        def wake() -> None:
            self._report.is_due.set()
            for sink in self._sinks:
                sink.search_now()

        outage = Outage("publish cannot follow the events for its destinations")
        while True:
            async with outage, self._job_queue.feed.follow(_concerns_sinks, on_gap=wake) as subscription:
                while True:
                    wake()
                    await subscription.read()

    async def _write_status(self) -> None:
        outage = Outage("the status of the publish role cannot be written to Redis")
        while True:
            try:
                await self._note_newest_night()
                status = self._report.make_status(self._name, self._camera, at_ms=await self._job_queue.now_ms())
                await self._job_queue.connection.run(put_status(self._job_queue.prefix, status))
                await self._store_sent_rows()
                outage.record_success()
            except StoreError as error:
                await outage.back_off(error)
            except Exception as error:
                log.exception("the status cannot be made", error=repr(error))
                self._report.record_problem(f"status: {type(error).__name__}: {error}")
                await asyncio.sleep(MAX_STATUS_INTERVAL_S)
            await asyncio.sleep(MIN_STATUS_INTERVAL_S)
            await wait_for_event(self._report.is_due, MAX_STATUS_INTERVAL_S)
            self._report.is_due.clear()

    async def _note_newest_night(self) -> None:
        """Take the night from the job queue, so that the status is also written while the results store is down."""
        for key in await self._job_queue.recent(1):
            if key.run == PROMPT:
                self._report.record_night(exposure_id_to_day_obs(key.exposure_id))

    async def _store_sent_rows(self) -> None:
        """Record in Redis when each exposure's table row reached each destination."""
        rows = self._report.take_sent_rows()
        for day_obs in {exposure_id_to_day_obs(row.exposure) for row in rows}:
            night_rows = [row for row in rows if exposure_id_to_day_obs(row.exposure) == day_obs]
            await self._job_queue.connection.run(put_sent(self._job_queue.prefix, day_obs, night_rows))
