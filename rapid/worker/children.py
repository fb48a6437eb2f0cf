"""Start, replace and stop the child processes in which one worker runs its payloads (science code).

A worker has one active process. If a long afterburner or the job of an older exposure may be killed to make room for
a new exposure, it also keeps a spare process that has already loaded its payloads. No process outlives its worker, and
no job waits for an old process to exit.
"""

import asyncio

import structlog

from rapid.base.runtime.tasks import cancel
from rapid.worker.messages import ChildSettings
from rapid.worker.process import ChildDiedError, PayloadChild

log = structlog.get_logger()


class PayloadChildren:
    """The payload processes of one worker."""

    def __init__(self, settings: ChildSettings) -> None:
        self._settings = settings
        self.active: PayloadChild | None = None
        self._spare: PayloadChild | None = None
        self._spare_start_task: asyncio.Task[None] | None = None
        self._kill_tasks: set[asyncio.Task[None]] = set()

    async def get_ready_child(self) -> PayloadChild:
        """Return a ready process: the active one, the spare, or a new one.

        Raises
        ------
        ChildDiedError
            Raised if a new one does not become ready.
        """
        if self.active is not None and self.active.pid is None:
            self.active = None  # A cancelled trial has ended it.
        if self.active is None and self._spare_start_task is not None:
            await asyncio.gather(self._spare_start_task, return_exceptions=True)
        if self.active is None and self._spare is not None:
            self.active, self._spare = self._spare, None
        if self.active is None:
            child = PayloadChild(self._settings)
            await child.start()
            self.active = child
        return self.active

    def keep_spare(self, *, is_wanted: bool) -> None:
        """Start or stop the spare process in the background, depending on ``is_wanted``."""
        if not is_wanted:
            spare, self._spare = self._spare, None
            self._kill_in_background(spare)
        elif self._spare is None and (self._spare_start_task is None or self._spare_start_task.done()):
            self._spare_start_task = asyncio.create_task(self._start_spare())

    def kill_active_in_background(self) -> None:
        """Kill the active process without waiting until the system has freed its memory."""
        child, self.active = self.active, None
        self._kill_in_background(child)

    async def kill_active(self) -> None:
        """Kill the active process, and wait until it has exited."""
        child, self.active = self.active, None
        if child is not None:
            await child.kill()

    async def restart(self) -> None:
        """Replace all processes with new ones. If the new process does not start, the next job tries to start one again."""
        await self.kill_active()
        await self._kill_spare()
        try:
            child = await self.get_ready_child()
        except ChildDiedError as error:
            log.error("payload process cannot be started", error=error.message)
        else:
            log.info("payload process restarted", child_pid=child.pid)

    async def stop_all(self) -> None:
        """Stop all processes."""
        await cancel(self._spare_start_task)
        await self.kill_active()
        await self._kill_spare()
        await asyncio.gather(*self._kill_tasks, return_exceptions=True)

    async def _start_spare(self) -> None:
        spare = PayloadChild(self._settings)
        try:
            await spare.start()
        except ChildDiedError as error:
            log.warning("no spare child", error=error.message)
            return
        self._spare = spare
        log.info("spare child ready", child_pid=spare.pid)

    async def _kill_spare(self) -> None:
        spare, self._spare = self._spare, None
        if spare is not None:
            await spare.kill()

    def _kill_in_background(self, child: PayloadChild | None) -> None:
        if child is not None:
            kill_task = asyncio.create_task(child.kill())
            self._kill_tasks.add(kill_task)
            kill_task.add_done_callback(self._kill_tasks.discard)
