"""Speed up the start of a process: call `begin_startup` before other imports, and `end_startup` when it is ready."""

import contextlib
import gc
import importlib
import os
import sys
import threading
from collections.abc import Iterator

from rapid.base.runtime.mappings import drop_keys

SINGLE_THREAD_ENV = dict.fromkeys(
    ("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "NUMBA_NUM_THREADS"), "1"
)
"""Environment that limits numerical libraries to one thread, because many processes share the cores."""

N_OBJECTS_PER_RARE_COLLECTION = 100_000
"""Number of new objects between two garbage collections that are rare. Python's default is 700 to 2000."""

DEFER_BUILD_VARIABLE = "_RAPID_DEFER_BUILD"
"""Variable that `rapid.documents` reads when it is imported. It is not a user setting."""


@contextlib.contextmanager
def hide_modules(*names: str) -> Iterator[None]:
    """Make modules appear not to be installed, so that a library does not import them for a feature that we do not use.

    This has no effect on modules that are imported already, or if another thread might need them meanwhile.
    """
    hidden = [name for name in names if name not in sys.modules] if threading.active_count() == 1 else []
    sys.modules.update(dict.fromkeys(hidden))  # type: ignore[arg-type]  # None makes an import fail
    try:
        yield
    finally:
        for name in hidden:
            del sys.modules[name]


def begin_startup(*, will_log: bool = True) -> None:
    """Skip unnecessary work that would take a quarter of the startup time.

    Startup creates hundreds of thousands of long-lived objects, so garbage collection is disabled. structlog is also
    kept from importing rich, which takes longer than structlog itself; `rapid.system.logs` imports it for tracebacks.
    Numerical libraries start no threads, unless the user has asked for some. Without ``will_log``, structlog is not imported.
    """
    gc.disable()
    if "numpy" not in sys.modules:
        os.environ.update(drop_keys(SINGLE_THREAD_ENV, os.environ))
    if will_log and not {"structlog", "rich"} & set(sys.modules):
        with hide_modules("rich"):
            importlib.import_module("structlog")


def end_startup() -> None:
    """Enable garbage collection again, excluding the objects that were created during startup."""
    gc.freeze()
    gc.enable()


@contextlib.contextmanager
def with_startup(*, will_log: bool = True) -> Iterator[None]:
    """Decorate a command that calls `end_startup` when it is ready, but may fail or return before that.

    A command uses few of the models that it imports, so their validators are built only when needed (`rapid.documents`).
    It must not serve HTTP, because FastAPI warns about such models.
    """
    begin_startup(will_log=will_log)
    os.environ[DEFER_BUILD_VARIABLE] = "1"
    try:
        yield
    finally:
        os.environ.pop(DEFER_BUILD_VARIABLE, None)
        end_startup()


@contextlib.contextmanager
def with_rare_collections() -> Iterator[None]:
    """Collect garbage rarely. Collections take a third of the time of code that makes many objects, and few cycles."""
    thresholds = gc.get_threshold()
    gc.set_threshold(N_OBJECTS_PER_RARE_COLLECTION)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


@contextlib.contextmanager
def as_short_command(*, will_log: bool = True) -> Iterator[None]:
    """Run a command that spends most of its time starting, and is never told that it is ready.

    Garbage is still collected, because such a command may also watch a night, or process a folder. But the objects that
    were made while modules were being imported are left out.
    """
    n_modules = 0

    def spare_new_modules(phase: str, _info: object) -> None:
        nonlocal n_modules
        if phase == "start" and n_modules != len(sys.modules):
            n_modules = len(sys.modules)
            gc.freeze()

    with with_startup(will_log=will_log), with_rare_collections():
        gc.callbacks.append(spare_new_modules)
        gc.enable()
        try:
            yield
        finally:
            gc.callbacks.remove(spare_new_modules)


def is_starting() -> bool:
    """Return whether this process is between `begin_startup` and `end_startup`."""
    return not gc.isenabled()
