"""The messages of an outbox, and the interface of the destinations that receive them."""

import hashlib
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from rapid.errors import RapidError, Retry


def checksum(data: bytes) -> str:
    """Return the MD5 of a message's contents, which is their ETag in S3 after a single PUT."""
    return hashlib.md5(data, usedforsecurity=False).hexdigest()


class DeferredError(RapidError):
    """The destination cannot accept this message yet, although it accepts others."""

    code = "accepted_later"
    retry = Retry.WAIT


@dataclass(frozen=True)
class OutboxMessage:
    """A message in an outbox, whose contents are built when it is sent.

    Attributes
    ----------
    key
        The message's address at the destination, such as an object key. Messages of one key are sent one after the other.
    version
        Orders the messages of a key. A message replaces those of the same or a lower version.
    make
        Builds the contents in a thread when they are sent. Returns None if there is nothing to send.
    rank
        Priority; the smallest is sent first.
    obsolete
        Keys to remove from the destination once this message is sent.
    on_sent
        Called once the destination has the contents, even if it already had them.
    on_given_up
        Called when the outbox stops retrying the message and records it as failed.
    """

    key: str
    make: Callable[[], bytes | None]
    version: int = 0
    rank: tuple[int, ...] = (0,)
    content_type: str = "application/octet-stream"
    obsolete: tuple[str, ...] = ()
    on_sent: Callable[[], None] = lambda: None
    on_given_up: Callable[[], None] = lambda: None


class Destination(Protocol):
    """A destination of messages. Its methods are called in threads, never twice at once for one key."""

    name: str

    def send(self, message: OutboxMessage, data: bytes, /) -> None:
        """Deliver the contents of a message.

        Raises
        ------
        RapidError
            Raised if they were not delivered. Its ``retry`` says whether to retry, and ``facts["wait_s"]`` is the backoff
            that the destination has requested. Any other exception leads to a limited number of retries.
        """
        ...

    def remove(self, key: str) -> None:
        """Remove an obsolete key; raises like `send`."""
        ...
