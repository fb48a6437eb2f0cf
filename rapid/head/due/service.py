"""Work off the marks of `rapid.stores.results.due_jobs`. No other part of the head repeats work that was stored."""

import asyncio
import time
from collections.abc import Iterable, Sequence

import structlog

from rapid.base.runtime.iterables import group_by
from rapid.base.runtime.tasks import run_until_first_ends
from rapid.definitions.exposure.ids import chronological_key
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.errors import BadRecordError, RefusedError, StoreError
from rapid.head.due.lost_writes import watch_for_lost_writes
from rapid.head.due.missing_raws import MissingRawSearch
from rapid.head.due.nights import select_affected_nights
from rapid.head.due.repeats import BatchRepeater
from rapid.head.due.schedule import MAX_IN_FLIGHT, Lane, Schedule, Wait, Waiting
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.models import BatchKey, Event, EventKind
from rapid.stores.results.due_jobs import DueJobStore, DueMark, DueReason

log = structlog.get_logger()

POLL_INTERVAL_S = 2.0
"""Interval at which the marks are read. Commands add some without an event."""

MAX_BATCHES_PER_STEP = 50
"""Number of batches after which the marks are read again, so that those of the newest exposure go first."""

MIN_SEARCH_INTERVAL_S, MAX_SEARCH_FRACTION = 5.0, 0.02
"""The searches for missing raws take at most this part of the time. The raws of an archived night never return."""

FOLLOWED_EVENTS = frozenset({EventKind.SUMMARY_READY, EventKind.REQUEST_CHANGED, EventKind.EXCLUSION_CHANGED})


class DueJobService(LeaderService):
    """Leader service that enqueues, as backlog, the jobs whose stored inputs are not the wanted ones.

    Parameters
    ----------
    max_in_flight
        Maximum number of repeated batches in the job queue, and of the afterburners of campaigns and requests.
    """

    name = "due jobs"

    def __init__(self, context: LeaderContext, *, max_in_flight: int = MAX_IN_FLIGHT) -> None:
        super().__init__(context)
        self._marks = DueJobStore(context.results.engine)
        self._schedule = Schedule(max_in_flight)
        self._repeater = BatchRepeater(context, self._schedule)
        self._raw_search = MissingRawSearch(context)

    async def run(self) -> None:
        """Work until cancelled, or until the results store has gone back in time, which ends the head's term."""
        await run_until_first_ends(
            self._work_off_marks(), self._search_for_raws(), watch_for_lost_writes(self._batches)
        )

    async def _work_off_marks(self) -> None:
        async with self._job_queue.feed.follow(lambda event: event.kind in FOLLOWED_EVENTS) as follower:
            while True:
                has_more_work = await self.advance()
                self.note_events(await follower.read(0.0 if has_more_work else POLL_INTERVAL_S))

    async def _search_for_raws(self) -> None:
        while True:
            start_s = time.monotonic()
            await asyncio.to_thread(self._raw_search.search)
            await asyncio.sleep(max(MIN_SEARCH_INTERVAL_S, (time.monotonic() - start_s) / MAX_SEARCH_FRACTION))

    def note_events(self, events: Iterable[Event]) -> None:
        """Have the batches compared at the next step whose waits some events may have ended."""
        for event in events:
            if event.kind is EventKind.SUMMARY_READY and event.batch_id:
                key = BatchKey.parse(event.batch_id)
                self._schedule.wake(
                    [key.model_copy(update={"pipeline": base_pipeline_name(key.pipeline) or key.pipeline})]
                )
            elif event.kind is EventKind.REQUEST_CHANGED and event.data.get("state") in {"cancelled", "expired"}:
                self._schedule.wake_requested_runs()

    async def advance(self) -> bool:
        """Compare the next marked batches, newest exposure first. Return whether more can be done at once."""
        marks = await asyncio.to_thread(self._marks.list_due, self._camera.name)
        by_batch = group_by(
            (mark for mark in marks if mark.exposure),
            lambda mark: BatchKey(run=mark.run, exposure_id=mark.exposure, pipeline=mark.pipeline),
        )
        self._schedule.keep_only(by_batch)
        self._repeater.forget_listings()

        n_compared, can_go_on = 0, False
        for key in sorted(by_batch, key=lambda key: (chronological_key(key.exposure_id), key.id), reverse=True):
            are_pending = self._context.builds.are_pending
            if self._schedule.is_ready(key, by_batch[key], now_s=time.monotonic(), has_pending_builds=are_pending):
                can_go_on |= await self._advance_batch(key, by_batch[key])
                n_compared += 1
                if n_compared >= MAX_BATCHES_PER_STEP:
                    return True
        return await self._split_nights([mark for mark in marks if not mark.exposure]) or can_go_on

    async def _advance_batch(self, key: BatchKey, marks: Sequence[DueMark]) -> bool:
        """Do the next step for a batch, and return whether more can be done at once. An error holds up no other batch."""
        lane = self._schedule.begin(key)
        try:
            if await asyncio.to_thread(self._repeater.pass_on, key, marks):
                self._schedule.record(key, marks, Waiting(Wait.WORK, lane), now_s=time.monotonic())
                return True
            waiting = await self._repeater.advance(key, marks, lane)
        except Exception as error:
            if isinstance(error, StoreError | RefusedError) and not isinstance(error, BadRecordError):
                raise
            log.exception("a batch cannot be compared with its inputs", batch=key.id)
            waiting = Waiting(Wait.WORK)

        if waiting is None:
            await asyncio.to_thread(self._marks.replace, [mark.id for mark in marks])
            if request_ids := {mark.details["request"] for mark in marks if "request" in mark.details}:
                self._context.open_requests.schedule_advance(*request_ids)
        self._schedule.record(key, marks, waiting, now_s=time.monotonic())
        return lane is not None and waiting != Waiting(Wait.WORK, lane)

    async def _split_nights(self, marks: Sequence[DueMark]) -> bool:
        """Give the batches of the newest marked night their marks. Return whether any mark was replaced."""
        camera, are_pending = self._camera.name, self._context.builds.are_pending
        ranges = [
            mark
            for mark in marks
            if mark.reason is DueReason.EXCLUSIONS or (mark.reason is DueReason.CALIBS and not are_pending)
        ]
        if ranges:
            days = await asyncio.to_thread(self._results.list_days, camera)
            affected = {night for mark in ranges for night in select_affected_nights(days, mark)}
            await asyncio.to_thread(self._marks.split_into_nights, camera, [mark.id for mark in ranges], affected)
            return True

        nights = [mark for mark in marks if mark.reason is DueReason.NIGHT]
        if not nights or not self._schedule.has_room(Lane.REPEATS):
            return False
        await asyncio.to_thread(self._marks.split_into_batches, camera, max(nights, key=lambda mark: mark.day_obs))
        return True
