"""Store wavefronts as the ``zernikes`` tables that the observatory's active optics (MTAOS) polls for.

The layout is that of ``CalcZernikesTask`` in lsst-ts/ts_wep (commit ad6b3cf1). The readers are
``Model._poll_butler_outputs`` and ``WavefrontCollection.pop`` in lsst-ts/ts_mtaos (commit a41ea6f).
"""

import tempfile
from collections.abc import Mapping
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import numpy as np
from astropy import units
from astropy.io import fits
from astropy.table import QTable

from payloads.focus.joint_documents import JointReport, SiteWavefront
from payloads.focus.observatory_frame import intrinsic_zernikes_um
from payloads.lsst_pipeline.output_run import Dataset, OutputRun, make_run_name
from rapid.outside.butler.lazy_import import daf_butler
from rapid.outside.butler.storage import FORMATTERS

DIMENSIONS = ("instrument", "visit", "detector")
ZERNIKES_DATASET_TYPE = "zernikes"
STAMPS_DATASET_TYPE = "donutStamps"
"""The dataset type of donut cut-outs. MTAOS fails without it, so an empty one is written; MTAOS then skips the radii."""

EMPTY_STAMPS_HEADER = {
    "STAMPCLS": "lsst.meas.algorithms.stamps.Stamps",
    "VERSION": 1,
    "N_STAMPS": 0,
    "HAS_MASK": False,
    "HIERARCH HAS_VARIANCE": False,
    "HIERARCH HAS_ARCHIVE": False,
}
"""The cards that ``readFits`` of ``lsst.meas.algorithms.StampsBase`` needs."""

STORAGE_CLASSES = {
    ZERNIKES_DATASET_TYPE: "AstropyQTable",
    **dict.fromkeys((STAMPS_DATASET_TYPE, "donutStampsIntra", "donutStampsExtra"), "StampsBase"),
}
"""The dataset types that MTAOS asks for, as ``ts_wep`` defines them."""


def zernike_table(report: JointReport, site: SiteWavefront) -> QTable:
    """Return the table of one field position (``site``): the single row ``average``, in nanometres and the camera's axes."""
    deviation_um, nominal_um = np.array(site.zernikes_um), intrinsic_zernikes_um(report, site)
    table = QTable({"label": ["average"], "used": [True]})
    table.meta = {
        "cam_name": report.optics,
        "noll_indices": list(report.noll),
        "estimatorInfo": {"fwhm": [site.blur_arcsec], "chi_square": [site.chi2_per_dof]},
        "n_pairs": site.n_pairs,
    }
    column_groups = {
        "opd": ("", deviation_um + nominal_um),
        "intrinsic": ("_intrinsic", nominal_um),
        "deviation": ("_deviation", deviation_um),
    }
    for group_name, (suffix, values_um) in column_groups.items():
        names = table.meta[f"{group_name}_columns"] = [f"Z{j}{suffix}" for j in report.noll]
        for name, value_um in zip(names, values_um, strict=True):
            table[name] = np.array([1000.0 * value_um], np.float32) * units.nm
    return table


class ZernikeTables:
    """Writes ``zernikes`` tables to a RUN collection at the front of a chained collection. Use it from one thread only."""

    def __init__(self, root: str, chain: str) -> None:
        lsst = daf_butler()
        self.butler = lsst.Butler.from_config(
            root, run=make_run_name(chain, ZERNIKES_DATASET_TYPE), inferDefaults=False
        )
        self._run = OutputRun(self.butler)
        self._types = {
            name: lsst.DatasetType(name, DIMENSIONS, storage_class, universe=self.butler.dimensions)
            for name, storage_class in STORAGE_CLASSES.items()
        }
        for dataset_type in self._types.values():
            self.butler.registry.registerDatasetType(dataset_type)
        self._run.record_packages()
        self._run.prepend_to_chain(chain)

    def has_visit(self, instrument: str, visit: int) -> bool:
        """Whether the observatory's ingest has defined a visit yet."""
        data_id = {"instrument": instrument, "visit": visit}
        try:
            return bool(self.butler.query_dimension_records("visit", data_id=data_id, explain=False))
        except daf_butler().DataIdValueError:
            return False

    def put(self, instrument: str, visit: int, tables: Mapping[int, QTable], *, keep_existing: bool) -> None:
        """Store the tables of a visit, by detector. The stamps are written first, because MTAOS reads them with the tables."""
        data_ids = {
            detector: self.butler.registry.expandDataId(instrument=instrument, visit=visit, detector=detector)
            for detector in tables
        }
        self._put_empty_stamps(
            [self._run.make_ref(self._types[STAMPS_DATASET_TYPE], data_id) for data_id in data_ids.values()]
        )
        datasets = [
            Dataset(self._run.make_ref(self._types[ZERNIKES_DATASET_TYPE], data_ids[key]), table)
            for key, table in tables.items()
        ]
        self._run.write(datasets, keep_existing=keep_existing)

    def _put_empty_stamps(self, refs: list[Any]) -> None:
        """Store collections of no stamps. Their Python class needs the Science Pipelines, so the file is written here."""
        primary = fits.PrimaryHDU()
        primary.header.update(EMPTY_STAMPS_HEADER)
        has_science_pipelines = find_spec("lsst.obs") is not None
        formatter = None if has_science_pipelines else FORMATTERS["RapidImage"]
        with tempfile.TemporaryDirectory(prefix="rapid-butler-") as folder:
            path = Path(folder, "stamps.fits")
            primary.writeto(path)
            missing_refs = [ref for ref, is_stored in self.butler.stored_many(refs).items() if not is_stored]
            files = [daf_butler().FileDataset(str(path), [ref], formatter=formatter) for ref in missing_refs]
            self.butler.ingest(*files, transfer="copy")
