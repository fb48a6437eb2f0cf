"""Excluded detectors are left out of requests, and the answers list them as excluded rather than missing."""

from datetime import UTC, datetime

import pytest

from rapid.client import RequestNotDoneError
from rapid.stores.exclusions.decide import parse_targets
from rapid.stores.exclusions.store import ExclusionStore
from tests.support.head.request_world import exposure
from tests.support.waiting import TIMEOUT_S

LONG_AGO = datetime(2026, 1, 1, tzinfo=UTC)


def exclude(stage, *names: str):
    targets = parse_targets(names, stage.camera)
    store = ExclusionStore(stage.results.engine)
    return store.exclude(stage.camera.name, targets, reason="noisy", author="ann", valid_from=LONG_AGO, now=LONG_AGO)


async def test_an_excluded_detector_leaves_the_answer_complete_and_is_named(stage):
    off, amp = exclude(stage, "R22_S11", "R22_S00/C10")
    await stage.take(1)
    await stage.work()
    request = await stage.client.request(exposures=[exposure(1)], pipeline="quicklook", reuse=False)
    await stage.wait_for_state(request, "running")
    done = await stage.work()
    assert sorted(int(job.rpartition(".")[2]) for job in done) == [90, 91, 92, 93, 95, 96, 97, 98]
    answer = await request.wait(TIMEOUT_S)
    (outcome,) = answer.exposures
    assert (outcome.n_finished, outcome.n_expected, outcome.is_complete, answer.is_complete) == (8, 8, True, True)
    assert (outcome.excluded, outcome.not_finished) == ({"R22_S11": off.description}, {})
    summary = stage.results.latest_summary(stage.camera.name, exposure(1), run=outcome.run)
    assert summary.info["excluded_amps"] == {"R22_S00": {"C10": amp.description}}


async def test_a_request_for_excluded_detectors_alone_fails_with_the_reason(stage):
    (off,) = exclude(stage, "R22_S11")
    await stage.take(1)
    await stage.work()
    request = await stage.client.request(exposures=[exposure(1)], detectors="R22_S11", reuse=False)
    await stage.wait_for_state(request, "running")
    await stage.work()
    with pytest.raises(RequestNotDoneError) as caught:
        await request.wait(TIMEOUT_S)
    assert off.description in caught.value.record.error.message


async def test_a_detector_is_processed_whose_exclusion_is_undone_while_its_batch_is_enqueued_again(stage, monkeypatch):
    await stage.take(1)
    await stage.work(fail={94: "a fault"})
    (off,) = exclude(stage, "R22_S11")
    await stage.enqueue_due_jobs()
    await stage.gather()
    enqueue_again = stage.context.batches.enqueue_again

    async def undo_and_enqueue(*args, **kwargs) -> None:
        monkeypatch.undo()
        store = ExclusionStore(stage.results.engine)
        store.end(stage.camera.name, off.id, by="ann", at=LONG_AGO, now=LONG_AGO, undo=True)
        await enqueue_again(*args, **kwargs)

    monkeypatch.setattr(stage.context.batches, "enqueue_again", undo_and_enqueue)
    exclude(stage, "R22_S00")
    for _ in range(2):
        await stage.enqueue_due_jobs()
        await stage.work()

    summary = stage.results.latest_summary(stage.camera.name, exposure(1))
    assert summary.finished == stage.camera.science_ids - {90}
