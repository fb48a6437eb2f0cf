"""Keep RubinTV's tables of the recent nights, and its cluster status.

It follows the event stream in Redis and reads everything else from the results store, so it needs no state. At its start,
after a lost connection and after a flush of Redis, it reads the last nights from the results store, compares them with
the bucket, and sends the differences. Pictures that were uploaded long before the last upload are not compared.
"""

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from itertools import islice

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.process_start import with_rare_collections
from rapid.base.runtime.tasks import background_tasks, run_until_first_ends
from rapid.base.runtime.threads import in_thread
from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.publishing.status import DestinationStatus
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import RapidError, StoreError
from rapid.job_queue.models import PROMPT, BatchKey, BatchState, Event, EventKind
from rapid.job_queue.redis_errors import is_not_permitted
from rapid.publish.destinations import Mirror
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.bucket import find_settled_uploads
from rapid.rubin.rubintv.cluster_status import ClusterSnapshot, decide_streams, put_streams
from rapid.rubin.rubintv.decide import make_queued_exposure
from rapid.rubin.rubintv.owner import find_owner
from rapid.rubin.rubintv.publisher import RubinTVPublisher
from rapid.rubin.rubintv.witness import WitnessDetector
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import PAGE_SIZE, iter_summaries
from rapid.system.adapters import PublishContext

log = structlog.get_logger()

EVENT_READ_TIMEOUT_S = 10.0
"""Timeout of a blocking read of events [s]. The cluster status is written at least this often."""

BUCKET_RECHECK_DELAY_S = 240.0
"""Maximum time for which an upload by the previous leader may still be in progress [s]: three attempts of about a minute."""

N_RECENT_BATCHES = 64
"""Number of batches read from the job queue at the start, which is more than are ever in progress."""

N_CLUSTER_BATCHES = 4
"""Number of batches read for the cluster status."""

_SUMMARY_CHANGE_EVENTS = frozenset({EventKind.SUMMARY_READY, EventKind.PRODUCTS_ADDED})


