"""The job queue knows for how long work has waited without a success."""

from collections.abc import Callable

import pytest
import redis

from rapid.coordination.health.findings import FindingKind
from rapid.coordination.health.reader import read_findings
from rapid.job_queue.models import Priority, WorkerMode
from tests.support.job_queue.jobs import make_key, make_spec, worker

TIMEOUT = {"code": "time_limit", "message": "stopped after its time limit", "retry": "later"}
CRASH = {"code": "payload_crashed", "message": "the payload has crashed", "retry": "never"}


@pytest.fixture
def let_pass(job_queue, valkey) -> Callable[[float], None]:
    """Return a function that moves the recorded times of the server's clock into the past."""
    job_queue.acquire_leadership("head", ttl_ms=86_400_000)

    def let_pass(seconds: float) -> None:
        with redis.Redis.from_url(valkey.url) as client:
            for key in (f"{job_queue.prefix}counters", *client.keys("*:batch:*")):
                for name in client.hkeys(key):
                    if name.startswith((b"_since", b"_summarised", b"_fail", b"due_since")):
                        client.hincrby(key, name, -round(1000 * seconds))

    return let_pass


def list_lasting(job_queue) -> dict[FindingKind, str]:
    return {finding.kind: finding.cause for finding in read_findings(job_queue) if finding.is_lasting}


def finish_exposure(job_queue, seq_num: int, *, duration_ms: int = 500) -> None:
    job_queue.post(make_spec(seq_num, [0], time_limit_ms=900_000))
    job = job_queue.claim(worker())
    job_queue.advance_clock(duration_ms)
    job_queue.complete(job, {})
    job_queue.complete_gather(job_queue.next_gather("gather", timeout_s=0))


@pytest.mark.parametrize("mode", [WorkerMode.CONSUMING, WorkerMode.WAITING])
def test_jobs_that_time_out_and_are_overtaken_are_no_success(job_queue, let_pass, mode):
    job_queue.set_mode(mode)
    finish_exposure(job_queue, 1)
    history = []
    for seq_num in range(2, 6):
        job_queue.post(make_spec(seq_num, [0]))
        job_queue.fail(job_queue.claim(worker()), TIMEOUT)
        let_pass(18)
        history.append(list_lasting(job_queue))
    assert history == [{}, {}, {}, {FindingKind.STUCK_JOBS: "Jobs cannot finish (stopped after its time limit)."}]

    finish_exposure(job_queue, 6)
    assert not list_lasting(job_queue)


def test_a_pause_after_a_bad_raw_is_no_wait(job_queue, let_pass):
    job_queue.post(make_spec(1, [0]))
    job_queue.fail(job_queue.claim(worker()), {"code": "bad", "message": "bad", "retry": "never"})
    job_queue.complete_gather(job_queue.next_gather("gather", timeout_s=0))
    let_pass(3600)
    job_queue.post(make_spec(2, [0]))
    assert not list_lasting(job_queue)


def give_up(job_queue, seq_num: int, **options) -> None:
    """Post an exposure whose job fails permanently at once."""
    job_queue.post(make_spec(seq_num, [0], **options))
    fail_permanently(job_queue)


def fail_permanently(job_queue) -> None:
    assert job_queue.fail(job_queue.claim(worker()), CRASH) == "dead"
    while gather := job_queue.next_gather("gather", timeout_s=0):
        job_queue.complete_gather(gather)


def test_jobs_that_are_given_up_before_the_next_exposure_are_no_success(job_queue, let_pass):
    history = []
    for seq_num in (1, 2, 3):
        let_pass(34)
        give_up(job_queue, seq_num)
        history.append(list_lasting(job_queue))
    stoppage = {FindingKind.STUCK_JOBS: "Jobs cannot finish (the payload has crashed)."}
    assert history == [{}, {}, stoppage]

    let_pass(34)
    job_queue.post(make_spec(4, [0]))
    assert list_lasting(job_queue) == stoppage
    job_queue.complete(job_queue.claim(worker()), {})
    assert not list_lasting(job_queue)


