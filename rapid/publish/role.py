"""The publish role, which keeps RubinTV's tables of recent nights and sends results to other systems.

It follows the event stream in Redis and reads everything else from the results store, so it needs no state. At its start,
after a lost connection and after a flush of Redis, it reads the last nights from the results store, compares them with
the bucket, and sends the differences. Pictures that were uploaded long before the last upload are not compared.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable, Coroutine, Mapping, Sequence
from datetime import datetime
from itertools import islice
from typing import Any

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.tasks import background_tasks, cancel, run_unless_set, wait_for_first
from rapid.base.runtime.threads import in_thread
from rapid.coordination.control.rubintv_owner import find_owner
from rapid.coordination.publishing.status import DestinationStatus, PublishStatus, SentRow
from rapid.coordination.publishing.store import put_sent, put_status
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.errors import RapidError, StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.leadership import Leadership
from rapid.job_queue.models import PROMPT, BatchKey, BatchState, Event, EventKind
from rapid.job_queue.redis_errors import is_not_permitted
from rapid.publish.destinations import RowSink
from rapid.publish.metrics import PublishMetrics
from rapid.publish.outbox import Outbox
from rapid.publish.rubintv.bucket import find_settled_uploads
from rapid.publish.rubintv.cluster_status import ClusterSnapshot, decide_streams, put_streams
from rapid.publish.rubintv.decide import make_queued_exposure
from rapid.publish.rubintv.publisher import RubinTVPublisher
from rapid.redaction import hide_known_secrets
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import PAGE_SIZE, iter_summaries
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

EVENT_READ_TIMEOUT_S = 10.0
"""Timeout of a blocking read of events [s]. The status is written at least this often."""

DEFAULT_STATUS_INTERVAL_S = 1.0

LEASE_S = 10.0
"""Duration of the leader's lease, after which a killed publisher is replaced [s]."""

BUCKET_RECHECK_DELAY_S = 240.0
"""Maximum time for which an upload by the previous leader may still be in progress [s]: three attempts of about a minute."""

N_RECENT_BATCHES = 64
"""Number of batches read from the job queue at the start, which is more than are ever in progress."""

N_CLUSTER_BATCHES = 4
"""Number of batches read for the cluster status."""

MAX_PROBLEMS = 20

_SUMMARY_CHANGE_EVENTS = frozenset({EventKind.SUMMARY_READY, EventKind.PRODUCTS_ADDED})
_RESULT_CHANGE_EVENTS = _SUMMARY_CHANGE_EVENTS | {EventKind.CALIB_CERTIFIED}


def _concerns_sinks(event: Event) -> bool:
    has_alert_changed = event.kind is EventKind.ALERT_CHANGED and event.data.get("status") != "update"
    return event.kind in _RESULT_CHANGE_EVENTS or has_alert_changed


