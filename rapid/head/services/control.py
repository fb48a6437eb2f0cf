"""Leader services for the operator's control settings (`rapid.board.control`), which must run in one process only."""

from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings


class ControlBackupService(LeaderService):
    """Leader service that backs up the control state, and restores it if Redis has lost it."""

    name = "control"
    restarts_after_outage = False

    def __init__(self, context: LeaderContext) -> None:
        if context.settings.control_backup is None:
            raise ValueError("no backup of the control state is configured")
        self._backup = context.settings.control_backup

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether a backup is configured."""
        return settings.control_backup is not None

    async def prepare(self) -> None:
        """Restore the control state, so that no exposure is enqueued under the wrong one."""
        await self._backup.restore()

    async def run(self) -> None:
        """Copy every change to the results store, until cancelled."""
        await self._backup.run()


class RubinTVService(LeaderService):
    """Leader service that executes the commands of RubinTV's admin page."""

    name = "rubintv"
    restarts_after_outage = False

    def __init__(self, context: LeaderContext) -> None:
        if context.settings.rubintv is None:
            raise ValueError("RubinTV's admin page is not enabled")
        self._commands = context.settings.rubintv

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the admin page is enabled."""
        return settings.rubintv is not None

    async def run(self) -> None:
        """Execute the page's commands until cancelled. Return on a command to reset the head, which ends the leadership."""
        await self._commands.run()
