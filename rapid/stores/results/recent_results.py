"""A results store that decodes each recent result only once.

Decoding the results of a focal plane takes ten times as long as fetching them. A gather needs them for the verdict, for
the mosaics, and as the reference of later exposures. The head needs them for each comparison of their inputs.
"""

import threading
from collections import defaultdict
from collections.abc import Iterable
from functools import lru_cache
from typing import Any

import sqlalchemy as sa

from rapid.base.runtime.lru_cache import LruCache
from rapid.stores.results.damaged_rows import read_results, read_summary
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.schema import BATCH_COLUMNS
from rapid.stores.results.store import ResultsStore

N_RESULTS_PER_DETECTOR = 4
"""Number of results that are kept for each detector, at about 50 kB each."""

N_SUMMARIES = 8
"""Number of summaries that are kept."""

_Entry = tuple[tuple[Any, ...], list[DetectorResult]]
"""A row, and its result unless it is damaged."""


class RecentResults(ResultsStore):
    """A results store whose results and summaries may be shared objects, which the caller must not change.

    It is thread-safe. Every call fetches the rows, and an object is reused only if its row is the same. It is
    therefore never out of date.
    """

    def __init__(self, engine: sa.Engine) -> None:
        super().__init__(engine)
        self._decode_summary = lru_cache(N_SUMMARIES)(read_summary)
        self._entries_by_detector: defaultdict[int, LruCache[tuple[Any, ...], _Entry]] = defaultdict(
            lambda: LruCache(N_RESULTS_PER_DETECTOR)
        )
        self._entries_lock = threading.Lock()

    def preload(self, camera: str, exposure: int, *, run: str, pipeline: str, detectors: Iterable[int]) -> None:
        """Decode some results of a batch, so that `results_of` need not."""
        self._read_batch({"camera": camera, "exposure": exposure, "run": run, "pipeline": pipeline}, detectors)

    def _decode_batch(self, batch: dict[str, Any], rows: Iterable[Any], /) -> list[DetectorResult]:
        key, results = tuple(batch[name] for name in BATCH_COLUMNS), []
        for row in rows:
            with self._entries_lock:
                entries = self._entries_by_detector[row.detector]
                entry = entries.get(key)
                if entry is None or entry[0] != tuple(row):
                    entry = tuple(row), read_results([row])
                entries[key] = entry
            results += entry[1]
        return results
