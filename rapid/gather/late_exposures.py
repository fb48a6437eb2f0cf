"""Update later exposures when an earlier one is summarised after them.

Workers take the newest exposure first. After a start or an outage, an exposure therefore gets its verdict before the
earlier exposures from which its baselines (usual values) are computed.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Iterator
from datetime import UTC, datetime, timedelta
from itertools import takewhile
from pathlib import Path

import structlog

from rapid.definitions.exposure.models import ImageType
from rapid.gather.additions import add_to_published
from rapid.judging.verdicts import judge_with_hindsight, judge_with_new_history
from rapid.stores.products.store import ProductsStore
from rapid.stores.products.summary_document import put_summary
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

MAX_SWEEP_LENGTH = 20
"""Maximum number of earlier exposures that are searched for the start of a focus sweep."""
MAX_RECOMPUTED_VERDICTS = 5000
"""Maximum number of later exposures whose verdicts are recomputed."""
MAX_OTHER_NIGHT_AGE = timedelta(hours=12)
"""Verdicts of later nights are recomputed only if they are this recent. Observers have already acted on older ones."""
DEBOUNCE_S = 0.5
"""Idle time after which verdicts are recomputed, so that a backlog needs one pass instead of one per exposure."""
FINISH_TIMEOUT_S = 7.0
"""Maximum time for which a stopping gather recomputes verdicts. `rapid up` waits a little longer for its roles."""


def recompute_following_verdicts(
    late_summary: ExposureSummary, results: ResultsStore, products: ProductsStore, *, requirements: Path | None = None
) -> Iterator[tuple[ExposureSummary, bool]]:
    """Recompute the verdicts after a late exposure, oldest first; yield each summary and whether its verdict changed."""
    yield from _add_start_to_sweep(late_summary, results, products, requirements)
    cutoff_time = datetime.now(UTC) - MAX_OTHER_NIGHT_AGE
    for summary in _read_following(late_summary, results, limit=MAX_RECOMPUTED_VERDICTS):
        if (
            summary.day_obs != late_summary.day_obs
            and summary.gathered_at is not None
            and summary.gathered_at < cutoff_time
        ):
            return
        updated_summary = judge_with_new_history(summary, results, requirements=requirements)
        if updated_summary is not None:
            put_summary(updated_summary, products, read_stored=results.same_summary)
        yield updated_summary or summary, updated_summary is not None
        yield from _add_start_to_sweep(updated_summary or summary, results, products, requirements)


def _add_start_to_sweep(
    summary: ExposureSummary, results: ResultsStore, products: ProductsStore, requirements: Path | None
) -> Iterator[tuple[ExposureSummary, bool]]:
    """Correct the verdicts on the first exposures of a sweep, which were judged before it could be recognised."""
    if summary.verdict is None or not summary.verdict.is_in_sweep or summary.image_type == ImageType.FOCUS.value:
        return
    nearby = results.summaries(
        summary.camera, day_obs=summary.day_obs, run=summary.run, before=summary.exposure, limit=MAX_SWEEP_LENGTH
    )
    earlier = (other for other in nearby if other.pipeline == summary.pipeline)
    unmarked = takewhile(lambda other: other.verdict is not None and not other.verdict.is_in_sweep, earlier)
    for other in unmarked:
        ((_, verdict),) = judge_with_hindsight([other], results, requirements=requirements)
        if verdict is None or not verdict.is_in_sweep:
            return
        if (updated_summary := add_to_published(other, results, products, verdict=verdict)) is not None:
            yield updated_summary, True


def _read_following(late_summary: ExposureSummary, results: ResultsStore, *, limit: int) -> Iterator[ExposureSummary]:
    for exposure in FeatureStore(results.engine).list_later_exposures(late_summary, limit=limit):
        summary = results.latest_summary(
            late_summary.camera, exposure, pipeline=late_summary.pipeline, run=late_summary.run
        )
        if summary is not None:
            yield summary


class LaterVerdictUpdater:
    """Recomputes verdicts that were made before an earlier exposure was processed.

    The final verdicts then do not depend on the order in which the exposures were processed.

    Parameters
    ----------
    announce
        Called with each summary whose verdict has changed.
    """

    def __init__(
        self,
        results: ResultsStore,
        products: ProductsStore,
        announce: Callable[[ExposureSummary], Awaitable[None]],
        *,
        requirements: Path | None = None,
    ) -> None:
        self._results, self._products, self._announce, self._requirements = results, products, announce, requirements
        self._earliest_new_summary: dict[tuple[str, str, str], ExposureSummary] = {}
        self._new_summary = asyncio.Event()

    def record_summary(self, summary: ExposureSummary) -> None:
        """Record a new summary, so that the verdicts of any exposures after it are recomputed."""
        if not summary.is_sky or summary.verdict is None or summary.verdict.is_provisional:
            return
        camera_run_pipeline = (summary.camera, summary.run, summary.pipeline)
        earliest = self._earliest_new_summary.get(camera_run_pipeline)
        if earliest is None or summary.exposure < earliest.exposure:
            self._earliest_new_summary[camera_run_pipeline] = summary
        self._new_summary.set()

    async def run(self) -> None:
        """Recompute verdicts until the task is cancelled."""
        while True:
            await self._new_summary.wait()
            await self._debounce()
            await self._recompute_pending()

    async def finish(self) -> None:
        """Recompute what is pending after `run` has been cancelled. No later start would know that it is due."""
        self._new_summary.clear()
        try:
            async with asyncio.timeout(FINISH_TIMEOUT_S):
                await self._recompute_pending()
        except TimeoutError:
            log.warning("Some verdicts were not compared with the exposures that were processed after them")

    async def _recompute_pending(self) -> None:
        while self._earliest_new_summary and not self._new_summary.is_set():
            _, late_summary = self._earliest_new_summary.popitem()
            try:
                await self._recompute(late_summary)
            except asyncio.CancelledError:
                self.record_summary(late_summary)
                raise
            except Exception:  # The stored verdicts stay valid, and the gather must continue.
                log.exception("Later verdicts could not be recomputed", exposure_id=late_summary.exposure)

    async def _debounce(self) -> None:
        """Wait until no summary has arrived for `DEBOUNCE_S`. The wait is limited, because summaries may keep arriving."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(60 * DEBOUNCE_S):
                while True:
                    self._new_summary.clear()
                    async with asyncio.timeout(DEBOUNCE_S):
                        await self._new_summary.wait()
        self._new_summary.clear()

    async def _recompute(self, late_summary: ExposureSummary) -> None:
        camera_run_pipeline = (late_summary.camera, late_summary.run, late_summary.pipeline)
        rejudged = recompute_following_verdicts(
            late_summary, self._results, self._products, requirements=self._requirements
        )
        while (outcome := await asyncio.to_thread(lambda: next(rejudged, None))) is not None:
            summary, has_changed = outcome
            if has_changed:
                await self._announce(summary)
            earliest = self._earliest_new_summary.get(camera_run_pipeline)
            if earliest is not None and earliest.exposure <= summary.exposure:
                return  # An earlier summary has arrived meanwhile, and its pass will cover the remaining exposures.
