"""Run the passes of a camera under its lease, or wait for the process that holds it."""

import contextlib
import threading
import time
from collections.abc import Callable, Collection, Generator, Iterable
from pathlib import Path

import structlog

from rapid.definitions.camera.models import Camera
from rapid.errors import LeaseLostError, RapidError, Retry, StoreError
from rapid.gather.settling.night_pass import FeatureRenewal, Steps, store_hindsight
from rapid.judging.dependencies import hash_inputs, hash_settings
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.deepest_exposures import DeepestExposures
from rapid.stores.results.due import DueStage, DueStore, NightKey, Stage
from rapid.stores.results.due_schema import DueWork
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.recent_results import RecentResults
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.ledger import RecordingStore

log = structlog.get_logger()

SLICE_S = 0.25
"""Time after which a pass returns to its caller, who may have more urgent work."""
POLL_S = 0.1
"""Interval at which a reader looks whether another process has settled its nights."""


class Settler:
    """Settles the nights of one camera. Its methods block, and one thread at a time may call them.

    Attributes
    ----------
    begun
        The stages that are in progress.
    changed
        The summaries that were revised. A caller that announces them empties the list.
    """

    def __init__(
        self, results: ResultsStore, products: ProductsStore, camera: Camera, *, requirements: Path | None = None
    ) -> None:
        self._results = ResultsStore(results.engine, with_imported=True)
        self._recent_results = results if isinstance(results, RecentResults) else RecentResults(results.engine)
        self._products = RecordingStore(products, results.engine)
        self._lease = SettlingLease(results.engine, camera.name)
        self._is_leader = False
        self.camera, self.requirements = camera, requirements
        self.store = DueStore(results.engine)
        self.begun: dict[Stage, Steps] = {}
        self.changed: list[ExposureSummary] = []

    def lead(self) -> bool:
        """Keep or acquire the lease, and return whether this process holds it."""
        if self._is_leader:
            with contextlib.suppress(LeaseLostError):
                self._lease.keep()
                return True
        self.begun.clear()
        self._is_leader = self._lease.acquire()
        if self._is_leader:
            DeepestExposures(self._results.engine).clear()
        return self._is_leader

    def release(self) -> None:
        """Give up the lease. What is unfinished stays due."""
        if self._is_leader:
            self._is_leader = False
            with contextlib.suppress(StoreError):  # The lease then expires.
                self._lease.release()

    def mark_outdated(self, nights: Iterable[NightKey]) -> None:
        """Mark the nights that have changed without a mark, or were settled with other settings than the leader's."""
        settings = hash_settings(self.camera, self.requirements)
        stamps = {night: self.store.read_stamp(night) for night in nights}
        inputs = hash_inputs(self._results, stamps)
        for night, stamp in stamps.items():
            if stamp is None or stamp.inputs != inputs[night]:
                if not self.store.is_due(night) and stamp == self.store.read_stamp(night):
                    self.store.mark([night], DueWork.FEATURES)
            elif stamp.settings != settings and self.lead():
                self.store.mark([night], DueWork.HINDSIGHT)

    def advance(self, stage: Stage, *, must_pause: Callable[[], bool] = lambda: False) -> bool:
        """Work on a stage for at most `SLICE_S`, as the leader. Return False if it has failed, which is recorded.

        Raises
        ------
        StoreError
            Raised if a store is unavailable.
        """
        end_s = time.monotonic() + SLICE_S
        try:
            steps = self.begun.pop(stage, None) or self._begin(stage)
            for changed in steps:
                self.changed += changed
                if time.monotonic() > end_s or must_pause():
                    self.begun[stage] = steps
                    break
        except LeaseLostError:
            self._is_leader = False
        except Exception as error:  # One night fails alone.
            if isinstance(error, StoreError) and error.retry is Retry.LATER:
                raise
            log.exception("A night could not be settled", day_obs=stage.night.day_obs, run=stage.night.run)
            self.store.set_error(stage, error.message if isinstance(error, RapidError) else repr(error))
            return False
        return True

    def _begin(self, stage: Stage) -> Steps:
        night, camera, requirements = stage.night, self.camera, self.requirements
        if stage.is_hindsight:
            return store_hindsight(night, self._results, self._lease, camera=camera, requirements=requirements)
        return FeatureRenewal(
            night, self._recent_results, self._products, self._lease, camera=camera, requirements=requirements
        ).run()

    def settle(self, days: Collection[int], *, run: str = "prompt", waits: bool = True) -> Generator[int, None, None]:
        """Return when some nights reflect all changes so far. Meanwhile, keep yielding the number of stages left.

        The work is done here unless another process holds the lease. A night that fails stays due, with its error.

        Parameters
        ----------
        waits
            Whether to wait for that other process.

        Raises
        ------
        ConfigurationError
            Raised if the requirements are not valid.
        """
        nights = {night for night in self.store.list_nights(self.camera.name) if night.run == run}
        wanted = {night for night in nights if night.day_obs in days}
        # Any night may have the clearest exposures of a field, so the first stage is needed for all of them.
        stages = [Stage(night, is_hindsight=False) for night in sorted(nights) if wanted]
        stages += [Stage(night, is_hindsight=True) for night in sorted(wanted)]
        try:
            self.mark_outdated(wanted)
            due = self.store.list_due(self.camera.name)
            for index, stage in enumerate(stages):
                last_id = max((marks.last_id for marks in due if marks.stage == stage), default=0)
                while found := [marks for marks in due if marks.stage == stage and marks.first_id <= last_id]:
                    if not (waits or self.lead()):
                        return
                    yield _count_stages(stages[index:], due)
                    has_failed = not self._advance_or_wait(stage, found)
                    due = self.store.list_due(self.camera.name)
                    if has_failed:
                        break
        finally:
            self.release()

    def _advance_or_wait(self, stage: Stage, found: Collection[DueStage]) -> bool:
        if self.lead():
            self.changed.clear()
            return self.advance(stage)
        if any(marks.error for marks in found):
            return False
        if not any(marks.is_awaited for marks in found):
            with contextlib.suppress(StoreError):  # A user who may only read waits a little longer.
                self.store.set_awaited(stage)
        threading.Event().wait(POLL_S)
        return True


def _count_stages(stages: Iterable[Stage], due: Collection[DueStage]) -> int:
    """Return how many of some stages are due, or will be."""
    expected = {marks.stage for marks in due} | {Stage(marks.stage.night, is_hindsight=True) for marks in due}
    return len(expected.intersection(stages))
