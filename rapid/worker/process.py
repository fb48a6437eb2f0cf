"""Start the child process that runs a worker's payloads (science code), send it jobs, and kill it.

Each command and each reply is one line of JSON; see `rapid.worker.child`.
"""

import asyncio
import json

from rapid.base.runtime.clock import CLOCK
from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from rapid.errors import PayloadRetryError
from rapid.job_queue.models import Job
from rapid.worker.messages import PRELOAD, ChildReply, ChildSettings, Preload

MALLOC_SETTINGS = {"MALLOC_MMAP_THRESHOLD_": str(1 << 27), "MALLOC_TRIM_THRESHOLD_": str(1 << 28)}
"""Settings that make malloc keep freed memory for the next job. Page faults for new memory would cost 10 ms per job,
and more for a raw of 61 Mpx, which is just below the first threshold.
"""
START_TIMEOUT_S = 300.0
"""Timeout for the start [s], which usually takes two seconds. The timer is reset whenever numba compiles a function."""


class ChildDiedError(PayloadRetryError):
    """The payload process ended without a reply: it was killed, ran out of memory, or crashed."""

    code = "payload_died"


class PayloadChild:
    """One payload process. Once it has started, ``greeting`` has its definitions, and the pipelines that it cannot build."""

    def __init__(self, settings: ChildSettings) -> None:
        self._settings = settings
        self._process = LineProcess("rapid.worker.child", timeout_s=START_TIMEOUT_S, default_env=MALLOC_SETTINGS)
        self._lock = asyncio.Lock()
        self.greeting = ChildReply()

    @property
    def pid(self) -> int | None:
        """Process id; None if it does not run."""
        return self._process.pid

    @property
    def running_step(self) -> str:
        """The optional step that its last job has begun and not ended; empty if there is none."""
        return self._process.last_note

    async def start(self) -> None:
        """Start the process and wait until it has loaded its payloads.

        Raises
        ------
        ChildDiedError
            Raised if it ends before it is ready, or takes longer than `START_TIMEOUT_S`.
        """
        try:
            self.greeting = ChildReply.model_validate_json(
                await self._process.request(self._settings.model_dump_json())
            )
        except ChildProcessFailedError as error:
            if isinstance(error.__cause__, OSError):
                raise error.__cause__ from None  # a worker that cannot start processes must end, and leave its jobs to others
            raise ChildDiedError(f"the payload process did not become ready: {error.message}", **error.facts) from None
        except asyncio.CancelledError:
            await self.kill()
            raise
        self._process.timeout_s = None  # the worker limits the time of each job

    async def run(self, job: Job, *, timeout_s: float | None = None) -> ChildReply:
        """Send the child a job and wait for its reply. The timer is reset whenever numba compiles a function in the child.

        Raises
        ------
        ChildDiedError
            Raised if the child ends without a reply.
        """
        self._process.timeout_s = timeout_s
        return await self._request(job.model_copy(update={"clock_offset_s": CLOCK.offset_s}).model_dump_json())

    async def preload(self, preload: Preload) -> bool:
        """Let the child do one step of a preload; return whether another follows. False if the child has ended.

        Must not be cancelled: that would end the child.
        """
        try:
            return (await self._request(json.dumps({PRELOAD: preload.model_dump(mode="json")}))).more
        except ChildDiedError:
            return False  # the next job detects the end of the child

    async def kill(self) -> None:
        """End the process at once."""
        await self._process.end()

    async def _request(self, line: str) -> ChildReply:
        async with self._lock:
            if self.pid is None:  # a new process would lack the settings
                raise ChildDiedError("the payload process ended")
            try:
                return ChildReply.model_validate_json(await self._process.request(line))
            except ChildProcessFailedError as error:
                raise ChildDiedError(f"the payload gave no answer: {error.message}", **error.facts) from None
