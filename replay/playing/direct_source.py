"""Run a head in this process, and pass raws to it directly.

Raws are checked as in the other sources. Workers read them from a folder.
"""

import asyncio
import contextlib
import threading
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.errors import NotFoundError, StoreError
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.inspect_file import FileSnapshot, inspect_file, make_raw_version
from rapid.outside.arrival.messages import make_arrival, make_expected_sensors, make_quarantine
from rapid.outside.arrival.models import Arrival, RawHeader
from rapid.outside.arrival.source import read_raw
from replay.simulated.fits_writer import write_atomically

START_TIMEOUT_S = 60.0
STOP_TIMEOUT_S = 60.0


class DirectSource:
    """A `RawSource` for the head that receives raws by a method call from any thread. It is also a `RawTarget`.

    Parameters
    ----------
    root
        Folder with the raws, for the workers.
    """

    def __init__(self, root: Path, camera: Camera) -> None:
        self._root = root
        self._camera = camera
        self._lock = threading.Lock()
        self._paths: list[str] = []
        self._consumer: tuple[asyncio.AbstractEventLoop, asyncio.Queue[str]] | None = None

    def put(self, key: str, data: bytes) -> None:
        """Deliver a file."""
        path = self._root / key.split("/", 1)[1]
        write_atomically(path, data)
        with self._lock:
            self._paths.append(str(path))
            if self._consumer is not None:
                loop, queue = self._consumer
                with contextlib.suppress(
                    RuntimeError
                ):  # this loop has ended; the next one starts with all stored files
                    loop.call_soon_threadsafe(queue.put_nowait, str(path))

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield all delivered files, then new ones; every call starts from the beginning."""
        queue: asyncio.Queue[str] = asyncio.Queue()
        with self._lock:
            for path in self._paths:
                queue.put_nowait(path)
            self._consumer = (asyncio.get_running_loop(), queue)
        while True:
            arrival = await asyncio.to_thread(self._inspect, await queue.get())
            if arrival is not None:
                yield arrival

    def _inspect(self, path: str) -> Arrival | None:
        snapshot = inspect_file(path, kind=classify_file(path, self._camera), camera=self._camera)
        return None if snapshot is None else self._make_arrival(path, snapshot)

    def _make_arrival(self, path: str, snapshot: FileSnapshot) -> Arrival | None:
        if snapshot.problem is not None:
            return make_quarantine(path, snapshot.problem, snapshot.stat_signature.size_bytes)
        if snapshot.header is not None:
            return make_arrival(snapshot.header, make_raw_version(path, snapshot.stat_signature))
        return make_expected_sensors(path, snapshot.sensors or frozenset(), self._camera)

    def read(self, uri: str) -> bytes:
        """Return a raw's bytes."""
        return read_raw(uri)

    def read_header(self, uri: str) -> RawHeader:
        """Return the header values that identify a raw; see `rapid.outside.arrival.source.RawSource`."""
        snapshot = inspect_file(uri, kind=FileKind.RAW, camera=self._camera)
        if snapshot is None or snapshot.header is None:
            raise (snapshot.problem if snapshot is not None and snapshot.problem else NotFoundError("raw", uri))
        return snapshot.header


class HeadThread:
    """A head in a thread of this process, within a `with` block.

    Parameters
    ----------
    run
        Function that makes the head and runs it until the given event is set.

    Attributes
    ----------
    error
        The exception that ended the head prematurely, if any.
    """

    def __init__(self, run: Callable[[asyncio.Event], Awaitable[None]]) -> None:
        self._run = run
        self._loop: asyncio.AbstractEventLoop | None = None
        self._stop: asyncio.Event | None = None
        self._started = threading.Event()
        self.error: BaseException | None = None
        self._thread = threading.Thread(target=self._main, name="head", daemon=True)

    def __enter__(self) -> "HeadThread":
        self._thread.start()
        if not self._started.wait(START_TIMEOUT_S):
            raise StoreError("the head did not start: no answer in time")
        return self

    def __exit__(self, *_: object) -> None:
        if self._loop is not None and self._stop is not None:
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join(STOP_TIMEOUT_S)

    def _main(self) -> None:
        async def serve() -> None:
            self._loop, self._stop = asyncio.get_running_loop(), asyncio.Event()
            self._started.set()
            await self._run(self._stop)

        try:
            asyncio.run(serve())
        except (Exception, SystemExit) as error:  # noqa: BLE001 - stored for the waiting thread
            self.error = error
            self._started.set()
