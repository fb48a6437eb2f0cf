"""Jobs wait for a store, and end if their raws are replaced or an operator discards them."""

import asyncio
from collections import Counter
from contextlib import closing

import pytest
from typer.testing import CliRunner

from rapid.base.runtime.tasks import background_tasks
from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.errors import LeaseLostError
from rapid.head.due.service import DueJobService
from rapid.head.services.protocol import LeaderContext
from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.redo import list_delayed_jobs, remove_outdated_batch
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.raw_changes import REVISION_KEY
from rapid.stores.results.store import open_results
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.records import make_result, make_summary
from tests.support.waiting import wait_until

RAW_MISSING_ERROR = {"code": "not_found", "message": "no raw", "retry": "wait"}


def test_a_job_whose_raw_is_missing_is_retried_with_backoff_indefinitely(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job, pauses_s = job_queue.claim(worker()), []
    for _ in range(9):
        assert job.attempt == 1
        assert job_queue.fail(job, RAW_MISSING_ERROR) == "queued"
        failed_ms = job_queue.now_ms()
        while (job := job_queue.claim(worker(), timeout_s=0)) is None:
            job_queue.advance_clock(round(job_queue.tick() * 1000) + 1)
            job_queue.tick()
        pauses_s.append((job_queue.now_ms() - failed_ms) / 1000)
    assert pauses_s[0] < 1.5 < pauses_s[2] < pauses_s[4] < 30 < 2 * pauses_s[-1] < 70
    assert job_queue.dead_letters() == []
    assert job_queue.complete(job, {}) is None


def test_a_job_whose_raw_is_missing_until_it_expires_fails_visibly(make_job_queue) -> None:
    job_queue = make_job_queue(lease_ms=600_000, backlog_age_ms=20_000)
    job_queue.post(make_spec(1, [0]))
    waiting = job_queue.claim(worker("w0"))
    job_queue.fail(waiting, RAW_MISSING_ERROR)

    job_queue.advance_clock(21_000)
    job_queue.tick()

    (letter,) = job_queue.dead_letters()
    assert (letter.job_id, letter.error["code"]) == (waiting.job_id, "unavailable")
    assert job_queue.claim(worker("w1"), timeout_s=0) is None
    assert job_queue.next_gather("g0", timeout_s=0).detectors[waiting.detector].state is DetectorState.FAILED


def test_a_deferred_job_that_fails_is_retried_and_then_changes_the_summary(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job_queue.settle(make_key(1), DetectorState.SUPERSEDED, {0: "deferred"})
    job_queue.complete_gather(job_queue.next_gather("g0", timeout_s=0))

    assert job_queue.release(job_queue.claim(worker()), count_attempt=True) == "queued"
    assert job_queue.fail(job_queue.claim(worker()), {"code": "broken", "retry": "never"}) == "dead"

    job_queue.advance_clock(60_000)
    assert job_queue.next_gather("g0", timeout_s=0).detectors[0].state is DetectorState.FAILED


def test_a_batch_of_an_earlier_revision_is_removed_with_all_its_jobs(job_queue: JobQueue) -> None:
    key = make_key(1)
    job_queue.post(make_spec(1, [0, 1, 2, 3, 4], arrived=[0, 1, 2, 3]).model_copy(update={"version": 2}))
    job_queue.fail(job_queue.claim(worker("w0")), RAW_MISSING_ERROR)
    job_queue.fail(job_queue.claim(worker("w0")), {"code": "broken", "retry": "never"})
    running = job_queue.claim(worker("w1"))

    assert job_queue.execute(remove_outdated_batch, key, revision=1) == 2

    assert (job_queue.state(key), job_queue.dead_letters(), job_queue.execute(list_delayed_jobs)) == (None, [], [])
    assert job_queue.claim(worker("w0"), timeout_s=0) is None
    with pytest.raises(LeaseLostError):
        job_queue.complete(running, {})


def test_a_batch_of_the_present_revision_stays(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]).model_copy(update={"control": {REVISION_KEY: 3}}))
    job_queue.execute(remove_outdated_batch, make_key(1), revision=3)
    assert job_queue.state(make_key(1)) is not None

    job_queue.execute(remove_outdated_batch, make_key(1))
    assert job_queue.state(make_key(1)) is None


