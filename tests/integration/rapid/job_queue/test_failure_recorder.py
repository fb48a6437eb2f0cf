"""The leading head records in the results store the jobs that the job queue itself gives up."""

import asyncio
import contextlib
import threading

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.errors import PayloadError
from rapid.head.services.failures import FailureRecorder
from rapid.head.services.protocol import LeaderContext
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.store import open_results
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.records import WHEN, make_result
from tests.support.waiting import TIMEOUT_S

JOB = make_key(1).job_id(0)


class WatchedStore:
    """A results store whose writes of failures can be awaited."""

    def __init__(self, store, monkeypatch):
        self.store = store
        self._changed = threading.Condition()
        for name in ("put_failure", "forget_failure"):
            monkeypatch.setattr(store, name, self._notifying(getattr(store, name)))

    def _notifying(self, write):
        def write_and_notify(*arguments, **fields):
            write(*arguments, **fields)
            with self._changed:
                self._changed.notify_all()

        return write_and_notify

    async def wait_for(self, wanted):
        """Wait until these jobs have failed, and no others."""

        def wait():
            with self._changed:
                assert self._changed.wait_for(lambda: self.jobs() == wanted, timeout=TIMEOUT_S)

        await asyncio.to_thread(wait)

    def jobs(self):
        return {row["job_id"] for row in self.store.failures("LSSTCam")}


@pytest.fixture
def results(tmp_path, monkeypatch):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield WatchedStore(store, monkeypatch)
    store.close()


@contextlib.asynccontextmanager
async def recording(valkey, results):
    async with AsyncJobQueue(valkey.url, "LSSTCam") as job_queue:
        keeper = asyncio.create_task(
            FailureRecorder(LeaderContext(load_camera("LSSTCam"), job_queue, results.store)).run()
        )
        try:
            yield job_queue
        finally:
            keeper.cancel()
            await asyncio.gather(keeper, return_exceptions=True)


def lose_a_job(job_queue) -> None:
    """Let a worker stop responding during the only attempt of a job."""
    job_queue.post(make_spec(1, [0], max_attempts=1))
    assert job_queue.claim(worker()) is not None
    job_queue.advance_clock(60_000)
    job_queue.tick()
    # The dead letter may be gone already, because a running recorder retries a job whose result is stored.
    assert [event.kind for event in job_queue.events("0", timeout_s=0)].count(EventKind.JOB_FAILED) == 1


async def test_a_job_whose_worker_stopped_responding_is_recorded_as_failed(job_queue, valkey, results):
    async with recording(valkey, results):
        await asyncio.to_thread(lose_a_job, job_queue)
        await results.wait_for({JOB})
    (row,) = results.store.failures("LSSTCam")
    assert (row["exposure"], row["detector"], row["pipeline"]) == (make_key(1).exposure_id, 0, "quicklook")
    assert (row["code"], row["attempts"]) == ("lease_expired", 1)
    assert row["document"]["raw_uri"] == "/raws/1/0.fits"


async def test_a_new_leader_finds_an_earlier_failure(job_queue, valkey, results):
    await asyncio.to_thread(lose_a_job, job_queue)
    async with recording(valkey, results):
        await results.wait_for({JOB})


async def test_a_failure_is_removed_after_a_successful_retry(job_queue, valkey, results):
    async with recording(valkey, results):
        await asyncio.to_thread(lose_a_job, job_queue)
        await results.wait_for({JOB})
        job_queue.retry_dead_letter(JOB)
        job = await asyncio.to_thread(job_queue.claim, worker("w1"), timeout_s=TIMEOUT_S)
        job_queue.complete(job, {})
        await results.wait_for(set())


async def test_a_job_whose_result_is_stored_is_retried_and_not_recorded_as_failed(job_queue, valkey, results):
    results.store.put_result(make_result(1, 0))
    async with recording(valkey, results):
        await asyncio.to_thread(lose_a_job, job_queue)
        job = await asyncio.to_thread(job_queue.claim, worker("w1"), timeout_s=TIMEOUT_S)
        assert job.job_id == JOB
        job_queue.complete(job, {})
        # A later failure has been recorded, so the recorder has passed this one.
        job_queue.post(make_spec(2, [0]))
        other = await asyncio.to_thread(job_queue.claim, worker("w1"), timeout_s=TIMEOUT_S)
        job_queue.fail(other, PayloadError("bad pixels").to_dict())
        await results.wait_for({make_key(2).job_id(0)})


async def test_a_job_that_is_given_up_again_is_recorded_as_failed(job_queue, valkey, results):
    results.store.put_result(make_result(1, 0))
    async with recording(valkey, results) as listening:
        last = await listening.last_event_id()
        await asyncio.to_thread(lose_a_job, job_queue)
        assert await asyncio.to_thread(job_queue.claim, worker("w1"), timeout_s=TIMEOUT_S)
        job_queue.advance_clock(60_000)
        job_queue.tick()
        await results.wait_for({JOB})
        kinds = [event.kind for event in await listening.events(last, timeout_s=1.0)]
    assert kinds.count(EventKind.JOB_FAILED) == 2


async def test_a_failure_that_a_worker_wrote_is_removed_if_an_earlier_attempt_stored_its_result(
    job_queue, valkey, results
):
    results.store.put_result(make_result(1, 0))
    await asyncio.to_thread(lose_a_job, job_queue)
    results.store.put_failure(
        job_id=JOB, camera="LSSTCam", exposure=make_key(1).exposure_id, detector=0, pipeline="quicklook", attempts=1,
        error={"code": "payload_died"}, failed_at=WHEN,
    )  # fmt: skip
    async with recording(valkey, results):
        job = await asyncio.to_thread(job_queue.claim, worker("w1"), timeout_s=TIMEOUT_S)
        job_queue.complete(job, {})
        await results.wait_for(set())
