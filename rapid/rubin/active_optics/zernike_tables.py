"""Store wavefronts as the ``zernikes`` tables that the observatory's active optics (MTAOS) polls for.

The layout is that of ``CalcZernikesTask`` in lsst-ts/ts_wep (commit ad6b3cf1). The readers are
``Model._poll_butler_outputs`` and ``WavefrontCollection.pop`` in lsst-ts/ts_mtaos (commit a41ea6f).
"""

import math
import tempfile
from collections.abc import Collection, Iterable, Mapping, Sequence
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
from rapid.rubin.butler.lazy_import import daf_butler
from rapid.rubin.butler.storage import FORMATTERS

CONTROLLED_NOLL_INDICES = (*range(4, 20), *range(22, 27))
"""The terms of the summit's pipelines (lsst-ts/donut_viz, commit 3998b2f). MTAOS corrects every term that a table has."""

DIMENSIONS = ("instrument", "visit", "detector")
STAMPS_DATASET_TYPE = "donutStamps"
"""Donut cut-outs without radii. MTAOS fails without any, so our fit writes empty ones; it then skips all radii."""

PAIRED_STAMPS_DATASET_TYPES = ("donutStampsIntra", "donutStampsExtra")
"""The cut-outs of ``ts_wep``. MTAOS stops its loop if the median of the corners' radii shows a large defocus."""

MIN_MEASURED_CORNERS = 3
"""Fewest wavefronts beside which a table gets a row of NaN. MTAOS counts such a row as if it were a wavefront."""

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
    **dict.fromkeys((STAMPS_DATASET_TYPE, *PAIRED_STAMPS_DATASET_TYPES), "StampsBase"),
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


def _has_wavefront(table: QTable) -> bool:
    """Return whether the row ``average`` of a table has values, so that the controller uses it."""
    average, names = table[table["label"] == "average"], table.meta.get("deviation_columns", ())
    return bool(len(average) and len(names)) and all(np.isfinite(average[name][0]) for name in names)


def _has_same_values(first: QTable, second: QTable) -> bool:
    terms = [name for name in second.colnames if second[name].dtype.kind == "f"]
    return first.colnames == second.colnames and all(
        np.array_equal(np.asarray(first[name]), np.asarray(second[name]), equal_nan=True) for name in terms
    )


