"""Compute an expensive response once for all clients that request it at the same time (the single-flight pattern)."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass

from rapid.base.http.fair_queue import release_slot
from rapid.base.runtime.lru_cache import LruCache

MAX_CACHED_RESPONSES = 8
"""Number of cached responses. Users look at only a few nights at a time."""

MAX_AGE_S = 10.0
"""Maximum age of a cached response with an unchanged version.

It is short, because the response for a night links to the previous and next nights, which can change without a change
of its version.
"""

MAX_PAUSE_S = 1.0
"""Maximum pause between two computations.

The pause equals the duration of the last computation, which limits the CPU load. Requests that arrive during it share
the next computation.
"""


@dataclass(frozen=True, slots=True)
class _CachedResponse:
    version: object
    started_s: float
    content: bytes


class SingleFlightCache:
    """Computes responses one at a time, which bounds their memory. No caller gets an outdated response."""

    def __init__(self) -> None:
        self._lock = asyncio.Lock()
        self._cache: LruCache[Hashable, _CachedResponse] = LruCache(MAX_CACHED_RESPONSES)
        self._next_computation_s = 0.0

    async def get(self, key: Hashable, make: Callable[[], Awaitable[bytes]], *, version: object = None) -> bytes:
        """Return the response for a key; ``make`` computes it if necessary.

        A cached response is used if its computation began after this call did, or if it is recent and has the same
        ``version``. A version of None means unknown, and matches no other.
        """
        requested_s = time.monotonic()
        async with release_slot(), self._lock:
            cached = self._cache.get(key)
            has_same_version = cached is not None and version is not None and cached.version == version
            if cached is None or cached.started_s < requested_s - (MAX_AGE_S if has_same_version else 0.0):
                await asyncio.sleep(max(self._next_computation_s - time.monotonic(), 0.0))
                cached = self._cache[key] = _CachedResponse(version, time.monotonic(), await make())
                self._next_computation_s = time.monotonic() + min(time.monotonic() - cached.started_s, MAX_PAUSE_S)
            return cached.content
