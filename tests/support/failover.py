"""A primary, its replica and the Sentinels that watch them, for tests that kill the primary."""

import subprocess
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import redis

from rapid.job_queue.valkey import free_port, server_binary
from tests.support.waiting import wait_until

FAILOVER_TIMEOUTS_MS = {"down-after-milliseconds": 500, "failover-timeout": 5000}
"""The Sentinels' timeouts after the primary has been killed."""
IDLE_TIMEOUT_MS = 3_600_000
"""Both timeouts until then, so that the Sentinels neither replace a slow primary nor reconnect the replica."""


@contextmanager
def run_server(folder: Path, *settings: object, ready: bytes = b"Ready to accept") -> Iterator[subprocess.Popen[bytes]]:
    """Run a server with some settings, on loopback."""
    folder.mkdir(parents=True)
    command = [str(server_binary()), *map(str, settings), "--bind", "127.0.0.1", "--dir", str(folder)]
    process = subprocess.Popen(command, stdout=subprocess.PIPE)
    assert process.stdout is not None
    reader = threading.Thread(target=process.stdout.read)
    try:
        assert any(ready in line for line in process.stdout), "it did not start"
        reader.start()  # a full pipe would stop it
        yield process
    finally:
        process.kill()
        process.wait()
        if reader.ident is not None:
            reader.join()
        process.stdout.close()


class Guarded:
    """A primary with a replica and two Sentinels, either of which can start a failover.

    Attributes
    ----------
    url
        The URL for roles. The first Sentinel in it does not exist.
    """

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._port, self._replica_port, *sentinels = [free_port() for _ in range(4)]
        self._sentinel_ports = sentinels
        log = ("--appendonly", "yes", "--save", "")
        self._primary = stack.enter_context(run_server(folder / "primary", "--port", self._port, *log))
        follow = ("--replicaof", f"127.0.0.1 {self._port}")
        stack.enter_context(run_server(folder / "replica", "--port", self._replica_port, *log, *follow))
        with redis.Redis(port=self._port) as client:
            client.config_set("repl-diskless-sync-delay", 0)
            wait_until(lambda: client.info("replication").get("slave0", {}).get("state") == "online")
        for port in sentinels:
            settings = folder / f"sentinel{port}.conf"
            settings.write_text(
                f"port {port}\nsentinel monitor board 127.0.0.1 {self._port} 1\n"
                + "".join(f"sentinel {name} board {IDLE_TIMEOUT_MS}\n" for name in FAILOVER_TIMEOUTS_MS)
            )
            started = run_server(folder / f"sentinel{port}", settings, "--sentinel", ready=b"+monitor master board")
            stack.enter_context(started)
        for port in sentinels:
            with redis.Redis(port=port) as client:
                wait_until(lambda: _knows_all(client))
        hosts = ",".join(f"127.0.0.1:{port}" for port in (free_port(), *sentinels))
        self.url = f"redis+sentinel://{hosts}/board"

    def cut_off_replica(self) -> None:
        """Let the replica miss what is written from now on.

        A Sentinel does not promote a replica that lost its link long before the primary failed. ``REPLICAOF NO ONE``
        clears the time of that loss, so the replica stays eligible however long the test takes.
        """
        with redis.Redis(port=self._replica_port) as client:
            client.pipeline().replicaof("NO", "ONE").replicaof("127.0.0.1", 1).execute()

    def kill_primary(self) -> None:
        """Kill the primary, so that the replica takes over."""
        self._primary.kill()
        for port in self._sentinel_ports:
            with redis.Redis(port=port) as client:
                for name, timeout_ms in FAILOVER_TIMEOUTS_MS.items():
                    client.sentinel_set("board", name, timeout_ms)


def _knows_all(sentinel: redis.Redis) -> bool:
    seen = sentinel.sentinel_master("board")
    return bool(seen["num-slaves"] == 1 and seen["num-other-sentinels"] == 1)
