"""A site whose pipeline needs the results of partner detectors."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from lsst.daf.butler import Butler, DatasetType

from payloads.lsst_pipeline.butler_payload import ButlerPipeline, ButlerPipelineConfig
from payloads.lsst_pipeline.repository import _insert_records
from payloads.plugin import Frame
from rapid.definitions.exposure.models import ImageType
from tests.support.lsst_pipeline.lsst_pipeline import make_frame
from tests.support.lsst_pipeline.partner_tasks import RAW_DIMENSIONS

EXPOSURE_ID_BASE = 2026112000000
INSTRUMENT_DATA_ID = {"instrument": "LSSTCam"}


def make_corner_frame(seq_num: int, detector: int = 94, **fields) -> Frame:
    frame = make_frame(None)
    own = {
        "exposure_id": EXPOSURE_ID_BASE + seq_num,
        "seq_num": seq_num,
        "obs_id": f"MC_{seq_num}",
        "detector": detector,
    }
    frame.info, frame.detector = frame.info.model_copy(update=own | fields), frame.camera.by_id[detector]
    return frame


def donuts(seq_num: int, side: str) -> Frame:
    return make_corner_frame(seq_num, image_type=ImageType.CWFS, reason=side, group_id=f"pair {(seq_num + 1) // 2}")


class Site:
    """A repository, and pipelines of the tasks of partner_tasks.py."""

    def __init__(self, folder: Path, butler: Butler) -> None:
        self.folder, self.butler = folder, butler

    def ingest(self, frame: Frame, counts: int) -> None:
        data_id = _insert_records(self.butler.registry, frame)
        self.butler.put({"counts": counts}, "raw", {name: data_id[name] for name in RAW_DIMENSIONS})

    def define_snaps(self, *seq_nums: int) -> None:
        """Define visits as ``butler define-visits`` does: all snaps get the first one's id, and its own visit a leading 9."""
        registry, first = self.butler.registry, EXPOSURE_ID_BASE + seq_nums[0]
        own = int(f"9{first}")
        (visit,) = self.butler.query_dimension_records("visit", visit=first, **INSTRUMENT_DATA_ID)
        registry.insertDimensionData("visit", visit.toDict() | {"id": own, "name": f"{visit.name}_first"})
        registry.insertDimensionData("visit_detector_region", INSTRUMENT_DATA_ID | {"visit": own, "detector": 94})
        for visit_id, exposure in [(own, first), *((first, EXPOSURE_ID_BASE + later) for later in seq_nums[1:])]:
            registry.insertDimensionData(
                "visit_definition", INSTRUMENT_DATA_ID | {"visit": visit_id, "exposure": exposure}
            )

    def pipeline(self, *labels: str) -> str:
        tasks = {f"add_{label}": f"tests.support.lsst_pipeline.partner_tasks.{label.title()}" for label in labels}
        path = self.folder / f"{'_'.join(labels)}.yaml"
        path.write_text(json.dumps({"description": "Sums.", "tasks": tasks}))
        return str(path)

    def run(self, label: str, frame: Frame, **config) -> dict:
        fields = {"repository": str(self.folder), "pipeline": self.pipeline("single", label), "collections": ["raws"]}
        own = {"outputs": ["single", label], "ingest_wait_s": 0}
        ButlerPipeline(ButlerPipelineConfig.model_validate(fields | own | config)).run(frame)
        return frame.metrics


@contextmanager
def make_site(folder: Path) -> Iterator[Site]:
    Butler.makeRepo(folder)
    with Butler.from_config(folder, run="raws") as butler:
        butler.registry.registerDatasetType(
            DatasetType("raw", RAW_DIMENSIONS, "StructuredDataDict", universe=butler.dimensions)
        )
        yield Site(folder, butler)


@pytest.fixture
def site(tmp_path):
    with make_site(tmp_path) as created:
        yield created
