"""Follow the job queue's event stream on behalf of all browsers, and keep the current night up to date.

One task waits for events and combines them into messages for the browsers. The night in memory is only a cache: at
startup, after a lost connection and after Redis is flushed, it is rebuilt from the results store and the job queue.
Browsers are then told to reload their data.
"""

import asyncio
import contextlib
import time
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import structlog

from payloads.verdict.requirements import load_requirements
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.outage import Outage
from rapid.coordination.verdicts.situation import changes_situation
from rapid.definitions.exposure.arrival_stamp import find_newest_exposure, get_clock_epoch
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, make_exposure_id
from rapid.display.live.broadcast import ServerSentEvent
from rapid.display.live.exposure_state import LiveBatch
from rapid.display.live.night import LiveNight, ms_to_datetime
from rapid.display.live.provisional_verdict import count_ccds_if_verdict_due, make_provisional_verdict
from rapid.display.live.reader import EVENT_ID_EMPTY_STREAM, EVENT_ID_STORE_ONLY, EventReader
from rapid.display.models import ExposureUpdate, LiveDetectorStatus
from rapid.errors import StoreError
from rapid.job_queue.event_pace import EventThrottle
from rapid.job_queue.models import WITHDRAWN_KEY, BatchKey, BatchState, Event, EventKind
from rapid.job_queue.redis_operation import stream_position
from rapid.job_queue.replies import parse_key
from rapid.stores.results.models import DetectorState
from rapid.stores.results.newest import read_latest_summaries

log = structlog.get_logger()

READ_TIMEOUT_S = 10.0
"""Timeout of a blocking read of the event stream."""

BATCH_POLL_INTERVAL_S = 1.0
"""Interval for polling a batch while it waits for raw files.

Polling is needed because the arrival of a raw raises no event.
"""

LIVE_VIEW_BACKEND = "live view"
"""Name of a pseudo-backend that is reported as down if this process fails to interpret the events that it reads."""

N_RECENT_BATCHES = 64
"""Number of batches read from the job queue at startup, which is more than are ever in progress."""

MAX_QUARANTINED = 2000
"""Maximum number of quarantined files that are searched for exposures without any readable file."""

_STATE_BY_EVENT = {
    EventKind.JOB_STARTED: DetectorState.RUNNING,
    EventKind.JOB_FINISHED: DetectorState.FINISHED,
    EventKind.JOB_FAILED: DetectorState.FAILED,
    EventKind.JOB_RETURNED: DetectorState.QUEUED,
}


_MESSAGE_BY_EVENT = {
    EventKind.CONTROL_CHANGED: "control",
    EventKind.EXCLUSION_CHANGED: "exclusions",
    EventKind.CALIB_CERTIFIED: "calibs",
    EventKind.REQUEST_CHANGED: "requests",
    EventKind.LOG_CHANGED: "log",
    EventKind.ALERT_CHANGED: "alerts",
    EventKind.CLUSTER_CHANGED: "cluster",
}
"""Events that concern no exposure are forwarded under these names, and the pages then reload the data."""

PEOPLE_MESSAGES = frozenset({"log", "exclusions", "alerts"})
"""The messages after which the grades that count, or the states of the actions, may be different."""


class _PendingChanges:
    """The changes that several events have made, collected so that they can be sent in one message."""

    def __init__(self) -> None:
        self.detector_statuses: dict[int, dict[int, LiveDetectorStatus]] = {}
        self.new_exposure_ids: set[int] = set()
        self.summarised_exposure_ids: set[int] = set()
        self.has_quarantined_raws = False
        self.notifications: list[tuple[str, dict[str, Any]]] = []

    def record(self, exposure_id: int, detector_statuses: list[LiveDetectorStatus]) -> None:
        """Record that an exposure and some of its detectors have changed; the latest status of each detector wins."""
        self.detector_statuses.setdefault(exposure_id, {}).update(
            {detector_status.detector: detector_status for detector_status in detector_statuses}
        )


