"""In shadow mode, pipelines run to the end of their visit steps, and their outputs are products that expire."""

import asyncio
import json
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from payloads.lsst_pipeline.butler_payload import ButlerPipeline, ButlerPipelineConfig
from rapid.coordination.inputs.differences import gets_late_calibs
from rapid.definitions.camera.store import load_camera
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.job_queue.models import BatchKey
from rapid.judging.verdicts import judge_summary
from rapid.rubin.butler.output import list_output_datasets
from rapid.rubin.visit_pipeline.step import VisitPipelineStep
from rapid.stores.products.naming import detector_key
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from rapid.stores.retention.ledger import RecordingStore
from rapid.stores.retention.unattended import carry_out
from rapid.system.retention import make_cleanup
from rapid.system.settings import make_settings
from tests.support.lsst_pipeline.butler_partners import donuts, make_corner_frame, site
from tests.support.lsst_pipeline.shadow_outputs import put_theirs
from tests.support.records import make_result, make_summary

__all__ = ["site"]


class ShadowSystem:
    """The stores of an installation in shadow mode, with the work of a worker and of a gather."""

    def __init__(self, site, folder) -> None:
        self.site, self.folder = site, folder
        self.settings = make_settings(data=folder, camera="LSSTCam", shadow=True)
        self.results = open_results(self.settings.results)
        self.products = open_products(self.settings.products)
        self.visits = VisitPipelineStep(self.settings.products)

    def define(self, visit_task: str) -> None:
        self.config = {
            "repository": str(self.site.folder), "collections": ["raws"], "output_chain": "quickLook",
            "pipeline": self.site.pipeline("single"), "visit_pipeline": self.site.pipeline(visit_task),
        }  # fmt: skip
        common = {"version": "1", "description": "", "steps": [{"payload": "butler_pipeline", "config": self.config}]}
        pipelines = [{"name": name, **common} for name in ("theirs", "aos_theirs")]
        rules = [{"pipeline": "theirs", "beside": True}]
        (self.folder / "site.yaml").write_text(json.dumps({"pipelines": pipelines, "rules": rules}))

    def work(self, frame, pipeline: str = "theirs") -> None:
        ButlerPipeline(ButlerPipelineConfig.model_validate(self.config)).run(frame)
        result = make_result(
            frame.info.seq_num, frame.detector.id, detector_name=frame.detector.name, pipeline=pipeline
        )
        for name, file in frame.files.items():
            result.products[name] = detector_key(result, kind=name, extension=file.extension)
            RecordingStore(self.products, self.results.engine).put(result.products[name], file.data)
        self.results.put_result(result)

    async def gather(self, frame, pipeline: str = "theirs") -> dict:
        summary = make_summary(
            frame.info.seq_num, pipeline=pipeline, metrics={}, info=frame.info.model_dump(mode="json")
        )
        await asyncio.to_thread(self.visits, summary, self.results, self.products)
        return summary.metrics

    def expire(self, now: datetime) -> list[str]:
        """Clean up, and return the keys of the remaining outputs."""
        cleanup = make_cleanup(self.settings, load_camera("LSSTCam"), self.results)
        assert carry_out(cleanup, cleanup.survey_night(20261120, now), now, role="head")
        return [key for key in self.products.list() if key.endswith(".shadow")]


@pytest.fixture
async def system(site, tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("shadow")
    monkeypatch.setenv(READ_ONLY_BUTLER_VARIABLE, "")  # shadow mode sets it
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(folder))
    with closing((created := ShadowSystem(site, folder)).results):
        yield created
        await created.visits.close()


async def test_the_visit_step_reads_only_our_outputs_which_leave_the_repository_alone_and_expire(site, system):
    system.define("scaled")
    *processed, failed = frames = [make_corner_frame(1, detector) for detector in (93, 94, 95)]
    for power, frame in enumerate(frames):
        site.ingest(frame, 10**power)
        put_theirs(site, "single", {"counts": 5000}, exposure=frame.info.exposure_id, detector=frame.detector.id)
    put_theirs(site, "gain", {"factor": 2})
    before = {path: path.read_bytes() for path in site.folder.rglob("*.*")}

    for frame in processed:
        system.work(frame)
    assert await system.gather(failed) == {"scaled_counts": 22, "scaled_unit": "ADU"}
    assert {path: path.read_bytes() for path in site.folder.rglob("*.*")} == before

    results = system.results.results(failed.info.exposure_id, camera="LSSTCam")
    published = list_output_datasets(make_summary(1, products={}), results, system.products.get)
    assert not [output for output in published if "single" in output.dataset_type], "nor does the duty butler copy them"

    assert any("/scaled_" in key for key in system.expire(datetime.now(UTC)))
    assert system.expire(max(datetime.now(UTC), datetime(2026, 11, 21, tzinfo=UTC)) + timedelta(days=3)) == []
    assert "nothing to process" in (await system.gather(failed))["visit_pipeline_note"]


async def test_the_visit_step_of_a_pair_gets_the_outputs_of_both_exposures(site, system):
    system.define("field")
    frames = [donuts(1, "intra"), donuts(2, "extra")]
    for power, frame in enumerate(frames):
        site.ingest(frame, 10**power)
        system.work(frame)
    assert [await system.gather(frame) for frame in frames] == [{}, {"field_counts": 11}]


async def test_a_supplement_has_no_verdict_and_leaves_room_for_a_wavefront(site, system):
    system.define("field")
    site.ingest(frame := make_corner_frame(1), 7)
    system.work(frame)
    system.work(frame, "aos_theirs")
    assert judge_summary(make_summary(1, pipeline="theirs"), system.results) is None
    key = BatchKey(exposure_id=frame.info.exposure_id, pipeline="theirs")
    assert not gets_late_calibs(key, "science"), "a new calib of ours does not repeat it"

    supplements = [asyncio.create_task(system.gather(frame)) for _ in range(3)]
    assert "skipped" in (await next(asyncio.as_completed(supplements)))["visit_pipeline_note"]
    assert await system.gather(frame, "aos_theirs") == {"field_counts": 7}
    await asyncio.gather(*supplements)
