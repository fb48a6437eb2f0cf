"""A child process that stays alive between requests, so that only the first one waits for its imports."""

import asyncio
import contextlib

from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess, request_once

IDLE_TIMEOUT_S = 900.0
"""Time without a request after which the process ends and frees its memory. It outlasts a filter change's pause."""
START_TIMEOUT_S = 300.0


class WarmProcess:
    """A child process that exchanges lines of text (`LineProcess`) with several callers.

    Create it in the role's event loop; call `request` from any other event loop.

    A request that arrives while the process is busy gets a temporary process, so that no caller waits for another.
    """

    def __init__(self, module: str, *, idle_s: float = IDLE_TIMEOUT_S) -> None:
        self._module, self._idle_s = module, idle_s
        self._loop = asyncio.get_running_loop()
        self._process = LineProcess(module, timeout_s=None)
        self._lock = asyncio.Lock()
        self._idle_timer: asyncio.Task[None] | None = None
        self._start_task: asyncio.Task[None] | None = None

    @property
    def pid(self) -> int | None:
        """The id of the process, or None if it is not running."""
        return self._process.pid

    def start(self) -> None:
        """Start the process now with an empty request, and keep it however long it is idle."""
        self._start_task = asyncio.create_task(self._start())

    async def request(self, line: str, *, timeout_s: float) -> bytes:
        """Send a request and return the response. Raises the same errors as `LineProcess.request`."""
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(self._request(line, timeout_s), self._loop))

    async def close(self) -> None:
        """End the process."""
        self._cancel_idle_timer()
        if self._start_task is not None:
            self._start_task.cancel()
        await self._process.end()

    async def _start(self) -> None:
        self._process.timeout_s = START_TIMEOUT_S
        with contextlib.suppress(ChildProcessFailedError):  # the first request starts it again, and reports a failure
            await self._process.request("")

    async def _request(self, line: str, timeout_s: float) -> bytes:
        if self._start_task is not None:
            await asyncio.wait({self._start_task})
        if self._lock.locked():
            return await request_once(self._module, line, timeout_s=timeout_s)
        self._cancel_idle_timer()
        async with self._lock:
            self._process.timeout_s = timeout_s
            response = await self._process.request(line)
        if self._start_task is None:
            self._idle_timer = asyncio.create_task(self._end_when_idle())
        return response

    async def _end_when_idle(self) -> None:
        await asyncio.sleep(self._idle_s)
        async with self._lock:
            await self._process.end()

    def _cancel_idle_timer(self) -> None:
        if self._idle_timer is not None:
            self._idle_timer.cancel()
