"""Notice that the results store has gone back in time, because a backup was restored or a lagging replica took over."""

import asyncio

import structlog

from rapid.head.services.protocol import LeaderService

log = structlog.get_logger()

CHECK_INTERVAL_S = 10.0

N_COMPARED_BATCHES = 5
"""Number of the newest batches that are compared. More than one, because exposures may arrive after a restoration."""


class RestoredStoreWatch(LeaderService):
    """Leader service that ends the head's term, so that the next one compares all raws with the results store again."""

    name = "restored store"

    async def run(self) -> None:
        """Return once the store lacks what Redis calls done, of a batch that this head has enqueued."""
        while True:
            await asyncio.sleep(CHECK_INTERVAL_S)
            for key in await self._job_queue.recent(N_COMPARED_BATCHES):
                if key in self._batches.compared_batches and await self._batches.is_ahead_of_store(key):
                    log.warning("the results store has lost results: comparing all raws again", batch=key.id)
                    return
