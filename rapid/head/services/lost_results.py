"""Give Redis what it has lost, from the results store: the results of detectors, and the summaries that are due.

Raws that have a result are skipped after a restart, so nothing else would notice that Redis has lost that result.
"""

import asyncio

import structlog

from rapid.definitions.pipeline_kinds import JobKind
from rapid.head.batch_tracker import StoredBatch
from rapid.head.services.protocol import LeaderService
from rapid.job_queue.models import BatchKey
from rapid.job_queue.redo import RedoSkipped, find_batches_without_raws, request_summary, restore_results
from rapid.stores.results.due_batches import DueBatchStore

log = structlog.get_logger()

N_COMPARED_BATCHES = 200
"""Number of batches to compare, which covers more than an hour. A Redis restart loses only a few seconds of writes."""

N_ALWAYS_COMPARED = 20
"""Number of most recent batches whose summaries are always compared."""

DUE_INTERVAL_S = 5.0
"""Interval between looks at the due summaries [s]. One that is due at two of them is requested."""

RETRY_DELAY_S = 1.0
"""Delay before retrying a batch whose summary is being made [s]."""


class LostResultRestorer(LeaderService):
    """Leader service that restores results that Redis has lost."""

    name = "lost results"

    async def run(self) -> None:
        """Restore the results once, and then request the due summaries until cancelled."""
        await self._restore_results()

        store = DueBatchStore(self._results.engine)
        seen: set[int] = set()
        requested: set[int] = set()
        while True:
            marks = await asyncio.to_thread(store.list_summaries, self._camera.name)
            overdue = [mark for mark in marks if mark.id in seen and mark.id not in requested]
            for key in {BatchKey(run=mark.run, exposure_id=mark.exposure, pipeline=mark.pipeline) for mark in overdue}:
                await self._request_summary(key)

            requested, seen = seen, {mark.id for mark in marks}
            await asyncio.sleep(DUE_INTERVAL_S)

    async def _request_summary(self, key: BatchKey) -> None:
        if not await self._job_queue.execute(request_summary, key):
            await self._batches.repeat(key, {}, self._context.registry)

    async def _restore_results(self) -> None:
        """Compare the last batches. Redis loses writes only in a restart, which forces a new election."""
        batches_missing_raws = frozenset(
            await self._job_queue.execute(find_batches_without_raws, limit=N_COMPARED_BATCHES)
        )
        batches_to_restore = [
            *batches_missing_raws,
            *(key for key in await self._job_queue.recent(N_ALWAYS_COMPARED) if key not in batches_missing_raws),
        ]
        while batches_to_restore:
            batches_to_restore = [
                key
                for key in batches_to_restore
                if await self._restore(key, batches_missing_raws) is RedoSkipped.SUMMARY_IN_PROGRESS
            ]
            await asyncio.sleep(RETRY_DELAY_S)

    async def _restore(self, key: BatchKey, batches_missing_raws: frozenset[BatchKey]) -> int | RedoSkipped:
        if key.job_kind is not JobKind.RAW:
            return 0  # calib builds and afterburners: their results belong to other batches
        if key in batches_missing_raws:
            stored_batch = await self._batches.load_stored(key)
        else:
            stored_batch = StoredBatch({}, await self._batches.summary(key))
        if not stored_batch.results and stored_batch.summary is None:
            return 0
        n_restored = await self._job_queue.execute(
            restore_results,
            key,
            stored_batch.select_metrics(stored_batch.results),
            version=stored_batch.version,
            n_finished=stored_batch.summary.n_finished if stored_batch.summary else 0,
        )
        if isinstance(n_restored, int) and n_restored:
            log.info("restored results that Redis had lost", exposure_id=key.exposure_id, n_restored=n_restored)
        return n_restored