def test_an_operator_can_discard_jobs_that_wait_run_or_are_queued(job_queue: JobQueue, valkey) -> None:
    def run(*arguments: str):
        return CliRunner().invoke(app, ["jobs", *arguments, "--camera", job_queue.instrument, "--redis", valkey.url])

    job_queue.post(make_spec(1, [0, 1, 2, 3]))
    job_queue.complete(job_queue.claim(worker()), {})
    waiting = job_queue.claim(worker())
    job_queue.fail(waiting, RAW_MISSING_ERROR)
    running = job_queue.claim(worker())
    assert f"waiting   {waiting.job_id}" in run("failed").output

    assert run("discard", waiting.job_id).exit_code == 0
    assert [run("discard", job_id).exit_code for job_id in (waiting.job_id, "nonsense", "a.1.b.c")] == [1, 1, 1]
    assert run("discard", make_key(1).id).exit_code == 0

    states = Counter(status.state for status in job_queue.next_gather("g0", timeout_s=0).detectors.values())
    assert states == {DetectorState.FINISHED: 1, DetectorState.FAILED: 3}
    with pytest.raises(LeaseLostError):
        job_queue.complete(running, {})


@pytest.mark.parametrize("version", [0, 2])
async def test_a_result_that_redis_lost_in_a_power_cut_is_restored(
    job_queue: JobQueue, valkey, tmp_path, version
) -> None:
    exposure = make_key(1).exposure_id
    job_queue.post(
        make_spec(1, [0, 1, 2, 3], arrived=[0, 1, 3])
    )  # the raws of 1 and 2 were repaired or late, and Redis lost that
    job_queue.settle(make_key(1), DetectorState.QUARANTINED, {1: "cut off"})
    job_queue.complete(job_queue.claim(worker("w0")), {"sky_level_adu": 1.0})
    left = ({0, 3} - job_queue.state(make_key(1)).finished).pop()
    results = open_results(str(tmp_path / "results.sqlite"))
    for detector in (0, 1, 2, 3):
        results.put_result(make_result(exposure=exposure, detector=detector))
    if version:
        results.put_summary(make_summary(exposure=exposure, version=version, n_finished=4))
    head = AsyncJobQueue(valkey.url, job_queue.instrument)
    comparing = asyncio.create_task(DueJobService(LeaderContext(load_camera("LSSTCam"), head, results)).run())
    for _ in range(100):
        if len(job_queue.state(make_key(1)).finished) == 3:
            break
        await asyncio.wait({comparing}, timeout=0.05)
    comparing.cancel()
    await asyncio.gather(comparing, return_exceptions=True)
    state = job_queue.state(make_key(1))
    assert state.finished == {0, 1, 2, 3} - {left}  # its job is in the queue and will end there
    assert state.version == version
    assert job_queue.complete(job_queue.claim(worker("w0")), {}) is None
    gather = job_queue.next_gather("g0", timeout_s=0)
    assert (gather is None) is (version > 0)  # the stored summary has them all
    if gather is not None:
        assert gather.finished == {0, 1, 2, 3}
        job_queue.complete_gather(gather, {})
    await head.close()
    results.close()


async def test_a_summary_that_is_older_than_a_result_is_made_again_after_a_loss_of_redis(
    job_queue: JobQueue, valkey, tmp_path
) -> None:
    statuses = {0: DetectorStatus(state=DetectorState.FINISHED), 1: DetectorStatus(state=DetectorState.WAITING)}
    head = AsyncJobQueue(valkey.url, job_queue.instrument)
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        results.put_summary(make_summary(exposure=make_key(1).exposure_id, detectors=statuses, is_complete=False))
        results.put_result(make_result(exposure=make_key(1).exposure_id, detector=0))
        async with background_tasks(DueJobService(LeaderContext(load_camera("LSSTCam"), head, results)).run()):
            await asyncio.to_thread(wait_until, lambda: job_queue.state(make_key(1)))
    await head.close()

    job_queue.advance_clock(120_000)
    gather = job_queue.next_gather("g0", timeout_s=0)
    assert (gather.version, gather.finished, gather.expected) == (2, {0}, {0, 1})
