"""Read a night's summaries page by page, because a whole night has up to a hundred megabytes."""

from collections.abc import Iterator

from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

PAGE_SIZE = 64
"""Summaries read at a time."""


def iter_summaries(
    results: ResultsStore, camera: str, *, day_obs: int, run: str | None = "prompt", page: int = PAGE_SIZE
) -> Iterator[ExposureSummary]:
    """Yield the newest version of each summary of a night, newest exposure first.

    Parameters
    ----------
    page
        Number of summaries in memory at a time; larger if one exposure has more.
    """
    before: int | None = None
    limit = page
    while True:
        summaries = results.summaries(camera, day_obs=day_obs, run=run, limit=limit, before=before)
        if len(summaries) < limit:
            yield from summaries
            return
        last_exposure_id = summaries[-1].exposure
        fully_read = [summary for summary in summaries if summary.exposure != last_exposure_id]
        if not fully_read:
            limit *= 2  # an exposure with more pipelines than fit on a page
            continue
        yield from fully_read
        # The last exposure may continue on the next page, so the next page starts with it again.
        before, limit = last_exposure_id + 1, page
