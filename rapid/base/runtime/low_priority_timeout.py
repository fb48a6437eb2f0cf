"""A timeout for a process of low priority, which does not count the time that the process waits for a core.

While the workers keep all cores busy, such a process gets only a few percent of one. With a plain timeout it would be
killed and started again for every request, and would never finish one.
"""

import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from rapid.base.runtime.reply_timeout import reply_timeout

PROC = Path("/proc")
MAX_EXTENSION = 3.0
"""Maximum time that is added to a timeout, as a multiple of the timeout."""
MIN_STEP = 0.05
"""Remaining time, as a fraction of the timeout, below which the wait ends."""


def read_queued_s(pid: int) -> float:
    """Return how long the main thread of a process has waited for a core [s]; 0 if Linux does not report it."""
    try:
        return int((PROC / str(pid) / "schedstat").read_text(encoding="ascii").split()[1]) / 1e9
    except (OSError, IndexError, ValueError):
        return 0.0


async def wait_allowing_for_load(read: Callable[[], Awaitable[bytes]], *, pid: int, timeout_s: float) -> bytes:
    """Return the result of ``read``, which must lose nothing if it is cancelled and called again.

    Raises
    ------
    TimeoutError
        Raised if the process has had ``timeout_s`` to reply, not counting the time that it has waited for a core.
    """
    deadline, queued_before_s, remaining_s = time.monotonic() + timeout_s, read_queued_s(pid), timeout_s
    while True:
        try:
            async with reply_timeout(remaining_s):
                return await read()
        except TimeoutError:
            extension_s = min(read_queued_s(pid) - queued_before_s, MAX_EXTENSION * timeout_s)
            remaining_s = deadline + extension_s - time.monotonic()
            if remaining_s < MIN_STEP * timeout_s:
                raise
