"""Check Redis, and report the workers' start-up until they are ready. At the first start they compile Numba kernels."""

import threading
import time
from collections.abc import Callable

from payloads.kernel import progress, store
from rapid.coordination.health.reports import check_writes
from rapid.errors import StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import JobQueueStatus
from rapid.job_queue.redis_errors import is_read_only
from rapid.job_queue.redis_operation import Command, RedisOperation
from rapid.system.first_compilation import MAX_KERNELS_AT_FIRST_RUN, run_second_compiler

POLL_S = 1.0
"""Polling interval of the job queue's status [s]. It is short because a user is waiting."""

REPORT_INTERVAL_S = 10.0
"""Minimum interval between progress lines that differ only in the number of kernels [s]."""

TYPICAL_STARTUP_S = 5.0
"""Typical start-up time of workers whose kernels are already compiled, on an idle machine [s]."""

TYPICAL_KERNEL_COUNT = 20
"""Approximate number of kernels that workers compile at the first start."""

REDIS_WAIT_S = 10.0
"""Time that a site's Redis gets to start, or to finish a failover [s]."""


def check_redis(redis_url: str, camera: str) -> None:
    """Raise `StoreError` if a server cannot hold the job queue: it is unreachable, too old, or a read-only replica."""
    with JobQueue(redis_url, camera, outage_s=REDIS_WAIT_S) as job_queue:
        job_queue.connection.run(_list_functions())
        try:
            job_queue.execute(check_writes)
        except StoreError as error:
            if is_read_only(error):  # A full server is left to the roles, which report it and make room.
                raise


def _list_functions() -> RedisOperation[None]:
    yield Command(("FUNCTION", "LIST", "LIBRARYNAME", "rapid*"))


class WorkerStartup:
    """Tracks the start-up of an installation's workers.

    Parameters
    ----------
    n_workers
        Number of workers that will run.

    Attributes
    ----------
    is_over
        Whether all workers are ready and the last line was returned.
    """

    def __init__(self, n_workers: int) -> None:
        self._n_workers = n_workers
        self._n_kernels_at_start: int | None = None
        self._begin_ms: int | None = None
        self._begin = time.monotonic()
        self._last_line = ""
        self._last_line_s = 0.0
        self.is_over = False

    def describe(self, status: JobQueueStatus) -> str:
        """Return a short description of the workers' progress; empty once all are ready."""
        # Workers of an earlier run may still be registered.
        self._begin_ms = status.now_ms if self._begin_ms is None else self._begin_ms
        n_ready = sum(worker.seen_ms >= self._begin_ms for worker in status.workers)
        if n_ready >= self._n_workers:
            return ""
        text = f"{n_ready} of {self._n_workers} are ready"
        n_cached = store.count_kernels()
        self._n_kernels_at_start = n_cached if self._n_kernels_at_start is None else self._n_kernels_at_start
        if self.elapsed_s() > TYPICAL_STARTUP_S and n_cached > self._n_kernels_at_start:
            # The total is known only at the first start. After an upgrade, an unknown number of kernels must be compiled.
            text += f"; compiling kernels, once on this machine: {n_cached - self._n_kernels_at_start}"
            if self._n_kernels_at_start <= MAX_KERNELS_AT_FIRST_RUN and n_cached <= TYPICAL_KERNEL_COUNT:
                time_left = progress.format_time_left(n_cached, TYPICAL_KERNEL_COUNT, self.elapsed_s())
                return f"{text} of about {TYPICAL_KERNEL_COUNT} done{time_left}"
            text += " done"
        return text

    def next_line(self, status: JobQueueStatus) -> str:
        """Return a line to print when another worker is ready, and at intervals while kernels are compiled."""
        if self.is_over:
            return ""
        text = self.describe(status)
        if not text:
            self.is_over = True
            return f"ready after {self.elapsed_s():.0f} s"
        is_due = self.elapsed_s() - self._last_line_s > REPORT_INTERVAL_S
        if text == self._last_line or not (is_due or text.partition(":")[0] != self._last_line.partition(":")[0]):
            return ""
        self._last_line, self._last_line_s = text, self.elapsed_s()
        return text

    def elapsed_s(self) -> float:
        """Return the seconds since the start."""
        return time.monotonic() - self._begin


def report_worker_startup(
    redis_url: str, camera: str, *, n_workers: int, report: Callable[[str], None], stop: threading.Event
) -> None:
    """Report the workers' progress at every change, until all are ready or ``stop`` is set."""
    with run_second_compiler():
        _follow_startup(redis_url, camera, n_workers=n_workers, report=report, stop=stop)


def _follow_startup(
    redis_url: str, camera: str, *, n_workers: int, report: Callable[[str], None], stop: threading.Event
) -> None:
    startup = WorkerStartup(n_workers)
    with JobQueue(redis_url, camera, outage_s=POLL_S) as job_queue:
        while not stop.wait(POLL_S):
            try:
                status = job_queue.status()
            except StoreError:
                continue  # Redis may still be starting
            if line := startup.next_line(status):
                report(line)
            if startup.is_over:
                return