def test_the_stoppage_of_jobs_that_were_given_up_ends_with_the_exposures(job_queue, let_pass):
    give_up(job_queue, 1)
    let_pass(300)
    give_up(job_queue, 2)
    assert list_lasting(job_queue).keys() == {FindingKind.STUCK_JOBS}
    let_pass(900)
    assert not list_lasting(job_queue)


def test_bad_raws_between_good_ones_are_no_stoppage(job_queue, let_pass):
    for seq_num in (1, 3, 5):
        give_up(job_queue, seq_num)
        assert not list_lasting(job_queue)
        let_pass(70)
        finish_exposure(job_queue, seq_num + 1)


def test_retries_of_bad_raws_are_no_stoppage(job_queue, let_pass):
    give_up(job_queue, 1)
    give_up(job_queue, 2)
    for letter in job_queue.dead_letters():
        let_pass(70)
        job_queue.retry_dead_letter(letter.job_id)
        fail_permanently(job_queue)
        assert not list_lasting(job_queue)


def test_bad_raws_of_earlier_nights_are_no_stoppage(job_queue, let_pass):
    for seq_num in (1, 2):
        let_pass(70)
        give_up(job_queue, seq_num, priority=Priority.BACKLOG)
    assert not list_lasting(job_queue)


def test_a_job_may_take_its_usual_time_or_at_first_its_time_limit(make_job_queue, job_queue, let_pass):
    patient = make_job_queue(lease_ms=500_000)
    finish_exposure(patient, 1, duration_ms=100_000)
    patient.post(make_spec(2, [0], time_limit_ms=900_000))
    patient.claim(worker())
    let_pass(350)
    assert not list_lasting(job_queue)
    let_pass(20)
    assert list_lasting(job_queue).keys() == {FindingKind.STUCK_JOBS}


def test_a_moving_backlog_is_silent(job_queue, let_pass):
    for seq_num in range(1, 9):
        job_queue.post(make_spec(seq_num, [0], arrived=[0], is_expected_final=False))
    for _ in range(8):
        let_pass(40)
        assert not list_lasting(job_queue)
        job_queue.complete(job_queue.claim(worker()), {})


def test_a_missing_gather_is_told_from_a_slow_one(job_queue, let_pass):
    job_queue.post(make_spec(1, [0]))
    job_queue.complete(job_queue.claim(worker()), {})
    assert not list_lasting(job_queue)
    job_queue.advance_clock(61_000)
    assert list_lasting(job_queue).keys() == {FindingKind.NO_GATHER}

    gather = job_queue.next_gather("gather", timeout_s=0)
    job_queue.renew_gather(gather, allowed_s=100)
    assert not list_lasting(job_queue)
    let_pass(100)
    assert list_lasting(job_queue).keys() == {FindingKind.STOPPED}


def test_summaries_that_are_given_up_are_no_success(job_queue, let_pass):
    for seq_num in (1, 2):
        assert not list_lasting(job_queue)
        let_pass(70)
        job_queue.post(make_spec(seq_num, [0]))
        job_queue.complete(job_queue.claim(worker()), {})
        assert job_queue.fail_gather(job_queue.next_gather("gather", timeout_s=0), max_failures=1) == "dead"
    assert list_lasting(job_queue).keys() == {FindingKind.STOPPED}
    finish_exposure(job_queue, 3)
    assert not list_lasting(job_queue)


def test_the_successes_of_another_pipeline_hide_no_stoppage(job_queue, let_pass):
    for seq_num in (1, 2, 3):
        let_pass(34)
        give_up(job_queue, seq_num)
        job_queue.post(make_spec(seq_num, [0], key=make_key(seq_num, "guider")))
        job_queue.complete(job_queue.claim(worker()), {})
        job_queue.complete_gather(job_queue.next_gather("gather", timeout_s=0))
    assert list_lasting(job_queue).keys() == {FindingKind.STUCK_JOBS}
