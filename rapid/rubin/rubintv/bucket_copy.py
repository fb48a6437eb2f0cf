"""Copy our objects from RubinTV's bucket to a second one, such as that of RubinTV at another site.

The copy has its own outbox and threads, and nothing is drawn twice, so the first bucket never waits for it. It needs no
state either: at its start the role offers the recent nights to the first bucket, and thereby to the copy.
"""

import asyncio
import contextlib
from functools import lru_cache, partial
from typing import Any

from rapid.coordination.publishing.status import DestinationStatus
from rapid.errors import NotFoundError, RapidError
from rapid.publish.messages import OutboxMessage, checksum
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.bucket import list_objects
from rapid.rubin.rubintv.publisher import BucketDestination
from rapid.stores.products.store import ListableStore, ProductsStore

BATCH_DELAY_S = 0.25
"""Time for which objects are collected. In an outage, each wake-up of a long queue takes time from the first bucket."""

MAX_WAITING = 100_000
"""Maximum number of waiting objects, which is more than those of two nights."""

STOP_TIMEOUT_S = 1.0
"""Time for which a stop waits for uploads. Meanwhile no other publisher can take over."""

MAX_LISTED_FOLDERS = 32
"""Number of folders whose listings are remembered. Each of RubinTV's cameras has one for each night."""


class _CopyDestination(BucketDestination):
    """A bucket that is not sent what it had before this process started."""

    name = "rubintv_copy"

    def __init__(self, bucket: ListableStore) -> None:
        super().__init__(bucket)
        self._list_folder = lru_cache(MAX_LISTED_FOLDERS)(partial(list_objects, bucket))

    def send(self, message: OutboxMessage, data: bytes) -> None:
        camera, night, *_ = message.key.split("/")
        with contextlib.suppress(RapidError):  # The credentials may allow only uploads.
            listed = self._list_folder(f"{camera}/{night}").pop(message.key, None)
            if listed is not None and listed.revision == checksum(data):
                return
        super().send(message, data)


class BucketCopy:
    """A `rapid.publish.destinations.RowSink` that repeats in a second bucket what an outbox has delivered to the first.

    Parameters
    ----------
    **outbox
        Settings of its own `Outbox`.
    """

    name = _CopyDestination.name

    def __init__(self, first_outbox: Outbox, first: ProductsStore, second: ListableStore, **outbox: Any) -> None:
        self._first = first
        self._outbox = Outbox(_CopyDestination(second), max_waiting=MAX_WAITING, stop_s=STOP_TIMEOUT_S, **outbox)
        self._delivered: list[OutboxMessage] = []
        first_outbox.on_delivered = self._collect

    @property
    def status(self) -> DestinationStatus:
        """The current state of the second bucket."""
        return self._outbox.status

    async def run(self, stop: asyncio.Event) -> None:
        """Copy until ``stop`` is set."""
        await self._outbox.run(stop)

    async def catch_up(self) -> None:
        """Resume copying, and wait until cancelled."""
        self._outbox.wake()
        await asyncio.Event().wait()

    async def drain(self, timeout_s: float) -> bool:
        """Wait until nothing is left to copy; return whether that succeeded."""
        self.search_now()
        return await self._outbox.drain(timeout_s)

    def search_now(self) -> None:
        """Queue the objects that the first bucket has got. Each is read from there when its turn comes."""
        for message in self._delivered:
            read = partial(self._read, message.key)
            self._outbox.enqueue(
                OutboxMessage(
                    message.key, read, rank=message.rank, content_type=message.content_type, obsolete=message.obsolete
                )
            )
        self._delivered.clear()

    def _collect(self, message: OutboxMessage) -> None:
        if not self._delivered:
            asyncio.get_running_loop().call_later(BATCH_DELAY_S, self.search_now)
        self._delivered.append(message)

    def _read(self, key: str) -> bytes | None:
        try:
            return self._first.get(key)
        except NotFoundError:
            return None  # There was nothing to draw, or a newer object has replaced it.
