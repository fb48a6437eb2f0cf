"""A worker that was frozen while its job was reassigned stores no result of it."""

import pytest
from prometheus_client import CollectorRegistry

from rapid.errors import LeaseLostError
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.store import open_results
from rapid.worker.messages import ChildReply, ChildSettings
from rapid.worker.metrics import WorkerMetrics
from rapid.worker.role import Worker, _Outcome
from tests.support.job_queue.jobs import make_spec, worker
from tests.support.records import make_result


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


@pytest.fixture
async def thawed(job_queue, valkey, results, tmp_path):
    """Create a worker whose last heartbeat was before this machine was started."""
    async with AsyncJobQueue(valkey.url, "LSSTCam") as own:
        settings = ChildSettings(results_url="", products_url=str(tmp_path), calibs_path=tmp_path)
        yield Worker(worker(), own, results, settings, metrics=WorkerMetrics(CollectorRegistry()))


@pytest.mark.parametrize("is_lost", [True, False], ids=["the job is lost", "the job is still its own"])
async def test_a_thawed_worker_checks_its_lease_before_it_stores(job_queue, thawed, results, is_lost):
    job_queue.post(make_spec(1, [0], max_attempts=1))
    job = job_queue.claim(worker())
    outcome = _Outcome(ChildReply(result=make_result(1, 0)))
    if is_lost:
        job_queue.advance_clock(60_000)
        job_queue.tick()
        with pytest.raises(LeaseLostError):
            await thawed._store_result(job, outcome, ())
    else:
        await thawed._store_result(job, outcome, ())
    assert bool(results.results(job.batch.exposure_id)) is not is_lost
