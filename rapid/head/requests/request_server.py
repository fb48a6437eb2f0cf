"""The head's request server, which accepts requests, fulfils them and answers their senders.

It keeps no essential state in memory: accepted requests are in the results store and in Redis, and the next leader
continues them. It uses blocking reads to wait for entries of the request inbox (a Redis stream), for requests that
observing scripts push onto Redis lists, and for events. It also advances each request at its next due time.
"""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.tasks import cancel, run_until_first_ends
from rapid.coordination.requests.archive import ARCHIVE_RETENTION_MS
from rapid.coordination.requests.errors import to_request_fault
from rapid.coordination.requests.models import RequestFault, RequestState
from rapid.errors import RapidError, StoreError
from rapid.head.requests.accept import RequestIntake
from rapid.head.requests.known_exposures import ExposureFinder
from rapid.head.requests.request_context import RequestContext
from rapid.head.requests.request_handler import is_transient
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.event_feed import EventSubscription
from rapid.job_queue.models import Event, EventKind

log = structlog.get_logger()

MAX_OPEN = 500
"""Maximum number of open requests; more are refused. Each one is checked at every event of its batches."""

FOLLOWED_EVENTS = frozenset({EventKind.SUMMARY_READY, EventKind.JOB_FINISHED, EventKind.JOB_FAILED})


class RequestServer(LeaderService):
    """Leader service that accepts and fulfils requests.

    Parameters
    ----------
    max_open
        Maximum number of open requests.

    Attributes
    ----------
    open_requests : OpenRequests
        The open requests, which `rapid.head.fan_out.FanOut` notifies of enqueued exposures.
    """

    name = "requests"
    restarts_after_outage = False

    def __init__(self, context: LeaderContext, *, max_open: int = MAX_OPEN) -> None:
        super().__init__(context)
        self._request_context = RequestContext(
            context.camera,
            context.job_queue,
            context.results,
            context.registry,
            ExposureFinder(context.camera, context.results, context.exposures),
            context.batches,
            context.fencing_token,
            context.situation,
            thresholds=context.settings.thresholds,
            requirements=context.settings.requirements,
            listing=context.settings.listing,
            analyses=context.settings.analyses,
        )
        self.open_requests = context.open_requests
        self._answers_scripts = context.settings.answers_scripts
        self._intake = RequestIntake(
            self._request_context, self.open_requests, max_open=max_open, accepts_jobs=self._answers_scripts
        )

    async def prepare(self) -> None:
        """Continue requests accepted earlier. Must be called before the first exposure is enqueued."""
        now_ms = await self._job_queue.now_ms()
        self._request_context.leader_since_ms = now_ms
        await self.open_requests.queue.open_inbox()
        await self._request_context.finder.read_newest()
        await asyncio.to_thread(
            self.open_requests.archive.forget_before, self._camera.name, now_ms - ARCHIVE_RETENTION_MS
        )
        await self._intake.restore()

    async def run(self) -> None:
        """Accept and fulfil requests until cancelled.

        Raises
        ------
        RefusedError
            Raised if another head is the leader.
        """
        pushed_lists = self._intake.pushed_lists.values() if self._answers_scripts else ()
        async with self._job_queue.feed.follow(
            lambda event: event.kind in FOLLOWED_EVENTS, on_gap=self._handle_missed_events
        ) as follower:
            self.open_requests.schedule_advance(*(handler.record.request_id for handler in self.open_requests))
            try:
                await run_until_first_ends(
                    self._repeat(self._intake.watch_inbox),
                    self._watch_events(follower),
                    self._repeat(self._advance_due),
                    *(self._repeat(partial(self._intake.watch_pushed, pushed_list)) for pushed_list in pushed_lists),
                )
            finally:
                await cancel(*(handler.task for handler in self.open_requests))

    @staticmethod
    async def _repeat(step: Callable[[], Awaitable[None]]) -> None:
        """Repeat a step forever, with backoff during outages."""
        outage = Outage("requests cannot be served")
        while True:
            async with outage:
                await step()

    # Fulfilling

    async def _watch_events(self, follower: EventSubscription) -> None:
        while True:
            for event in await follower.read():
                self._handle_event(event)

    def _handle_missed_events(self) -> None:
        """Recheck all requests after events were missed. The outcomes that those reported are in the results store."""
        for handler in self.open_requests:
            for batch in handler.tracked_batches.values():
                batch.is_summary_stale = True
            self.open_requests.schedule_advance(handler.record.request_id)

    def _handle_event(self, event: Event) -> None:
        for handler in self.open_requests:
            if batch := handler.tracked_batches.get(event.batch_id or ""):
                batch.handle_event(event)
                self.open_requests.schedule_advance(handler.record.request_id)

    async def _advance_due(self) -> None:
        """Advance the requests with new events and those that are due."""
        earliest_recheck_ms = min(
            (recheck_ms for handler in self.open_requests if (recheck_ms := handler.next_recheck_ms) is not None),
            default=None,
        )
        if not self.open_requests.wake.is_set():
            timeout_s = None
            if earliest_recheck_ms is not None:
                clock = await self._job_queue.time()
                # During a replay, the clock may stand still and then jump, so check again soon.
                timeout_s = max((earliest_recheck_ms - clock.now_ms) / 1000, 0.0) / (clock.rate or 1.0) + 0.005
                timeout_s = timeout_s if clock.rate else max(timeout_s, 1.0)
            await wait_for_event(self.open_requests.wake, timeout_s)
        self.open_requests.wake.clear()
        now_ms = await self._job_queue.now_ms()
        new_exposures, self.open_requests.new_exposures = self.open_requests.new_exposures, set()
        due_ids = self.open_requests.pop_scheduled() | {
            handler.record.request_id
            for handler in self.open_requests
            if (handler.next_recheck_ms or now_ms + 1) <= now_ms
            or (new_exposures and handler.may_concern(new_exposures))
        }
        try:
            while due_ids:
                await self._advance(next(iter(sorted(due_ids))), due_ids)
        except StoreError:
            self.open_requests.schedule_advance(*due_ids)  # so that they are checked again
            raise

    async def _advance(self, request_id: str, due_ids: set[str]) -> None:
        async with self.open_requests.lock:
            handler = self.open_requests.get(request_id)
            if handler is not None:
                now_ms = await self._job_queue.now_ms()
                try:
                    deadline_ms = handler.record.deadline_ms
                    if deadline_ms is not None and now_ms >= deadline_ms:
                        message = f"not done within {handler.spec.deadline_s:g} s"
                        if missing := handler.record.progress.lacks:
                            message += f"; not arrived: {missing}"
                        fault = RequestFault(code="deadline_passed", message=message)
                        await handler.end(RequestState.EXPIRED, fault, reason=message)
                    else:
                        await handler.advance(now_ms)
                except RapidError as error:
                    if is_transient(error):
                        raise
                    await handler.end(RequestState.FAILED, to_request_fault(error), reason=error.message)
                except Exception as error:  # this request fails; the others continue
                    log.exception("request failed", request_id=request_id)
                    message = f"{type(error).__name__}: {error}"[:1000]
                    await handler.end(RequestState.FAILED, RequestFault(code="internal_error", message=message))
                await self.open_requests.publish_progress(handler, now_ms)
                if handler.has_more_work:
                    self.open_requests.schedule_advance(request_id)
            due_ids.discard(request_id)
