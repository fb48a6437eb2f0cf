"""Compute the cache key of a kernel: a digest of everything in its source that affects the machine code.

Numba compiles called kernels and the values of global constants into the caller, but its cache does not notice when they
change. The digest therefore covers the function's code, the constants that it uses, and the same for every function that
it calls, in any module. It ignores comments, docstrings, line numbers and file paths.
"""

import hashlib
import inspect
import sys
from collections.abc import Iterator, Sequence
from enum import Enum
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

import llvmlite
import numba
import numpy as np
from numba import config  # type: ignore[attr-defined]  # missing from numba's stubs

VERSIONED_PACKAGES = sys.stdlib_module_names | {"numba", "llvmlite", "numpy"}
"""Packages that are identified by their version. The code of all other packages is part of the digest."""

NUMBA_SETTINGS = ("OPT", "BOUNDSCHECK", "DEBUGINFO_DEFAULT", "LOOP_VECTORIZE", "SLP_VECTORIZE")
"""Settings that change the machine code. Numba's cache itself distinguishes processors."""


def compute_digest(kernel: Any) -> str:
    """Return the hexadecimal digest of a kernel. All global names that it uses must be defined.

    Raises
    ------
    TypeError
        If the kernel, or a function that it calls, uses a constant that is not a number, string, array, tuple, type or
        function.
    """
    versions = (sys.implementation.cache_tag, numba.__version__, llvmlite.__version__, np.__version__)
    digest = hashlib.sha256(repr((versions, [getattr(config, name) for name in NUMBA_SETTINGS])).encode())
    for part in _describe(kernel, (), set()):
        digest.update(repr(part).encode() + b"\0")
    return digest.hexdigest()


def _is_versioned(module: str) -> bool:
    return module != "__main__" and module.partition(".")[0] in VERSIONED_PACKAGES


def _used_names(code: CodeType) -> Iterator[str]:
    """Yield the global and attribute names that a function and its inner functions use."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _used_names(constant)


def _describe_code(code: CodeType, docstring: str | None) -> Iterator[object]:
    yield from (code.co_code, code.co_names, code.co_varnames, code.co_freevars, code.co_cellvars, code.co_flags)
    yield code.co_exceptiontable
    for index, constant in enumerate(code.co_consts):
        if isinstance(constant, CodeType):
            yield from _describe_code(constant, None)
        elif index > 0 or docstring is None or constant != docstring:
            yield type(constant).__name__, constant


def _describe_function(function: FunctionType, visited: set[object]) -> Iterator[object]:
    yield from _describe_code(function.__code__, function.__doc__)
    for default in (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()):
        yield from _describe(default, (), visited)
    for cell in function.__closure__ or ():
        yield from _describe(cell.cell_contents, (), visited)
    names = sorted(set(_used_names(function.__code__)))
    for name in names:
        if name in function.__globals__:
            yield name
            yield from _describe(function.__globals__[name], names, visited)


def _describe(value: Any, attributes: Sequence[str], visited: set[object]) -> Iterator[object]:
    """Yield a description of a value in a fixed order. For a module or class, describe only ``attributes``."""
    if callable(value) and hasattr(value, "__wrapped__"):  # a kernel, or a numba function or intrinsic
        options = getattr(value, "options", None) or getattr(value, "targetoptions", {})
        yield sorted((key, sorted(option) if isinstance(option, set) else option) for key, option in options.items())
        value = inspect.unwrap(value)
    if isinstance(value, FunctionType):
        yield value.__module__, value.__qualname__
        if not _is_versioned(value.__module__) and id(value) not in visited:
            visited.add(id(value))
            yield from _describe_function(value, visited)
    elif isinstance(value, ModuleType | type):
        yield value.__name__
        key = (id(value), tuple(attributes))
        if key not in visited and not _is_versioned(value.__module__ if isinstance(value, type) else value.__name__):
            visited.add(key)
            if isinstance(value, type) and issubclass(value, numba.types.Type):
                # Kernels use the operators of a numba type without naming them, so its whole module counts.
                yield Path(inspect.getfile(value)).read_bytes()
            for name in attributes:
                if hasattr(value, name):
                    yield name
                    yield from _describe(getattr(value, name), attributes, visited)
    elif isinstance(value, np.ndarray):
        yield value.dtype.str, value.shape, value.tobytes()
    elif isinstance(value, Enum):
        yield type(value).__qualname__, value.name, value.value
    elif isinstance(value, tuple):
        yield len(value)
        for item in value:
            yield from _describe(item, attributes, visited)
    elif value is None or isinstance(
        value, int | float | complex | str | bytes | np.generic | np.dtype | numba.types.Type
    ):
        yield type(value).__name__, repr(value)
    elif callable(value):
        yield getattr(value, "__module__", ""), getattr(value, "__qualname__", type(value).__qualname__)
    else:
        # Numba would compile the value into the code, but the digest could not tell two such values apart.
        raise TypeError(f"a kernel cannot use a constant of type {type(value).__name__}")
