"""The `kernel` decorator: ``numba.njit`` with a shared cache, one compilation per machine and progress reports.

It uses three of numba's extension points: ``numba.extending.overload`` for calls between kernels, a cache locator
(`payloads.kernel.locator`) for the folder, and the event ``numba:compile`` to learn that the cache lacks a signature.
"""

import contextlib
import functools
import importlib
import threading
from collections.abc import Callable
from pathlib import Path
from pickle import UnpicklingError  # noqa: TID251 - numba's cache files are pickles
from typing import Any, ParamSpec, TypeVar, overload

import llvmlite.binding
import numba
import numba.extending
from numba import config  # type: ignore[attr-defined]  # missing from numba's stubs
from numba.core import event

from payloads.kernel import store
from payloads.kernel.digest import compute_digest
from payloads.kernel.locator import njit_cached
from payloads.kernel.progress import report_compiling, report_waiting
from rapid.base.runtime.process_start import hide_modules

# LLVM does not vectorise a loop that needs more overlap checks than this. The default of 8 suits only short loops.
llvmlite.binding.set_option("rapid", "-runtime-memory-check-threshold=64")

UNREADABLE_CACHE_ERRORS = (EOFError, UnpicklingError, ImportError, AttributeError)
"""Errors that numba raises if a cache file is damaged, or refers to a class that has moved."""

P = ParamSpec("P")
R = TypeVar("R")

_thread_state = threading.local()


class CacheMissError(Exception):
    """Numba was about to compile a kernel, but the thread does not hold the kernel's lock yet."""


class CacheMissListener(event.Listener):  # type: ignore[misc] # numba has no types
    """Interrupts numba before it compiles a kernel, so that `Kernel` can take the lock first."""

    def on_start(self, compile_event: Any) -> None:
        """Raise `CacheMissError` with the argument types, unless the compilation may proceed."""
        dispatcher = compile_event.data["dispatcher"]
        if getattr(dispatcher, "is_kernel", False) and not getattr(_thread_state, "may_compile", False):
            raise CacheMissError(compile_event.data["args"])

    def on_end(self, compile_event: Any) -> None:
        """Do nothing."""


event.register("numba:compile", CacheMissListener())


@functools.cache
def _import_array_math() -> None:
    """Import numba's array functions without scipy.linalg, which would double the time that the first kernel takes.

    Numba imports it only to learn whether ``np.convolve`` and ``np.correlate`` can use BLAS.
    """
    with hide_modules("scipy.linalg.cython_blas"), contextlib.suppress(ImportError):
        importlib.import_module("numba.np.arraymath")


class Kernel:
    """A function that numba compiles, or loads from the cache, at the first call with each set of argument types.

    When another kernel calls it, it is compiled and cached as a part of that kernel.

    Attributes
    ----------
    py_func
        The Python function.
    options
        The options for ``numba.njit``.
    """

    def __init__(self, function: Callable[..., Any], options: Any) -> None:
        functools.update_wrapper(self, function)
        self.py_func = function
        self.options = options
        numba.extending.overload(self, jit_options=options, strict=False)(lambda *_args, **_kwargs: function)

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        """Run the machine code."""
        try:
            try:
                return self._dispatcher(*args, **kwargs)
            except UNREADABLE_CACHE_ERRORS:
                self._discard_cache()
                return self._dispatcher(*args, **kwargs)
        except CacheMissError as miss:
            (argument_types,) = miss.args
        self._compile(argument_types)
        return self._dispatcher(*args, **kwargs)

    @functools.cached_property
    def _folder(self) -> Path | None:
        # The digest cannot be computed at import, because a kernel may use names that are defined below it.
        return store.find_kernel_folder(f"{self.py_func.__name__.strip('_')}-{compute_digest(self)[:40]}")

    @functools.cached_property
    def _dispatcher(self) -> Any:
        return self._make_dispatcher(self._folder)

    def _make_dispatcher(self, folder: Path | None) -> Any:
        """Return a numba dispatcher that caches in ``folder``, or only in memory if that is None."""
        _import_array_math()
        if folder is None:
            dispatcher = numba.njit(**self.options)(self.py_func)
        else:
            dispatcher = njit_cached(self.py_func, folder, self.options)
        dispatcher.is_kernel = True
        return dispatcher

    def _compile(self, argument_types: tuple[Any, ...]) -> None:
        """Compile for the argument types, or load the code if another process has compiled it in the meantime."""
        name = f"{self.py_func.__module__}.{self.py_func.__qualname__}"
        with report_waiting(name) as on_wait, store.lock(self._folder, on_wait=on_wait) as is_locked:
            with contextlib.suppress(CacheMissError):
                self._dispatcher.compile(argument_types)
                return
            if not is_locked:
                # Two processes that write one cache index at the same time can mix up their signatures.
                self._folder = None
                self._dispatcher = self._make_dispatcher(None)
            _thread_state.may_compile = True
            try:
                with report_compiling(name):
                    self._dispatcher.compile(argument_types)
            except OSError:  # On a full disk the code is not saved, but it can run.
                if argument_types not in self._dispatcher.signatures:
                    raise
            finally:
                _thread_state.may_compile = False

    def _discard_cache(self) -> None:
        """Delete this kernel's cache files, or stop using them if they cannot be deleted."""
        with store.lock(self._folder, on_wait=lambda: None) as is_locked:
            if not (is_locked and self._folder and store.clear(self._folder)):
                self._folder = None
                self._dispatcher = self._make_dispatcher(None)


@overload
def kernel(function: Callable[P, R], /) -> Callable[P, R]: ...
@overload
def kernel(*, allocates: bool = True, **options: Any) -> Callable[[Callable[P, R]], Callable[P, R]]: ...
def kernel(function: Callable[..., Any] | None = None, /, *, allocates: bool = True, **options: Any) -> Any:
    """Compile a function over arrays when it is first called. The compiled function releases the GIL.

    Parameters
    ----------
    allocates
        Whether the function creates arrays. If it does not, numba need not count references to arrays, which can take
        a fifth of the time in a function that slices every row.
    options
        Options of ``numba.njit``, such as ``fastmath`` or ``error_model``.

    Examples
    --------
    >>> @kernel
    ... def add_up(values):
    ...     total = 0.0
    ...     for value in values:
    ...         total += value
    ...     return total
    """
    if function is None:
        return functools.partial(kernel, allocates=allocates, **options)
    if config.DISABLE_JIT:
        return function
    # `_nrt` turns reference counting on (see numba's `register_jitable`). Set it always, or it is inherited from a caller.
    return Kernel(function, {"nogil": True, "no_cfunc_wrapper": True, "_nrt": allocates, **options})