class Publisher:
    """The main loop of the publish role.

    Parameters
    ----------
    rubintv, outbox
        The builder of the messages for RubinTV's S3 bucket, and their outbox; None if there is no such bucket.
    sinks
        The other destinations, which find their undelivered results themselves.
    n_nights
        Number of nights read at the start, newest first.
    report_s
        Minimum time between two versions of a night's report [s].
    cluster_s
        Minimum time between two cluster status documents [s], or None to write none.
    lead
        The leader election. Only the leader publishes, and the others stand by.
    settle_s
        Time after the election at which the bucket is compared once more [s].
    """

    def __init__(
        self,
        name: str,
        job_queue: AsyncJobQueue,
        results: ResultsStore,
        *,
        camera: str,
        rubintv: RubinTVPublisher | None,
        outbox: Outbox | None,
        sinks: Sequence[RowSink] = (),
        n_nights: int = 2,
        report_s: float = 120.0,
        cluster_s: float | None = 1.0,
        drain_s: float = 20.0,
        lead: Leadership | None = None,
        settle_s: float = BUCKET_RECHECK_DELAY_S,
        metrics: PublishMetrics | None = None,
        today: Callable[[], int] | None = None,
    ) -> None:
        self._name = name
        self._job_queue = job_queue
        self._results = results
        self._camera = camera
        self._rubintv = rubintv
        self._outbox = outbox
        self._sinks = sinks
        self._n_nights = n_nights
        self._report_interval_s = report_s
        self._cluster_status_interval_s = cluster_s
        self._drain_timeout_s = drain_s
        self._leadership = lead or Leadership(job_queue, name, role="publish", ttl_s=LEASE_S)
        self._bucket_recheck_delay_s = settle_s
        self._sent_rows: list[SentRow] = []
        self._metrics = metrics or PublishMetrics()
        self._today = today or (lambda: load_camera(camera).day_obs_at(utc_now()))
        self._last_event_id = "0-0"
        self._handled_event_id = ""
        self._is_making_reports = False
        self._problems: deque[str] = deque(maxlen=MAX_PROBLEMS)
        self._newest_day_obs: int | None = None
        self._changed_nights: set[int] = set()
        self._status_update_due = asyncio.Event()
        self._report_due = asyncio.Event()
        self._publish_latency_s: float | None = None
        self._leader_tasks: list[asyncio.Task[None]] = []
        self.ready = asyncio.Event()
        """Set once the nights are read, or once the role stands by because another one publishes."""

    def record_published(self, seconds: float) -> None:
        """Record the time from a summary to its row in the bucket."""
        self._publish_latency_s = round(seconds, 3)
        self._metrics.behind.observe(seconds)

    def record_row(self, row: SentRow) -> None:
        """Record that a row was sent."""
        self._sent_rows.append(row)
        self._status_update_due.set()

    async def list_pending(self) -> list[str]:
        """Return what remains to be done for RubinTV's bucket. The sinks find their own work."""
        if await self._job_queue.last_event_id() not in {self._handled_event_id, "0-0"} or not self.ready.is_set():
            return ["has not handled the newest event"]
        if self._changed_nights or self._is_making_reports:
            return ["has not made the night's report"]
        if self._outbox is not None and self._outbox.status.n_waiting:
            return [f"has {self._outbox.status.n_waiting} messages waiting for RubinTV"]
        return []

    async def run(self, stop: asyncio.Event) -> None:
        """Publish until ``stop`` is set, then send waiting messages for some more seconds."""
        structlog.contextvars.bind_contextvars(role="publish", name=self._name)
        stop_sending = asyncio.Event()
        senders = [asyncio.create_task(sink.run(stop_sending)) for sink in self._sinks]
        if self._outbox is not None:
            senders.append(asyncio.create_task(self._outbox.run(stop_sending)))
        election_task = asyncio.create_task(self._run_election())
        log.info("publish is starting", n_sinks=len(self._sinks))
        try:
            await run_unless_set(stop, work=wait_for_first(election_task, *senders))  # they end only with an error
        finally:
            await cancel(*self._leader_tasks)
            # Remain the leader until the waiting messages are sent.
            if (
                self._outbox is not None
                and self._leadership.is_held()
                and not await self._outbox.drain(self._drain_timeout_s)
            ):
                log.warning(
                    "stopped before everything was sent; the next start sends the rest",
                    n_waiting=self._outbox.status.n_waiting,
                )
            stop_sending.set()
            election_task.cancel()
            await asyncio.gather(election_task, *senders, return_exceptions=True)
            await self._leadership.resign()
        log.info("publish stopped")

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
        if self._outbox is not None:
            self._outbox.wake()
        leader_tasks = [self._follow_events(), self._make_reports(), self._write_status(), self._recheck_bucket()]
        return [*leader_tasks, self._wake_sinks()] + [sink.catch_up() for sink in self._sinks]

    async def _recheck_bucket(self) -> None:
        """Compare with the bucket a second time, in case a late upload by the previous leader overwrote one of ours."""
        await asyncio.sleep(self._bucket_recheck_delay_s)
        try:
            await self._read_nights()
        except StoreError as error:
            self._report_problem(f"the bucket was not compared again: {error.message}")
        await asyncio.Event().wait()

    # Events

    async def _wake_sinks(self) -> None:
        """Wake the sinks at each new result or alert. `_follow_events` cannot, because it may wait for RubinTV's bucket."""

        def wake() -> None:
            for sink in self._sinks:
                sink.search_now()

        outage = Outage("publish cannot follow the events for its destinations")
        while True:
            async with outage, self._job_queue.feed.follow(_concerns_sinks, on_gap=wake) as subscription:
                while True:
                    wake()
                    await subscription.read()

    async def _follow_events(self) -> None:
        outage = Outage("publish cannot read Redis or the results store")
        while True:
            try:
                await self._rebuild()
                self.ready.set()
                while True:
                    self._handled_event_id = self._last_event_id
                    events = await self._job_queue.events(self._last_event_id, timeout_s=EVENT_READ_TIMEOUT_S)
                    outage.record_success()
                    if events:
                        await self._handle_events(events)
                    if self._outbox is not None and self._outbox.is_incomplete and self._outbox.status.n_waiting == 0:
                        self._outbox.is_incomplete = False
                        await self._read_nights()
            except StoreError as error:
                self._report_problem(f"cannot read Redis or the results store: {error.message}")
                await outage.back_off(error)
            except Exception as error:
                log.exception("publish cannot read the events", error=repr(error))
                self._report_problem(f"{type(error).__name__}: {error}")
                await outage.back_off(StoreError(repr(error)))

    async def _rebuild(self) -> None:
        # Note the last event id before reading the stores, so that no event is missed. Handling one twice is harmless.
        last_event_id = await self._job_queue.last_event_id()
        await self._read_nights()
        for key in reversed(await self._job_queue.recent(N_RECENT_BATCHES)):
            await self._publish_queued(key)
        self._last_event_id = last_event_id
        self._status_update_due.set()

    async def _read_nights(self) -> None:
        """Read the newest nights from the results store, and queue the objects that RubinTV's bucket lacks."""
        nights = await asyncio.to_thread(self._results.nights, self._camera)
        for day_obs, _ in nights[: self._n_nights]:
            await self.read_night(day_obs)

    async def read_night(self, day_obs: int) -> int:
        """Queue everything of a night, and return the number of its summaries.

        Raises
        ------
        StoreError
            Raised if the results store is unavailable.
        """
        uploads = None
        if self._rubintv is not None:
            try:
                objects = await in_thread(self._rubintv.list_objects, day_obs)
                self._rubintv.set_known_objects(objects)
                uploads = find_settled_uploads(objects)
            except RapidError as error:
                # Without the checksums, all objects are uploaded again. That is harmless, because keys and contents are the same.
                self._report_problem(f"the bucket cannot be listed: {error.message}")
        summaries, n_summaries = iter_summaries(self._results, self._camera, day_obs=day_obs), 0
        while page := await asyncio.to_thread(list, islice(summaries, PAGE_SIZE)):
            for summary in page:
                self._publish(summary, uploads)
            n_summaries += len(page)
        log.info("night read", day_obs=day_obs, n_summaries=n_summaries)
        return n_summaries

    async def _handle_events(self, events: Sequence[Event]) -> None:
        changes: dict[BatchKey, str] = {}
        for event in events:
            self._last_event_id = event.event_id
            if event.batch_id is None:
                if event.kind is EventKind.PRODUCTS_ADDED:  # products of a whole night: its movie
                    self._mark_night_changed(event.data.get("day_obs"))
                continue
            try:
                key = BatchKey.parse(event.batch_id)
            except ValueError:
                self._report_problem(f"event {event.event_id} names no batch: {event.batch_id[:80]}")
                continue
            if key.run != PROMPT:
                continue
            if event.kind in _SUMMARY_CHANGE_EVENTS:
                changes[key] = "summary"
            elif event.kind is EventKind.EXPOSURE_POSTED:
                changes.setdefault(key, "queued")
        self._status_update_due.set()
        for key, kind in changes.items():
            try:
                if kind == "summary":
                    await self._publish_newest(key)
                else:
                    await self._publish_queued(key)
            except StoreError:
                raise
            except Exception as error:
                # An invalid row must not stop the others.
                log.exception("not published", batch=key.id, error=repr(error))
                self._report_problem(f"{key.id}: {type(error).__name__}: {error}")

    def _mark_night_changed(self, day_obs: object) -> None:
        if isinstance(day_obs, int) and self._rubintv is not None and day_obs in self._rubintv.nights:
            self._changed_nights.add(day_obs)
            self._report_due.set()

    async def _publish_newest(self, key: BatchKey) -> None:
        summary = await asyncio.to_thread(
            self._results.latest_summary, self._camera, key.exposure_id, pipeline=key.pipeline, run=key.run
        )
        if summary is not None:
            self._publish(summary)
        elif self._rubintv is not None:  # It was for a wrong image type, and the right pipeline follows.
            for night in self._rubintv.nights.values():
                night.remove(key.exposure_id, key.pipeline)

    def _publish(self, summary: ExposureSummary, uploads: Mapping[str, datetime] | None = None) -> None:
        self._newest_day_obs = max(self._newest_day_obs or 0, summary.day_obs)
        try:
            if self._rubintv is not None and self._rubintv.put(summary, day_obs=summary.day_obs, uploads=uploads):
                self._changed_nights.add(summary.day_obs)
                self._report_due.set()
        except (ValueError, TypeError, AttributeError, KeyError) as error:
            log.exception("invalid summary is skipped", exposure_id=summary.exposure, pipeline=summary.pipeline)
            self._report_problem(f"{summary.exposure} {summary.pipeline}: {type(error).__name__}: {error}")

    async def _publish_queued(self, key: BatchKey) -> None:
        if self._rubintv is None:
            return
        state = await self._job_queue.state(key)
        if state is None:
            return
        queued = make_queued_exposure(state, self._camera)
        day_obs = StoredMetadata(queued.info).day_obs or exposure_id_to_day_obs(key.exposure_id)
        self._newest_day_obs = max(self._newest_day_obs or 0, day_obs)
        try:
            self._rubintv.put(queued, day_obs=day_obs)
        except (ValueError, TypeError, AttributeError, KeyError) as error:
            self._report_problem(f"{key.id}: {type(error).__name__}: {error}")

    def _report_problem(self, text: str) -> None:
        self._metrics.unreadable.inc()
        self._problems.appendleft(f"{utc_now():%H:%M:%S} {hide_known_secrets(text)}"[:300])

    # The night's report

    async def _make_reports(self) -> None:
        """Make reports of changed nights, at most once per `report_s`, including the final one."""
        finalised_nights: set[int] = set()
        while self._rubintv is not None:
            self._report_due.clear()
            self._is_making_reports = True
            today = self._today()
            past_nights = {day for day in self._rubintv.nights if day < today} - finalised_nights
            for day_obs in sorted(self._changed_nights | past_nights, reverse=True):
                self._changed_nights.discard(day_obs)
                is_over = day_obs < today
                try:
                    last_seq_num = await in_thread(self._rubintv.last_frame, day_obs)
                    self._rubintv.offer_report(day_obs, is_over=is_over, last_frame=last_seq_num)
                except RapidError as error:
                    self._report_problem(f"report of {day_obs}: {error.message}")
                    continue
                if is_over:
                    finalised_nights.add(day_obs)
            self._is_making_reports = False
            begin = time.monotonic()
            await wait_for_event(self._report_due, EVENT_READ_TIMEOUT_S)
            if self._changed_nights:
                await asyncio.sleep(max(self._report_interval_s - (time.monotonic() - begin), 0.0))
        await asyncio.Event().wait()

    # Cluster and status

    async def _write_status(self) -> None:
        camera = load_camera(self._camera)
        if self._outbox is not None:
            self._outbox.on_change = self._status_update_due.set
        outage = Outage("cluster status cannot be written to Redis")
        has_active_jobs = False
        while True:
            try:
                if self._cluster_status_interval_s is not None and await self._owns_cluster_status():
                    view = ClusterSnapshot(
                        await self._job_queue.status(), await self._newest_batches(), tuple(self._destinations())
                    )
                    await self._job_queue.connection.run(put_streams(decide_streams(camera, view)))
                    has_active_jobs = view.has_active_jobs
                await self._job_queue.connection.run(put_status(self._job_queue.prefix, await self._status()))
                await self._store_sent_rows()
                outage.record_success()
            except StoreError as error:
                await outage.back_off(error)
            except Exception as error:
                log.exception("cluster status failed", error=repr(error))
                self._report_problem(f"cluster status: {type(error).__name__}: {error}")
                await asyncio.sleep(EVENT_READ_TIMEOUT_S)
            await asyncio.sleep(self._cluster_status_interval_s or DEFAULT_STATUS_INTERVAL_S)
            # While jobs run, poll instead: events come only when work ends, so the page would never show "busy".
            if not has_active_jobs:
                await wait_for_event(self._status_update_due, EVENT_READ_TIMEOUT_S)
            self._status_update_due.clear()

    async def _owns_cluster_status(self) -> bool:
        """Return whether no other camera of this Redis database obeys RubinTV, whose streams name no camera."""
        try:
            return await self._job_queue.connection.run(find_owner()) in {None, self._camera}
        except StoreError as error:
            if is_not_permitted(error):  # The accounts were made by an earlier version.
                return True
            raise

    async def _store_sent_rows(self) -> None:
        """Record in Redis when each exposure's table row reached each destination."""
        rows, self._sent_rows = self._sent_rows, []
        for day_obs in {exposure_id_to_day_obs(row.exposure) for row in rows}:
            night_rows = [row for row in rows if exposure_id_to_day_obs(row.exposure) == day_obs]
            await self._job_queue.connection.run(put_sent(self._job_queue.prefix, day_obs, night_rows))

    async def _newest_batches(self) -> list[BatchState]:
        states = [await self._job_queue.state(key) for key in await self._job_queue.recent(N_CLUSTER_BATCHES)]
        return [state for state in states if state is not None]

    def _destinations(self) -> list[DestinationStatus]:
        bucket_status = [self._outbox.status] if self._outbox is not None else []
        return bucket_status + [sink.status for sink in self._sinks]

    async def _status(self) -> PublishStatus:
        night = self._rubintv.nights.get(self._newest_day_obs or 0) if self._rubintv is not None else None
        return PublishStatus(
            name=self._name,
            camera=self._camera,
            at_ms=await self._job_queue.now_ms(),
            night=self._newest_day_obs,
            n_exposures=night.n_exposures if night is not None else 0,
            behind_s=self._publish_latency_s,
            destinations=self._destinations(),
            troubles=list(self._problems),
        )
