"""Import the observatory's ``ts_wep``, ``donut_viz`` and MTAOS from their checkouts, and call MTAOS's reading code."""

import asyncio
import importlib
import logging
import os
import pkgutil
import sys
import types
from functools import cache
from typing import Any
from unittest.mock import MagicMock

import lsst
import numpy as np

PACKAGES = ("TS_WEP", "DONUT_VIZ", "SUMMIT_UTILS")
UNUSED_BY_READER = (
    "lsst.ts.ofc", "lsst.ts.ofc.utils.ofc_data_helpers", "lsst.ts.salobj", "lsst.ts.utils", "lsst.ts.mtaos.utility",
    "lsst.ts.mtaos.config_schema",
)  # fmt: skip
"""Modules that MTAOS imports for SAL and for its controller. They are replaced, because reading does not use them."""


def list_package_folders() -> dict[str, str]:
    """Return the environment variables that ``setup`` would define for the checkouts."""
    return {f"{name}_DIR": os.environ[f"{name}_CHECKOUT"] for name in PACKAGES}


def list_python_folders() -> list[str]:
    """Return the folders from which the wavefront tasks are imported."""
    return [*(f"{os.environ[f'{name}_CHECKOUT']}/python" for name in PACKAGES), os.environ["TS_WEP_PACKAGES"]]


@cache
def _add_checkouts_to_path() -> None:
    os.environ.update(list_package_folders())
    sys.path[:0] = list_python_folders()
    lsst.__path__ = pkgutil.extend_path(lsst.__path__, "lsst")


def list_plots_of_donut_viz() -> set[str]:
    """Return the dataset types of all pictures that the tasks of ``donut_viz`` declare in their connections."""
    _add_checkouts_to_path()
    viz = importlib.import_module("lsst.donut.viz")
    tasks = [member for name, member in vars(viz).items() if name.startswith("Plot") and name.endswith("Task")]
    classes = [task.ConfigClass.ConnectionsClass for task in tasks]
    outputs = [connections.allConnections[name] for connections in classes for name in connections.outputs]
    return {output.name for output in outputs if output.storageClass == "Plot"}


@cache
def _import_mtaos() -> Any:
    _add_checkouts_to_path()
    importlib.import_module("lsst.ts.wep.task")
    sys.modules["lsst.ts.mtaos"] = package = types.ModuleType("lsst.ts.mtaos")
    package.__path__ = [f"{os.environ['MTAOS_CHECKOUT']}/python/lsst/ts/mtaos"]
    sys.modules.update({name: MagicMock() for name in UNUSED_BY_READER})
    return importlib.import_module("lsst.ts.mtaos.model")


def read_as_mtaos(repository: str, chain: str, visit: int) -> tuple[dict[int, dict[int, float]], np.ndarray]:
    """Poll for one table with the summit's settings.

    Returns
    -------
    zernikes_um
        By detector and Noll index, the deviations that MTAOS passes to its controller.
    defocus_um
        The defocus that it derives from the radii of each detector's donuts.
    """
    mtaos = _import_mtaos()
    model = mtaos.Model.__new__(mtaos.Model)
    vars(model).update(
        log=logging.getLogger("mtaos"), data_path=repository, run_name=chain, intra_id=visit, extra_id=None,
        zernike_table_name="zernikes", zernike_column_pattern="deviation_columns", num_expected_tables=1,
        num_expected_tables_min=1,
    )  # fmt: skip
    collection = mtaos.WavefrontCollection(model.zernike_column_pattern, 1)
    collection.append(*asyncio.run(model._poll_butler_outputs("lsst", timeout=75.0, poll_interval=0.0)))
    collection.pop()
    by_detector = collection.getListOfWavefrontErrorAvgInTakenData()
    zernikes_um = {detector: dict(zip(*terms, strict=True)) for detector, terms in by_detector.items()}
    return zernikes_um, np.array([offset[2] for offset in collection.getListOfRadiiInTakenData()])
