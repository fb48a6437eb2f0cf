"""Receive the instructions for a worker: preempt an older exposure's job, or restart its child processes.

One task waits for them on one Redis connection for the worker's whole life. Waiting separately during each job would
cost a new connection each time, because a blocking pop can be cancelled only by closing its connection. A preemption
can therefore arrive at any time, even before the reply that assigns the job. So it names its job, and is remembered
until the worker checks for it. A preemption of a job that has already ended has no effect.
"""

import asyncio
from collections import deque

from rapid.base.runtime.outage import Outage
from rapid.errors import RapidError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import Job, WorkerCommand

INSTRUCTION_TIMEOUT_S = 60.0
"""Timeout of one wait for an instruction [s]."""

MAX_REMEMBERED_PREEMPTIONS = 16
"""Maximum number of remembered preemptions. A few are enough, because a worker runs one job at a time."""


class InstructionListener:
    """Receives the control commands for one worker.

    Attributes
    ----------
    restart : asyncio.Event
        Set when the child processes must be restarted; the worker clears it when it restarts them.
    """

    def __init__(self, job_queue: AsyncJobQueue, worker_id: str) -> None:
        self._job_queue = job_queue
        self._worker_id = worker_id
        self._preempted_jobs: deque[tuple[str, int]] = deque(maxlen=MAX_REMEMBERED_PREEMPTIONS)
        self._preemption_received = asyncio.Event()
        self.restart = asyncio.Event()

    async def run(self) -> None:
        """Listen until cancelled. Continues after an outage of the server."""
        outage = Outage("cannot receive the worker's control commands", errors=RapidError)
        while True:
            async with outage:
                instruction = await self._job_queue.wait_for_instruction(
                    self._worker_id, timeout_s=INSTRUCTION_TIMEOUT_S
                )
                if instruction is None:
                    continue
                if instruction.order is WorkerCommand.RESTART:
                    self.restart.set()
                else:
                    self._record_preemption(instruction.job_id, instruction.token)

    def preempt(self, job: Job) -> None:
        """Record that a job is preempted. Replies to heartbeats report this too, in case an instruction was lost."""
        self._record_preemption(job.job_id, job.token)

    async def wait_for_preemption(self, job: Job) -> None:
        """Wait until a job is preempted."""
        while (job.job_id, job.token) not in self._preempted_jobs:
            self._preemption_received.clear()
            await self._preemption_received.wait()

    def _record_preemption(self, job_id: str, lease_token: int) -> None:
        if (job_id, lease_token) not in self._preempted_jobs:
            self._preempted_jobs.append((job_id, lease_token))
        self._preemption_received.set()
