"""A repository as the observatory's ingest leaves it, and our destination for the active optics."""

from datetime import UTC, datetime
from pathlib import Path

from lsst.daf.butler import Butler

from payloads.focus.joint_documents import REPORT_PRODUCT, JointReport
from rapid.definitions.camera.store import load_camera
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
            }
            butler.registry.insertDimensionData("visit", record)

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
