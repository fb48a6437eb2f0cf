"""Notice that the address of Redis leads to a new server, although the old one still answers.

Kubernetes replaces the pod of a node whose kubelet has stopped. That pod runs on and keeps its open connections, so roles
and scripts would use two queues. A role therefore compares an open connection with a new one from time to time.
"""

import contextlib
import threading
from collections import Counter
from collections.abc import Iterator
from typing import Any

import redis
from redis.exceptions import RedisError

from rapid.job_queue.address import SENTINEL_SUFFIX, open_client, parse_redis_url
from rapid.job_queue.redis_operation import decode_pairs

CHECK_INTERVAL_S = 10.0
CHECK_TIMEOUT_S = 5.0

_n_moves: Counter[str] = Counter()


def count_moves(url: str) -> int:
    """Return how often this process has found a new server at a URL. Connections are opened again when that changes."""
    return _n_moves[url]


@contextlib.contextmanager
def watch_address(url: str, *, is_head: bool = False) -> Iterator[None]:
    """Keep `count_moves` up to date during a ``with`` block.

    A head also disconnects all clients of the old server, because scripts, OCPS and RubinTV do not watch the address.
    """
    stop = threading.Event()
    has_own_failover = len(parse_redis_url(url)) > 1 or url.partition(":")[0].endswith(SENTINEL_SUFFIX)
    if not has_own_failover:
        threading.Thread(target=lambda: _watch(url, stop, is_head=is_head), name="redis-address", daemon=True).start()
    try:
        yield
    finally:
        stop.set()


def _open(url: str) -> Any:
    return open_client(redis, url, protocol=2, socket_timeout=CHECK_TIMEOUT_S, socket_connect_timeout=CHECK_TIMEOUT_S)


def _watch(url: str, stop: threading.Event, *, is_head: bool) -> None:
    with _open(url) as held:
        while not stop.is_set():
            # Without an answer from both servers nothing is known, and the connections deal with outages themselves.
            with contextlib.suppress(RedisError, OSError), _open(url) as fresh:
                if _identify(held, is_head=is_head) != _identify(fresh, is_head=is_head) and _is_sole_primary(fresh):
                    _leave(url, held, is_head=is_head)
            stop.wait(CHECK_INTERVAL_S)


def _identify(client: Any, *, is_head: bool) -> object:
    """Return the server's id. Only a head may ask for that, so other roles go by the address on which it listens."""
    if is_head:
        return client.info("server").get("run_id")
    return client.client_info().get("laddr")


def _is_sole_primary(client: Any) -> bool:
    """Return whether a server can have replaced another. One name may also stand for replicas, or a cluster's nodes."""
    server = decode_pairs(client.execute_command("HELLO", 2))
    return (server.get(b"mode"), server.get(b"role")) == (b"standalone", b"master")


def _leave(url: str, old_server: Any, *, is_head: bool) -> None:
    import structlog  # The client for scripts imports this module, and must work without that package.

    structlog.get_logger().warning("The address of Redis leads to a new server, so the old one is left")
    _n_moves[url] += 1
    try:
        if is_head:
            old_server.client_kill_filter(_type="normal")
            old_server.client_kill_filter(_type="pubsub")
    finally:
        old_server.connection_pool.disconnect()