class ZernikeTables:
    """Writes ``zernikes`` tables to a chained collection. Use it from one thread only.

    Measurements go to a run at the front of the chain. *Placeholders*, the tables without values, go to a run at its end,
    so that they never hide a measurement, whoever writes it and however late. A placeholder has no row, so that
    MTAOS's own minimum of tables decides whether it corrects. Only a corner in which our fit has found no donuts gets
    a row of NaN, as it does from ``ts_wep``.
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
        tables_by_id = {self._expand(instrument, visit, detector): table for detector, table in tables.items()}
        # The stamps are written first, because MTAOS reads them with the tables.
        self._put_empty_stamps(self._run, tables_by_id)
        self._put_tables(self._run, tables_by_id, keep_existing=keep_existing)

    def complete(
        self, instrument: str, visit: int, corners: Iterable[int], without_donuts: Collection[int]
    ) -> list[int]:
        """Store a placeholder for each of these corners that has no measurement; return the corners that got one."""
        data_id = {"instrument": instrument, "visit": visit}
        refs = self.butler.query_datasets(ZERNIKES_DATASET_TYPE, self._chain, data_id=data_id, explain=False)
        measured = {ref.dataId["detector"]: ref for ref in refs if ref.run != self._placeholders.name}
        placeholders = {ref.dataId["detector"]: ref for ref in refs if ref.run == self._placeholders.name}
        missing = {key: self._expand(instrument, visit, key) for key in {*corners, *placeholders} - measured.keys()}
        if not missing:
            return []
        placeholder = make_placeholder_table(instrument, CONTROLLED_NOLL_INDICES)
        has_enough = sum(_has_wavefront(self.butler.get(ref)) for ref in measured.values()) >= MIN_MEASURED_CORNERS
        is_safe = has_enough and self._put_neutral_stamps([ref.dataId for ref in measured.values()], missing.values())
        new = {key: placeholder if is_safe and key in without_donuts else placeholder[:0] for key in missing}
        for corner in missing.keys() & placeholders.keys():
            if len(self.butler.get(placeholders[corner])) >= len(new[corner]):
                del new[corner]
        if new:
            self._put_tables(self._placeholders, {missing[key]: new[key] for key in new}, keep_existing=False)
        return sorted(new)

    def _expand(self, instrument: str, visit: int, detector: int) -> Any:
        return self.butler.registry.expandDataId(instrument=instrument, visit=visit, detector=detector)

    def _put_tables(self, run: OutputRun, tables: Mapping[Any, QTable], *, keep_existing: bool) -> None:
        dataset_type = self._types[ZERNIKES_DATASET_TYPE]
        datasets = [Dataset(run.make_ref(dataset_type, data_id), table) for data_id, table in tables.items()]
        run.write(datasets, keep_existing=True)
        if keep_existing:
            return
        # A table is missing while it is replaced, and MTAOS fails if it reads then. So it stays if it is only written
        # again, as when its summary gets plots, or when a gather and the publisher both answer a request.
        if changed := [new for new in datasets if not _has_same_values(self.butler.get(new.ref), new.value)]:
            run.write(changed)

    def _put_neutral_stamps(self, measured: Collection[Any], missing: Collection[Any]) -> bool:
        """Give the missing corners stamps that leave MTAOS's check of the defocus as it is; return whether there are such.

        MTAOS skips the check if any corner lacks a radius. So a corner without stamps of its own gets a copy of those of
        the corner with the median defocus, which does not move the median.
        """
        stamps = {data_id: refs for data_id in (*measured, *missing) if (refs := self._find_paired_stamps(data_id))}
        if not stamps:  # the fit has no radii at all
            self._put_empty_stamps(self._placeholders, missing)
            return True
        by_defocus = [(self._read_signed_radius_px(refs), refs) for refs in stamps.values()]
        if not all(math.isfinite(radius_px) for radius_px, _ in by_defocus) or not stamps.keys() >= set(measured):
            return False
        _, median_refs = sorted(by_defocus, key=lambda entry: entry[0])[len(by_defocus) // 2]
        for ref in median_refs:
            copies = [self._placeholders.make_ref(ref.datasetType, key) for key in missing if key not in stamps]
            self._ingest_stamps(self.butler.getURI(ref), copies)
        return True

    def _find_paired_stamps(self, data_id: Any) -> list[Any]:
        """Return the intra-focal and the extra-focal stamps of a corner; nothing unless it has both."""
        refs = [
            self.butler.find_dataset(name, data_id, collections=self._chain) for name in PAIRED_STAMPS_DATASET_TYPES
        ]
        return [] if None in refs else refs

    def _read_signed_radius_px(self, refs: list[Any]) -> float:
        """Return the larger radius of a corner's donuts, negative if it is the extra-focal one; NaN if there is none."""
        radii_px = []
        for ref in refs:
            with self.butler.getURI(ref).as_local() as local:
                radius_px = fits.getheader(local.ospath).get("RADIUS")
            radii_px.append(radius_px if isinstance(radius_px, int | float) and radius_px > 0 else 0.0)
        intra_px, extra_px = radii_px
        return (intra_px if intra_px > extra_px else -extra_px) or math.nan

    def _put_empty_stamps(self, run: OutputRun, data_ids: Iterable[Any]) -> None:
        """Store collections of no stamps. Their Python class needs the Science Pipelines, so the file is written here."""
        primary = fits.PrimaryHDU()
        primary.header.update(EMPTY_STAMPS_HEADER)
        with tempfile.TemporaryDirectory(prefix="rapid-butler-") as folder:
            path = Path(folder, "stamps.fits")
            primary.writeto(path)
            self._ingest_stamps(path, [run.make_ref(self._types[STAMPS_DATASET_TYPE], data_id) for data_id in data_ids])

    def _ingest_stamps(self, path: object, refs: list[Any]) -> None:
        """Copy a file into those of the datasets that are not stored yet."""
        formatter = None if find_spec("lsst.obs") else FORMATTERS["RapidImage"]
        missing_refs = [ref for ref, is_stored in self.butler.stored_many(refs).items() if not is_stored]
        files = [daf_butler().FileDataset(str(path), [ref], formatter=formatter) for ref in missing_refs]
        self.butler.ingest(*files, transfer="copy")