class RubinTVMirror(Mirror):
    """RubinTV's bucket, as a destination of the publish role.

    Parameters
    ----------
    rubintv, outbox
        The builder of the messages for the bucket, and their outbox.
    witness
        The detector that is shown in detail, which follows the operators' choice.
    n_nights
        Number of nights read at the start, newest first.
    report_s
        Minimum time between two versions of a night's report [s].
    cluster_s
        Minimum time between two cluster status documents [s], or None to write none.
    settle_s
        Time after the election at which the bucket is compared once more [s], or None for never.
    """

    name = "rubintv"

    def __init__(
        self,
        rubintv: RubinTVPublisher,
        outbox: Outbox,
        context: PublishContext,
        *,
        witness: WitnessDetector | None = None,
        n_nights: int = 2,
        report_s: float = 120.0,
        cluster_s: float | None = 1.0,
        settle_s: float | None = BUCKET_RECHECK_DELAY_S,
        today: Callable[[], int] | None = None,
    ) -> None:
        super().__init__()
        self._rubintv = rubintv
        self._outbox = outbox
        self._job_queue = context.job_queue
        self._results = context.results
        self._report = context.report
        self._camera = context.camera.name
        self._witness = witness
        self._n_nights = n_nights
        self._report_interval_s = report_s
        self._cluster_status_interval_s = cluster_s
        self._bucket_recheck_delay_s = settle_s
        self._today = today or (lambda: load_camera(self._camera).day_obs_at(utc_now()))
        self._last_event_id = "0-0"
        self._handled_event_id = ""
        self._is_making_reports = False
        self._changed_nights: set[int] = set()
        self._report_due = asyncio.Event()
        self._cluster_status_due = asyncio.Event()

        outbox.on_change = self._note_change
        rubintv.on_published, rubintv.on_row = self._report.record_published, self._report.record_row
        self._report.count_exposures = self._count_exposures

    @property
    def status(self) -> DestinationStatus:
        """The current state of the bucket."""
        return self._outbox.status

    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set."""
        control = AsyncControlStore(self._job_queue.connection, self._rubintv.camera, default_pipeline_registry())
        async with background_tasks(*([self._witness.follow(control)] if self._witness else [])):
            await self._outbox.run(stop)

    async def catch_up(self) -> None:
        """Queue what the bucket lacks, until cancelled."""
        self._outbox.wake()
        work = [self._follow_events(), self._make_reports()]
        if self._cluster_status_interval_s is not None:
            work.append(self._write_cluster_status(self._cluster_status_interval_s))
        if self._bucket_recheck_delay_s is not None:
            work.append(self._recheck_bucket(self._bucket_recheck_delay_s))
        await run_until_first_ends(*work)

    async def drain(self, timeout_s: float) -> bool:
        """Wait until the waiting messages are sent; return whether they are."""
        return await self._outbox.drain(timeout_s)

    async def list_pending(self) -> list[str]:
        """Return what remains to be done for the bucket."""
        if await self._job_queue.last_event_id() not in {self._handled_event_id, "0-0"} or not self.ready.is_set():
            return ["has not handled the newest event"]
        if self._changed_nights or self._is_making_reports:
            return ["has not made the night's report"]
        if self._outbox.status.n_waiting:
            return [f"has {self._outbox.status.n_waiting} messages waiting for RubinTV"]
        return []

    def _note_change(self) -> None:
        self._report.is_due.set()
        self._cluster_status_due.set()

    def _count_exposures(self, day_obs: int) -> int:
        night = self._rubintv.nights.get(day_obs)
        return 0 if night is None else night.n_exposures

    async def _recheck_bucket(self, delay_s: float) -> None:
        """Compare with the bucket a second time, in case a late upload by the previous leader overwrote one of ours."""
        await asyncio.sleep(delay_s)
        try:
            await self._read_nights()
        except StoreError as error:
            self._report.record_problem(f"the bucket was not compared again: {error.message}")
        await asyncio.Event().wait()

    # Events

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
                    if self._outbox.is_incomplete and self._outbox.status.n_waiting == 0:
                        self._outbox.is_incomplete = False
                        await self._read_nights()
            except StoreError as error:
                self._report.record_problem(f"cannot read Redis or the results store: {error.message}")
                await outage.back_off(error)
            except Exception as error:
                log.exception("publish cannot read the events", error=repr(error))
                self._report.record_problem(f"{type(error).__name__}: {error}")
                await outage.back_off(StoreError(repr(error)))

    async def _rebuild(self) -> None:
        # Note the last event id before reading the stores, so that no event is missed. Handling one twice is harmless.
        last_event_id = await self._job_queue.last_event_id()
        await self._read_nights()
        for key in reversed(await self._job_queue.recent(N_RECENT_BATCHES)):
            await self._publish_queued(key)
        self._last_event_id = last_event_id
        self._note_change()

    async def _read_nights(self) -> None:
        """Read the newest nights from the results store, and queue the objects that RubinTV's bucket lacks."""
        nights = await asyncio.to_thread(self._results.nights, self._camera)
        for day_obs, _ in nights[: self._n_nights]:
            with with_rare_collections():
                await self.read_night(day_obs)

    async def read_night(self, day_obs: int) -> int:
        """Queue everything of a night, and return the number of its summaries.

        Raises
        ------
        StoreError
            Raised if the results store is unavailable.
        """
        uploads = None
        try:
            objects = await in_thread(self._rubintv.list_objects, day_obs)
            self._rubintv.set_known_objects(objects)
            uploads = find_settled_uploads(objects)
        except RapidError as error:
            # Without the checksums, all objects are uploaded again. That is harmless, because keys and contents are the same.
            self._report.record_problem(f"the bucket cannot be listed: {error.message}")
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
                self._report.record_problem(f"event {event.event_id} names no batch: {event.batch_id[:80]}")
                continue
            if key.run != PROMPT:
                continue
            if event.kind in _SUMMARY_CHANGE_EVENTS:
                changes[key] = "summary"
            elif event.kind is EventKind.EXPOSURE_POSTED:
                changes.setdefault(key, "queued")
        self._note_change()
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
                self._report.record_problem(f"{key.id}: {type(error).__name__}: {error}")

    def _mark_night_changed(self, day_obs: object) -> None:
        if isinstance(day_obs, int) and day_obs in self._rubintv.nights:
            self._changed_nights.add(day_obs)
            self._report_due.set()

    async def _load_night(self, day_obs: int) -> None:
        """Read a night that is not in memory, because a table with only the changed rows would replace the whole one."""
        if day_obs not in self._rubintv.nights:
            await self.read_night(day_obs)

    async def _publish_newest(self, key: BatchKey) -> None:
        summary = await asyncio.to_thread(
            self._results.latest_summary, self._camera, key.exposure_id, pipeline=key.pipeline, run=key.run
        )
        if summary is not None:
            await self._load_night(summary.day_obs)
            self._publish(summary)
        else:  # It was for a wrong image type, and the right pipeline follows.
            for night in self._rubintv.nights.values():
                night.remove(key.exposure_id, key.pipeline)

    def _publish(self, summary: ExposureSummary, uploads: Mapping[str, datetime] | None = None) -> None:
        self._report.record_night(summary.day_obs)
        try:
            if self._rubintv.put(summary, day_obs=summary.day_obs, uploads=uploads):
                self._changed_nights.add(summary.day_obs)
                self._report_due.set()
        except (ValueError, TypeError, AttributeError, KeyError) as error:
            log.exception("invalid summary is skipped", exposure_id=summary.exposure, pipeline=summary.pipeline)
            self._report.record_problem(f"{summary.exposure} {summary.pipeline}: {type(error).__name__}: {error}")

    async def _publish_queued(self, key: BatchKey) -> None:
        state = await self._job_queue.state(key)
        if state is None:
            return
        queued = make_queued_exposure(state, self._camera)
        day_obs = StoredMetadata(queued.info).day_obs or exposure_id_to_day_obs(key.exposure_id)
        self._report.record_night(day_obs)
        await self._load_night(day_obs)
        try:
            self._rubintv.put(queued, day_obs=day_obs)
        except (ValueError, TypeError, AttributeError, KeyError) as error:
            self._report.record_problem(f"{key.id}: {type(error).__name__}: {error}")

    # The night's report

    async def _make_reports(self) -> None:
        """Make reports of changed nights, at most once per `report_s`, including the final one."""
        finalised_nights: set[int] = set()
        while True:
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
                    self._report.record_problem(f"report of {day_obs}: {error.message}")
                    continue
                if is_over:
                    finalised_nights.add(day_obs)
            self._is_making_reports = False
            begin = time.monotonic()
            await wait_for_event(self._report_due, EVENT_READ_TIMEOUT_S)
            if self._changed_nights:
                await asyncio.sleep(max(self._report_interval_s - (time.monotonic() - begin), 0.0))

    # The cluster status

    async def _write_cluster_status(self, interval_s: float) -> None:
        outage = Outage("cluster status cannot be written to Redis")
        has_active_jobs = False
        while True:
            try:
                if await self._owns_cluster_status():
                    destinations = tuple(self._report.list_destinations())
                    view = ClusterSnapshot(await self._job_queue.status(), await self._newest_batches(), destinations)
                    await self._job_queue.connection.run(put_streams(decide_streams(self._rubintv.camera, view)))
                    has_active_jobs = view.has_active_jobs
                outage.record_success()
            except StoreError as error:
                await outage.back_off(error)
            except Exception as error:
                log.exception("cluster status failed", error=repr(error))
                self._report.record_problem(f"cluster status: {type(error).__name__}: {error}")
                await asyncio.sleep(EVENT_READ_TIMEOUT_S)
            await asyncio.sleep(interval_s)
            # While jobs run, poll instead: events come only when work ends, so the page would never show "busy".
            if not has_active_jobs:
                await wait_for_event(self._cluster_status_due, EVENT_READ_TIMEOUT_S)
            self._cluster_status_due.clear()

    async def _owns_cluster_status(self) -> bool:
        """Return whether no other camera of this Redis database obeys RubinTV, whose streams name no camera."""
        try:
            return await self._job_queue.connection.run(find_owner()) in {None, self._camera}
        except StoreError as error:
            if is_not_permitted(error):  # The accounts were made by an earlier version.
                return True
            raise

    async def _newest_batches(self) -> list[BatchState]:
        states = [await self._job_queue.state(key) for key in await self._job_queue.recent(N_CLUSTER_BATCHES)]
        return [state for state in states if state is not None]
