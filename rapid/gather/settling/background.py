"""Settle nights in a gather, while it has no summary to make."""

import asyncio
import contextlib
import math
import time
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Collection

import structlog

from rapid.base.runtime.backoff import backoff_delay, wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.coordination.health.self_check import SelfCheck
from rapid.errors import ConfigurationError, StoreError
from rapid.gather.settling.settler import Settler
from rapid.job_queue.models import PROMPT
from rapid.judging.dependencies import hash_settings
from rapid.stores.results.due import NightKey, SettlingStage
from rapid.stores.results.due_schema import DueWork
from rapid.stores.results.models import ExposureSummary

log = structlog.get_logger()

POLL_S = 0.5
"""Interval at which an idle gather looks for marks, which any process may have set."""
MAX_YIELD_S = 2.0
"""Maximum time for which one slice of a pass waits for summaries. A busy gather still gets a ninth of its time for it."""
REST_RATIO = 5.0
"""Pause before a stage is repeated, in units of its CPU time, so that one pass serves many arrivals."""
RETRY_S = 30.0
"""Longest pause after a failure. The first ones are shorter, because the cause may be a short outage."""
QUIET_S = 1800.0
"""Time without new features after which all nights are compared with each other again. It outlasts a long exposure."""


class BackgroundSettler:
    """Holds the lease for as long as the gather runs, or waits to take it over.

    Parameters
    ----------
    gather_jobs
        The summaries that are being made. The pass pauses for them.
    announce
        Called with each summary that was revised.
    """

    def __init__(
        self,
        settler: Settler,
        gather_jobs: Collection[asyncio.Task[None]],
        announce: Callable[[ExposureSummary], Awaitable[None]],
        self_check: SelfCheck | None = None,
    ) -> None:
        self._self_check = self_check or SelfCheck()
        self._settler, self._gather_jobs, self._announce = settler, gather_jobs, announce
        self._settings = ""
        self._unchecked: list[NightKey] = []
        self._next_check_s = math.inf
        self._is_readers_turn = False
        self._cpu_s: defaultdict[SettlingStage, float] = defaultdict(float)
        self._n_failures: Counter[SettlingStage] = Counter()
        self._resting_until_s: dict[SettlingStage, float] = {}

    async def run(self, stop: asyncio.Event) -> None:
        """Settle nights until ``stop`` is set. The next start, or another process, continues the work."""
        outage = Outage("cannot settle nights", stop=stop)
        try:
            while not stop.is_set():
                try:
                    async with outage:
                        await self._take_turn(stop)
                except Exception:  # The gather must go on, and the work stays due.
                    log.exception("Nights cannot be settled")
                    await wait_for_event(stop, RETRY_S)
        finally:
            await asyncio.to_thread(self._settler.release)

    async def _take_turn(self, stop: asyncio.Event) -> None:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(MAX_YIELD_S):
                while self._gather_jobs:
                    await asyncio.wait(self._gather_jobs)
        has_worked = await asyncio.to_thread(self._work, may_pause=not self._gather_jobs)
        while self._settler.changed:
            await self._announce(self._settler.changed[0])
            del self._settler.changed[0]
        if not has_worked:
            await wait_for_event(stop, POLL_S)

    def _work(self, *, may_pause: bool) -> bool:
        """Do one slice of the most urgent work, and return whether there was any."""
        if self._self_check.fault:  # Another gather can do it.
            self._settler.release()
        if self._self_check.fault or not self._settler.lead():
            self._settings = ""
            return False
        if (stage := self._choose_stage()) is None:
            return self._check_next_night()

        start_s = time.thread_time()
        has_succeeded = self._settler.advance(stage, must_pause=lambda: may_pause and bool(self._gather_jobs))
        self._cpu_s[stage] += time.thread_time() - start_s
        if stage not in self._settler.begun:
            self._rest(stage, has_succeeded=has_succeeded)
        return True

    def _rest(self, stage: SettlingStage, *, has_succeeded: bool) -> None:
        """Put off the next pass of a stage that has ended, and after new features also the check of all nights."""
        rest_s = REST_RATIO * self._cpu_s.pop(stage)
        if has_succeeded:
            del self._n_failures[stage]
        else:
            self._n_failures[stage] += 1
            rest_s = max(rest_s, backoff_delay(self._n_failures[stage], POLL_S, RETRY_S))
        self._resting_until_s[stage] = time.monotonic() + rest_s

        if has_succeeded and not stage.is_hindsight:
            self._next_check_s = time.monotonic() + QUIET_S

    def _choose_stage(self) -> SettlingStage | None:
        """Return the stage to work on: tonight's features, what a reader waits for, tonight's hindsight, the rest.

        Every second slice goes to the readers, so that they are served however fast exposures arrive.
        """
        store, camera = self._settler.store, self._settler.camera.name
        now_s = time.monotonic()
        self._resting_until_s = {stage: end_s for stage, end_s in self._resting_until_s.items() if end_s > now_s}
        due = store.list_due(camera)
        awaited = {marks.stage for marks in due if marks.is_awaited}
        if not (ready := awaited | {marks.stage for marks in due}.difference(self._resting_until_s)):
            return None
        self._is_readers_turn = not self._is_readers_turn
        if awaited and self._is_readers_turn:
            ready = awaited
        tonight = store.find_newest_night(camera, PROMPT)

        def rank(stage: SettlingStage) -> tuple[int, ...]:
            is_tonight = stage.night == tonight
            # Features depend on earlier nights, whereas readers want the newest hindsight first.
            order = stage.night.day_obs if stage.is_hindsight else -stage.night.day_obs
            return is_tonight and not stage.is_hindsight, stage in awaited, is_tonight, not stage.is_hindsight, order

        return max(ready, key=rank)

    def _check_next_night(self) -> bool:
        """Check one night for being outdated. All are checked after a start, new requirements, and the observing."""
        settler = self._settler
        with contextlib.suppress(ConfigurationError):  # Verdicts and reports say what is wrong with the file.
            settings = hash_settings(settler.camera, settler.requirements)
            if settings != self._settings or time.monotonic() >= self._next_check_s:
                self._unchecked = settler.store.list_nights(settler.camera.name)
                self._settings = settings
                self._next_check_s = math.inf
            if self._unchecked:
                self._check(self._unchecked[-1])
                self._unchecked.pop()
                return True
        return False

    def _check(self, night: NightKey) -> None:
        try:
            self._settler.mark_outdated([night])
            self._settler.mark_compared([night])
        except StoreError:  # If only this night is damaged, its pass records that.
            self._settler.store.mark([night], DueWork.HINDSIGHT)
