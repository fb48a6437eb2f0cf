"""A result that is newer than its summary leads to exactly one more summary."""

import pytest

from rapid.head.due.repeats import BatchRepeater
from rapid.head.due.schedule import Schedule
from rapid.job_queue.models import BatchKey
from rapid.job_queue.redo import request_summary
from rapid.stores.results.due_jobs import DueJobStore, DueReason
from tests.support.head.request_world import RequestHarness, exposure


@pytest.mark.parametrize("is_gathered_meanwhile", [False, True])
async def test_a_later_result_is_summarised_once(stage: RequestHarness, is_gathered_meanwhile: bool):
    await stage.take(1)
    await stage.work()
    key, camera = BatchKey(exposure_id=exposure(1), pipeline="quicklook"), stage.camera.name
    stage.results.put_result(stage.results.results(exposure(1), pipeline="quicklook")[0])
    marks = DueJobStore(stage.results.engine).list_marks(camera, DueReason.RESULT)
    assert len(marks) == 1

    if is_gathered_meanwhile:  # The head lists the marks of all batches first, and then compares one after the other.
        await stage.job_queue.execute(request_summary, key)
        await stage.gather()
    await BatchRepeater(stage.context, Schedule()).advance(key, marks, None)
    await stage.gather()

    assert stage.results.latest_summary(camera, exposure(1)).version == 2
