"""Run Redis operations over a blocking or an asyncio connection.

This module retries commands with backoff during outages, follows failovers, loads the job queue's functions into a server
that lacks them, and converts errors to those of `rapid.errors`. A repeated call loses no work. Most functions on the
server recognise it; what a gather, the head or the ingest has claimed in a lost reply is offered again later. The
operations themselves are in `rapid.job_queue.commands`.
"""

import asyncio
import contextlib
import threading
import time
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from types import ModuleType
from typing import Any, TypeVar

import redis
import redis.asyncio
from redis.exceptions import ConnectionError as RedisConnectionError
from redis.exceptions import MovedError, ReadOnlyError, RedisError
from redis.exceptions import TimeoutError as RedisTimeoutError

from rapid.base.runtime.backoff import backoff_delays, wait_for_event
from rapid.base.runtime.reply_timeout import reply_timeout
from rapid.errors import StoreError
from rapid.job_queue.address import list_clients, open_client, parse_redis_url
from rapid.job_queue.address_watch import count_moves
from rapid.job_queue.library import LIBRARY_NAME, is_loaded, make_load_command
from rapid.job_queue.redis_errors import (
    FAILOVER_ERRORS,
    as_rapid_error,
    is_function_missing,
    is_not_permitted,
    is_transient_redis_error,
)
from rapid.job_queue.redis_operation import MAX_BLOCK_S, Command, RedisOperation
from rapid.job_queue.shortened_replies import execute_truncated, execute_truncated_async

__all__ = ["AsyncConnection", "BlockingConnection", "as_rapid_error"]

T = TypeVar("T")

COMMAND_TIMEOUT_S = 8.0
"""Timeout of a non-blocking command. A slower server counts as unreachable."""

INITIAL_BACKOFF_S = 0.05
MAX_BACKOFF_S = 1.0


@dataclass(frozen=True, slots=True)
class _Wait:
    """A step that waits before the next attempt. Its reply is whether the connection was closed in the meantime."""

    seconds: float


@dataclass(frozen=True, slots=True)
class _ReplaceClient:
    """A step that replaces the client with one for another server."""

    client: Any


_Steps = Generator[Command | _Wait | _ReplaceClient, Any, T]
"""The steps of an operation, including those for outages; they return a ``T``."""


def _retry_delays(outage_s: float) -> Iterator[float]:
    """Yield the backoff delays between attempts, until ``outage_s`` has passed."""
    deadline = time.monotonic() + outage_s
    for wait_s in backoff_delays(INITIAL_BACKOFF_S, MAX_BACKOFF_S):
        if (remaining := deadline - time.monotonic()) <= 0:
            return
        yield min(wait_s, remaining)


