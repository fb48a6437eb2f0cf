"""Images that were processed before their calibs existed get them in the end, once, and as backlog."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import POLICY, CalibState
from tests.support.head.calib_requests import add
from tests.support.head.request_world import exposure

BEGIN = datetime.fromisoformat("2026-11-21T03:00:00")


@pytest.fixture(autouse=True)
def _apply_late_calibs(stage, monkeypatch):
    for camera in (stage.camera, load_camera(stage.camera.name)):
        monkeypatch.setitem(vars(camera), "apply_late_calibs", True)


async def process(stage, seq_num: int, image_type: str = "science", *, calibs=None, **changes) -> None:
    await stage.take(seq_num, image_type)
    await stage.work()
    for result in stage.results.results(exposure(seq_num)):
        provenance = result.provenance.model_copy(update={"calibs": calibs or {}})
        stage.correct_result(result, **{"begin": BEGIN, "provenance": provenance, **changes})


@pytest.mark.parametrize("is_forgotten", [False, True], ids=["in the job queue", "forgotten by the job queue"])
async def test_only_what_lacks_a_calib_is_processed_again(stage, client, is_forgotten):
    await process(stage, 1)
    await process(stage, 2, calibs={"bias": "new"})
    await process(stage, 3, "dark")
    await process(stage, 4, begin=BEGIN - timedelta(days=1))
    await process(stage, 5, finished_at=datetime.now(UTC) + timedelta(hours=1))
    calib = add(stage, "new")
    if is_forgotten:
        client.delete(*client.keys(f"*{exposure(1)}*"))
    await stage.enqueue_due_jobs()
    assert await stage.work() == [f"prompt.{exposure(1)}.quicklook.{calib.detector:03d}"]
    summary = stage.results.latest_summary(stage.camera.name, exposure(1), pipeline="quicklook")
    assert (summary.version, summary.is_complete) == (2, True)


async def test_a_pipeline_that_does_not_apply_the_calib_is_repeated_only_once(stage):
    await process(stage, 1)
    add(stage, "new")
    await stage.enqueue_due_jobs()
    assert [queue.current for queue in (await stage.job_queue.status()).queues if queue.current] == []
    assert len(await stage.work()) == 1
    for result in stage.results.results(exposure(1)):
        stage.correct_result(result, begin=BEGIN)
    await stage.enqueue_due_jobs()
    assert await stage.work() == []


@pytest.mark.parametrize(("state", "n_jobs"), [(CalibState.CERTIFIED, 1), (CalibState.WITHDRAWN, 0)])
async def test_a_better_calib_is_applied_but_a_bad_one_is_left_to_a_redo(stage, state, n_jobs):
    add(stage, "old", state=state)
    await process(stage, 1, calibs={"bias": "old"})
    add(stage, "new")
    await stage.enqueue_due_jobs()
    assert len(await stage.work()) == n_jobs


async def test_an_image_is_repeated_again_if_its_late_calib_loses_its_series(stage):
    await process(stage, 1)
    calib = add(stage, "new")
    await stage.enqueue_due_jobs()
    assert len(await stage.work()) == 1

    result = stage.results.results(exposure(1), detector=calib.detector)[0]
    provenance = result.provenance.model_copy(update={"calibs": {"bias": "new"}})
    stage.correct_result(result, begin=BEGIN, provenance=provenance)
    lost = calib.with_decision(CalibState.WITHDRAWN, "corrected").model_copy(update={"has_lost_series": True})
    stage.results.change_calib(calib.camera, "new", lambda _present: lost, author=POLICY)
    await stage.enqueue_due_jobs()
    assert len(await stage.work()) == 1
