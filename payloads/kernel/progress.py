"""Report the compilation of kernels, so that terminals and web pages can show it and timeouts can be suspended.

The reports cover compilations in this process, and those in other processes for which this one waits.
"""

import contextlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass

MIN_KERNELS_FOR_ESTIMATE = 5
"""The remaining time is estimated only after this many kernels."""


@dataclass(frozen=True)
class Compilation:
    """A kernel for which this process is waiting.

    Attributes
    ----------
    kernel
        The qualified name of the kernel.
    n_compiled
        The number of kernels that this process has compiled so far.
    is_in_other_process
        Whether another process is compiling it.
    """

    kernel: str
    n_compiled: int
    is_in_other_process: bool = False


CompilationCallback = Callable[[Compilation | None], None]
"""Called when a compilation starts, about every second during a wait for another process, and with None at the end."""

_callbacks: list[CompilationCallback] = []
_n_compiled = 0


@contextlib.contextmanager
def watch_compilations(callback: CompilationCallback) -> Iterator[None]:
    """Call a function for every compilation within the context.

    The function is called in the thread that needs the kernel, and blocks that thread until it returns.

    Examples
    --------
    >>> with watch_compilations(print):
    ...     pass  # code that may need a kernel
    """
    _callbacks.append(callback)
    try:
        yield
    finally:
        _callbacks.remove(callback)


def _report(compilation: Compilation | None) -> None:
    for callback in tuple(_callbacks):
        callback(compilation)


@contextlib.contextmanager
def report_compiling(kernel: str) -> Iterator[None]:
    """Report that this process compiles a kernel for the duration of the context."""
    global _n_compiled
    _report(Compilation(kernel, _n_compiled))
    try:
        yield
    finally:
        _n_compiled += 1
        _report(None)


@contextlib.contextmanager
def report_waiting(kernel: str) -> Iterator[Callable[[], None]]:
    """Yield a function that reports a wait for another process. If it was called, report the end of the wait on exit."""
    has_waited = False

    def on_wait() -> None:
        nonlocal has_waited
        has_waited = True
        _report(Compilation(kernel, _n_compiled, is_in_other_process=True))

    try:
        yield on_wait
    finally:
        if has_waited:
            _report(None)


def format_time_left(n_done: int, n_total: int, elapsed_s: float) -> str:
    """Return an estimate of the time for the remaining kernels, as the end of a sentence.

    Examples
    --------
    >>> format_time_left(20, 50, elapsed_s=12.0), format_time_left(10, 55, elapsed_s=40.0)
    (', about 20 s left', ', about 3 min left')
    >>> format_time_left(1, 55, elapsed_s=9.0)
    ''
    """
    if n_done < MIN_KERNELS_FOR_ESTIMATE or n_done >= n_total:
        return ""
    left_s = elapsed_s * (n_total - n_done) / n_done
    return f", about {left_s / 60:.0f} min left" if left_s > 90 else f", about {max(round(left_s, -1), 10):.0f} s left"
