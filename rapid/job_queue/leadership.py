"""Leader election: of several head (scheduling) or publish processes, one is active and the others stand by.

The leader holds a lease in Redis, which it renews three times per period. Each new leader gets a higher *fencing token*,
by which the job queue recognises a former head and refuses its jobs. External systems cannot check such tokens, so a
publish process checks `Leadership.is_held` before it sends.
"""

import asyncio
import contextlib
import secrets
import time
from collections.abc import Awaitable, Callable
from typing import Literal

import structlog

from rapid.base.runtime.outage import Outage
from rapid.errors import RapidError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.redis_operation import Command, RedisOperation

log = structlog.get_logger()

LEASE_SAFETY_FRACTION = 0.9
"""Fraction of the lease after which its holder treats it as expired, to allow for clock drift and send delays."""

MAX_BACKOFF_S = 1.0
"""Maximum backoff after a failed renewal [s], a third of a head's lease."""


def read_leader(prefix: str) -> RedisOperation[str]:
    """Return the name of the head that leads, or has led last; empty if it has resigned."""
    holder_id, until_ms = yield Command(("HMGET", f"{prefix}leader", "id", "until_ms"))
    return holder_id.decode().rpartition("/")[0] if holder_id and until_ms != b"0" else ""


class Leadership:
    """One process's participation in the leader election among the processes of one ``role``.

    Parameters
    ----------
    name
        Name of the process, for users. It is made unique, because two processes may have the same name.
    ttl_s
        Time after which a dead leader is replaced [s]. The process or Redis may stall for two thirds of it.

    Attributes
    ----------
    token
        The fencing token from the last `take`; 0 if another process was the leader.
    """

    def __init__(self, job_queue: AsyncJobQueue, name: str, *, role: Literal["head", "publish"], ttl_s: float) -> None:
        self.token = 0
        self._job_queue = job_queue
        self._holder_id = f"{name}/{secrets.token_hex(4)}"
        self._role = role
        self._ttl_ms = int(ttl_s * 1000)
        self._lease_remaining_s = 0.0
        """Remaining time of the lease, whoever holds it, in real seconds. A replay's clock may run faster."""
        self._held_until_s = 0.0
        self._knows_other_leader = False

    def may_be_leader(self) -> bool:
        """Return False only if the last answer of Redis has named another leader. This works while Redis does not."""
        return not self._knows_other_leader

    def is_held(self) -> bool:
        """Return whether this process is the leader now, by its own monotonic clock. This is thread-safe."""
        return time.monotonic() < self._held_until_s

    async def take(self) -> bool:
        """Acquire the leader lease if it is free, and return whether this process holds it.

        Raises
        ------
        StoreError
            Raised if Redis is unavailable.
        """
        self.token = await self._acquire(None)
        return self.token != 0

    async def wait_until_free(self) -> None:
        """After `take` has failed, wait until the leader resigns or its lease may have ended."""
        await self._job_queue.wait_for_leader_lease(self._lease_remaining_s, role=self._role)

    async def keep(self, may_continue: Callable[[], Awaitable[bool]] | None = None) -> None:
        """Keep renewing the lease. Return when it is lost, or when ``may_continue`` returns False after a renewal."""
        # While Redis is unavailable, no other process can become the leader either.
        outage = Outage("the leader lease cannot be renewed", longest_s=MAX_BACKOFF_S)
        while True:
            if not outage.n_failed:
                await asyncio.sleep(self._lease_remaining_s / 3)
            async with outage:
                if (token := await self._acquire(self.token)) != self.token:
                    log.warning("lead lost", token=self.token, now=token)
                    return
                if may_continue is not None and not await may_continue():
                    return

    async def resign(self) -> None:
        """Release the lease, so that the next leader need not wait. An outage of Redis is ignored."""
        self._held_until_s = 0.0
        with contextlib.suppress(RapidError):
            await self._job_queue.resign(self._holder_id, self.token, role=self._role)

    async def _acquire(self, token: int | None) -> int:
        sent_s = time.monotonic()  # before the command, because its reply may be slow
        granted_token, self._lease_remaining_s = await self._job_queue.acquire_leadership(
            self._holder_id, ttl_ms=self._ttl_ms, token=token, role=self._role
        )
        self._held_until_s = sent_s + LEASE_SAFETY_FRACTION * self._lease_remaining_s if granted_token else 0.0
        self._knows_other_leader = not granted_token
        return granted_token
