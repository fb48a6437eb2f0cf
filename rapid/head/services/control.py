"""Leader services that run the job queue's timers and keep the operator's control settings, in one process only."""

import asyncio
import contextlib

from rapid.coordination.control.rubintv_owner import unregister_listener
from rapid.errors import StoreError
from rapid.head.services.protocol import LeaderService, ServiceSettings


class QueueTimers(LeaderService):
    """Leader service that expires job leases, requeues jobs whose backoff has ended, and triggers overdue summaries."""

    name = "timers"

    async def run(self) -> None:
        """Run each timer when it is due, until cancelled."""
        await self._job_queue.run_timers_forever()


class ControlBackupService(LeaderService):
    """Leader service that backs up the control state, and restores it if Redis has lost it."""

    name = "control"
    restarts_after_outage = False

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether a backup is configured."""
        return settings.control_backup is not None

    async def prepare(self) -> None:
        """Restore the control state, so that no exposure is enqueued under the wrong one."""
        if backup := self._context.settings.control_backup:
            await backup.restore()

    async def run(self) -> None:
        """Copy every change to the results store, until cancelled."""
        if backup := self._context.settings.control_backup:
            await backup.run()


class RubinTVService(LeaderService):
    """Leader service that executes the commands of RubinTV's admin page."""

    name = "rubintv"
    restarts_after_outage = False

    async def run(self) -> None:
        """Execute the page's commands until cancelled. Return on a command to reset the head, which ends the leadership."""
        if commands := self._context.settings.rubintv:
            await commands.run()
            return
        with contextlib.suppress(StoreError):  # An earlier entry of this camera could keep the others from obeying.
            await self._job_queue.connection.run(unregister_listener(self._camera.name))
        await asyncio.Event().wait()
