"""Calib builds wait only for their own exposures, not for those of other days, runs or pipelines."""

from functools import partial

import pytest

from rapid.head.calibs.builds import MISSING_RAWS_TIMEOUT_MS, expects_more_results, find_exposures_without_summary
from rapid.head.calibs.decide import choose_builds, find_grouped_sequences
from rapid.job_queue.models import BatchKey, BatchState, JobQueueStatus, Priority, QueueDepth, WorkerMode
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import WHEN, make_summary

TODAY, YESTERDAY = 20261120, 20261119

find_sequences = partial(find_grouped_sequences, now=WHEN)


def make_batch_key(seq_num: int, *, day_obs: int = TODAY, pipeline: str = "bias", run: str = "prompt") -> BatchKey:
    return BatchKey(run=run, exposure_id=day_obs * 100_000 + seq_num, pipeline=pipeline)


def make_bias_summary(seq_num: int, *, day_obs: int = TODAY):
    info = {"group_id": f"{day_obs}-b", "group_size": 2}
    return make_summary(seq_num, day_obs=day_obs, pipeline="bias", image_type="bias", info=info)


@pytest.mark.parametrize(
    ("recent", "held"),
    [
        pytest.param([make_batch_key(1), make_batch_key(2)], set(), id="all gathered"),
        pytest.param([make_batch_key(1), make_batch_key(2), make_batch_key(3)], {TODAY * 100_000 + 3}, id="one on its way"),
        pytest.param([make_batch_key(1, day_obs=YESTERDAY)], set(), id="those of the afternoon before are not this one's"),
        pytest.param([make_batch_key(3, run="request-7")], set(), id="nor what somebody has asked for"),
        pytest.param([make_batch_key(3, pipeline="quicklook")], set(), id="nor images of the sky"),
        pytest.param([make_batch_key(2, pipeline="dark")], {TODAY * 100_000 + 2}, id="the same exposure under another pipeline is"),
    ],
)  # fmt: skip
def test_only_calibration_exposures_of_the_night_that_are_not_gathered_hold_up_its_builds(recent, held):
    assert find_exposures_without_summary(TODAY, recent, [make_bias_summary(1), make_bias_summary(2)]) == held


def test_the_second_afternoon_is_built_while_the_first_is_still_in_the_job_queue():
    recent = [make_batch_key(n, day_obs=day) for day in (YESTERDAY, TODAY) for n in (1, 2)]
    today = [make_bias_summary(1), make_bias_summary(2)]
    (group,) = find_sequences(today)
    assert choose_builds(
        [group], {}, exposures_without_summary=find_exposures_without_summary(TODAY, recent, today)
    ) == [group]


@pytest.mark.parametrize(
    ("state", "quiet_ms", "n_queued", "is_held"),
    [
        ("waiting", MISSING_RAWS_TIMEOUT_MS - 1, 0, True),
        ("waiting", MISSING_RAWS_TIMEOUT_MS, 5, False),
        ("queued", MISSING_RAWS_TIMEOUT_MS, 5, True),
        ("queued", MISSING_RAWS_TIMEOUT_MS, 0, False),
        ("running", MISSING_RAWS_TIMEOUT_MS, 0, True),
        ("failed", MISSING_RAWS_TIMEOUT_MS, 5, False),
    ],
)
def test_builds_wait_for_the_rest_of_an_exposure_while_it_can_come(state, quiet_ms, n_queued, is_held):
    detectors = {94: DetectorStatus(state=DetectorState(state))}
    batch = BatchState(
        key=make_batch_key(1), camera="LSSTCam", image_type="bias", priority=Priority.CURRENT, pool="science", version=1,
        gathering=False, changed=False, expected=frozenset(detectors), finished=frozenset(), detectors=detectors, posted_ms=1,
    )  # fmt: skip
    queues = (QueueDepth(pool="science", current=n_queued, backlog=0, parked=0),)
    status = JobQueueStatus(
        now_ms=1 + quiet_ms, mode=WorkerMode.CONSUMING, queues=queues, running=0, delayed=0, gathers_due=0,
        gathers_running=0, dead_letters=0,
    )  # fmt: skip
    assert expects_more_results(batch, status) is is_held