class EventFollower:
    """Applies the job queue's events to the night of a reader.

    Parameters
    ----------
    on_request
        Called with the id of each changed request; with None if changes may have been missed.
    """

    def __init__(self, reader: EventReader, on_request: Callable[[str | None], None]) -> None:
        self._settings, self._reader, self._results, self._on_request = (
            reader.settings,
            reader,
            reader.results,
            on_request,
        )
        self._camera, self._job_queue, self._broadcaster = reader.camera, reader.job_queue, reader.broadcaster
        self._last_polled_s: LruCache[str, float] = LruCache(4 * N_RECENT_BATCHES)

    @property
    def _night(self) -> LiveNight:
        return self._reader.night

    async def run(self) -> None:
        """Follow the event stream until the task is cancelled."""
        outage, throttle = Outage("display lost a backend"), EventThrottle()
        while True:
            try:
                await self._rebuild_night()
                if LIVE_VIEW_BACKEND in self._reader.backend_monitor.checked_backends:
                    self._reader.backend_monitor.record(LIVE_VIEW_BACKEND, None)
                while True:
                    events = await self._reader.query_redis(
                        self._job_queue.events(self._reader.last_event_id, timeout_s=READ_TIMEOUT_S)
                    )
                    outage.record_success()
                    if events:
                        async with self._reader.updating:
                            await self._apply_events(events)
                    if self._night.has_gone_back or any(event.data.get(WITHDRAWN_KEY) for event in events):
                        await self._rebuild_night()
                    if not self._is_summary_next(events):
                        await throttle.after(events)
            except StoreError as error:
                if not self._night.exposures:
                    with contextlib.suppress(StoreError):
                        await self._show_stored_night()
                await outage.back_off(error)
            except Exception as error:
                # Report any error and try again, because a page that silently stops is worse.
                log.exception("display cannot process events", error=repr(error))
                self._reader.backend_monitor.record(LIVE_VIEW_BACKEND, f"{type(error).__name__}: {error}")
                await outage.back_off(StoreError(repr(error)))

    def _is_summary_next(self, events: list[Event]) -> bool:
        """Whether some events have brought the last result of the newest exposure, whose summary must not wait for a pause."""
        newest = self._night.newest
        if newest is None or not any(event.exposure_id == newest for event in events):
            return False
        batch = self._night.exposures[newest].main_batch
        return batch.summary is None and batch.is_settled

    async def _rebuild_night(self) -> None:
        # Read the last event id first. Events that are then read twice have no second effect.
        newest_event_id = max(
            await self._reader.query_redis(self._job_queue.last_event_id()), EVENT_ID_EMPTY_STREAM, key=stream_position
        )
        recent_batch_keys = await self._reader.query_redis(self._job_queue.recent(N_RECENT_BATCHES))
        batch_states = [
            await self._reader.query_redis(self._job_queue.state(key))
            for key in reversed(recent_batch_keys)
            if key.run == self._settings.run
        ]
        night = await self._load_stored_night(*filter(None, batch_states))
        clock_offset_ms = await self._reader.query_redis(self._job_queue.now_ms()) - round(utc_now().timestamp() * 1000)
        # Do not await between these two steps, so that no request sees the night without its newest exposures.
        self._reader.set_night(night)
        for batch_state in filter(None, batch_states):
            if exposure_id_to_day_obs(batch_state.key.exposure_id) != night.day_obs:
                continue
            # Convert from the Redis clock, which tests may have set ahead, to the real time that browsers use.
            self._record_batch_state(
                batch_state, at=ms_to_datetime(batch_state.posted_ms) - timedelta(milliseconds=clock_offset_ms)
            )
        await self._read_quarantined()
        await self._reader.read_situation()
        await self._load_metrics()
        await self._reader.read_people()
        self._reader.last_event_id = newest_event_id
        self._broadcaster.start_at(newest_event_id)
        self._reader.is_night_loaded = True
        self._reader.publish_reset("rebuilt")
        self._on_request(None)
        log.info("night rebuilt", day_obs=night.day_obs, n_exposures=len(night.exposures))

    async def _load_stored_night(self, *batches: BatchState) -> LiveNight:
        """Return the newest night among the stored ones and those of some batches, filled with its stored summaries."""
        nights = await self._reader.query_results(lambda: self._results.nights(self._camera.name))
        latest = await self._reader.query_results(lambda: read_latest_summaries(self._results, self._camera.name))
        now = utc_now()
        epochs_and_ids = [
            *((get_clock_epoch(batch.info), batch.key.exposure_id) for batch in batches),
            *((get_clock_epoch(summary.info), summary.exposure) for summary in latest),
            *((0, make_exposure_id(day_obs, 0)) for day_obs, _ in nights),
        ]
        newest = find_newest_exposure(epochs_and_ids, now=now)
        day_obs_shown = None if newest is None else exposure_id_to_day_obs(newest)
        night = LiveNight(self._reader.detector_names, day_obs=day_obs_shown, camera=self._camera)
        night.now = now
        if night.day_obs is not None:
            night.change_counts = await self._reader.count_changes(night.day_obs)
            summaries = await self._reader.read_summaries(night.day_obs)
            await asyncio.to_thread(lambda: [night.put_summary(summary) for summary in summaries])
        return night

    async def _show_stored_night(self) -> None:
        """Show the night from the results store, so that the pages are not empty while Redis is down."""
        self._reader.set_night(await self._load_stored_night())
        if self._night.exposures:
            await self._reader.read_situation(has_redis=False)
            await self._load_metrics()
            await self._reader.read_people()
            # A page that was loaded while the night was still empty, and connects only now, must reload its data.
            self._reader.last_event_id = EVENT_ID_STORE_ONLY
            self._broadcaster.start_at(EVENT_ID_STORE_ONLY)
            self._reader.publish_reset("stored results only")
            log.info("stored night shown while Redis is unavailable", day_obs=self._night.day_obs)

    async def _load_metrics(self) -> None:
        """Load the detector metrics that *Now* shows from the store, if the job queue no longer has them."""
        self._reader.renew_situation()
        for shown in self._night.exposures.keys() & {self._night.newest, self._night.situation.newest.exposure_id}:
            if not all(status.metrics for status in self._night.view(shown).detectors if status.state == "finished"):
                read = partial(self._results.results, shown, camera=self._camera.name, run=self._settings.run)
                self._night.put_results(await self._reader.query_results(read))

    def _record_batch_state(self, batch_state: BatchState, *, at: datetime | None) -> list[LiveDetectorStatus]:
        return self._night.put_exposure(
            batch_state.key.exposure_id,
            batch_state.key.pipeline,
            image_type=batch_state.image_type,
            info=batch_state.info,
            detectors=batch_state.detectors,
            metrics=batch_state.metrics,
            at=at,
            control=batch_state.control,
        )

    async def _apply_events(self, events: list[Event]) -> None:
        changes = _PendingChanges()
        self._night.now = utc_now()
        for event in events:
            try:
                await self._apply_event(event, changes)
            except (ValueError, TypeError) as error:
                log.warning("event not understood", event_id=event.event_id, kind=event.kind, error=str(error))
        self._reader.last_event_id = events[-1].event_id
        if changes.has_quarantined_raws or (
            changes.new_exposure_ids and self._night.processing_problem
        ):  # a good file may have replaced a bad one
            known_exposures = set(self._night.exposures)
            for exposure_id, quarantined_statuses in (await self._read_quarantined()).items():
                changes.record(exposure_id, quarantined_statuses)
                changes.new_exposure_ids |= {exposure_id} - known_exposures
        for exposure_id in changes.detector_statuses.keys() & self._night.exposures.keys():
            await self._update_provisional_verdict(self._night.exposures[exposure_id].main_batch)
        if changes.new_exposure_ids or changes.summarised_exposure_ids or any(map(changes_situation, events)):
            await self._reader.read_situation()
        # Nothing is awaited from here on, so that the rows and the situation of the message belong together.
        for exposure_id in self._reader.renew_situation():
            changes.record(exposure_id, [])
        updates = []
        for exposure_id, detector_statuses in changes.detector_statuses.items():
            if exposure_id not in self._night.exposures:
                continue  # belongs to an older night than the shown one
            view = self._night.view(exposure_id)
            has_new_metadata = exposure_id in changes.new_exposure_ids or exposure_id in changes.summarised_exposure_ids
            update = ExposureUpdate(
                row=view.row,
                cells=list(detector_statuses.values()),
                is_new=exposure_id in changes.new_exposure_ids,
                info=view.info if has_new_metadata else None,
                products=view.products if has_new_metadata else None,
            )
            updates.append(update)
        # Send the message even if nothing visible changed, because browsers resume from its id after a reconnection.
        self._reader.publish_updates(updates, event_id=self._reader.last_event_id)
        # Give the notifications the same id, so that the history replays them to a page that connects only now.
        for kind, data in changes.notifications:
            self._broadcaster.publish(ServerSentEvent.make(kind, data, event_id=self._reader.last_event_id))
        if any(kind in PEOPLE_MESSAGES for kind, _ in changes.notifications):
            await self._reader.read_people()

    async def _update_provisional_verdict(self, batch: LiveBatch) -> None:
        """Update the provisional verdict of an exposure if enough new CCDs have finished."""
        n_provisional_ccds = count_ccds_if_verdict_due(batch)
        if not n_provisional_ccds:
            return
        batch.n_provisional_ccds = n_provisional_ccds
        try:
            batch.provisional_verdict = await asyncio.to_thread(
                lambda: make_provisional_verdict(batch, self._camera, load_requirements(self._settings.requirements))
            )
        except Exception as error:
            batch.provisional_verdict = None  # The final verdict will report the problem.
            log.exception("provisional verdict failed", pipeline=batch.pipeline, error=repr(error))

    async def _apply_event(self, event: Event, changes: _PendingChanges) -> None:
        if event.kind is EventKind.POSITION_MARKED:
            changes.notifications.append(("position", dict(event.data)))
            return
        if event.kind in _MESSAGE_BY_EVENT:
            changes.notifications.append((_MESSAGE_BY_EVENT[event.kind], dict(event.data)))
            if event.kind is EventKind.REQUEST_CHANGED:
                self._on_request(str(event.data.get("request_id")))
            return
        if event.kind is EventKind.RAW_QUARANTINED:
            changes.notifications.append(("alert", {"kind": event.kind.value, **event.data}))
            changes.has_quarantined_raws = True
            return
        if event.batch_id is None:
            if event.kind is EventKind.PRODUCTS_ADDED:
                changes.notifications.append(("night", dict(event.data)))
            return
        key = parse_key(event.batch_id)
        if key.run != self._settings.run:
            return
        # Take the time from the event id, which has the Redis server's real time. Tests may set `at_ms` ahead of that.
        at = ms_to_datetime(int(event.event_id.partition("-")[0]))
        if key.exposure_id not in self._night.exposures:
            changes.new_exposure_ids.add(key.exposure_id)
        detector_statuses = await self._read_batch(key, event, at)
        state = _STATE_BY_EVENT.get(event.kind)
        if state is not None and event.detector is not None:
            is_finished = state is DetectorState.FINISHED
            detector_status = self._night.put_detector(
                key.exposure_id,
                key.pipeline,
                event.detector,
                state,
                reason=None if is_finished else event.data.get("message") or event.data.get("code"),
                metrics=event.data if is_finished else None,
                at=at,
            )
            detector_statuses += [detector_status] if detector_status is not None else []
        elif event.kind in {EventKind.SUMMARY_READY, EventKind.PRODUCTS_ADDED}:
            detector_statuses += await self._read_summary(key, at)
            changes.summarised_exposure_ids.add(key.exposure_id)
        changes.record(key.exposure_id, detector_statuses)

    async def _read_batch(self, key: BatchKey, event: Event, at: datetime) -> list[LiveDetectorStatus]:
        """Read a batch from the job queue if the event lacks data that the pages show."""
        live_exposure = self._night.exposures.get(key.exposure_id)
        batch = live_exposure.batches.get(key.pipeline) if live_exposure is not None else None
        is_unknown_batch_or_detector = batch is None or (
            event.detector is not None and event.detector not in batch.detector_statuses
        )
        now = time.monotonic()
        is_poll_due = (
            batch is not None
            and now - self._last_polled_s.get(key.id, 0.0) > BATCH_POLL_INTERVAL_S
            and DetectorState.WAITING in [status.state for status in batch.detector_statuses.values()]
        )
        if not (is_unknown_batch_or_detector or is_poll_due or event.kind is EventKind.EXPOSURE_POSTED):
            return []
        self._last_polled_s[key.id] = now
        batch_state = await self._reader.query_redis(self._job_queue.state(key))
        return self._record_batch_state(batch_state, at=at) if batch_state is not None else []

    async def _read_quarantined(self) -> dict[int, list[LiveDetectorStatus]]:
        raws = await self._reader.query_results(
            lambda: self._results.quarantined(self._camera.name, limit=MAX_QUARANTINED)
        )
        return self._night.put_quarantined(raws)

    async def _read_summary(self, key: BatchKey, at: datetime) -> list[LiveDetectorStatus]:
        camera, run = self._camera.name, self._settings.run
        summary = await self._reader.query_results(
            lambda: self._results.latest_summary(camera, key.exposure_id, pipeline=key.pipeline, run=run)
        )
        return self._night.put_summary(summary, at=at) or [] if summary is not None else []
