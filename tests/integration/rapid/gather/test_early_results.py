"""The gather and the head decode each result once, and never use one that is out of date."""

from contextlib import closing

import pytest
import sqlalchemy as sa

from rapid.base.runtime.tasks import background_tasks
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.gather.early_results import MIN_RESULTS_PER_READ, decode_arriving_results
from rapid.head.due.marked_batch import MarkedBatchReader
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results import recent_results, schema
from rapid.stores.results.recent_results import N_RESULTS_PER_DETECTOR, RecentResults
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary
from tests.support.waiting import async_wait_until


@pytest.fixture
def results(tmp_path):
    with closing(open_results(str(tmp_path / "results.sqlite"))) as store:
        yield store


@pytest.fixture
def decoded(monkeypatch):
    """The detectors whose rows `RecentResults` has decoded."""
    detectors, read_results = [], recent_results.read_results

    def read_and_note(rows):
        detectors.extend(row.detector for row in rows)
        return read_results(rows)

    monkeypatch.setattr(recent_results, "read_results", read_and_note)
    return detectors


def test_a_result_is_decoded_again_only_if_its_row_has_changed(results, decoded):
    recent, summary, table = RecentResults(results.engine), make_summary(), schema.detector_result
    for detector in range(5):
        results.put_result(make_result(1, detector))
    assert recent.results_of(summary) == results.results_of(summary)
    results.put_result(make_result(1, 1, metrics={"n_stars": 3}))
    results.put_result(make_result(1, 2, areas={"star_x": [1.0]}))
    results.put_result(make_result(1, 5))
    with results.engine.begin() as connection:
        connection.execute(sa.update(table).where(table.c.detector == 3).values(document={"damaged": True}))
        connection.execute(sa.delete(table).where(table.c.detector == 4))
    decoded.clear()
    assert recent.results_of(summary) == results.results_of(summary)
    assert decoded == [1, 2, 3, 5]


def test_the_head_decodes_a_result_once_however_often_it_compares_its_inputs(results, decoded):
    summary = make_summary()
    results.put_summary(summary)
    for detector in range(3):
        results.put_result(make_result(1, detector))
    key = BatchKey(exposure_id=summary.exposure, pipeline=summary.pipeline)
    reader = MarkedBatchReader(results, load_camera(summary.camera), default_pipeline_registry())

    assert [*reader.read(key, []).stored.results] == [0, 1, 2]
    results.put_result(make_result(1, 1, metrics={"n_stars": 3}))
    assert reader.read(key, []).stored.results[1].metrics == {"n_stars": 3}
    assert decoded == [0, 1, 2, 1]


def test_only_the_results_that_were_used_last_are_kept(results, decoded):
    recent = RecentResults(results.engine)
    for seq_num in range(1, N_RESULTS_PER_DETECTOR + 3):
        results.put_result(make_result(seq_num))
        recent.results_of(make_summary(seq_num))
        recent.results_of(make_summary(1))  # the reference exposure
    assert len(decoded) == N_RESULTS_PER_DETECTOR + 2
    recent.results_of(make_summary(2))
    assert len(decoded) == N_RESULTS_PER_DETECTOR + 3


@pytest.mark.slow("starts Valkey")
async def test_results_are_decoded_before_the_last_one_arrives(tmp_path, results, decoded):
    recent, summary, numbers = RecentResults(results.engine), make_summary(), range(MIN_RESULTS_PER_READ + 1)
    spec = BatchSpec(
        key=BatchKey(exposure_id=summary.exposure, pipeline=summary.pipeline), camera="LSSTCam", image_type="science",
        expected=frozenset(numbers), raws={number: f"{number}.fits" for number in numbers},
    )  # fmt: skip
    with EmbeddedValkey(tmp_path / "valkey") as valkey:
        job_queue = AsyncJobQueue(valkey.url, "LSSTCam", lease_ms=600_000)
        await job_queue.load_lua_functions()
        async with (
            job_queue.feed.follow(lambda _: False),  # starts the shared reader, so that no event can be missed
            background_tasks(decode_arriving_results("LSSTCam", job_queue, recent)),
        ):
            await job_queue.post(spec)
            for number in numbers:
                if number == MIN_RESULTS_PER_READ:
                    await async_wait_until(lambda: len(decoded) == MIN_RESULTS_PER_READ, "the results are not decoded")
                job = await job_queue.claim(WorkerSpec(worker_id=f"worker-{number}"), timeout_s=60.0)
                results.put_result(make_result(1, job.detector))
                await job_queue.complete(job, {})
        await job_queue.close()
    assert recent.results_of(summary) == results.results_of(summary)
    assert sorted(decoded) == list(numbers)
