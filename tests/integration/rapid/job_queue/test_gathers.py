"""When an exposure counts as complete, and when its gather is due."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from rapid.errors import LeaseLostError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, EventKind, GatherJob
from rapid.stores.results.models import DetectorState, GatherReason
from tests.support.job_queue.jobs import expect_wake_up, make_key, make_spec, worker
from tests.support.job_queue.working import run_all
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, wait_until


def gather(job_queue: JobQueue) -> GatherJob | None:
    return job_queue.next_gather("g0", timeout_s=0)


def finish_one(job_queue: JobQueue) -> None:
    job_queue.complete(job_queue.claim(worker()), {"n": 1})


def fail_one(job_queue: JobQueue) -> int:
    job = job_queue.claim(worker())
    job_queue.fail(job, {"code": "bad", "message": "bad", "retry": "never"})
    return job.detector


def test_a_complete_batch_is_gathered_once(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1], info={"band": "r"}))
    finish_one(job_queue)
    assert gather(job_queue) is None
    finish_one(job_queue)
    due = gather(job_queue)
    assert (due.reason, due.version, due.batch) == (GatherReason.COMPLETE, 1, make_key(1))
    assert due.finished == due.expected == frozenset({0, 1})
    assert due.results == {0: {"n": 1}, 1: {"n": 1}}
    assert due.info == {"band": "r"}
    assert due.first_result_ms <= due.last_result_ms
    assert gather(job_queue) is None
    assert job_queue.complete_gather(due, {"day_obs": 20261120}) == 1
    assert gather(job_queue) is None
    (event,) = [event for event in job_queue.events("0") if event.kind is EventKind.SUMMARY_READY]
    assert event.data["day_obs"] == 20261120
    assert (event.data["version"], event.data["n_finished"], event.data["n_expected"]) == (1, 2, 2)


def test_a_late_detector_is_waited_for_until_the_timeout_and_gathered_again(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1, 2], gather_timeout_ms=5_000, regather_timeout_ms=45_000))
    finish_one(job_queue)
    job_queue.advance_clock(4_900)
    assert gather(job_queue) is None
    job_queue.advance_clock(100)
    due = gather(job_queue)
    assert (due.reason, due.version, len(due.finished)) == (GatherReason.TIMEOUT, 1, 1)
    states = {status.state for status in due.detectors.values()}
    assert states == {DetectorState.FINISHED, DetectorState.QUEUED}
    job_queue.complete_gather(due)
    # Nothing changed: no re-gather, ever.
    job_queue.advance_clock(60_000)
    assert gather(job_queue) is None
    finish_one(job_queue)
    assert gather(job_queue) is None
    finish_one(job_queue)
    due = gather(job_queue)
    assert (due.reason, due.version, len(due.finished)) == (GatherReason.REGATHER, 2, 3)
    job_queue.complete_gather(due)
    assert gather(job_queue) is None


def test_a_summary_that_awaits_raws_is_made_once_more_even_if_none_comes(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1], arrived=[0], gather_timeout_ms=5_000, regather_timeout_ms=45_000))
    finish_one(job_queue)
    job_queue.advance_clock(5_000)
    job_queue.complete_gather(gather(job_queue), awaits_raws=True)
    assert gather(job_queue) is None
    job_queue.advance_clock(40_000)
    due = gather(job_queue)
    assert (due.reason, due.version, len(due.finished)) == (GatherReason.REGATHER, 2, 1)
    job_queue.complete_gather(due)
    job_queue.advance_clock(60_000)
    assert gather(job_queue) is None


def test_a_regather_comes_at_its_timeout_if_the_set_changed(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1, 2]))
    finish_one(job_queue)
    job_queue.advance_clock(5_000)
    job_queue.complete_gather(gather(job_queue))
    finish_one(job_queue)
    job_queue.advance_clock(39_000)
    assert gather(job_queue) is None
    job_queue.advance_clock(1_000)
    due = gather(job_queue)
    assert (due.reason, due.version, len(due.finished)) == (GatherReason.REGATHER, 2, 2)
    job_queue.complete_gather(due)


def test_a_failed_detector_settles_and_its_later_success_updates_the_summary(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    bad = fail_one(job_queue)
    finish_one(job_queue)
    due = gather(job_queue)
    assert due.reason is GatherReason.COMPLETE
    assert due.detectors[bad].state is DetectorState.FAILED
    job_queue.complete_gather(due)
    job_queue.retry_dead_letter(make_key(1).job_id(bad))
    assert gather(job_queue) is None
    finish_one(job_queue)
    due = gather(job_queue)
    assert (due.reason, due.version, len(due.finished)) == (GatherReason.REGATHER, 2, 2)
    job_queue.complete_gather(due)


def test_a_failure_after_a_partial_summary_is_reported_in_the_next_one(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    finish_one(job_queue)
    job_queue.advance_clock(5_000)
    job_queue.complete_gather(gather(job_queue))
    bad = fail_one(job_queue)
    due = gather(job_queue)
    assert (due.reason, due.detectors[bad].state) == (GatherReason.REGATHER, DetectorState.FAILED)
    job_queue.complete_gather(due)
    assert gather(job_queue) is None


@pytest.mark.parametrize("fails_during_gather", [False, True])
@pytest.mark.parametrize(
    ("expected", "is_final"), [([0, 1, 2], True), ([0, 1], False)], ids=["a raw never comes", "the set stays unknown"]
)
def test_a_failure_after_the_last_summary_is_reported_although_the_batch_never_completes(
    job_queue: JobQueue, expected: list[int], is_final: bool, fails_during_gather: bool
) -> None:
    job_queue.post(make_spec(1, expected, arrived=[0, 1], is_expected_final=is_final))
    finish_one(job_queue)
    job_queue.advance_clock(50_000)
    last = gather(job_queue)
    if fails_during_gather:
        bad = fail_one(job_queue)
        job_queue.complete_gather(last)
    else:
        job_queue.complete_gather(last)
        bad = fail_one(job_queue)

    job_queue.advance_clock(45_000)
    due = gather(job_queue)
    assert (due.reason, due.detectors[bad].state) == (GatherReason.REGATHER, DetectorState.FAILED)
    job_queue.complete_gather(due)
    job_queue.advance_clock(100_000)
    assert gather(job_queue) is None


def test_a_second_failure_of_a_retried_detector_causes_no_new_summary(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    bad = fail_one(job_queue)
    finish_one(job_queue)
    job_queue.complete_gather(gather(job_queue))
    job_queue.retry_dead_letter(make_key(1).job_id(bad))
    fail_one(job_queue)
    job_queue.advance_clock(100_000)
    assert gather(job_queue) is None


def test_a_result_that_comes_while_a_gather_runs_is_gathered_after_it(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    finish_one(job_queue)
    job_queue.advance_clock(5_000)
    first = gather(job_queue)
    finish_one(job_queue)
    assert gather(job_queue) is None
    job_queue.complete_gather(first)
    second = gather(job_queue)
    assert (second.version, len(second.finished)) == (2, 2)
    job_queue.complete_gather(second)


def test_without_any_raw_the_deadline_forces_a_gather(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1], arrived=[], deadline_ms=120_000))
    job_queue.advance_clock(119_000)
    assert gather(job_queue) is None
    job_queue.advance_clock(1_000)
    due = gather(job_queue)
    assert (due.reason, due.finished) == (GatherReason.TIMEOUT, frozenset())
    assert {status.state for status in due.detectors.values()} == {DetectorState.WAITING}
    job_queue.complete_gather(due)


def test_a_batch_that_expects_nothing_is_complete_at_once(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, []))
    assert gather(job_queue).reason is GatherReason.COMPLETE


def test_an_unknown_expected_set_is_never_complete(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0], is_expected_final=False))
    job_queue.arrive(make_key(1), {7: "/raws/7"})
    run_all(job_queue)
    assert gather(job_queue) is None
    assert job_queue.expect(make_key(1), [0, 7, 8]) == 3
    assert gather(job_queue) is None
    assert job_queue.expect(make_key(1), [0, 7]) == 2
    due = gather(job_queue)
    assert (due.reason, due.finished) == (GatherReason.COMPLETE, frozenset({0, 7}))


def test_a_partial_read_out_completes_without_the_detectors_never_read(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, range(10), arrived=[0, 1]))
    run_all(job_queue)
    assert gather(job_queue) is None
    assert job_queue.expect(make_key(1), [1, 2]) == 3  # 0 has arrived: it stays
    job_queue.arrive(make_key(1), {2: "x"})
    run_all(job_queue)
    assert gather(job_queue).reason is GatherReason.COMPLETE


def test_excluded_and_quarantined_detectors_are_settled_with_their_reason(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1, 2], arrived=[0], excluded={1: "off by Ann: noisy"}))
    assert job_queue.settle(make_key(1), DetectorState.QUARANTINED, {2: "raw_truncated"}) == 1
    finish_one(job_queue)
    due = gather(job_queue)
    assert due.reason is GatherReason.COMPLETE
    assert due.detectors[1].reason == "off by Ann: noisy"
    assert (due.detectors[2].state, due.detectors[2].reason) == (DetectorState.QUARANTINED, "raw_truncated")
    job_queue.complete_gather(due)
    # A good copy of the quarantined raw comes after all.
    assert job_queue.arrive(make_key(1), {2: "good"}) == 1
    finish_one(job_queue)
    assert gather(job_queue).version == 2


def test_a_queued_detector_that_is_excluded_is_not_run(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    assert job_queue.settle(make_key(1), DetectorState.EXCLUDED, {0: "off", 1: "off", 5: "?"}) == 2
    assert job_queue.claim(worker()) is None
    assert gather(job_queue).finished == frozenset()
    assert job_queue.settle(make_key(9), DetectorState.EXCLUDED, {0: "off"}) == -1


def test_a_running_detector_is_not_excluded_under_its_worker(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker())
    assert job_queue.settle(make_key(1), DetectorState.EXCLUDED, {0: "off"}) == 0
    job_queue.complete(job, {})


def test_shed_detectors_are_settled_and_stay_on_the_backlog(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, range(4), superseded={2: "shed", 3: "shed"}))
    job_queue.post(make_spec(2, [0], key=make_key(2)))
    assert job_queue.claim(worker("x")).batch == make_key(2)
    first = job_queue.claim(worker())
    second = job_queue.complete(first, {}, claim_next=True)
    assert {first.detector, second.detector} == {0, 1}
    third = job_queue.complete(second, {}, claim_next=True)
    due = gather(job_queue)
    assert due.reason is GatherReason.COMPLETE
    assert {due.detectors[d].state for d in (2, 3)} <= {DetectorState.SUPERSEDED, DetectorState.RUNNING}
    job_queue.complete_gather(due)
    fourth = job_queue.complete(third, {}, claim_next=True)
    job_queue.complete(fourth, {})
    due = gather(job_queue)
    assert (due.version, len(due.finished)) == (2, 4)


def test_a_batch_superseded_late_goes_to_the_backlog(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1]))
    assert job_queue.settle(make_key(1), DetectorState.SUPERSEDED, {1: "shed"}) == 1
    assert [job.rpartition(".")[2] for job in run_all(job_queue)] == ["000", "001"]


def test_a_job_too_old_leaves_the_backlog_and_is_listed_as_dropped(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue = make_job_queue(backlog_age_ms=3_600_000)
    job_queue.post(make_spec(1, [0, 1, 2], arrived=[0, 1], deadline_ms=10_000_000))
    finish_one(job_queue)
    job_queue.advance_clock(3_600_001)
    job_queue.tick()
    assert job_queue.claim(worker()) is None
    state = job_queue.state(make_key(1))
    states = sorted(status.state.value for status in state.detectors.values())
    assert states == ["failed", "finished", "waiting"]
    assert [letter.error["code"] for letter in job_queue.dead_letters()] == ["dropped"]
    assert job_queue.status().counters["expired"] == 1


def test_an_expired_job_is_known_by_its_code(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1], arrived=[0]))
    job_queue.settle(make_key(1), DetectorState.SUPERSEDED, {1: "expired"})
    assert job_queue.state(make_key(1)).detectors[1].reason == "left the backlog unprocessed: too old"
    assert not job_queue.settle(make_key(1), DetectorState.QUARANTINED, {1: "only a deferred job can still fail"})


def test_gathers_are_taken_newest_first(job_queue: JobQueue) -> None:
    for seq_num in (2, 3, 1):
        job_queue.post(make_spec(seq_num, [0]))
    run_all(job_queue)
    assert [gather(job_queue).batch.exposure_id % 10 for _ in range(3)] == [3, 2, 1]


def test_a_gather_whose_lease_expired_is_reassigned_and_its_completion_refused(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    run_all(job_queue)
    frozen = job_queue.next_gather("g0", timeout_s=0, lease_ms=10_000)
    job_queue.advance_clock(9_000)
    job_queue.renew_gather(frozen)
    job_queue.advance_clock(9_000)
    assert job_queue.next_gather("g1", timeout_s=0) is None
    job_queue.advance_clock(1_001)
    again = job_queue.next_gather("g1", timeout_s=0)
    assert (again.batch, again.version) == (frozen.batch, 1)
    with pytest.raises(LeaseLostError):
        job_queue.complete_gather(frozen)
    with pytest.raises(LeaseLostError):
        job_queue.renew_gather(frozen)
    assert job_queue.complete_gather(again) == 1
    assert job_queue.complete_gather(again) == 1  # the reply was lost, so the call is repeated
    assert job_queue.status().counters["gathers"] == 1


def test_a_gather_that_fails_is_tried_again_and_ends_as_a_failed_job(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    run_all(job_queue)
    ends = []
    for _ in range(3):
        due = gather(job_queue)
        ends.append(job_queue.fail_gather(due, error={"code": "disk_full", "message": "no room"}, wait_ms=1_000))
        assert gather(job_queue) is None
        job_queue.advance_clock(10_000)
    assert ends == ["queued", "queued", "dead"]
    assert gather(job_queue) is None
    (letter,) = job_queue.dead_letters()
    assert (letter.batch, letter.detector, letter.error["code"]) == (make_key(1), None, "disk_full")
    job_queue.retry_dead_letter(letter.job_id)
    job_queue.complete_gather(gather(job_queue))


def test_after_a_flush_finished_detectors_are_not_redone(job_queue: JobQueue) -> None:
    finished = {0: {"n": 1}, 1: {"n": 2}}
    job_queue.post(make_spec(1, [0, 1, 2], finished=finished, version=1))
    assert gather(job_queue) is None
    (job,) = run_all(job_queue)
    assert job == make_key(1).job_id(2)
    due = gather(job_queue)
    assert (due.version, due.results) == (2, {**finished, 2: {"sky_level_adu": 812.5}})


def test_after_a_flush_a_summary_that_shows_all_is_not_redone(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0, 1], finished={0: {}, 1: {}}, version=3))
    job_queue.advance_clock(200_000)
    assert gather(job_queue) is None
    job_queue.post(make_spec(2, [0, 1], finished={0: {}, 1: {}}, version=1, summary_finished=1))
    assert (gather(job_queue).version) == 2
    job_queue.post(make_spec(3, [0, 1], finished={0: {}, 1: {}}))
    assert (gather(job_queue).version) == 1


def test_a_waiting_gatherer_is_woken_by_the_last_completion(valkey, make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue, waiting = make_job_queue(), make_job_queue()
    job_queue.post(make_spec(1, [0]))
    with ThreadPoolExecutor() as pool:
        due = pool.submit(waiting.next_gather, "g0", timeout_s=BEYOND_TIMEOUT_S)
        with expect_wake_up(valkey):
            run_all(job_queue)
        assert due.result(timeout=TIMEOUT_S).reason is GatherReason.COMPLETE


@pytest.mark.usefixtures("running_clock")
def test_a_waiting_gatherer_wakes_when_the_timeout_comes(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue, waiting = make_job_queue(), make_job_queue()
    job_queue.post(make_spec(1, [0, 1], gather_timeout_ms=300))
    with ThreadPoolExecutor() as pool:
        due = pool.submit(waiting.next_gather, "g0", timeout_s=BEYOND_TIMEOUT_S)
        begin = time.monotonic()
        finish_one(job_queue)
        assert due.result(timeout=TIMEOUT_S).reason is GatherReason.TIMEOUT
    assert time.monotonic() - begin > 0.25


def test_two_waiting_gatherers_share_what_is_due_at_once(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue = make_job_queue()
    with ThreadPoolExecutor() as pool:
        waiting = [pool.submit(make_job_queue().next_gather, f"g{i}", timeout_s=BEYOND_TIMEOUT_S) for i in range(2)]
        job_queue.post(make_spec(1, []))
        job_queue.post(make_spec(2, []))
        claimed = {future.result(timeout=TIMEOUT_S).batch for future in waiting}
    assert claimed == {make_key(1), make_key(2)}


def test_a_waiting_gatherer_requeues_the_jobs_of_dead_workers(make_job_queue: Callable[..., JobQueue]) -> None:
    job_queue = make_job_queue(lease_ms=200)
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker("dead"))
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(make_job_queue().next_gather, "g0", timeout_s=BEYOND_TIMEOUT_S)
        job_queue.advance_clock(201)
        # A claim would run the timers too, so the job must be back before it.
        wait_until(lambda: EventKind.JOB_RETURNED in {event.kind for event in job_queue.events("0", timeout_s=0.01)})
        other = make_job_queue(lease_ms=600_000)
        job = other.claim(worker("w1"), timeout_s=TIMEOUT_S)
        assert job.attempt == 2
        other.complete(job, {})
        assert waiting.result(timeout=TIMEOUT_S).reason is GatherReason.COMPLETE


def test_a_gather_is_retried_indefinitely_while_its_stores_are_full(job_queue: JobQueue) -> None:
    job_queue.post(make_spec(1, [0]))
    job_queue.complete(job_queue.claim(worker()), {})
    for _ in range(12):
        due = gather(job_queue)
        assert due is not None
        assert job_queue.fail_gather(due, max_failures=0) == "queued"
        assert gather(job_queue) is None, "it pauses"
        job_queue.advance_clock(30_000)
    assert job_queue.complete_gather(gather(job_queue), {}) == 1
    assert job_queue.dead_letters() == []


def test_finished_exposures_of_earlier_nights_expire_early(job_queue: JobQueue) -> None:
    old, failed = (BatchKey(exposure_id=2026111900000 + n, pipeline="quicklook") for n in (1, 2))
    for key in (make_key(2), make_key(1), old, failed):
        job_queue.post(make_spec(1, [0]).model_copy(update={"key": key}))
        (fail_one if key == failed else finish_one)(job_queue)
        job_queue.complete_gather(gather(job_queue), {})
    job_queue.advance_clock(11 * 60_000)
    job_queue.tick()
    assert [job_queue.state(key) is not None for key in (make_key(1), old, failed)] == [True, False, True]


@pytest.mark.parametrize("retry", ["never", "ignore"])
def test_an_expired_batch_that_is_enqueued_again_gets_a_summary_even_without_a_new_result(job_queue, retry) -> None:
    job_queue.post(make_spec(1, [0], version=1, summary_finished=0))
    job_queue.advance_clock(3_600_000)
    assert job_queue.next_gather("g0", timeout_s=0) is None

    job_queue.fail(job_queue.claim(worker()), {"code": "gone", "message": "its raw is gone", "retry": retry})

    gather = job_queue.next_gather("g0", timeout_s=0)
    assert (gather.version, gather.detectors[0].reason) == (2, "its raw is gone")
