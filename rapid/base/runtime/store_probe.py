"""Check whether a store (a database, disk or file server) responds, without ever blocking on it.

A call to a hung disk or server cannot be interrupted. Each probe therefore makes its calls in a separate thread, one
at a time, and only checks how long the current call has taken.
"""

import asyncio
import errno
import os
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from weakref import WeakSet

import structlog

from rapid.errors import StoreError
from rapid.redaction import hide_known_secrets

log = structlog.get_logger()

PROBE_TIMEOUT_S = 7.0
"""Time after which a store counts as unresponsive [s]. Including the polling intervals, a process knows within 15 s."""

DISK_ERRNOS = frozenset({errno.EIO, errno.ESTALE, errno.ENOTCONN, errno.ETIMEDOUT, errno.EHOSTDOWN})
"""Errors that mean a broken disk or file server. Others, such as a missing folder, show that the disk responds."""

_probes: "WeakSet[StoreProbe]" = WeakSet()


class StoreProbe:
    """Probes the availability of one store.

    Parameters
    ----------
    name
        The store's name in messages.
    call
        A cheap blocking call that raises if the store is unavailable.

    Attributes
    ----------
    answered_s
        Monotonic time at which the last call has ended.
    """

    def __init__(self, name: str, call: Callable[[], object]) -> None:
        self.name = name
        self._ping = call
        self._lock = threading.Lock()
        self._thread: threading.Thread | None = None
        self._no_success_since_s: float | None = None
        self._error: str | None = None
        self.answered_s: float | None = None
        _probes.add(self)

    @property
    def is_unresponsive(self) -> bool:
        """Whether no call has succeeded for `PROBE_TIMEOUT_S`."""
        since_s = self._no_success_since_s
        return since_s is not None and time.monotonic() - since_s > PROBE_TIMEOUT_S

    @property
    def failure(self) -> str | None:
        """The reason why the store is unavailable; None if it is available."""
        return self._error or (f"no answer within {PROBE_TIMEOUT_S:g} s" if self.is_unresponsive else None)

    def start(self) -> threading.Thread:
        """Call the store, unless the previous call is still waiting; return the call's thread."""
        with self._lock:
            if self._thread is None or not self._thread.is_alive():
                self._no_success_since_s = self._no_success_since_s or time.monotonic()
                self._thread = threading.Thread(target=self._run, name=f"probe of {self.name}", daemon=True)
                self._thread.start()
            return self._thread

    async def check(self, *, wait_s: float) -> str | None:
        """Call the store, wait up to ``wait_s`` for its response, and return `failure`."""
        thread, deadline_s = self.start(), time.monotonic() + wait_s
        # Poll instead of using `to_thread(join)`: all threads of the loop's executor may be blocked on this store.
        while thread.is_alive() and time.monotonic() < deadline_s:  # noqa: ASYNC110 - a thread has no event
            await asyncio.sleep(0.02)
        return self.failure

    def _run(self) -> None:
        try:
            self._ping()
        except Exception as error:  # noqa: BLE001 - any error means that the store is unavailable
            self._error = hide_known_secrets(str(error)).partition("\n")[0][:300] or type(error).__name__
        else:
            self._error = self._no_success_since_s = None
        self.answered_s = time.monotonic()


async def find_unavailable(probes: Sequence[StoreProbe]) -> StoreError | None:
    """Probe the stores and return the error of an unavailable one, which may explain why some work timed out."""
    failures = await asyncio.gather(
        *(probe.check(wait_s=0.0 if probe.is_unresponsive else PROBE_TIMEOUT_S + 0.1) for probe in probes)
    )
    return next(
        (
            StoreError(f"{probe.name}: {failure}", store=probe.name)
            for probe, failure in zip(probes, failures, strict=True)
            if failure
        ),
        None,
    )


def ping_folder(folder: Path, *, writes: bool = False) -> None:
    """Probe a folder with calls that bypass caches, and so block if its disk hangs. Raises `StoreError`."""
    try:
        os.statvfs(folder)
        if writes:
            tempfile.TemporaryFile(dir=folder, prefix=".probe").close()
    except OSError as error:
        if error.errno in DISK_ERRNOS or (writes and error.errno != errno.ENOENT):
            raise StoreError(f"{folder}: {error.strerror}") from error


def exit_if_store_is_unresponsive() -> None:
    """From now on, exit as soon as a store is unresponsive, because a process that is stopping must not wait for it.

    At its exit, Python would wait for every thread that is blocked on the store. Exiting abruptly loses nothing,
    because all our processes are designed to be killed at any time: their unfinished work is picked up again.
    """
    probes = list(_probes)

    def exit_when_unresponsive() -> None:
        never_set = threading.Event()
        while not never_set.wait(2.0):
            for probe in probes:
                probe.start()
                if probe.is_unresponsive:
                    # Start the timer first, because the log may be on the unresponsive disk.
                    threading.Timer(0.2, os._exit, (1,)).start()
                    log.error("stopped without waiting for a store", store=probe.name, reason=probe.failure)
                    return

    threading.Thread(target=exit_when_unresponsive, name="exit", daemon=True).start()
