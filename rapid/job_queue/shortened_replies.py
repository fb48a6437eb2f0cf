"""Read a reply with untrusted values in bounded memory, by truncating long values.

Redis cannot return only the beginning of an entry of a stream or list, and redis-py reads each reply whole. These
replies are therefore parsed here, chunk by chunk, and bytes beyond the limit are dropped. The format is RESP2.
"""

import contextlib
from collections.abc import Generator, Iterator
from typing import Any, TypeVar

from redis.exceptions import ConnectionError as RedisConnectionError
from redis.exceptions import RedisError
from redis.exceptions import TimeoutError as RedisTimeoutError

from rapid.base.runtime.reply_timeout import ReplyTimer
from rapid.job_queue.redis_operation import Command

T = TypeVar("T")

CHUNK_BYTES = 1 << 16

MAX_ITEMS = 2000
"""Maximum number of items kept of a list. It exceeds what any reader asks for, and is even to keep pairs intact."""

_Parser = Generator[None, bytes, T]
"""A parser that receives the next chunk from the server at each ``yield``, and returns a ``T``."""


class _ReplyParser:
    """Parses one reply. The strings of a list are truncated to a total of ``max_bytes`` + 1.

    The extra byte lets the caller detect that the limit was exceeded.
    """

    def __init__(self, connection: Any, max_bytes: int) -> None:
        self._parse_error = connection._parser.parse_error
        self._max_kept_bytes = max_bytes + 1
        self._chunk = b""
        self._offset = 0

    def read(self, budget_bytes: int | None = None) -> _Parser[Any]:
        line = yield from self._read_line()
        type_byte, rest = line[:1], line[1:]
        if type_byte == b"-":
            raise self._parse_error(rest.decode(errors="replace"))
        if type_byte == b"+":
            return rest
        integer_or_length = int(rest)
        if type_byte == b":":
            return integer_or_length
        if integer_or_length < 0:
            return None
        if type_byte == b"*":
            return (yield from self._read_list(integer_or_length))
        return (
            yield from self._read_string(
                integer_or_length, self._max_kept_bytes if budget_bytes is None else budget_bytes
            )
        )

    def _read_list(self, n_items: int) -> _Parser[list[Any]]:
        items: list[Any] = []
        budget_bytes = self._max_kept_bytes
        for _ in range(n_items):
            item = yield from self.read(budget_bytes)
            budget_bytes -= len(item) if isinstance(item, bytes) else 0
            if len(items) < MAX_ITEMS:
                items.append(item)
        return items

    def _read_string(self, n_bytes: int, budget_bytes: int) -> _Parser[bytes]:
        kept = bytearray()
        while True:
            part = self._chunk[self._offset : self._offset + n_bytes]
            kept += part[: budget_bytes - len(kept)]
            self._offset += len(part)
            n_bytes -= len(part)
            if not n_bytes:
                yield from self._read_line()
                return bytes(kept)
            self._chunk, self._offset = (yield), 0

    def _read_line(self) -> _Parser[bytes]:
        while (end := self._chunk.find(b"\r\n", self._offset)) < 0:
            self._chunk, self._offset = self._chunk[self._offset :] + (yield), 0
        line, self._offset = self._chunk[self._offset : end], end + 2
        return line


@contextlib.contextmanager
def _convert_errors() -> Iterator[None]:
    try:
        yield
    except TimeoutError as error:
        raise RedisTimeoutError("no answer in time") from error
    except (OSError, ValueError) as error:  # ValueError: not a Redis reply
        raise RedisConnectionError(f"the reply cannot be read: {error}") from error


def _make_closed_error() -> RedisError:
    return RedisConnectionError("Connection closed by server.")


def execute_truncated(client: Any, command: Command) -> Any:
    """Send a command over a blocking redis-py client, and return its truncated reply. Raises `RedisError`."""
    connection = client.connection_pool.get_connection()
    try:
        connection.send_command(*command.args)
        next(parser := _ReplyParser(connection, command.max_bytes).read())
        with _convert_errors():
            while chunk := connection._sock.recv(CHUNK_BYTES):
                parser.send(chunk)
        raise _make_closed_error()
    except StopIteration as stop:
        return stop.value
    except BaseException:
        connection.disconnect()  # the rest of the reply would be read as the next reply
        raise
    finally:
        client.connection_pool.release(connection)


async def execute_truncated_async(client: Any, command: Command, *, timer: ReplyTimer, idle_s: float) -> Any:
    """Send a command over an asyncio redis-py client, and return its truncated reply.

    Each chunk restarts the caller's ``timer`` with ``idle_s``, so that even a very long entry can be read past.
    """
    connection = await client.connection_pool.get_connection()
    try:
        await connection.send_command(*command.args)
        next(parser := _ReplyParser(connection, command.max_bytes).read())
        with _convert_errors():
            while chunk := await connection._reader.read(CHUNK_BYTES):
                timer.restart(idle_s)
                parser.send(chunk)
        raise _make_closed_error()
    except StopIteration as stop:
        return stop.value
    except BaseException:
        await connection.disconnect(nowait=True)
        raise
    finally:
        await client.connection_pool.release(connection)
