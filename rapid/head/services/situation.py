"""Keep the published situation of the camera up to date."""

import asyncio

import structlog

from rapid.coordination.verdicts.situation import RENEWAL_S, changes_situation
from rapid.errors import StoreError
from rapid.head.services.protocol import LeaderService

log = structlog.get_logger()


class SituationService(LeaderService):
    """Leader service that publishes the situation after each event that changes it, and before it expires."""

    name = "situation"

    async def run(self) -> None:
        """Publish until cancelled."""
        async with self._job_queue.feed.follow(changes_situation) as follower:
            while True:
                try:
                    await self._context.situation.publish()
                except StoreError:
                    raise
                except Exception:
                    log.exception("situation failed")  # The record expires, and the head's other work goes on.
                    await asyncio.sleep(RENEWAL_S)
                await follower.read(RENEWAL_S)
