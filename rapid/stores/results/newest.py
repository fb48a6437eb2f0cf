"""Find the exposure that was taken last. After a camera's clock was set back, it is not the one with the highest id."""

from collections.abc import Sequence
from datetime import datetime

from rapid.definitions.exposure.arrival_stamp import find_newest_exposure, get_clock_epoch
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def read_latest_summaries(results: ResultsStore, camera: str, *, limit: int = 20) -> list[ExposureSummary]:
    """Return up to ``limit`` summaries with the highest ids, and as many that were stored last. They may overlap."""
    highest = results.summaries(camera, limit=limit)
    return [*highest, *results.last_gathered(camera, limit=limit)] if highest else []


def select_newest_summaries(summaries: Sequence[ExposureSummary], *, now: datetime) -> list[ExposureSummary]:
    """Return those of some summaries that belong to the exposure that was taken last."""
    newest = find_newest_exposure(((get_clock_epoch(summary.info), summary.exposure) for summary in summaries), now=now)
    return [summary for summary in summaries if summary.exposure == newest]
