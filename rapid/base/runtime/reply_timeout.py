"""A timeout for the reply of a server or child process, which does not count the time that this process is stalled.

An event loop stalls when its process is suspended, swapped out or short of CPU time. Afterwards, `asyncio.timeout` expires
before the reply that has arrived in the meantime is read, so a healthy server would be reported as unavailable.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator

from rapid.base.runtime.tasks import keep_cancellation

N_STEPS = 8
"""Number of steps in which a timeout is counted. A stall of any length counts as one step."""


class ReplyTimer:
    """Expires an `asyncio.Timeout` after a number of steps. Use it through `reply_timeout`."""

    def __init__(self, timeout: asyncio.Timeout) -> None:
        self._timeout = timeout
        self._loop = asyncio.get_running_loop()
        self._next_step: asyncio.TimerHandle | None = None

    def restart(self, timeout_s: float) -> None:
        """Give the server ``timeout_s`` from now, for example because a part of its reply has arrived."""
        self.stop()
        self._count_down(N_STEPS, timeout_s / N_STEPS)

    def stop(self) -> None:
        """Stop counting."""
        if self._next_step is not None:
            self._next_step.cancel()

    def _count_down(self, n_steps: int, step_s: float) -> None:
        if n_steps:
            self._next_step = self._loop.call_later(step_s, self._count_down, n_steps - 1, step_s)
        elif not self._timeout.expired():
            self._timeout.reschedule(self._loop.time())


@contextlib.asynccontextmanager
async def reply_timeout(timeout_s: float) -> AsyncIterator[ReplyTimer]:
    """Limit the wait for a server like `asyncio.timeout`, but without the time that the event loop is stalled.

    A cancellation that the server's client library loses is raised at the end of the block.

    Raises
    ------
    TimeoutError
        Raised if the block has not ended in time.
    """
    with keep_cancellation():
        async with asyncio.timeout(None) as timeout:
            timer = ReplyTimer(timeout)
            timer.restart(timeout_s)
            try:
                yield timer
            finally:
                timer.stop()
