"""The display's access to the stored hindsight. It settles nights itself only while no gather does."""

import contextlib
from concurrent.futures import Future, ThreadPoolExecutor

from rapid.definitions.camera.models import Camera
from rapid.display.settings import DisplaySettings
from rapid.gather.settling.settler import Settler
from rapid.judging.hindsight import NO_HINDSIGHT, Hindsight, read_stored_hindsight
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.store import ResultsStore

MAX_DECODED_NIGHTS = 4
MAX_WAITING_THREADS = 4
"""Number of threads that wait for exports. Requests for the same nights share one."""


class StoredHindsight:
    """The hindsight of one camera and run.

    Attributes
    ----------
    renewing
        The nights that were due when they were last read.
    shown_as_due
        The nights that a page may show as due. Whoever tells the pages about them empties the set.
    """

    def __init__(
        self, results: ResultsStore, products: ProductsStore, camera: Camera, settings: DisplaySettings
    ) -> None:
        self._results, self._products, self._camera, self._settings = results, products, camera, settings
        self._decoded: dict[int, tuple[str, Hindsight]] = {}
        self._page_thread = ThreadPoolExecutor(1, "settling")
        self._export_threads = ThreadPoolExecutor(MAX_WAITING_THREADS, "settling")
        self._requests: dict[tuple[frozenset[int], bool], Future[None]] = {}
        self._is_closed = False
        self.store = DueStore(results.engine)
        self.renewing: set[int] = set()
        self.shown_as_due: set[int] = set()

    def name_night(self, day_obs: int) -> NightKey:
        """Return the key of a night in the store."""
        return NightKey(self._camera.name, self._settings.run, day_obs)

    def read(self, day_obs: int) -> Hindsight:
        """Return what is stored for a night; the same object until that changes. This blocks."""
        night = self.name_night(day_obs)
        if self.store.is_due(night):
            self.renewing.add(day_obs)
            self.shown_as_due.add(day_obs)
        else:
            self.renewing.discard(day_obs)

        if (stamp := self.store.read_stamp(night)) is None:
            return NO_HINDSIGHT
        revision, hindsight = self._decoded.get(day_obs, ("", NO_HINDSIGHT))
        if revision != stamp.revision:
            hindsight = read_stored_hindsight(self._results, night) or NO_HINDSIGHT
            others = [item for item in self._decoded.items() if item[0] != day_obs][1 - MAX_DECODED_NIGHTS :]
            self._decoded = dict([*others, (day_obs, (stamp.revision, hindsight))])
        return hindsight

    def get_cached(self, day_obs: int) -> Hindsight:
        """Return what was last read for a night, without asking the store."""
        return self._decoded.get(day_obs, ("", NO_HINDSIGHT))[1]

    def settle(self, days: frozenset[int], *, waits: bool) -> Future[None]:
        """Run `Settler.settle` in the background. A call that has not begun serves all equal ones."""
        self._requests = {key: call for key, call in self._requests.items() if not (call.running() or call.done())}
        if (days, waits) not in self._requests:
            threads = self._export_threads if waits else self._page_thread
            self._requests[days, waits] = threads.submit(self._settle, days, waits=waits)
        return self._requests[days, waits]

    def _settle(self, days: frozenset[int], *, waits: bool) -> None:
        settler = Settler(self._results, self._products, self._camera, requirements=self._settings.requirements)
        with contextlib.closing(settler.settle(days, run=self._settings.run, waits=waits)) as steps:
            for _ in steps:
                if self._is_closed:
                    return

    def close(self) -> None:
        """End the work in the background. This blocks until its present step is done."""
        self._is_closed = True
        for threads in (self._page_thread, self._export_threads):
            threads.shutdown(cancel_futures=True)
