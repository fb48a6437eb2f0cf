"""The job queue's settings, and the helpers that all its operations use."""

import os
import socket
import time
import uuid
from typing import Any

from rapid.definitions.camera.names import canonical_name
from rapid.job_queue import keys
from rapid.job_queue.library import call_function
from rapid.job_queue.redis_operation import MAX_BLOCK_S, Command, RedisOperation

LEASE_MS = 10_000
"""Duration of a job's lease. A worker sends three heartbeats in this time, and loses its job if it sends none."""

GRACE_MS = 1_500
"""Time for which a job is reserved for the busy worker that has its detector's calibration files in memory."""

BACKLOG_AGE_MS = 12 * 3600 * 1000
"""Maximum age of a job in the backlog of older exposures. After that, its detector is processed only on request."""

BATCH_TTL_MS = 60 * 3600 * 1000
"""Time after its last change at which a batch expires from Redis. A finished one does so sooner (``trimming.lua``)."""

IDLE_WAIT_S = 5.0
"""Default time for which an asyncio worker's claim waits for a job."""

GATHER_LEASE_MS = 60_000
"""Duration of the lease on a gather, which combines the results of an exposure's detectors."""

GATHER_RETRY_MS = 5_000
"""Delay before a failed gather is retried."""

GATHER_FAILED = {"code": "gather_failed", "message": "the gather failed"}
"""The error that is recorded for a failed gather if none is given."""


class JobQueueSettings:
    """The settings of a job queue client.

    Parameters
    ----------
    url
        Address of a Redis >= 7 or Valkey >= 7.2; see `rapid.job_queue.address`.
    instrument
        Name of the camera, which is part of every key.
    lease_ms
        Maximum time without a heartbeat, after which another worker gets the job.
    grace_ms
        Time for which a job is reserved for the busy worker that has its detector's calibration files in memory.
    backlog_age_ms
        Time after the arrival of the last raw at which unprocessed jobs leave the backlog.
    batch_ttl_ms
        Maximum time for which a batch is kept after its last change, unless the batch has its own ``ttl_ms``.
    outage_s
        Time for which a call is retried while the server is unavailable.
    """

    idle_wait_s = 0.0
    """Default time for which a claim waits for a job."""

    def __init__(
        self,
        url: str,
        instrument: str,
        *,
        lease_ms: int = LEASE_MS,
        grace_ms: int = GRACE_MS,
        backlog_age_ms: int = BACKLOG_AGE_MS,
        batch_ttl_ms: int = BATCH_TTL_MS,
        outage_s: float = 30.0,
    ) -> None:
        self.instrument = canonical_name(instrument)
        self.prefix = keys.prefix(instrument)
        self.lease_ms = lease_ms
        self._grace_ms = grace_ms
        self._backlog_age_ms = backlog_age_ms
        self._batch_ttl_ms = batch_ttl_ms
        self._url = url
        self._outage_s = outage_s
        # A unique id of this client. With it, the server can tell a restarted worker of the same name from a running
        # one that repeats its claim because a reply was lost.
        self._client_id = f"{socket.gethostname()}.{os.getpid()}.{uuid.uuid4().hex[:8]}"

    def _fcall(self, name: str, *args: Any) -> Command:
        return call_function(name, self.prefix, *args)

    def _wait(self, seconds: float, *lists: str) -> RedisOperation[tuple[str, bytes] | None]:
        """Wait for a push to any of the lists, for at most `MAX_BLOCK_S`. Return the list's name and the value."""
        seconds = min(max(seconds, 0.001), MAX_BLOCK_S)
        names = [self.prefix + name for name in lists]
        reply = yield Command(("BLPOP", *names, f"{seconds:.3f}"), block_s=seconds)
        return None if reply is None else (reply[0].decode().removeprefix(self.prefix), bytes(reply[1]))

    def _wait_until(self, timeout_s: float, *lists: str) -> RedisOperation[tuple[str, bytes] | None]:
        """Wait for a push to any of the lists until the timeout, with as many blocking commands as needed."""
        deadline = time.monotonic() + timeout_s
        while True:
            pushed = yield from self._wait(deadline - time.monotonic(), *lists)
            if pushed is not None or time.monotonic() >= deadline:
                return pushed
