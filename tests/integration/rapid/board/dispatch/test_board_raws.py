"""Jobs follow raws that are missing, moved or retaken, and no result of a replaced raw remains."""

import asyncio

import pytest

from rapid.board.dispatch.board import AsyncJobQueue, JobQueue
from rapid.board.dispatch.models import EventKind
from rapid.board.dispatch.redo import RedoSkipped, move_raws, process_replaced
from rapid.definitions.camera.store import load_camera
from rapid.errors import LeaseLostError
from rapid.head.services.lost_results import LostResultRestorer
from rapid.head.services.protocol import LeaderContext
from rapid.stores.results.models import DetectorState
from rapid.stores.results.store import open_results
from tests.integration.rapid.board.dispatch.conftest import make_key, make_spec, worker
from tests.support.records import make_result, make_summary

RAW_MISSING_ERROR = {"code": "not_found", "message": "no raw", "retry": "wait"}


@pytest.fixture
async def call_as_head(board: JobQueue, valkey):
    """Call the job queue's functions as the leading head does."""
    other = AsyncJobQueue(valkey.url, board.instrument)

    async def ask(function, seq_num: int, raws: dict[int, str], **more):
        return await other.execute(function, make_key(seq_num), raws, **more)

    yield ask
    await other.close()


def test_a_job_whose_raw_is_missing_is_retried_with_backoff_indefinitely(board: JobQueue) -> None:
    board.post(make_spec(1, [0]))
    job, pauses_s = board.claim(worker()), []
    for _ in range(9):
        assert job.attempt == 1
        assert board.fail(job, RAW_MISSING_ERROR) == "queued"
        failed_ms = board.now_ms()
        while (job := board.claim(worker(), timeout_s=0)) is None:
            board.advance_clock(round(board.tick() * 1000) + 1)
            board.tick()
        pauses_s.append((board.now_ms() - failed_ms) / 1000)
    assert pauses_s[0] < 1.5 < pauses_s[2] < pauses_s[4] < 30 < 2 * pauses_s[-1] < 70
    assert board.dead_letters() == []
    assert board.complete(job, {}) is None


async def test_a_job_gets_the_new_uri_of_a_moved_raw_and_runs_at_once(board: JobQueue, call_as_head) -> None:
    board.post(make_spec(1, [0, 1]))
    job = board.claim(worker())
    board.fail(job, RAW_MISSING_ERROR)
    assert await call_as_head(move_raws, 1, {0: "/archive/0", 1: "/archive/1", 7: "/archive/7"}) == 2
    assert await call_as_head(move_raws, 1, {0: "/archive/0"}) == 0
    board.tick()
    uris = {board.claim(worker(name)).raw_uri for name in ("w0", "w1")}
    assert uris == {"/archive/0", "/archive/1"}
    assert await call_as_head(move_raws, 9, {0: "/x"}) is RedoSkipped.BATCH_NOT_FOUND


async def test_the_results_of_a_replaced_raw_are_recomputed(board: JobQueue, call_as_head) -> None:
    board.post(make_spec(1, [0, 1, 2, 3], arrived=[0, 1, 2]))
    board.complete(board.claim(worker("w0")), {"sky_level_adu": 1.0})
    running = board.claim(worker("w1"))
    done = {0, 1, 2} - {running.detector}
    raws = {detector: f"/new/{detector}" for detector in range(3)}
    assert await call_as_head(process_replaced, 1, raws, info={"physical_filter": "i_39"}) == 2
    assert board.state(make_key(1)).info == {"physical_filter": "i_39"}
    with pytest.raises(LeaseLostError):
        board.complete(running, {"sky_level_adu": 1.0})
    jobs = [board.claim(worker(name)) for name in ("w0", "w1", "w2")]
    assert {job.raw_uri for job in jobs} == {"/new/0", "/new/1", "/new/2"}
    assert running.replaced_ms is None
    assert all(running.claimed_ms <= job.replaced_ms <= job.claimed_ms for job in jobs)
    assert done < {job.detector for job in jobs}
    for job in jobs:
        board.complete(job, {"sky_level_adu": 2.0})
    finished = [event.data for event in board.events("0") if event.kind is EventKind.JOB_FINISHED]
    assert [data["sky_level_adu"] for data in finished] == [1.0, 2.0, 2.0, 2.0]


@pytest.mark.parametrize("version", [0, 2])
async def test_a_result_that_redis_lost_in_a_power_cut_is_restored(board: JobQueue, valkey, tmp_path, version) -> None:
    exposure = make_key(1).exposure_id
    board.post(
        make_spec(1, [0, 1, 2, 3], arrived=[0, 1, 3])
    )  # the raws of 1 and 2 were repaired or late, and Redis lost that
    board.settle(make_key(1), DetectorState.QUARANTINED, {1: "cut off"})
    board.complete(board.claim(worker("w0")), {"sky_level_adu": 1.0})
    left = ({0, 3} - board.state(make_key(1)).finished).pop()
    results = open_results(str(tmp_path / "results.sqlite"))
    for detector in (0, 1, 2, 3):
        results.put_result(make_result(exposure=exposure, detector=detector))
    if version:
        results.put_summary(make_summary(exposure=exposure, version=version, n_finished=4))
    head = AsyncJobQueue(valkey.url, board.instrument)
    comparing = asyncio.create_task(LostResultRestorer(LeaderContext(load_camera("LSSTCam"), head, results)).run())
    for _ in range(100):
        if len(board.state(make_key(1)).finished) == 3:
            break
        await asyncio.wait({comparing}, timeout=0.05)
    comparing.cancel()
    await asyncio.gather(comparing, return_exceptions=True)
    state = board.state(make_key(1))
    assert state.finished == {0, 1, 2, 3} - {left}  # its job is in the queue and will end there
    assert state.version == version
    assert board.complete(board.claim(worker("w0")), {}) is None
    gather = board.next_gather("g0", timeout_s=0)
    assert (gather is None) is (version > 0)  # the stored summary has them all
    if gather is not None:
        assert gather.finished == {0, 1, 2, 3}
        board.complete_gather(gather, {})
    await head.close()
    results.close()
