"""Keep astropy offline, so that computations with times do not wait for servers that a telescope cannot reach.

If its tables of leap seconds and Earth rotation (IERS) are old, astropy tries to download new ones from two URLs, for
ten seconds each. This module makes it use the bundled tables instead. For dates after the end of those tables, the
error of the Earth's rotation angle (UT1 - UTC) is still below one second of time, which is enough for quick-look processing.

Only our own commands and their child processes do this. A script that imports our packages keeps its settings.
"""

import sys
from collections.abc import Callable, Sequence
from importlib.abc import MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any, cast

IERS_MODULE = "astropy.utils.iers.iers"


class _IersModuleFinder(MetaPathFinder):
    """Intercepts the first import of astropy's IERS module. Importing it eagerly would take a second."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return a spec of the IERS module that disables its downloads, and None for other modules."""
        del target
        spec = PathFinder.find_spec(fullname, path) if fullname == IERS_MODULE else None
        return None if spec is None else _call_after_import(spec, _disable_downloads)


def _call_after_import(spec: ModuleSpec, action: Callable[[ModuleType], None]) -> ModuleSpec:
    """Return a module spec whose loader runs the module unchanged, and then passes it to ``action``."""
    loader: Any = spec.loader
    execute = loader.exec_module

    def exec_module(module: ModuleType) -> None:
        execute(module)
        action(module)

    loader.exec_module = exec_module
    return spec


def _disable_downloads(iers_module: ModuleType) -> None:
    conf = cast(Any, iers_module).conf
    conf.auto_download = False
    conf.auto_max_age = None
    conf.iers_degraded_accuracy = "ignore"


def keep_astropy_offline() -> None:
    """Keep astropy offline in this process, even if it is imported already."""
    if IERS_MODULE in sys.modules:
        _disable_downloads(sys.modules[IERS_MODULE])
    elif not any(isinstance(finder, _IersModuleFinder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _IersModuleFinder())
