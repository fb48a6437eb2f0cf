"""Fixtures that watch real directories and buckets for new raws."""

import asyncio
import contextlib
from collections.abc import Callable

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.outside.arrival.copies import KeptRaws
from rapid.outside.arrival.models import Arrival, RawArrived, RawQuarantined
from tests.support.s3 import serve_s3
from tests.support.waiting import TIMEOUT_S


class ArrivalCollector:
    """Collects the arrivals of a source without the copies, as the ingest role does, and waits for them."""

    def __init__(self, source) -> None:
        self.source = source
        self.messages: list[Arrival] = []
        self._changed = asyncio.Condition()
        self._task = asyncio.create_task(self._collect())

    async def _collect(self) -> None:
        iterator, kept_raws = self.source.arrivals(), KeptRaws()
        try:
            async for arrival in iterator:
                async with self._changed:
                    self.messages += kept_raws.admit(arrival)
                    self._changed.notify_all()
        finally:
            await iterator.aclose()

    async def wait_for(self, is_enough: Callable[[list[Arrival]], bool], timeout_s: float = TIMEOUT_S) -> list[Arrival]:
        """Wait until the arrivals satisfy a condition. It is an error if the source stops."""

        async def enough() -> None:
            async with self._changed:
                await self._changed.wait_for(lambda: is_enough(self.messages))

        waiting = asyncio.create_task(enough())
        await asyncio.wait({waiting, self._task}, timeout=timeout_s, return_when=asyncio.FIRST_COMPLETED)
        if self._task.done():
            waiting.cancel()
            self._task.result()
        if not waiting.done():
            waiting.cancel()
            raise TimeoutError(f"in {timeout_s} s only: {self.messages}")
        return list(self.messages)

    async def count(self, n: int) -> list[Arrival]:
        """Wait for a number of arrivals."""
        return await self.wait_for(lambda messages: len(messages) >= n, TIMEOUT_S)

    async def nothing_more(self, for_s: float = 0.5) -> None:
        """Check that nothing arrives for a while."""
        before = len(self.messages)
        with contextlib.suppress(TimeoutError):
            await self.wait_for(lambda messages: len(messages) > before, for_s)
        assert self.messages[before:] == []

    @property
    def raws(self) -> list[RawArrived]:
        return [item for item in self.messages if isinstance(item, RawArrived)]

    @property
    def quarantined(self) -> list[RawQuarantined]:
        return [item for item in self.messages if isinstance(item, RawQuarantined)]

    async def stop(self) -> None:
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)


@pytest.fixture
async def watch():
    """Return a function that starts collecting the arrivals of a source, until the test ends."""
    watches: list[ArrivalCollector] = []

    def begin(source) -> ArrivalCollector:
        watches.append(ArrivalCollector(source))
        return watches[-1]

    yield begin
    for item in watches:
        await item.stop()


@pytest.fixture(scope="session")
def lsstcam():
    return load_camera("LSSTCam")


@pytest.fixture(scope="session")
def s3_server():
    with serve_s3() as server:
        yield server
