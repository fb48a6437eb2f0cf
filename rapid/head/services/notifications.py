"""Pass the bucket notifications that reach a standby on to the leader. A Service sends each to any one of the heads."""

import asyncio
import contextlib
from collections.abc import Sequence
from typing import TYPE_CHECKING

from pydantic import TypeAdapter, ValidationError

from rapid.errors import StoreError
from rapid.head.services.protocol import LeaderService, ServiceSettings
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.redis_operation import MAX_BLOCK_S, Command, RedisOperation
from rapid.outside.arrival.notification import ObjectCreated

if TYPE_CHECKING:
    from rapid.outside.arrival.bucket import BucketSource

MAX_WAITING = 2000
EXPIRY_S = 60
"""Limits of the list. It grows only while no head leads, and a new leader lists the buckets."""

FORWARD_TIMEOUT_S = 1.0
"""Maximum wait for Redis. The S3 server may hold up an upload until its notification is answered."""

_EVENT = TypeAdapter(ObjectCreated)


def _push(prefix: str, events: Sequence[ObjectCreated]) -> RedisOperation[None]:
    key = f"{prefix}notifications"
    yield Command(("LPUSH", key, *map(_EVENT.dump_json, events)))
    yield Command(("LTRIM", key, 0, MAX_WAITING - 1))
    yield Command(("EXPIRE", key, EXPIRY_S))


def _pop(prefix: str) -> RedisOperation[list[bytes]]:
    arguments = ("BLMPOP", MAX_BLOCK_S, 1, f"{prefix}notifications", "RIGHT", "COUNT", MAX_WAITING)
    reply = yield Command(arguments, block_s=MAX_BLOCK_S)
    return list(reply[1]) if reply else []


async def forward_to_leader(
    job_queue: AsyncJobQueue, buckets: "Sequence[BucketSource]", created: Sequence[ObjectCreated]
) -> None:
    """Send the raws of an accepted notification to the leader, unless this head is watching their bucket itself."""
    idle = [bucket for bucket in buckets if not bucket.is_watching]
    if events := [event for event in created if any(bucket.watches(event) for bucket in idle)]:
        with contextlib.suppress(StoreError, TimeoutError):  # The leader's next listing finds them.
            async with asyncio.timeout(FORWARD_TIMEOUT_S):
                await job_queue.execute(_push, events)


class ForwardedNotifications(LeaderService):
    """Leader service that takes the notifications which standbys have received."""

    name = "notifications"

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether raws arrive in a bucket."""
        return bool(settings.buckets)

    async def run(self) -> None:
        """Give each object to its bucket, until cancelled."""
        while True:
            events = []
            for document in await self._job_queue.execute(_pop):
                with contextlib.suppress(ValidationError):  # The next listing finds it.
                    events.append(_EVENT.validate_json(document))

            for bucket in self._context.settings.buckets:
                bucket.add_created([event for event in events if bucket.watches(event)])
