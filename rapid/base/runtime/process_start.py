"""Speed up the start of a process: call `begin_startup` before other imports, and `end_startup` when it is ready."""

import contextlib
import gc
import importlib
import os
import sys
from collections.abc import Iterator

SINGLE_THREAD_ENV = dict.fromkeys(
    ("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "NUMBA_NUM_THREADS"), "1"
)
"""Environment that limits numerical libraries to one thread, because many processes share the cores."""


def begin_startup() -> None:
    """Skip unnecessary work that would take a quarter of the startup time.

    Startup creates hundreds of thousands of long-lived objects, so garbage collection is disabled. structlog is also
    kept from importing rich, which takes longer than structlog itself; `rapid.system.logs` imports it for text logs.
    Numerical libraries start no threads, unless the user has asked for some.
    """
    gc.disable()
    if "numpy" not in sys.modules:
        os.environ.update({name: value for name, value in SINGLE_THREAD_ENV.items() if name not in os.environ})
    if not {"structlog", "rich"} & set(sys.modules):
        sys.modules["rich"] = None  # type: ignore[assignment]  # as if it were not installed
        importlib.import_module("structlog")
        del sys.modules["rich"]


def end_startup() -> None:
    """Enable garbage collection again, excluding the objects that were created during startup."""
    gc.freeze()
    gc.enable()


@contextlib.contextmanager
def with_startup() -> Iterator[None]:
    """Decorate a command that calls `end_startup` when it is ready, but may fail or return before that."""
    begin_startup()
    try:
        yield
    finally:
        end_startup()


def is_starting() -> bool:
    """Return whether this process is between `begin_startup` and `end_startup`."""
    return not gc.isenabled()
