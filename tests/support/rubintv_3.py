"""Import single modules of RubinTV 3 (lsst-ts/rubintv-v3) from the checkout in ``RUBINTV3_CHECKOUT``."""

import importlib
import os
import sys
import types
from pathlib import Path
from unittest import mock

PACKAGE = "lsst.ts.rubintv"


def import_data_module(name: str) -> types.ModuleType:
    """Return a module of its package ``data``. Its logger, its stores in memory and its events are replaced."""
    data = types.ModuleType(f"{PACKAGE}.data")
    data.__path__ = [str(Path(os.environ["RUBINTV3_CHECKOUT"], "python/lsst/ts/rubintv/data"))]
    replaced = {f"{PACKAGE}.{module}": mock.MagicMock() for module in ("logging", "data.controls", "data.events")}
    with mock.patch.dict(sys.modules, {**replaced, data.__name__: data}):
        return importlib.import_module(f"{data.__name__}.{name}")
