"""A repository as the observatory's ingest leaves it, and our destination for the active optics."""

import tempfile
from collections.abc import Mapping
from datetime import UTC, datetime
from pathlib import Path

import numpy as np
from astropy import units
from astropy.io import fits
from astropy.table import Table
from lsst.daf.butler import Butler, CollectionType, DatasetRef, DatasetType, FileDataset, Timespan
from lsst.sphgeom import LonLat, UnitVector3d
from numpy.typing import ArrayLike

from payloads.focus.joint_documents import REPORT_PRODUCT, JointReport
from rapid.definitions.camera.store import load_camera
from rapid.publish.messages import OutboxMessage
from rapid.rubin.active_optics.destination import ActiveOpticsDestination
from rapid.rubin.active_optics.zernike_tables import (
    CONTROLLED_NOLL_INDICES,
    PAIRED_STAMPS_DATASET_TYPES,
    make_placeholder_table,
)
from rapid.rubin.butler.repository import day_span
from rapid.rubin.butler.storage import FORMATTERS
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.models import DetectorStatus, ExposureSummary
from tests.support.records import make_summary

CHAIN = "LSSTCam/runs/quickLook"
INSTRUMENT_DATA_ID = {"instrument": "LSSTCam"}


class AosRepository:
    def __init__(self, folder: Path) -> None:
        self.root, self.products = str(folder / "repo"), DirectoryStore(folder / "products")
        Butler.makeRepo(self.root)
        with Butler.from_config(self.root, writeable=True) as butler:
            insert = butler.registry.insertDimensionData
            insert("instrument", {"name": "LSSTCam"})
            insert("physical_filter", {**INSTRUMENT_DATA_ID, "name": "r_57", "band": "r"})
            insert(
                "detector",
                *(
                    {**INSTRUMENT_DATA_ID, "id": item.id, "full_name": item.name}
                    for item in load_camera("LSSTCam").detectors
                ),
            )
        self.destination = ActiveOpticsDestination(self.root, CHAIN, self.products)

    def define_visit(self, visit: int, *, physical_filter: str = "r_57") -> None:
        with Butler.from_config(self.root, writeable=True) as butler:
            sync, day_obs = butler.registry.syncDimensionData, visit // 100_000
            sync("physical_filter", {**INSTRUMENT_DATA_ID, "name": physical_filter, "band": physical_filter[0]})
            sync("day_obs", {**INSTRUMENT_DATA_ID, "id": day_obs})
            record = {
                **INSTRUMENT_DATA_ID,
                "id": visit,
                "name": str(visit),
                "day_obs": day_obs,
                "physical_filter": physical_filter,
                "timespan": day_span(day_obs),
            }
            butler.registry.insertDimensionData("visit", record)

    def put_set_point(self, tables_by_detector: Mapping[int, list[Table]], *, physical_filter: str = "r_57") -> None:
        """Certify ``intrinsicZernikes`` in LSSTCam/defaults, in files as ``IsrCalib.writeFits`` of ip_isr writes them."""
        with Butler.from_config(self.root, run="calib/run") as butler, tempfile.TemporaryDirectory() as folder:
            data_id = {**INSTRUMENT_DATA_ID, "physical_filter": physical_filter}
            record = {**INSTRUMENT_DATA_ID, "name": physical_filter, "band": physical_filter[0]}
            butler.registry.syncDimensionData("physical_filter", record)
            dimensions = butler.dimensions.conform(["detector", "physical_filter"])
            kind = DatasetType("intrinsicZernikes", dimensions, "IsrCalib", isCalibration=True)
            butler.registry.registerDatasetType(kind)
            butler.collections.register("LSSTCam/defaults", CollectionType.CALIBRATION)
            files = []
            for detector, tables in tables_by_detector.items():
                path = f"{folder}/{detector}.fits"
                fits.HDUList([fits.PrimaryHDU(), *map(fits.table_to_hdu, tables)]).writeto(path)
                ref = DatasetRef(kind, butler.registry.expandDataId(data_id, detector=detector), run=butler.run)
                files.append(FileDataset(path, [ref], formatter=FORMATTERS["RapidImage"]))
            butler.ingest(*files, transfer="copy")
            butler.registry.certify("LSSTCam/defaults", [file.refs[0] for file in files], Timespan(None, None))

    def put_as_ts_wep(self, visit: int, radii_px: Mapping[int, tuple[float | None, float | None]]) -> None:
        """Store a wavefront for each detector, and intra-focal and extra-focal stamps whose headers have these radii."""
        self.destination.prepare("LSSTCam")
        table = make_placeholder_table("LSSTCam", CONTROLLED_NOLL_INDICES)
        for column in table.colnames[2:]:
            table[column] = [100.0] * units.nm
        with Butler.from_config(self.root, run="ts_wep") as butler, tempfile.TemporaryDirectory() as folder:
            butler.collections.prepend_chain(CHAIN, "ts_wep")
            files = []
            for detector, radii in radii_px.items():
                data_id = butler.put(table, "zernikes", INSTRUMENT_DATA_ID, visit=visit, detector=detector).dataId
                for name, radius_px in zip(PAIRED_STAMPS_DATASET_TYPES, radii, strict=True):
                    path, ref = (
                        f"{folder}/{len(files)}.fits",
                        DatasetRef(butler.get_dataset_type(name), data_id, "ts_wep"),
                    )
                    fits.PrimaryHDU(header=fits.Header({"RADIUS": radius_px} if radius_px else {})).writeto(path)
                    files.append(FileDataset(path, [ref], formatter=FORMATTERS["RapidImage"]))
            butler.ingest(*files, transfer="copy")

    def put_reference_catalogue(self, ra_deg, dec_deg, columns: Mapping[str, ArrayLike]) -> None:
        """Store stars as the_monster_20250219 in LSSTCam/defaults, with one FITS table for each pixel of htm7."""
        table = Table({"coord_ra": np.radians(ra_deg), "coord_dec": np.radians(dec_deg), **columns})
        with Butler.from_config(self.root, run="refcats") as butler, tempfile.TemporaryDirectory() as folder:
            kind = DatasetType("the_monster_20250219", butler.dimensions.conform(["htm7"]), "SimpleCatalog")
            butler.registry.registerDatasetType(kind)
            butler.collections.register("LSSTCam/defaults", CollectionType.CHAINED)
            butler.collections.extend_chain("LSSTCam/defaults", "refcats")
            index = butler.dimensions["htm7"].pixelization.index
            pixels = np.array(
                [index(UnitVector3d(LonLat.fromDegrees(*at))) for at in zip(ra_deg, dec_deg, strict=True)]
            )
            files = []
            for pixel in np.unique(pixels).tolist():
                table[pixels == pixel].write(path := f"{folder}/{pixel}.fits")
                ref = DatasetRef(kind, {"htm7": pixel}, run="refcats")
                files.append(FileDataset(path, [ref], formatter=FORMATTERS["RapidImage"]))
            butler.ingest(*files, transfer="copy")

    def summary_with(self, report: JointReport, seq_num: int, **changes) -> ExposureSummary:
        key = f"wavefronts/{seq_num}.json"
        self.products.put(key, report.model_dump_json().encode())
        fields = {"pipeline": "wavefront", "products": {REPORT_PRODUCT: key}, "gathered_at": datetime.now(UTC)}
        return make_summary(seq_num, **fields | changes)

    def send(self, summary: ExposureSummary) -> None:
        self.destination.send(OutboxMessage("wavefront", lambda: None), self.destination.payload(summary, []))


def corner_states(state: str = "finished", **states_by_name: str) -> dict[int, DetectorStatus]:
    """Return the states of the eight halves of the corner sensors."""
    halves = (detector for detector in load_camera("LSSTCam").detectors if "_SW" in detector.name)
    return {half.id: DetectorStatus(state=states_by_name.get(half.name, state)) for half in halves}
