"""Run the passes of a camera under its lease, or wait for the process that holds it."""

import contextlib
import threading
import time
from collections.abc import Callable, Collection, Generator, Iterable, Sequence
from pathlib import Path
from weakref import WeakKeyDictionary

import sqlalchemy as sa
import structlog

from payloads.verdict.requirements import load_requirements
from rapid.definitions.camera.models import Camera
from rapid.errors import LeaseLostError, RapidError, StoreError
from rapid.gather.settling.last_pass import LastPass
from rapid.gather.settling.night_pass import FeatureRenewal, Steps, store_hindsight
from rapid.gather.settling.related_nights import find_related_nights
from rapid.judging.dependencies import Comparisons, hash_other_nights, hash_settings
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.deepest_exposures import DeepestExposures
from rapid.stores.results.due import DueStage, DueStore, NightKey, SettlingStage
from rapid.stores.results.due_schema import DueWork
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.recent_results import RecentResults
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.sql import DamagedPageError
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.ledger import RecordingStore

log = structlog.get_logger()

SLICE_S = 0.25
"""Time after which a pass returns to its caller, who may have more urgent work."""
POLL_S = 0.1
"""Interval at which a reader looks whether another process has settled its nights."""

_COMPARED_AT: WeakKeyDictionary[sa.Engine, dict[NightKey, int]] = WeakKeyDictionary()
"""For each night, its `hash_other_nights` when this process last compared it with them."""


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
        self._last_pass: LastPass | None = None
        self.camera, self.requirements = camera, requirements
        self.store = DueStore(results.engine)
        self.begun: dict[SettlingStage, Steps] = {}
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
        """Mark the nights that have no hindsight, or were settled with other settings than the leader's."""
        settings = hash_settings(self.camera, self.requirements)
        for night in nights:
            if (stamp := self.store.read_stamp(night)) is None:
                if not self.store.is_due(night) and self.store.read_stamp(night) is None:
                    self.store.mark([night], DueWork.FEATURES)
            elif stamp.settings != settings and self.lead():
                self.store.mark([night], DueWork.HINDSIGHT)

    def mark_compared(self, nights: Collection[NightKey]) -> None:
        """Mark those of some nights of one run whose hindsight rests on an earlier state of other nights.

        A pass does not mark them, because each exposure would then have all nights of its field judged again.
        """
        if not nights:
            return
        settings = hash_settings(self.camera, self.requirements)
        comparisons = Comparisons(self._results, load_requirements(self.requirements))
        compared_at = _COMPARED_AT.setdefault(self._results.engine, {})
        for night, others in hash_other_nights(self.store, nights).items():
            if compared_at.get(night) == others:
                continue
            if (stamp := self.store.read_stamp(night)) and stamp.settings != settings:
                continue  # Its checksums cannot be reproduced here.
            try:
                is_outdated = comparisons.is_outdated(night)
            except Exception:  # noqa: BLE001 - the pass meets the same error, and records it
                is_outdated = True
            if is_outdated:
                self.store.mark([night], DueWork.HINDSIGHT)
            compared_at[night] = others

    def advance(self, stage: SettlingStage, *, must_pause: Callable[[], bool] = lambda: False) -> bool:
        """Work on a stage for at most `SLICE_S`, as the leader. Return False if it has failed, which is recorded.

        Raises
        ------
        StoreError
            Raised if the results store is unavailable, so that not even the failure can be recorded.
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
        except Exception as error:  # noqa: BLE001 - one night fails alone
            self._record_failure(stage, error)
            return False
        return True

    def _record_failure(self, stage: SettlingStage, error: Exception) -> None:
        reason = error.message if isinstance(error, RapidError) else repr(error)
        self.store.set_error(stage, reason)
        is_unforeseen = not isinstance(error, RapidError)
        log.error("A night could not be settled", **stage.night._asdict(), error=reason, exc_info=is_unforeseen)

    def _begin(self, stage: SettlingStage) -> Steps:
        night, camera, requirements = stage.night, self.camera, self.requirements
        if stage.is_hindsight:
            if self._last_pass is None or self._last_pass.night != night:
                self._last_pass = LastPass(night)
            return store_hindsight(
                night,
                self._results,
                self._lease,
                camera=camera,
                requirements=requirements,
                products=self._products,
                last_pass=self._last_pass,
            )
        return FeatureRenewal(
            night, self._recent_results, self._products, self._lease, camera=camera, requirements=requirements
        ).run()

    def settle(self, days: Collection[int], *, run: str = "prompt", waits: bool = True) -> Generator[int, None, None]:
        """Return when some nights reflect all changes so far. Meanwhile, keep yielding the number of stages left.

        The work is done here unless another process holds the lease. A night that fails stays due, with its error.
        No stage is awaited for more than two passes, whatever arrives meanwhile.

        Parameters
        ----------
        waits
            Whether to wait for that other process.

        Raises
        ------
        ConfigurationError
            Raised if the requirements are not valid.
        """
        nights = [night for night in self.store.list_nights(self.camera.name) if night.run == run]
        if not (wanted := [night for night in nights if night.day_obs in days]):
            return
        try:
            self.mark_outdated(wanted)
            if not waits and self.store.list_due(self.camera.name) and not self.lead():
                self.mark_compared([night for night in wanted if not self.store.is_due(night)])
                return

            features = [SettlingStage(night, is_hindsight=False) for night in self._list_needed(nights, wanted)]
            hindsights = [SettlingStage(night, is_hindsight=True) for night in wanted]
            yield from self._finish(features, later=hindsights, waits=waits)
            self.mark_compared(wanted)
            yield from self._finish(hindsights, later=[], waits=waits)
        finally:
            self.release()

    def _list_needed(self, nights: Sequence[NightKey], wanted: Sequence[NightKey]) -> Sequence[NightKey]:
        """Return the nights whose first stage must come before the hindsight of the wanted ones, oldest first."""
        others = {SettlingStage(night, is_hindsight=False) for night in set(nights).difference(wanted)}
        if others.isdisjoint(marks.stage for marks in self.store.list_due(self.camera.name)):
            return nights  # Only those will be due that the wanted nights serve as references.
        try:
            return find_related_nights(self._results, nights, set(wanted))
        except DamagedPageError:  # That night will fail in its own pass.
            return nights

    def _finish(
        self, stages: list[SettlingStage], *, later: list[SettlingStage], waits: bool
    ) -> Generator[int, None, None]:
        """See each stage through the marks that it has when its turn comes, or until it fails."""
        due = self.store.list_due(self.camera.name)
        for index, stage in enumerate(stages):
            last_id = max((marks.last_id for marks in due if marks.stage == stage), default=0)
            while found := [marks for marks in due if marks.stage == stage and marks.first_id <= last_id]:
                if not (waits or self.lead()):
                    return
                yield _count_stages(stages[index:] + later, due)
                has_failed = not self._advance_or_wait(stage, found)
                due = self.store.list_due(self.camera.name)
                if has_failed:
                    break

    def _advance_or_wait(self, stage: SettlingStage, found: Collection[DueStage]) -> bool:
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


def _count_stages(stages: Iterable[SettlingStage], due: Collection[DueStage]) -> int:
    """Return how many of some stages are due, or will be."""
    expected = {marks.stage for marks in due} | {SettlingStage(marks.stage.night, is_hindsight=True) for marks in due}
    return len(expected.intersection(stages))
