"""Shorten the wait for the demo's first verdict on a machine that has no compiled kernels, and report its progress."""

import contextlib
import threading
import time
from pathlib import Path

from payloads.kernel import store
from rapid.errors import RapidError
from rapid.system.first_compilation import REPORT_INTERVAL_S, describe_compilation
from rapid.worker.run import PipelineRunner, RawInput

N_KERNELS_OF_FIRST_EXPOSURE = 31
"""Approximate number of kernels that simulate, process and judge an exposure of the sky."""


class DemoStart:
    """The time until the first verdict."""

    def __init__(self) -> None:
        self._begin_s = self._reported_s = time.monotonic()
        self._is_compiling = store.count_kernels(limit=N_KERNELS_OF_FIRST_EXPOSURE) < N_KERNELS_OF_FIRST_EXPOSURE // 2

    def compile_for(self, raws: Path) -> None:
        """Compile in a thread what the first raw needs. A starting worker knows neither its compression nor its overscans."""
        if self._is_compiling and (path := next(raws.rglob("*.fits*"), None)):
            threading.Thread(target=_process, args=(path,), daemon=True).start()

    def describe(self) -> str:
        """Return a sentence on the progress."""
        if not self._is_compiling:
            return "Waiting for the first verdict."
        elapsed_s = time.monotonic() - self._begin_s
        return describe_compilation(store.count_kernels(), N_KERNELS_OF_FIRST_EXPOSURE, elapsed_s)

    def next_line(self) -> str:
        """Return that sentence at intervals, for a log; otherwise an empty string."""
        if time.monotonic() < self._reported_s + REPORT_INTERVAL_S:
            return ""
        self._reported_s = time.monotonic()
        return self.describe()


def _process(path: Path) -> None:
    with contextlib.suppress(RapidError):  # The worker that gets this raw reports the failure.
        PipelineRunner(needs_variance=False).run(RawInput(uri=str(path), data=path.read_bytes()))
