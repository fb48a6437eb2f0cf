"""Load modules at their first use.

This is for libraries that take 0.1 s or more to import and that most processes never need, such as the FITS reader in
the head, or the migrations of a database that is up to date. Use it like this::

    if TYPE_CHECKING:
        from astropy.io import fits
    else:
        fits = lazy_module("astropy.io.fits")
"""

from importlib import import_module
from types import ModuleType
from typing import Any


class _LazyModule(ModuleType):
    """A placeholder that loads a module when an attribute is read."""

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(import_module(self.__name__), name)
        if not name.startswith("__"):
            setattr(self, name, attribute)  # later reads find it here
        return attribute


def lazy_module(name: str) -> ModuleType:
    """Return a placeholder for a module, without loading it."""
    return _LazyModule(name)
