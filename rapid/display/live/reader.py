"""The display's view of the system: the current night, guarded access to its backends, and the messages to browsers.

`rapid.display.live.follower` keeps the night up to date.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from typing import Any, TypeVar

from rapid.base.http.fair_queue import is_anonymous_request
from rapid.base.runtime.clock import utc_now
from rapid.coordination.verdicts.decide import Situation
from rapid.coordination.verdicts.last_image import LastImage
from rapid.coordination.verdicts.reader import QueueNews, SituationAssembler, read_published_or_news
from rapid.coordination.verdicts.situation import CameraSituation, wait_for_situation
from rapid.definitions.camera.models import Camera
from rapid.display.headline import AvailableRoles
from rapid.display.live.backend_health import REDIS_BACKEND, RESULTS_BACKEND, BackendMonitor
from rapid.display.live.broadcast import EventBroadcaster, ServerSentEvent
from rapid.display.live.night import LiveNight
from rapid.display.live.stored_hindsight import StoredHindsight
from rapid.display.models import BackendHealth, ExposureUpdate
from rapid.display.settings import DisplaySettings
from rapid.errors import StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import EventKind
from rapid.judging.hindsight import Hindsight
from rapid.stores.alerts.models import Alert
from rapid.stores.alerts.night_state import NIGHT_STATE, NightState
from rapid.stores.alerts.store import AlertStore
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.nightlog.opinions import Opinions, read_opinions
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

T = TypeVar("T")

MIN_CADENCE_S = 10.0
"""Lower limit of the estimated cadence. Raws that are found together at startup would otherwise give one near zero."""

EVENT_ID_NOT_LOADED, EVENT_ID_STORE_ONLY, EVENT_ID_EMPTY_STREAM = "0-0", "0-1", "0-2"
"""Placeholder event ids, lower than any real one: nothing is loaded, only the store is loaded, or the stream is empty.
A page that connects with a lower id than the current one reloads its data."""

MAX_ANONYMOUS_QUERIES = 4
"""Maximum number of concurrent queries for anonymous clients. Other connections are reserved for updates and changes."""


PEOPLE_TIMEOUT_S = 2.0
"""Time after which a page gets what people had said when that was last read."""


@dataclass(frozen=True)
class PeopleInput:
    """What people have said: about the exposures of a night, and in alerts."""

    opinions: Opinions = field(default_factory=dict)
    alerts: Sequence[Alert] = ()


def _is_news(update: ExposureUpdate) -> bool:
    """Return whether an update has more than the progress of jobs."""
    has_failure = any(cell.state == "failed" for cell in update.cells)
    return update.is_new or update.products is not None or has_failure or not update.cells


class EventReader:
    """Holds a camera's settings, stores and current night, and tells the browsers about its changes.

    Parameters
    ----------
    job_queue, results, products
        The job queue and the stores, from which the data is read.
    broadcaster
        Sends changes to the browsers.
    """

    def __init__(
        self,
        settings: DisplaySettings,
        camera: Camera,
        job_queue: AsyncJobQueue,
        results: ResultsStore,
        products: ProductsStore,
        broadcaster: EventBroadcaster,
    ) -> None:
        self.settings = settings
        self.camera = camera
        self.job_queue = job_queue
        self.results = results
        self.products = products
        self.broadcaster = broadcaster
        self.detector_names = {detector.id: detector.name for detector in camera.detectors}
        self.night = LiveNight(self.detector_names, camera=self.camera)
        self.hindsight = StoredHindsight(results, products, camera, settings)
        self.last_event_id = EVENT_ID_NOT_LOADED
        """Id of the last event that `night` contains."""
        self.backend_monitor = BackendMonitor(job_queue, results, broadcaster)
        self._anonymous_queries = asyncio.Semaphore(MAX_ANONYMOUS_QUERIES)
        self.is_night_loaded = False
        self.updating = asyncio.Lock()
        """It is held while events are applied, so that no row is sent ahead of its numbers and pictures."""
        self._record = CameraSituation()
        self._assembler = SituationAssembler(results, camera, settings.run)
        self._reading_record, self._is_night_new = asyncio.Lock(), True
        self._people = PeopleInput()
        self._reading_people, self._n_readings = asyncio.Lock(), 0

    @property
    def backend_health(self) -> list[BackendHealth]:
        """The backends (Redis and the stores), and whether each is available."""
        return self.backend_monitor.backends

    @property
    def is_ready(self) -> bool:
        """Whether the night is loaded, and Redis and the results store were available at the last check."""
        return self.is_night_loaded and self.backend_monitor.are_up

    @property
    def cadence_s(self) -> float:
        """Typical time between recent exposures, or the configured value if there are too few."""
        median_interval_s = self.night.median_interval_s
        return max(median_interval_s, MIN_CADENCE_S) if median_interval_s is not None else self.settings.cadence_s

    @property
    def last_image(self) -> LastImage | None:
        """The newest image, with the time at which the next one is overdue; None in an empty night."""
        newest = self.night.newest
        return None if newest is None else self._describe_last_image(self.night.row(newest).current.headline.word)

    def _describe_last_image(self, grade_text: str) -> LastImage | None:
        last, current_id = self._record.last, self.night.situation.newest.exposure_id
        if last is None:
            return None
        if current_id not in self.night.exposures:  # After an outage, the record can be ahead of the events.
            current_id = self.night.newest
        return last.model_copy(update={"word": grade_text, "current_id": current_id})

    async def query_results(self, query: Callable[[], T]) -> T:
        """Run a blocking query of the results store in a thread.

        Raises
        ------
        StoreError
            Raised if the store is unavailable.
        """
        probe = self.backend_monitor.results_probe
        async with self._anonymous_queries if is_anonymous_request() else contextlib.nullcontext():
            if probe.is_unresponsive:
                raise StoreError(f"{RESULTS_BACKEND}: {probe.failure}")  # Fail fast instead of blocking another thread.
            return await self.backend_monitor.call(RESULTS_BACKEND, asyncio.to_thread(query))

    async def announce(self, event: EventKind, kind: str, data: dict[str, Any]) -> None:
        """Announce a stored change to the browsers of all displays, as ``event`` in the job queue's stream.

        If Redis is down, only this display's browsers are notified, with a server-sent event named ``kind``.
        """
        self.broadcaster.raise_revision()  # Shared replies end at once, and not only when the event returns.
        await self.read_people()
        has_redis = True
        try:
            await self.query_redis(self.job_queue.publish(event, data=data))
        except StoreError:
            has_redis = False
            self.broadcaster.publish(ServerSentEvent.make(kind, data))
        if data.get("what") == NIGHT_STATE:
            await self.show_situation(has_redis=has_redis)

    async def query_redis(self, operation: Awaitable[T]) -> T:
        """Await a Redis operation and record whether Redis is available; raises `StoreError` if it is not."""
        return await self.backend_monitor.call(REDIS_BACKEND, operation)

    async def read_summaries(self, day_obs: int) -> list[ExposureSummary]:
        """Return the newest summaries of a night from the results store."""
        run = self.settings.run
        return await self.query_results(
            lambda: load_compact_exposure_summaries(self.results, self.camera.name, day_obs, run=run)
        )

    async def count_changes(self, day_obs: int) -> dict[tuple[int, str], int]:
        """Return how often each summary of a night has changed, by exposure and pipeline."""
        return await self.query_results(partial(self.hindsight.store.count_changes, self.hindsight.name_night(day_obs)))

    async def show_hindsight(self, hindsight: Hindsight) -> None:
        """Show the current night as it was settled, and send the rows that change to the browsers."""
        night, changed = self.night, set()
        counts = await self.count_changes(night.day_obs or 0)
        # A command, or a gather that was killed, revises summaries without an event.
        for summary in night.summaries:
            key = summary.exposure, summary.pipeline
            if counts.get(key) != night.change_counts.get(key):
                stored = await self.query_results(partial(self.results.same_summary, summary))
                if stored and stored.day_obs == night.day_obs and night.put_summary(stored) is not None:
                    changed.add(stored.exposure)
        night.change_counts = counts

        changed |= night.put_hindsight(hindsight)
        self.publish_rows((changed & night.exposures.keys()) | self.renew_situation())

    async def read_people(self) -> None:
        """Read what people have said, and send the rows whose current verdict has changed. This raises no error."""
        n_readings = self._n_readings
        with contextlib.suppress(StoreError, TimeoutError):
            async with asyncio.timeout(PEOPLE_TIMEOUT_S), self._reading_people:
                if n_readings == self._n_readings:  # Otherwise a reading that began after this call has served it.
                    self._n_readings += 1
                    self._people = await self.query_results(partial(self._read_people, self.night.day_obs))
        self.publish_rows(self.renew_situation())

    def _read_people(self, day_obs: int | None) -> PeopleInput:
        camera, engine = self.camera.name, self.results.engine
        return PeopleInput(
            read_opinions(self.results, camera, day_obs) if day_obs else {},
            AlertStore(engine).list_with_orders(camera, now=utc_now()),
        )

    @property
    def night_state(self) -> NightState:
        """Whether the night is observing, paused or ended."""
        return self._record.night_state

    async def read_situation(self, *, has_redis: bool = True) -> None:
        """Read the situation that the head has published. This raises no error, and sends nothing to the browsers."""
        async with self._reading_record:
            found: CameraSituation | QueueNews = QueueNews(stoppage=None)
            if has_redis:
                with contextlib.suppress(StoreError):
                    reading = read_published_or_news(self.job_queue, self.settings.run)
                    found = await self.query_redis(self.job_queue.connection.run(reading))
            record = self._record.model_copy(update={"stoppage": found.stoppage})
            if isinstance(found, CameraSituation):
                record = found
            else:
                with contextlib.suppress(StoreError):
                    record = await self.query_results(partial(self._assembler.complete, found))
            if not self._is_night_new and self._awaits_event(record):
                record = record.model_copy(update={"arrivals": self._record.arrivals, "last": self._record.last})
            self._record, self._is_night_new = record, False

    def _awaits_event(self, record: CameraSituation) -> bool:
        """Return whether a record names a summary whose event is still on its way. It is read again after that event."""
        if not record.arrivals or not (judged := record.arrivals[-1]).judged_at:
            return False
        exposure = self.night.exposures.get(judged.exposure_id)
        batches = exposure.batches.values() if exposure else ()
        return not any(batch.summary and batch.summary.version >= judged.version for batch in batches)

    async def show_situation(self, *, has_redis: bool = True) -> None:
        """Read the situation, and tell the browsers what has changed."""
        before = self._record.last
        await self.read_situation(has_redis=has_redis)
        after, changed = self._record.last, self.renew_situation()
        if changed:
            self.publish_rows(changed)
        elif before and after and abs(after.late_at - before.late_at) > timedelta(seconds=1):
            self.publish_updates([])

    async def follow_situation(self) -> None:
        """Show each record that the head publishes, and notice one that expires, until the task is cancelled."""
        entry_id, timeout_s = "0-0", self.settings.heartbeat_s / 2
        while True:
            has_redis = True
            try:
                waiting = wait_for_situation(self.job_queue.prefix, entry_id, timeout_s=timeout_s)
                entry_id = await self.query_redis(self.job_queue.connection.run(waiting))
            except StoreError:
                has_redis = False
            if self.last_event_id != EVENT_ID_NOT_LOADED:
                async with self.updating:
                    await self.show_situation(has_redis=has_redis)
            if not has_redis:
                await asyncio.sleep(timeout_s)

    def renew_situation(self) -> set[int]:
        """Bring the night's situation up to the present; return the exposures whose rows must be sent again."""
        people, record = self._people, self._record
        if not self.backend_monitor.are_up and self.night.available_roles is None:
            record = record.model_copy(update={"stoppage": None})
        return self.night.put_situation(
            Situation(people.opinions, people.alerts, record.judge(utc_now()), record.focus)
        )

    def publish_rows(self, exposure_ids: Collection[int]) -> None:
        """Send the browsers the rows of some exposures, if there are any."""
        if exposure_ids:
            self.publish_updates([ExposureUpdate(row=self.night.row(one), cells=[]) for one in sorted(exposure_ids)])

    def publish_reset(self, reason: str) -> None:
        """Tell the browsers to load their data again."""
        last_image = self.last_image
        data = {"reason": reason, "last": None if last_image is None else last_image.model_dump(mode="json")}
        self.broadcaster.publish(ServerSentEvent.make("reset", data))

    def set_night(self, night: LiveNight) -> None:
        """Replace the current night."""
        night.available_roles, night.hindsight = self.night.available_roles, self.night.hindsight
        self.night = night
        self._is_night_new = True
        self.renew_situation()

    def publish_updates(self, updates: list[ExposureUpdate], *, event_id: str = "") -> None:
        """Send the browsers some changed exposures, with the state of the newest one."""
        night = self.night
        # Building an exposure's table row takes milliseconds with many CCDs, so reuse the headline of the update's row.
        newest = next((update.row for update in updates if update.row.exposure_id == night.newest), None)
        newest = newest or (None if night.newest is None else night.row(night.newest))
        headline = newest.headline if newest else night.headline
        last_image = self._describe_last_image(newest.current.headline.word) if newest else None
        message = {
            "exposures": [update.model_dump(mode="json") for update in updates],
            "cadence_s": self.cadence_s,
            "headline": headline.model_dump(mode="json"),
            "problem": night.processing_problem,
            "last": None if last_image is None else last_image.model_dump(mode="json"),
        }
        is_news = not event_id or any(map(_is_news, updates))
        event = ServerSentEvent.make("exposures", message, event_id=event_id, is_news=is_news)
        self.broadcaster.publish(event, is_kept=True)

    def set_available_roles(self, available_roles: AvailableRoles | None) -> None:
        """Record the available roles, and send changes to the browsers."""
        if available_roles == self.night.available_roles:
            return
        self.night.available_roles = available_roles
        changed = self.renew_situation().union(filter(None, [self.night.newest]))
        self.publish_updates([ExposureUpdate(row=self.night.row(one), cells=[]) for one in sorted(changed)])
