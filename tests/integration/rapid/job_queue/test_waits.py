"""The job queue knows for how long work has waited without a success."""

from collections.abc import Callable

import pytest
import redis

from rapid.board.health.findings import FindingKind
from rapid.board.health.reader import read_findings
from rapid.job_queue.models import Priority, WorkerMode
from tests.integration.rapid.job_queue.conftest import make_spec, worker

TIMEOUT = {"code": "time_limit", "message": "stopped after its time limit", "retry": "later"}
CRASH = {"code": "payload_crashed", "message": "the payload has crashed", "retry": "never"}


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


def give_up(board, seq_num: int, **options) -> None:
    """Post an exposure whose job fails permanently at once."""
    board.post(make_spec(seq_num, [0], **options))
    fail_permanently(board)


def fail_permanently(board) -> None:
    assert board.fail(board.claim(worker()), CRASH) == "dead"
    while gather := board.next_gather("gather", timeout_s=0):
        board.complete_gather(gather)


def test_jobs_that_are_given_up_before_the_next_exposure_are_no_success(board, let_pass):
    history = []
    for seq_num in (1, 2, 3):
        let_pass(34)
        give_up(board, seq_num)
        history.append(list_lasting(board))
    stoppage = {FindingKind.STUCK_JOBS: "Jobs cannot finish (the payload has crashed)."}
    assert history == [{}, {}, stoppage]

    let_pass(34)
    board.post(make_spec(4, [0]))
    assert list_lasting(board) == stoppage
    board.complete(board.claim(worker()), {})
    assert not list_lasting(board)


def test_the_stoppage_of_jobs_that_were_given_up_ends_with_the_exposures(board, let_pass):
    give_up(board, 1)
    let_pass(300)
    give_up(board, 2)
    assert list_lasting(board).keys() == {FindingKind.STUCK_JOBS}
    let_pass(900)
    assert not list_lasting(board)


def test_bad_raws_between_good_ones_are_no_stoppage(board, let_pass):
    for seq_num in (1, 3, 5):
        give_up(board, seq_num)
        assert not list_lasting(board)
        let_pass(70)
        finish_exposure(board, seq_num + 1)


def test_retries_of_bad_raws_are_no_stoppage(board, let_pass):
    give_up(board, 1)
    give_up(board, 2)
    for letter in board.dead_letters():
        let_pass(70)
        board.retry_dead_letter(letter.job_id)
        fail_permanently(board)
        assert not list_lasting(board)


def test_bad_raws_of_earlier_nights_are_no_stoppage(board, let_pass):
    for seq_num in (1, 2):
        let_pass(70)
        give_up(board, seq_num, priority=Priority.BACKLOG)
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
