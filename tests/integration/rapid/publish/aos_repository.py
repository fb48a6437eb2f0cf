"""A repository as the observatory's ingest leaves it, and our destination for the active optics."""

import tempfile
from collections.abc import Mapping
from datetime import UTC, datetime
from pathlib import Path

from astropy.io import fits
from astropy.table import Table
from lsst.daf.butler import Butler, CollectionType, DatasetRef, DatasetType, FileDataset, Timespan

from payloads.focus.joint_documents import REPORT_PRODUCT, JointReport
from rapid.definitions.camera.store import load_camera
from rapid.outside.butler.repository import day_span
from rapid.outside.butler.storage import FORMATTERS
from rapid.publish.active_optics import ActiveOptics
from rapid.publish.messages import OutboxMessage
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
        self.destination = ActiveOptics(self.root, CHAIN, self.products)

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
