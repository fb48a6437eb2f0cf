"""Listen for keys that are set in Redis, by its keyspace events, without polling.

The server sends such events only if ``notify-keyspace-events`` has the flags ``K`` (channel by key) and ``$``
(string commands). This module sets the flags if it has the permission. Redis does not store events, so after
each connection the listener must read the keys themselves.
"""

import contextlib
from collections.abc import AsyncGenerator, AsyncIterator
from typing import Any

import redis.asyncio
import structlog
from redis.exceptions import RedisError

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.reply_timeout import reply_timeout
from rapid.errors import StoreError
from rapid.job_queue.address import list_clients, open_client, parse_redis_url
from rapid.job_queue.address_watch import count_moves

log = structlog.get_logger()

REQUIRED_FLAGS = "K$"

READ_TIMEOUT_S = 5.0
"""Timeout of one wait for a message. The ping that follows detects a dead connection."""

INITIAL_BACKOFF_S = 0.1

CONFIGURATION_HINT = (
    "set 'notify-keyspace-events K$' in the server's configuration file, or by CONFIG SET as its administrator"
)

_IGNORED_EVENTS = {b"del", b"unlink", b"expired", b"evicted", b"expire", b"persist"}


class KeyspaceListener:
    """Listens for keys being set.

    Parameters
    ----------
    url
        URL of the Redis or Valkey server. Its database number is part of the events' channel.
    """

    def __init__(self, url: str, pattern: str) -> None:
        self._url = url
        # No socket_timeout: redis-py would then wrap each send in `asyncio.wait_for`, which may lose a cancellation.
        self._client: Any = open_client(
            redis.asyncio,
            parse_redis_url(url)[0],
            protocol=2,
            socket_timeout=None,
            socket_connect_timeout=READ_TIMEOUT_S,
        )
        database = self._client.connection_pool.connection_kwargs.get("db") or 0
        self._channel_pattern = f"__keyspace@{database}__:{pattern}"

    async def close(self) -> None:
        """Close the connections."""
        for client in list_clients(self._client):
            await client.aclose()

    async def listen(self) -> AsyncGenerator[str | None, None]:
        """Yield the keys that are set, without end.

        None comes first and after each lost connection. The caller must then read the keys that were set meanwhile.
        """
        outage = Outage("keyspace events cannot be received", first_s=INITIAL_BACKOFF_S)
        while True:
            subscription = self._client.pubsub()
            try:
                async with contextlib.aclosing(subscription):
                    async with reply_timeout(2 * READ_TIMEOUT_S):
                        await subscription.psubscribe(self._channel_pattern)
                        await self._enable_events()
                    yield None
                    outage.record_success()
                    async for key in self._read_keys(subscription):
                        yield key
                await self._client.connection_pool.disconnect()  # The address leads to a new server.
            except (RedisError, TimeoutError) as error:
                await outage.back_off(StoreError(str(error)))

    async def _read_keys(self, subscription: Any) -> AsyncIterator[str]:
        n_moves = count_moves(self._url)
        while count_moves(self._url) == n_moves:
            async with reply_timeout(2 * READ_TIMEOUT_S):  # it reconnects by itself
                message = await subscription.get_message(timeout=READ_TIMEOUT_S)
            if message is None:
                async with reply_timeout(READ_TIMEOUT_S):  # a frozen server keeps the connection, but sends no pong
                    await subscription.ping()
                    message = await subscription.get_message(timeout=None)
            if message and message["type"] == "pmessage" and message["data"] not in _IGNORED_EVENTS:
                yield message["channel"].decode(errors="replace").split(":", 1)[1]

    async def _enable_events(self) -> None:
        try:
            setting = await self._client.config_get("notify-keyspace-events")
            flags = str(setting.get("notify-keyspace-events", ""))
            if "K" not in flags or ("$" not in flags and "A" not in flags):
                await self._client.config_set("notify-keyspace-events", "".join(dict.fromkeys(flags + REQUIRED_FLAGS)))
        except RedisError as error:
            log.info("the server's keyspace events cannot be configured from here", error=str(error))
