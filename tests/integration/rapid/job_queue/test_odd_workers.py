"""A job that one worker fails goes to another, and a worker that fails or dawdles where others succeed steps back."""

import pytest

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Job, WorkerSpec
from rapid.job_queue.waits import read_waits
from tests.integration.rapid.job_queue.conftest import make_spec

BROKEN = {"code": "payload_crashed", "message": "no such library", "retry": "never"}
AWAY = {"code": "store_failed", "message": "refused", "retry": "wait", "store": "results store"}


def worker(name: str, *pinned: int, host: str = "", fault: str = "") -> WorkerSpec:
    return WorkerSpec(worker_id=name, host=host or name, pinned=frozenset(pinned), fault=fault)


def join(board: JobQueue, *workers: WorkerSpec) -> None:
    for spec in workers:
        assert board.claim(spec) is None


def read_states(board: JobQueue) -> dict[str, str]:
    return {state.worker_id: state.state for state in board.workers()}


def list_odd(board: JobQueue) -> dict[str, str]:
    return {odd.id: odd.message for odd in board.execute(read_waits).odd_workers}


def make_suspect(board: JobQueue, odd: WorkerSpec, sound: WorkerSpec) -> Job:
    """Let a job fail in one worker and succeed in another, and return the trial of the first."""
    join(board, odd)
    board.post(make_spec(1, [0]))
    job = board.claim(odd)
    join(board, sound)
    assert board.fail(job, BROKEN) == "queued"
    board.complete(board.claim(sound), {})
    return board.claim(odd)


@pytest.mark.parametrize("error", [BROKEN, AWAY, BROKEN | {"retry": "later"}], ids=["never", "wait", "later"])
def test_a_failed_job_goes_at_once_to_a_worker_on_another_host(board, error):
    first, neighbour, distant = worker("a", host="one"), worker("b", host="one"), worker("c", host="two")
    board.post(make_spec(1, [0]))
    job = board.claim(first)
    join(board, neighbour, distant)
    assert board.fail(job, error) == "queued"
    assert [board.claim(spec) is not None for spec in (first, neighbour, distant)] == [False, False, True]


def test_a_bad_raw_ends_after_two_workers_and_nobody_rests(board):
    workers = [worker(name) for name in "abc"]
    board.post(make_spec(1, [0]))
    job = board.claim(workers[0])
    join(board, *workers[1:])
    assert [board.fail(job, BROKEN), board.fail(board.claim(workers[1]), BROKEN)] == ["queued", "dead"]
    join(board, *workers)
    assert set(read_states(board).values()) == {"parked"}


def test_a_single_worker_fails_a_job_for_good_and_never_rests(board):
    board.post(make_spec(1, [0]))
    assert board.fail(board.claim(worker("a", fault="it has no payload")), BROKEN) == "dead"


@pytest.mark.parametrize(("duration_s", "is_named"), [(0.5, False), (30.0, True)])
def test_a_suspect_is_named_if_its_trial_takes_much_longer_than_the_job(board, duration_s, is_named):
    make_suspect(board, worker("odd"), worker("sound"))
    board.end_trial("odd", duration_s=duration_s)
    assert ("a job takes it 30.0 s" in list_odd(board).get("odd", "")) == is_named


def test_a_suspect_is_named_after_a_failed_trial_and_rests_ever_longer_until_it_passes_one(board):
    odd, sound = worker("odd"), worker("sound")
    trial = make_suspect(board, odd, sound)
    assert (trial.is_trial, trial.detector, list_odd(board)) == (True, 0, {})

    for rest_ms in (5000, 10_000):
        board.end_trial("odd", error="still no library")
        assert list_odd(board) == {"odd": "still no library"}
        board.advance_clock(rest_ms - 1)
        join(board, sound, odd)
        board.advance_clock(1)
        assert board.claim(odd).is_trial

    board.end_trial("odd", duration_s=0.1)
    join(board, odd)
    assert (list_odd(board), read_states(board)["odd"]) == ({}, "parked")


def test_the_detectors_of_a_resting_pinned_worker_go_to_one_that_is_pinned_to_others(board):
    odd, sound = worker("odd", 0), worker("sound", 1)
    assert make_suspect(board, odd, sound).is_trial
    board.post(make_spec(2, [0]))
    assert board.claim(sound).detector == 0


def test_a_resting_worker_returns_when_it_is_the_last(board):
    odd = worker("odd")
    make_suspect(board, odd, worker("sound"))
    board.end_trial("odd", error="still no library")
    board.leave("sound")
    board.post(make_spec(2, [0]))
    assert not board.claim(odd).is_trial


def test_a_worker_with_a_fault_takes_no_job_while_a_sound_one_is_there(board):
    join(board, worker("sound"), worker("odd", fault="it has no payload"))
    board.post(make_spec(1, [0, 1]))
    assert board.claim(worker("odd", fault="it has no payload")) is None
    assert board.claim(worker("odd")) is not None


def test_the_end_of_a_common_outage_names_nobody(board):
    workers = [worker(name) for name in "abc"]
    board.post(make_spec(1, range(6)))
    for _ in range(20):
        for spec in workers:
            if job := board.claim(spec):
                board.fail(job, AWAY)
        board.advance_clock(3000)
    for _ in range(20):
        for spec in workers:
            if (job := board.claim(spec)) and job.is_trial:
                board.end_trial(spec.worker_id, duration_s=0.1)
            elif job:
                board.complete(job, {})
            assert not list_odd(board)
        board.advance_clock(3000)
    assert (board.status().counters["finished"], set(read_states(board).values())) == (6, {"parked"})


@pytest.mark.parametrize(
    ("peer_ms", "is_straggler"), [(200, True), (3000, False)], ids=["slow worker", "slow exposure"]
)
def test_only_a_worker_that_is_slower_than_its_peers_steps_back_and_is_left_out_of_the_mean(
    board, peer_ms, is_straggler
):
    slow, quick = worker("slow"), worker("quick")
    board.post(make_spec(1, [0]))
    job = board.claim(quick)
    board.advance_clock(200)
    board.complete(job, {})

    board.post(make_spec(2, [1, 2]))
    slow_job, quick_job = board.claim(slow), board.claim(quick)
    board.advance_clock(peer_ms)
    board.complete(quick_job, {})
    board.advance_clock(4000 - peer_ms)
    board.complete(slow_job, {})

    assert (board.claim(slow) is not None) == is_straggler
    load = board.get_load("science", "quicklook")
    assert (load.workers == 1, load.job_s == pytest.approx(0.2)) == (is_straggler, is_straggler)
