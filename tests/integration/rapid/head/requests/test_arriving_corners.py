"""The active optics asks during the readout. Its request shares the regular batch, and nothing is fitted twice."""

from types import SimpleNamespace

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import load_pipeline
from rapid.head.requests.known_exposures import LocatedExposure
from rapid.head.requests.process_exposures import ExposureProcessor
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, BatchSpec
from rapid.rubin.ocps.pushed import read_pushed
from tests.support.head.request_world import exposure

CAMERA, VISIT = load_camera("LSSTCam"), exposure(7)
HALVES = (191, 192, 195, 196, 199, 200, 203, 204)
WITHOUT_LAST = frozenset(CAMERA.by_id[half].name for half in HALVES[:-1])


@pytest.mark.parametrize(
    ("arrived", "age_s", "batch", "known", "is_expected"),
    [
        pytest.param((94,), 10.0, None, {}, True, id="no corner has arrived"),
        pytest.param(HALVES[:3], 10.0, {}, {}, True, id="some have"),
        pytest.param(HALVES[:3], 10.0, None, {}, False, id="no rule gives them this pipeline"),
        pytest.param(HALVES[:3], 61.0, {}, {}, False, id="the others are overdue"),
        pytest.param(HALVES[:3], 10.0, {"superseded": {191: "late"}}, {}, False, id="a job is postponed"),
        pytest.param(HALVES[:3], 10.0, {}, {"read_out_names": WITHOUT_LAST}, False, id="one was not read out"),
        pytest.param(HALVES[:3], 10.0, {}, {"quarantine_reasons": {204: "cut"}}, False, id="one is unreadable"),
    ],
)
async def test_a_request_waits_for_the_regular_batch_only_while_that_can_grow_to_all_corners(
    stage, arrived, age_s, batch, known, is_expected
):
    raws = {detector: f"/raws/{detector}.fits" for detector in arrived}
    job_queue = AsyncJobQueue(stage.url, CAMERA.name)
    try:
        await job_queue.load_lua_functions()
        token, _ = await job_queue.acquire_leadership("head", ttl_ms=600_000)
        if batch is not None:
            key = BatchKey(exposure_id=VISIT, pipeline="wavefront")
            fields = {"camera": CAMERA.name, "image_type": "science", "expected": frozenset(raws), "raws": raws}
            await job_queue.post(BatchSpec(key=key, **fields, **batch), fencing_token=token)
        context = SimpleNamespace(camera=CAMERA, job_queue=job_queue, finder=SimpleNamespace(age_s=lambda _: age_s))
        record = SimpleNamespace(spec=read_pushed("CWFS", str(VISIT).encode()))
        processor = ExposureProcessor(record, frozenset(HALVES), context)
        located = LocatedExposure(VISIT, "science", raws=raws, is_arriving=True, **known)
        is_waiting = await processor.expects_regular_batch(located, load_pipeline("wavefront"), frozenset(HALVES))
    finally:
        await job_queue.close()
    assert is_waiting == is_expected
