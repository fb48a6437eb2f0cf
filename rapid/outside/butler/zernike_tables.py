"""Store wavefronts as the ``zernikes`` tables that the observatory's active optics (MTAOS) polls for.

The layout is that of ``CalcZernikesTask`` in lsst-ts/ts_wep (commit ad6b3cf1). The readers are
``Model._poll_butler_outputs`` and ``WavefrontCollection.pop`` in lsst-ts/ts_mtaos (commit a41ea6f).
"""

import tempfile
from collections.abc import Iterable, Mapping, Sequence
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import numpy as np
from astropy import units
from astropy.io import fits
from astropy.table import QTable
from numpy.typing import NDArray

from payloads.focus.joint_documents import JointReport, SiteWavefront
from payloads.focus.observatory_frame import intrinsic_zernikes_um
from payloads.lsst_pipeline.output_run import ZERNIKES_DATASET_TYPE, Dataset, OutputRun, make_run_name
from rapid.outside.butler.lazy_import import daf_butler
from rapid.outside.butler.storage import FORMATTERS

CONTROLLED_NOLL_INDICES = (*range(4, 20), *range(22, 27))
"""The terms of the summit's pipelines (lsst-ts/donut_viz, commit 3998b2f). MTAOS corrects every term that a table has."""

DIMENSIONS = ("instrument", "visit", "detector")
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


def zernike_table(report: JointReport, site: SiteWavefront, departure_um: NDArray[np.float64]) -> QTable:
    """Return the table of one field position (``site``): the single row ``average``, in nanometres and the camera's axes.

    Parameters
    ----------
    departure_um
        The set point minus the telescope's design.
    """
    set_point_um = intrinsic_zernikes_um(report, site) + departure_um
    table = _make_table(report.optics, report.noll, np.array(site.zernikes_um) - departure_um, set_point_um)
    table.meta["estimatorInfo"] = {"fwhm": [site.blur_arcsec], "chi_square": [site.chi2_per_dof]}
    table.meta["n_pairs"] = site.n_pairs
    return table


def make_placeholder_table(camera: str, noll: Sequence[int]) -> QTable:
    """Return the table of a position without a wavefront. As in ``ts_wep``, its row ``average`` is NaN and not used."""
    unknown_um = np.full(len(noll), np.nan)
    return _make_table(camera, noll, unknown_um, unknown_um)


def _make_table(
    camera: str, noll: Sequence[int], deviation_um: NDArray[np.float64], nominal_um: NDArray[np.float64]
) -> QTable:
    table = QTable({"label": ["average"], "used": [bool(np.isfinite(deviation_um).all())]})
    table.meta = {"cam_name": camera, "noll_indices": list(noll)}
    column_groups = {
        "opd": ("", deviation_um + nominal_um),
        "intrinsic": ("_intrinsic", nominal_um),
        "deviation": ("_deviation", deviation_um),
    }
    for group_name, (suffix, values_um) in column_groups.items():
        names = table.meta[f"{group_name}_columns"] = [f"Z{j}{suffix}" for j in noll]
        for name, value_um in zip(names, values_um, strict=True):
            table[name] = np.array([1000.0 * value_um], np.float32) * units.nm
    return table


class ZernikeTables:
    """Writes ``zernikes`` tables to a chained collection. Use it from one thread only.

    Measurements go to a run at the front of the chain. *Placeholders*, the tables without values, go to a run at its end,
    so that they never hide a measurement, whoever writes it and however late.
    """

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
        self._chain, placeholder_run = chain, f"{chain}/no_wavefront"
        self.butler.collections.register(placeholder_run)
        self._placeholder_butler = self.butler.clone(run=placeholder_run)
        self._placeholders = OutputRun(self._placeholder_butler)
        self._known_filters: set[str] = set()
        if self.butler.collections.get_info(chain).children[-1] != placeholder_run:
            self.butler.collections.extend_chain(chain, placeholder_run)

    def has_visit(self, instrument: str, visit: int) -> bool:
        """Whether the observatory's ingest has defined a visit yet."""
        data_id = {"instrument": instrument, "visit": visit}
        try:
            records = self.butler.query_dimension_records("visit", data_id=data_id, explain=False)
        except daf_butler().DataIdValueError:
            return False
        # The Butler reads the list of filters only once, and would never know one that is registered later.
        if new_filters := {record.physical_filter for record in records} - self._known_filters:
            for butler in (self.butler, self._placeholder_butler):
                butler.registry.refresh()
            self._known_filters |= new_filters
        return bool(records)

    def put(self, instrument: str, visit: int, tables: Mapping[int, QTable], *, keep_existing: bool) -> None:
        """Store the measured tables of a visit, by detector."""
        self._put(self._run, instrument, visit, tables, keep_existing=keep_existing)

    def complete(self, instrument: str, visit: int, detectors: Iterable[int]) -> list[int]:
        """Store a placeholder for each of these detectors that has no measurement; return the detectors that got one."""
        data_id = {"instrument": instrument, "visit": visit}
        refs = self.butler.query_datasets(ZERNIKES_DATASET_TYPE, self._chain, data_id=data_id, explain=False)
        measured = {ref.dataId["detector"]: ref for ref in refs if ref.run != self._placeholders.name}
        placeholders = {ref.dataId["detector"]: ref for ref in refs if ref.run == self._placeholders.name}
        missing = {*detectors, *placeholders} - measured.keys()
        if not missing:
            return []
        # MTAOS stacks the tables of a visit, so they must all have the same terms.
        noll = self._read_terms(measured.values()) or list(CONTROLLED_NOLL_INDICES)
        if self._read_terms(placeholders.values()) == noll:
            missing -= placeholders.keys()
        if missing:
            tables = dict.fromkeys(missing, make_placeholder_table(instrument, noll))
            self._put(self._placeholders, instrument, visit, tables, keep_existing=False)
        return sorted(missing)

    def _read_terms(self, refs: Iterable[Any]) -> list[int]:
        """Return the Noll indices of the first table that names them; empty if none does."""
        terms = (self.butler.get(ref).meta.get("noll_indices", ()) for ref in refs)
        return next(([int(j) for j in noll] for noll in terms if len(noll)), [])

    def _put(
        self, run: OutputRun, instrument: str, visit: int, tables: Mapping[int, QTable], *, keep_existing: bool
    ) -> None:
        """Store tables in a run. The stamps are written first, because MTAOS reads them with the tables."""
        data_ids = {
            detector: self.butler.registry.expandDataId(instrument=instrument, visit=visit, detector=detector)
            for detector in tables
        }
        self._put_empty_stamps(
            [run.make_ref(self._types[STAMPS_DATASET_TYPE], data_id) for data_id in data_ids.values()]
        )
        datasets = [
            Dataset(run.make_ref(self._types[ZERNIKES_DATASET_TYPE], data_ids[key]), table)
            for key, table in tables.items()
        ]
        run.write(datasets, keep_existing=keep_existing)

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
