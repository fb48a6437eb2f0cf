"""The job queue knows for how long work has waited without a success."""

from collections.abc import Callable

import pytest
import redis

from rapid.board.health.findings import FindingKind
from rapid.board.health.reader import read_findings
from rapid.job_queue.models import WorkerMode
from tests.integration.rapid.job_queue.conftest import make_spec, worker

TIMEOUT = {"code": "time_limit", "message": "stopped after its time limit", "retry": "later"}


@pytest.fixture
def let_pass(board, valkey) -> Callable[[float], None]:
    """Return a function that moves the recorded times of the server's clock into the past."""
    board.acquire_leadership("head", ttl_ms=86_400_000)

    def let_pass(seconds: float) -> None:
        with redis.Redis.from_url(valkey.url) as client:
            for key in (f"{board.prefix}counters", *client.keys("*:batch:*")):
                for name in client.hkeys(key):
                    if name.startswith((b"_since", b"_summarised", b"_fail", b"due_since")):
                        client.hincrby(key, name, -round(1000 * seconds))

    return let_pass


def list_lasting(board) -> dict[FindingKind, str]:
    return {finding.kind: finding.cause for finding in read_findings(board) if finding.is_lasting}


def finish_exposure(board, seq_num: int, *, duration_ms: int = 500) -> None:
    board.post(make_spec(seq_num, [0], time_limit_ms=900_000))
    job = board.claim(worker())
    board.advance_clock(duration_ms)
    board.complete(job, {})
    board.complete_gather(board.next_gather("gather", timeout_s=0))


@pytest.mark.parametrize("mode", [WorkerMode.CONSUMING, WorkerMode.WAITING])
def test_jobs_that_time_out_and_are_overtaken_are_no_success(board, let_pass, mode):
    board.set_mode(mode)
    finish_exposure(board, 1)
    history = []
    for seq_num in range(2, 6):
        board.post(make_spec(seq_num, [0]))
        board.fail(board.claim(worker()), TIMEOUT)
        let_pass(18)
        history.append(list_lasting(board))
    assert history == [{}, {}, {}, {FindingKind.STUCK_JOBS: "Jobs cannot finish (stopped after its time limit)."}]

    finish_exposure(board, 6)
    assert not list_lasting(board)


def test_a_pause_after_a_bad_raw_is_no_wait(board, let_pass):
    board.post(make_spec(1, [0]))
    board.fail(board.claim(worker()), {"code": "bad", "message": "bad", "retry": "never"})
    board.complete_gather(board.next_gather("gather", timeout_s=0))
    let_pass(3600)
    board.post(make_spec(2, [0]))
    assert not list_lasting(board)


def test_a_job_may_take_its_usual_time_or_at_first_its_time_limit(make_board, board, let_pass):
    patient = make_board(lease_ms=500_000)
    finish_exposure(patient, 1, duration_ms=100_000)
    patient.post(make_spec(2, [0], time_limit_ms=900_000))
    patient.claim(worker())
    let_pass(350)
    assert not list_lasting(board)
    let_pass(20)
    assert list_lasting(board).keys() == {FindingKind.STUCK_JOBS}


def test_a_moving_backlog_is_silent(board, let_pass):
    for seq_num in range(1, 9):
        board.post(make_spec(seq_num, [0], arrived=[0], is_expected_final=False))
    for _ in range(8):
        let_pass(40)
        assert not list_lasting(board)
        board.complete(board.claim(worker()), {})


def test_a_missing_gather_is_told_from_a_slow_one(board, let_pass):
    board.post(make_spec(1, [0]))
    board.complete(board.claim(worker()), {})
    assert not list_lasting(board)
    board.advance_clock(61_000)
    assert list_lasting(board).keys() == {FindingKind.NO_GATHER}

    gather = board.next_gather("gather", timeout_s=0)
    board.renew_gather(gather, allowed_s=100)
    assert not list_lasting(board)
    let_pass(100)
    assert list_lasting(board).keys() == {FindingKind.STOPPED}


def test_summaries_that_are_given_up_are_no_success(board, let_pass):
    for seq_num in (1, 2):
        assert not list_lasting(board)
        let_pass(70)
        board.post(make_spec(seq_num, [0]))
        board.complete(board.claim(worker()), {})
        assert board.fail_gather(board.next_gather("gather", timeout_s=0), max_failures=1) == "dead"
    assert list_lasting(board).keys() == {FindingKind.STOPPED}
    finish_exposure(board, 3)
    assert not list_lasting(board)
