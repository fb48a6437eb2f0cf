"""Tests of inferring what delayed an exposure from the times at which other exposures were processed."""

import pytest

from replay.recording.queueing import (
    ExposureInterval,
    JobInterval,
    count_workers,
    estimate_unqueued_s,
    find_busy_period_exposures,
    was_delayed,
)

SPANS = {
    1: ExposureInterval(0.0, 1.0, 9.0),  # finished before 3 arrived, but 2 waited for it
    2: ExposureInterval(5.0, 6.0, 14.0),
    3: ExposureInterval(10.0, 11.0, 30.0),  # the subject
    4: ExposureInterval(12.0, 13.0, 20.0),  # newer, and taken first
    5: ExposureInterval(31.0, 32.0, 40.0),  # came afterwards
    0: ExposureInterval(-20.0, -19.0, -10.0),  # the workers stood idle since
}


def test_a_busy_period_goes_back_to_when_the_workers_last_stood_idle():
    assert find_busy_period_exposures(3, SPANS) == (1, 2, 4)


def test_an_exposure_that_had_the_workers_to_itself_has_no_queue():
    assert find_busy_period_exposures(0, SPANS) == ()


def test_a_long_queue_is_limited_to_the_nearest_exposures():
    assert find_busy_period_exposures(3, SPANS, max_exposures=2) == (2, 4)


@pytest.mark.parametrize(
    ("runs", "workers"),
    [
        ([], 1),
        ([(0, 2), (2, 4)], 1),
        ([(0, 3), (2, 4), (3, 5)], 2),
        ([(0, 5), (1, 5), (2, 5)], 3),
    ],
    ids=["none", "one after the other", "two at a time", "three at a time"],
)
def test_workers_are_counted_from_simultaneous_jobs(runs, workers):
    assert count_workers(JobInterval(*run) for run in runs) == workers


def test_the_unqueued_duration_is_at_least_the_longest_job():
    assert estimate_unqueued_s([JobInterval(0, 4), JobInterval(0, 1), JobInterval(1, 2)], 2) == 4
    assert estimate_unqueued_s([JobInterval(0, 2), JobInterval(2, 4)], 1) == 4
    assert estimate_unqueued_s([], 3) == 0


def test_an_exposure_has_waited_only_if_it_took_much_longer_than_its_jobs():
    assert was_delayed(20.0, 4.0)
    assert not was_delayed(6.0, 4.0)
    assert not was_delayed(1.9, 0.1)


def test_the_duration_after_the_last_raw_is_never_negative():
    assert ExposureInterval(0.0, 5.0, 4.0).took_s == 0.0
