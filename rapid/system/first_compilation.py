"""Shorten the first run on a machine, in which numba compiles the kernels, and report its progress."""

import asyncio
import contextlib
import os
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator

from payloads.kernel import store
from payloads.kernel.progress import format_time_left
from rapid.base.runtime.process_start import SINGLE_THREAD_ENV
from rapid.base.runtime.tasks import background_tasks

MAX_KERNELS_AT_FIRST_RUN = 4
"""Number of kernels that the start of a command may have compiled before the payloads start."""
N_QUICK_LOOK_KERNELS = 16
"""Approximate number of kernels that an exposure of the sky needs."""
REPORT_INTERVAL_S = 10.0


def is_first_run() -> bool:
    """Return whether the payloads' kernels have not been compiled on this machine yet."""
    n_kernels = store.count_kernels(limit=MAX_KERNELS_AT_FIRST_RUN + 1)
    return bool(store.cache_folders()) and n_kernels <= MAX_KERNELS_AT_FIRST_RUN


def describe_compilation(n_done: int, n_expected: int, elapsed_s: float) -> str:
    """Return a sentence on the progress of the first compilation."""
    n_total = max(n_done, n_expected)
    return f"Compiling kernels: {n_done} of about {n_total} done{format_time_left(n_done, n_total, elapsed_s)}."


@contextlib.contextmanager
def run_second_compiler() -> Iterator[None]:
    """At the first run, compile the kernels for stars on a second core, while a payload process compiles those of the ISR."""
    if not is_first_run() or (os.cpu_count() or 1) < 2:
        yield
        return
    command = [sys.executable, "-P", "-m", "payloads.quality.warm_up"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, env=os.environ | SINGLE_THREAD_ENV, process_group=0):  # noqa: S603 - a constant
        yield


@contextlib.asynccontextmanager
async def assist_first_compilation(report: Callable[[str], None]) -> AsyncIterator[None]:
    """At the first run, use a second core, and report the progress at intervals while the number of kernels grows."""

    async def report_progress() -> None:
        begin_s, n_reported = time.monotonic(), store.count_kernels()
        while True:
            await asyncio.sleep(REPORT_INTERVAL_S)
            if (n_done := store.count_kernels()) > n_reported:
                n_reported = n_done
                report(describe_compilation(n_done, N_QUICK_LOOK_KERNELS, time.monotonic() - begin_s))

    async with background_tasks(*([report_progress()] if is_first_run() else [])):
        with run_second_compiler():
            yield
