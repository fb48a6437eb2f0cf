"""The observatory's own model of the optics."""

import importlib
import logging
import os
import sys
import types
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import MagicMock, patch

import batoid
import numpy as np

from tests.support.publish.aos_repository import CHAIN, AosRepository
from tests.support.traced_donuts import nominal_telescope

CHECKOUTS = [Path(os.environ.get(name, "/nowhere")) for name in ("MTAOS_CHECKOUT", "OFC_CHECKOUT")]
MOCKED_MODULES = (
    "lsst.afw.cameraGeom", "lsst.obs.lsst", "lsst.ts.salobj", "lsst.ts.utils", "lsst.ts.wep.task.donutStamps",
    "lsst.ts.wep.utils", "lsst.ts.mtaos.utility", "lsst.ts.mtaos.config_schema", "ruamel", "ruamel.yaml",
)  # fmt: skip
HEXAPOD_AXES = np.array([-1.0, -1.0, -1.0])
"""The controller's x, y and z in batoid's frame. The test confirms them with ray traces."""


@contextmanager
def import_observatory():
    """Yield MTAOS's module ``model`` and the package ``ts_ofc``."""
    before, lsst = set(sys.modules), sys.modules["lsst"]
    for name, folder in (
        ("lsst.ts", CHECKOUTS[1] / "python/lsst/ts"),
        ("lsst.ts.mtaos", CHECKOUTS[0] / "python/lsst/ts/mtaos"),
    ):
        sys.modules[name] = types.ModuleType(name)
        sys.modules[name].__path__ = [str(folder)]
    sys.modules.update({name: MagicMock() for name in MOCKED_MODULES})
    utility = sys.modules["lsst.ts.mtaos.utility"]
    utility.timeit = lambda function: function
    for name in ("NotEnoughRAOutputsError", "NotEnoughWaveFrontDataError"):
        setattr(utility, name, type(name, (Exception,), {}))
    with patch.object(lsst, "__path__", [*lsst.__path__, *(str(path / "python/lsst") for path in CHECKOUTS)]):
        yield importlib.import_module("lsst.ts.mtaos.model"), importlib.import_module("lsst.ts.ofc")
    for name in sys.modules.keys() - before:
        if name in MOCKED_MODULES or name.startswith("lsst.ts"):
            del sys.modules[name]


def misaligned(offset_um: np.ndarray, rotator_deg: float = 0.0) -> batoid.Optic:
    telescope = nominal_telescope().withGloballyShiftedOptic("LSSTCamera", 1e-6 * offset_um * HEXAPOD_AXES)
    return telescope.withLocallyRotatedOptic("LSSTCamera", batoid.RotZ(np.deg2rad(rotator_deg)))


def make_model(mtaos, repository: AosRepository):
    """Return MTAOS's model with the summit's settings (lsst-ts/ts_config_mttcs, a0ca6d9)."""
    model = mtaos.Model.__new__(mtaos.Model)
    vars(model).update(
        log=logging.getLogger("mtaos"), data_path=repository.root, run_name=CHAIN, extra_id=None,
        zernike_table_name="zernikes", zernike_column_pattern="deviation_columns", num_expected_tables=4,
        num_expected_tables_min=4,
    )  # fmt: skip
    return model


def place_terms(terms, wavefronts_um) -> np.ndarray:
    """Return rows from Z4 to Z28 with zeros for the missing terms, as MTAOS gives them to its controller."""
    rows_um = np.zeros((len(wavefronts_um), 25))
    rows_um[:, np.asarray(terms) - 4] = wavefronts_um
    return rows_um
