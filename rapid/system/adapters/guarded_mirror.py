"""Run the mirror of an adapter such that its faults neither end the publish role nor keep it from being ready."""

import asyncio
from contextlib import suppress
from functools import partial

from rapid.base.runtime.tasks import run_unless_set
from rapid.coordination.publishing.status import DestinationStatus
from rapid.publish.destinations import Mirror, RowSink
from rapid.system.adapters.running import repeat_until_done


class GuardedMirror(Mirror):
    """Passes each call on to a mirror that an adapter has made."""

    def __init__(self, adapter_name: str, mirror: Mirror | RowSink) -> None:
        super().__init__()
        self.name = getattr(mirror, "name", adapter_name)
        self._adapter_name, self._mirror = adapter_name, mirror
        self.ready.set()

    @property
    def status(self) -> DestinationStatus:
        """The mirror's state, or why that is unknown."""
        try:
            return DestinationStatus.model_validate(self._mirror.status)
        except Exception as error:  # noqa: BLE001 - the status of the others must still be written
            return DestinationStatus(name=self.name, is_up=False, error=f"{type(error).__name__}: {error}")

    async def run(self, stop: asyncio.Event) -> None:
        """Let the mirror send until ``stop`` is set."""
        await run_unless_set(stop, work=repeat_until_done(self._adapter_name, partial(self._mirror.run, stop)))
        await stop.wait()

    async def catch_up(self) -> None:
        """Let the mirror queue what it lacks, until cancelled."""
        await repeat_until_done(self._adapter_name, self._mirror.catch_up)
        await asyncio.Event().wait()

    async def drain(self, timeout_s: float) -> bool:
        """Let the mirror send what waits; return whether it has."""
        with suppress(Exception):
            async with asyncio.timeout(timeout_s):
                return not isinstance(self._mirror, Mirror) or await self._mirror.drain(timeout_s)
        return False

    async def list_pending(self) -> list[str]:
        """Return what remains to be done."""
        return await self._mirror.list_pending() if isinstance(self._mirror, Mirror) else []

    def search_now(self) -> None:
        """Tell the mirror of a new result."""
        with suppress(Exception):
            self._mirror.search_now()
