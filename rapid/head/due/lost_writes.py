"""Compare the newest batches of the job queue with the results store, because either may have lost its last writes."""

import asyncio

import structlog

from rapid.definitions.pipeline_kinds import JobKind
from rapid.head.batch_tracker import BatchTracker, StoredBatch
from rapid.job_queue.models import BatchKey
from rapid.job_queue.redo import RedoSkipped, find_batches_without_raws, restore_results

log = structlog.get_logger()

N_BATCHES_WITHOUT_RAWS = 200
"""Number of batches whose missing raws are compared, which covers more than an hour. Redis loses only a few seconds."""

N_SUMMARIES = 20
"""Number of batches whose summaries are compared."""

N_BATCHES_OF_STORE = 5
"""Number of batches that the store must have. More than one, because exposures may arrive after its restoration."""

RETRY_DELAY_S, STORE_INTERVAL_S = 1.0, 10.0


async def watch_for_lost_writes(batches: BatchTracker) -> None:
    """Give Redis what it has lost. Then return once the results store has gone back in time.

    Redis loses writes only in a restart, which forces a new election. A store goes back if a backup is restored or a
    lagging replica takes over. Its marks are then gone too, so that all raws have to be compared with it again.
    """
    job_queue = batches.job_queue
    without_raws = await job_queue.execute(find_batches_without_raws, limit=N_BATCHES_WITHOUT_RAWS)
    keys = [key for key in {*without_raws, *await job_queue.recent(N_SUMMARIES)} if key.job_kind is JobKind.RAW]
    while keys:
        keys = [key for key in keys if not await _restore(batches, key, has_missing_raws=key in without_raws)]
        await asyncio.sleep(RETRY_DELAY_S)

    while True:
        await asyncio.sleep(STORE_INTERVAL_S)
        for key in await job_queue.recent(N_BATCHES_OF_STORE):
            if key in batches.compared_batches and await batches.is_ahead_of_store(key):
                log.warning("the results store has lost results: comparing all raws again", batch=key.id)
                return


async def _restore(batches: BatchTracker, key: BatchKey, *, has_missing_raws: bool) -> bool:
    """Give Redis the stored results and the version of a batch. Return False if a summary is in the way."""
    stored = await batches.load_stored(key) if has_missing_raws else StoredBatch({}, await batches.summary(key))
    stored = await batches.drop_replaced(key, stored)
    if not stored.results and stored.summary is None:
        return True
    n_finished = stored.summary.n_finished if stored.summary else 0
    metrics = stored.select_metrics(stored.results)
    outcome = await batches.job_queue.execute(
        restore_results, key, metrics, version=stored.version, n_finished=n_finished
    )
    if isinstance(outcome, int) and outcome:
        log.info("restored results that Redis had lost", exposure_id=key.exposure_id, n_restored=outcome)
    return outcome is not RedoSkipped.SUMMARY_IN_PROGRESS
