"""The leader service that does the work of the adapters for other systems."""

from rapid.head.services.protocol import LeaderService, ServiceSettings


class AdapterService(LeaderService):
    """Leader service that runs the adapters."""

    name = "adapters"

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the head has adapters."""
        return settings.run_adapters is not None

    async def run(self) -> None:
        """Run them until cancelled, or until one of them makes the head resign."""
        if run_adapters := self._context.settings.run_adapters:
            await run_adapters()
