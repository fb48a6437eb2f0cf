"""Leader services that run the job queue's timers and keep the operator's control settings, in one process only."""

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
