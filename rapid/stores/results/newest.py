"""Find the exposure that was taken last. After a camera's clock was set back, it is not the one with the highest id."""

from collections.abc import Sequence
from datetime import datetime

from rapid.definitions.exposure.arrival_stamp import find_newest_exposure, get_clock_epoch
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

N_LATEST = 20


def read_latest_summaries(results: ResultsStore, camera: str, *, limit: int = N_LATEST) -> list[ExposureSummary]:
    """Return up to ``limit`` summaries with the highest ids, and as many that were stored last. They may overlap."""
    highest = results.summaries(camera, limit=limit)
    return [*highest, *results.last_gathered(camera, limit=limit)] if highest else []


class LatestSummaries:
    """Reads the summaries with the highest ids and those that were stored last, and decodes each of them only once.

    Attributes
    ----------
    state
        A value that changes with those summaries; empty without any.
    """

    def __init__(self, results: ResultsStore, camera: str, run: str) -> None:
        self._results, self._camera, self._run = results, camera, run
        self._known: dict[tuple[object, ...], ExposureSummary] = {}
        self.state: frozenset[tuple[object, ...]] = frozenset()

    def read(self) -> list[ExposureSummary]:
        """Return the summaries as they are now."""
        known: dict[tuple[object, ...], ExposureSummary] = {}
        camera, run = self._camera, self._run
        for row in self._results.list_latest_rows(camera, run=run, limit=N_LATEST):
            exposure_id, pipeline, *_ = row
            summary = self._known.get(row) or self._results.latest_summary(
                camera, exposure_id, pipeline=pipeline, run=run
            )
            if summary is not None:
                known[row] = summary
        self._known, self.state = known, frozenset(known)
        return list(known.values())


def select_newest_summaries(summaries: Sequence[ExposureSummary], *, now: datetime) -> list[ExposureSummary]:
    """Return those of some summaries that belong to the exposure that was taken last."""
    newest = find_newest_exposure(((get_clock_epoch(summary.info), summary.exposure) for summary in summaries), now=now)
    return [summary for summary in summaries if summary.exposure == newest]
