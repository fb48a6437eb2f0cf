"""Restore results that Redis has lost from the results store, when a head becomes the leader.

Raws that have a result are skipped after a restart, so nothing else would notice that Redis has lost that result.
"""

import asyncio

import structlog

from rapid.board.dispatch.models import BatchKey
from rapid.board.dispatch.redo import RedoSkipped
from rapid.board.dispatch.restore import find_batches_without_raws, restore_results
from rapid.definitions.pipeline.models import base_pipeline_name, is_calib_build_pipeline
from rapid.head.batch_tracker import StoredBatch
from rapid.head.services.protocol import LeaderContext, LeaderService

log = structlog.get_logger()

N_COMPARED_BATCHES = 200
"""Number of batches to compare, which covers more than an hour. A server loses only a few seconds of writes."""

N_ALWAYS_COMPARED = 20
"""Number of most recent batches whose summaries are always compared."""

RETRY_DELAY_S = 1.0
"""Delay before retrying a batch whose gather is running [s]."""


class LostResults(LeaderService):
    """Leader service that restores results that Redis has lost."""

    name = "lost results"

    def __init__(self, context: LeaderContext) -> None:
        self._camera = context.camera
        self._board = context.board
        self._batches = context.batches

    async def run(self) -> None:
        """Compare once, then wait until cancelled. Redis loses writes only in a restart, which forces a new election."""
        without_raws = frozenset(
            await find_batches_without_raws(self._board.connection, self._camera.name, limit=N_COMPARED_BATCHES)
        )
        waiting = [
            *without_raws,
            *(key for key in await self._board.recent(N_ALWAYS_COMPARED) if key not in without_raws),
        ]
        while waiting:
            waiting = [key for key in waiting if await self._restore(key, without_raws) is RedoSkipped.GATHERING]
            await asyncio.sleep(RETRY_DELAY_S)
        await asyncio.Event().wait()

    async def _restore(self, key: BatchKey, without_raws: frozenset[BatchKey]) -> int | RedoSkipped:
        if is_calib_build_pipeline(key.pipeline) or base_pipeline_name(key.pipeline) is not None:
            return 0  # their results belong to other batches
        if key in without_raws:
            stored = await self._batches.stored(key)
        else:
            stored = StoredBatch({}, await self._batches.summary(key))
        if not stored.results and stored.summary is None:
            return 0
        restored = await restore_results(
            self._board.connection,
            self._camera.name,
            key,
            stored.select_metrics(stored.results),
            version=stored.version,
            n_finished=stored.summary.n_finished if stored.summary else 0,
        )
        if isinstance(restored, int) and restored:
            log.info("restored results that Redis had lost", exposure_id=key.exposure_id, n_restored=restored)
        return restored
