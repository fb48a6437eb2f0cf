"""Operations on a Redis server, written as generators.

A generator yields commands, receives the replies, and returns the result. `rapid.job_queue.connection` runs the same
generator over a blocking or an asyncio connection. All access to the state in Redis works this way.
"""

import json
import time
from collections.abc import Generator, Sequence
from dataclasses import dataclass, replace
from typing import Any, TypeVar

from rapid.base.text.json_text import replace_non_finite

T = TypeVar("T")

MAX_BLOCK_S = 5.0
"""Maximum duration of a blocking command. A hung server is noticed after this time plus the socket timeout."""


RESET_CHECK_S = 5.0
"""Time without entries after which a reader checks whether its stream has been reset [s]."""

N_ENTRIES_AFTER_RESET = 100
"""Number of entries that are read again after a stream has been reset."""


@dataclass(frozen=True, slots=True)
class Command:
    """One command to send.

    Attributes
    ----------
    block_s
        Time for which the command may block on the server.
    patience_s
        Time for which the command is retried while the server is unavailable [s]. The connection's ``outage_s``
        applies if it is longer.
    max_bytes
        Size limit for a reply with untrusted values. A longer string, or list of strings, is truncated to one byte more
        than this. 0 means no limit.
    """

    args: tuple[Any, ...]
    block_s: float = 0.0
    patience_s: float = 0.0
    max_bytes: int = 0


RedisOperation = Generator[Command, Any, T]
"""An operation on the server that returns a ``T``."""

StreamEntries = list[tuple[bytes, list[bytes]]]
"""Entries of a stream, each with its id and a flat list of alternating names and values."""


def with_retries(operation: RedisOperation[T], timeout_s: float) -> RedisOperation[T]:
    """Wrap an operation so that its commands are retried for ``timeout_s`` while the server is unavailable or full."""
    deadline = time.monotonic() + timeout_s
    try:
        command = next(operation)
        while True:
            command = operation.send((yield replace(command, patience_s=deadline - time.monotonic())))
    except StopIteration as stop:
        result: T = stop.value
        return result


def read_newest_id(stream: str) -> RedisOperation[str]:
    """Read the id of the newest entry of a stream, ``0-0`` if it has none."""
    reply = yield Command(("XREVRANGE", stream, "+", "-", "COUNT", 1), max_bytes=100)
    return reply[0][0].decode() if reply else "0-0"


def follow_stream(
    stream: str, after: str, *, timeout_s: float, limit: int, max_bytes: int = 0
) -> RedisOperation[StreamEntries]:
    """Read the entries of a stream after an id, waiting for the first one; none after the timeout.

    A server that has lost writes may assign lower ids than before if its clock was also set back (the stream is *reset*).
    In that case the last entries are returned, some of which may have been read already. For ``max_bytes``, see `Command`.
    """
    deadline = time.monotonic() + timeout_s
    while True:
        block_s = min(max(deadline - time.monotonic(), 0.001), RESET_CHECK_S)
        block_ms = max(round(block_s * 1000), 1)
        # If the caller does not want to wait, omit BLOCK: even the shortest one lasts until the server's next tick.
        block = ("BLOCK", block_ms) if timeout_s > 0 else ()
        args = ("XREAD", "COUNT", limit, *block, "STREAMS", stream, after)
        reply = yield Command(args, block_s=block_s, max_bytes=max_bytes)
        entries: StreamEntries = reply[0][1] if reply else []
        if entries:
            return entries
        if stream_position((yield from read_newest_id(stream))) < stream_position(after):
            entries = yield Command(
                ("XREVRANGE", stream, "+", "-", "COUNT", min(limit, N_ENTRIES_AFTER_RESET)), max_bytes=max_bytes
            )
            if entries:
                return entries[::-1]
        if time.monotonic() >= deadline:
            return []


def to_json(value: Any) -> str:
    """Return compact JSON. NaN and infinities become null.

    Text that is not valid Unicode is not escaped, so that sending it fails at once instead of breaking a later reader.
    """
    try:
        return json.dumps(value, separators=(",", ":"), allow_nan=False, ensure_ascii=False)
    except ValueError:
        return json.dumps(replace_non_finite(value), separators=(",", ":"), allow_nan=False, ensure_ascii=False)


def decode_pairs(keys_and_values: Sequence[T]) -> dict[T, T]:
    """Return the fields of a hash or of a stream's entry, which Redis sends as one list of keys and values."""
    return dict(zip(keys_and_values[::2], keys_and_values[1::2], strict=True))


def is_on_cluster() -> RedisOperation[bool]:
    """Whether the server is a node of a cluster. A node has only some of the keys, and redirects requests for others."""
    info = yield Command(("INFO", "cluster"))
    return b"cluster_enabled:1" in info


def stream_position(event_id: str) -> tuple[int, int]:
    """Return a stream id ("1763683200000-3") as a pair that sorts by time.

    Raises
    ------
    ValueError
        Raised if the text is not a stream id.
    """
    milliseconds, _, counter = event_id.partition("-")
    return int(milliseconds), int(counter or 0)
