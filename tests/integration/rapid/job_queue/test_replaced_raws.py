"""The result of a raw that has been replaced does not count as done when a batch is put back into Redis."""

import pytest

from rapid.base.runtime.tasks import background_tasks
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import load_pipeline
from rapid.head.batch_tracker import BatchTracker
from rapid.head.due.lost_writes import watch_for_lost_writes
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.raw_changes import RawChanges
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore
from rapid.stores.results.store import open_results_in
from tests.support.job_queue.jobs import make_key, make_spec
from tests.support.records import make_result, make_summary
from tests.support.waiting import async_wait_until

KEY, REPLACED = make_key(1), 2


@pytest.fixture
async def batches(job_queue, valkey, tmp_path):
    """The tracker of an exposure with results of the detectors 1 and 2, after which the second raw was replaced."""
    with open_results_in(tmp_path) as results:
        for detector in (1, REPLACED):
            results.put_result(make_result(exposure=KEY.exposure_id, detector=detector))
        record = EnqueuedRaws(changes=RawChanges(revisions={str(REPLACED): 1}))
        EnqueuedRawStore(results.engine).put("LSSTCam", KEY.exposure_id, record)
        head = AsyncJobQueue(valkey.url, job_queue.instrument)
        yield BatchTracker(load_camera("LSSTCam"), head, results)
        await head.close()


async def test_it_is_not_restored_as_a_lost_write(job_queue, batches):
    job_queue.post(make_spec(1, [0, 1, REPLACED], arrived=[0]))
    async with background_tasks(watch_for_lost_writes(batches)):
        await async_wait_until(lambda: job_queue.state(KEY).finished)
    assert job_queue.state(KEY).finished == {1}


async def test_it_is_not_kept_when_its_batch_is_enqueued_again(job_queue, batches):
    statuses = dict.fromkeys((1, REPLACED), DetectorStatus(state=DetectorState.FINISHED))
    batches.results.put_summary(make_summary(exposure=KEY.exposure_id, detectors=statuses))
    await batches.enqueue_again(KEY, load_pipeline(KEY.pipeline), await batches.load_stored(KEY), raws={}, config={})
    assert job_queue.state(KEY).finished == {1}
