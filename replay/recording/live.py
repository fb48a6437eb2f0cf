"""Record a night live, from the arrivals and the job queue's events, until it ends or the recorder is stopped."""

import asyncio
import contextlib
from collections.abc import Callable
from datetime import UTC, datetime

from rapid.base.runtime.tasks import background_tasks, run_until_first_ends
from rapid.coordination.next_visit import store as visits
from rapid.definitions.camera.models import Camera
from rapid.errors import StoreError
from rapid.job_queue.client import AsyncJobQueue
from replay.recording.announced_visits import read_announcements
from replay.recording.arrivals import follow_arrivals
from replay.recording.recorder import CollectedNight

EVENTS_TIMEOUT_S = 5.0


class LiveRecorder:
    """Follows the arrivals and events of a running system.

    Parameters
    ----------
    raws
        Directory or bucket, as for the head.
    job_queue
        The system's job queue; None to record without its events.
    day_obs
        Record only this night; all if None.
    idle_s
        The night is over when nothing has arrived for so long [s]; 0 for never.
    on_arrival
        Called after every new raw or sidecar file.
    """

    def __init__(
        self,
        camera: Camera,
        raws: str,
        job_queue: AsyncJobQueue | None,
        *,
        day_obs: int | None = None,
        idle_s: float = 0.0,
        on_arrival: Callable[[CollectedNight], None] = lambda _notes: None,
    ) -> None:
        self.notes = CollectedNight()
        self._camera = camera
        self._raws = raws
        self._job_queue = job_queue
        self._day_obs = day_obs
        self._idle_s = idle_s
        self._on_arrival = on_arrival
        self._arrived = asyncio.Event()

    async def run(self, stop: asyncio.Event) -> CollectedNight:
        """Record until ``stop`` is set or the night is over; return what was collected.

        Raises
        ------
        StoreError
            Raised if the raws cannot be followed.
        """
        followers = (
            []
            if self._job_queue is None
            else [self._follow_job_queue(self._job_queue), self._follow_visits(self._job_queue)]
        )
        async with background_tasks(*followers):
            await run_until_first_ends(
                self._follow_raws(), stop.wait(), *([self._wait_until_idle()] if self._idle_s else [])
            )
        return self.notes

    async def _follow_raws(self) -> None:
        async for arrival in follow_arrivals(self._raws, camera=self._camera, day_obs=self._day_obs):
            self.notes.add_arrival(arrival)
            self._arrived.set()
            self._on_arrival(self.notes)

    async def _wait_until_idle(self) -> None:
        await self._arrived.wait()
        while True:
            self._arrived.clear()
            try:
                async with asyncio.timeout(self._idle_s):
                    await self._arrived.wait()
            except TimeoutError:
                return

    async def _follow_visits(self, job_queue: AsyncJobQueue) -> None:
        last_id = "0-0"
        while True:
            with contextlib.suppress(StoreError):
                entries = await job_queue.execute(visits.follow, last_id, timeout_s=EVENTS_TIMEOUT_S)
                if entries:
                    last_id = entries[-1].entry_id
                    self.notes.visits += read_announcements(entries)

    async def _follow_job_queue(self, job_queue: AsyncJobQueue) -> None:
        last_id = "0"
        while True:
            with contextlib.suppress(StoreError):  # the broker may return after an outage, and it keeps its events
                if last_id == "0":
                    time = await job_queue.time()
                    self.notes.times.add(datetime.now(UTC).timestamp() * 1000, time.now_ms)
                events = await job_queue.events(last_id, timeout_s=EVENTS_TIMEOUT_S)
                if events:
                    last_id = events[-1].event_id
                    self.notes.add_events(events)