class _Connection:
    """The retry and failover logic that the blocking and the asyncio connection share.

    Parameters
    ----------
    url
        See `rapid.job_queue.address`.
    outage_s
        Time for which a command is retried while the server is unavailable.
    """

    _redis_package: ModuleType
    _socket_timeout_s: float | None
    _connect_timeout_s: float | None

    def __init__(self, url: str, *, outage_s: float) -> None:
        self._urls = parse_redis_url(url)
        self.url = url
        self._n_moves = count_moves(url)
        self._host_index = 0
        self._is_redirected = False
        self._client = self._open_client()
        self._outage_s = outage_s

    def _open_client(self, **address: Any) -> Any:
        """Return a client of the next host of the URL, or of a node that the cluster has named."""
        # Typed as Any: redis-py leaves its command methods without types.
        client = open_client(
            self._redis_package,
            self._urls[self._host_index % len(self._urls)],
            protocol=2,
            socket_timeout=self._socket_timeout_s,
            socket_connect_timeout=self._connect_timeout_s,
        )
        client.connection_pool.connection_kwargs.update(address)
        client.response_callbacks.clear()  # keep replies raw, because the operations decode them
        return client

    def _make_steps(self, operation: RedisOperation[T]) -> _Steps[T]:
        """Yield the steps of an operation, with retries for each of its commands."""
        try:
            command = next(operation)
            while True:
                command = operation.send((yield from self._send_with_retries(command)))
        except StopIteration as stop:
            result: T = stop.value
            return result

    def _load_library_steps(self) -> _Steps[None]:
        """Load this release's Lua functions into the server, or wait until a process with that permission has done so."""
        delays = _retry_delays(self._outage_s)
        while True:
            try:
                listing = yield from self._send_with_retries(Command(("FUNCTION", "LIST", "LIBRARYNAME", LIBRARY_NAME)))
                if not is_loaded(listing):
                    yield from self._send_with_retries(make_load_command())
            except StoreError as error:
                wait_s = next(delays, None) if is_not_permitted(error) else None
                if wait_s is None or (yield _Wait(wait_s)):
                    raise
            else:
                return

    def _send_with_retries(self, command: Command) -> _Steps[Any]:
        """Send a command until it gets a reply, fails permanently, or runs out of retries."""
        delays: Iterator[float] | None = None
        was_redirected = False
        while True:
            if self._n_moves != count_moves(self.url):
                self._n_moves = count_moves(self.url)
                yield _ReplaceClient(self._open_client())

            client = self._client
            try:
                return (yield command)
            except (RedisError, UnicodeError) as error:
                if isinstance(error, UnicodeError):
                    raise as_rapid_error(error) from error
                # The time spent waiting for a hung server counts towards its outage, unless another node can be tried.
                is_hung = isinstance(error, RedisTimeoutError) and len(self._urls) == 1 and not self._is_redirected
                elapsed_s = COMMAND_TIMEOUT_S if is_hung else 0.0
                delays = delays or _retry_delays(max(self._outage_s, command.patience_s) - elapsed_s)
                if is_function_missing(error) and next(delays, None) is not None:
                    yield from self._load_library_steps()  # the server was restarted without its data
                    continue
                wait_s = next(delays, None) if is_transient_redis_error(error) else None
                # Follow the first redirection at once. Back off before another, because two nodes may redirect to each
                # other until the cluster has agreed on the owner of the slot.
                skips_backoff = isinstance(error, MovedError) and not was_redirected
                if wait_s is None or (not skips_backoff and (yield _Wait(wait_s))):
                    raise as_rapid_error(error) from error
                was_redirected = isinstance(error, MovedError)
                if client is self._client:  # otherwise another call has already switched
                    yield from self._fail_over(error)

    def _fail_over(self, error: RedisError) -> _Steps[None]:
        """Switch to another server after an error, if there is one."""
        if isinstance(error, MovedError):
            # All keys of a job queue are in one slot, so one node has them all, and any node redirects to it.
            self._is_redirected = True
            yield _ReplaceClient(self._open_client(port=error.port, **({"host": error.host} if error.host else {})))
        elif isinstance(error, ReadOnlyError) or (
            isinstance(error, FAILOVER_ERRORS) and (self._is_redirected or len(self._urls) > 1)
        ):
            self._is_redirected = False
            self._host_index += 1
            yield _ReplaceClient(self._open_client())


