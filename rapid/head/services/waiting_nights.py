"""Report the nights that stay due in the results store. No single gather sees that whole."""

import asyncio
import math
import time
from collections.abc import Sequence
from contextlib import closing

from rapid.base.runtime.progress import Stage, StageProgress
from rapid.coordination.health.findings import MIN_FAILING_S, describe_due_night
from rapid.head.alerts.settings import AlertSettings
from rapid.head.services.protocol import LeaderService
from rapid.stores.results.due import DueStage, DueStore

MAX_STANDSTILL_S = 900.0
"""Time without a finished pass after which all due nights count as stuck. A busy gather needs minutes for a long night."""


class WaitingNights:
    """Follows the nights that stay due. A long queue that moves, as after an upgrade, is no fault."""

    def __init__(self) -> None:
        self.progress = StageProgress(Stage.SETTLING, silence_s=math.inf)
        self._oldest_marks: set[int] = set()
        self._advanced_s = 0.0
        self._stuck_nights: set[int] = set()

    def add_marks(self, due: Sequence[DueStage], *, now_s: float) -> None:
        """Record the nights whose pass has failed or does not come."""
        reasons = {marks.stage.night.day_obs: marks.error for marks in due if marks.error}
        waiting = [marks for marks in due if not marks.error]

        oldest_marks = {marks.first_id for marks in waiting}
        if not (self._oldest_marks and self._oldest_marks <= oldest_marks):
            self._advanced_s = now_s
        self._oldest_marks = oldest_marks
        if now_s - self._advanced_s > MAX_STANDSTILL_S:
            reasons = {marks.stage.night.day_obs: "no gather is renewing them" for marks in waiting} | reasons

        for day_obs, reason in reasons.items():
            self.progress.fail(describe_due_night(day_obs, reason), day_obs, waited_s=MIN_FAILING_S)
        for day_obs in self._stuck_nights - reasons.keys():
            self.progress.succeed(day_obs)
        self._stuck_nights = set(reasons)


class WaitingNightsService(LeaderService):
    """Leader service that feeds `WaitingNights`."""

    name = "waiting nights"

    async def run(self) -> None:
        """Report until cancelled."""
        nights, store = WaitingNights(), DueStore(self._results.engine)
        with closing(nights.progress):
            while True:
                nights.add_marks(await asyncio.to_thread(store.list_due, self._camera.name), now_s=time.monotonic())
                await asyncio.sleep((self._context.settings.alerts or AlertSettings).measure_interval_s)