class BlockingConnection(_Connection):
    """Runs operations over a blocking client. Threads may share it."""

    _redis_package = redis
    _socket_timeout_s = MAX_BLOCK_S + COMMAND_TIMEOUT_S
    _connect_timeout_s = COMMAND_TIMEOUT_S

    def __init__(self, url: str, *, outage_s: float) -> None:
        super().__init__(url, outage_s=outage_s)
        self._closing = threading.Event()

    def close(self) -> None:
        """Close the connections. A call that waits for the server ends with an error."""
        self._closing.set()
        self._close_client(self._client)

    def run(self, talk: RedisOperation[T]) -> T:
        """Run an operation and return its result."""
        return self._run_steps(self._make_steps(talk))

    def load_library(self) -> None:
        """Load this release's Lua functions into the server, or wait until a process with that permission has done so."""
        self._run_steps(self._load_library_steps())

    def _run_steps(self, steps: _Steps[T]) -> T:
        try:
            step = next(steps)
            while True:
                try:
                    reply = self._execute(step)
                except (RedisError, UnicodeError) as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(reply)
        except StopIteration as stop:
            result: T = stop.value
            return result

    def _execute(self, step: Command | _Wait | _ReplaceClient) -> Any:
        if isinstance(step, Command):
            return self._send(step)
        if isinstance(step, _Wait):
            return self._closing.wait(step.seconds)
        old_client, self._client = self._client, step.client
        self._close_client(old_client)
        return None

    def _send(self, command: Command) -> Any:
        """Send a command. If another thread closes or replaces the client meanwhile, that is a lost connection."""
        client = self._client
        try:
            return execute_truncated(client, command) if command.max_bytes else client.execute_command(*command.args)
        except (AttributeError, OSError, TypeError, ValueError) as error:
            # redis-py does not expect to lose its socket during a command, and raises whatever error follows from that.
            was_closed = self._closing.is_set() or client is not self._client
            if isinstance(error, UnicodeError) or not was_closed:
                raise
            raise RedisConnectionError("the connection was closed") from error
        finally:
            if client is not self._client:  # A connection that was being opened has outlasted the client's closing.
                self._close_client(client)

    @staticmethod
    def _close_client(client: Any) -> None:
        for part in list_clients(client):
            part.close()


class AsyncConnection(_Connection):
    """Runs operations over an asyncio client. Tasks of one loop may share it."""

    _redis_package = redis.asyncio
    _socket_timeout_s = _connect_timeout_s = None
    """No timeouts of redis-py; `_execute` and `_close_client` apply their own instead.

    Those of redis-py expire if this process stalls. It also uses `asyncio.wait_for`, which before Python 3.12 loses a
    cancellation that arrives just as the command is sent. A cancelled heartbeat task could then keep running after its
    job has ended.
    """

    def __init__(self, url: str, *, outage_s: float) -> None:
        super().__init__(url, outage_s=outage_s)
        self.closing = asyncio.Event()

    async def close(self) -> None:
        """Close the connections. A call that waits for the server ends with an error."""
        self.closing.set()
        await self._close_client(self._client)

    async def run(self, talk: RedisOperation[T]) -> T:
        """Run an operation and return its result."""
        return await self._run_steps(self._make_steps(talk))

    async def load_library(self) -> None:
        """See `BlockingConnection`."""
        await self._run_steps(self._load_library_steps())

    async def _run_steps(self, steps: _Steps[T]) -> T:
        try:
            step = next(steps)
            while True:
                try:
                    reply = await self._execute(step)
                except (RedisError, UnicodeError) as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(reply)
        except StopIteration as stop:
            result: T = stop.value
            return result

    async def _execute(self, step: Command | _Wait | _ReplaceClient) -> Any:
        if isinstance(step, Command):
            return await self._send(step)
        if isinstance(step, _Wait):
            await wait_for_event(self.closing, step.seconds)
            return self.closing.is_set()
        old_client, self._client = self._client, step.client
        await self._close_client(old_client)
        return None

    async def _send(self, command: Command) -> Any:
        client = self._client
        try:
            async with reply_timeout(command.block_s + COMMAND_TIMEOUT_S) as timer:
                if command.max_bytes:
                    return await execute_truncated_async(client, command, timer=timer, idle_s=COMMAND_TIMEOUT_S)
                return await client.execute_command(*command.args)
        except TimeoutError as error:
            raise RedisTimeoutError("no answer in time") from error
        finally:
            if client is not self._client:  # A connection that was being opened has outlasted the client's closing.
                await self._close_client(client)

    @staticmethod
    async def _close_client(client: Any) -> None:
        with contextlib.suppress(TimeoutError):  # A frozen server does not take the data that remain to be sent.
            async with reply_timeout(COMMAND_TIMEOUT_S):
                for part in list_clients(client):
                    await part.aclose()
