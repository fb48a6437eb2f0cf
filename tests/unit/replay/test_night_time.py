"""Tests of reconstructing a night's time from a job queue whose clock was fast, paused or moved."""

import pytest

from replay.playing.night_time import NightTime

EPOCH_S = 1_795_000_000.0


def make_night_time(*pairs: tuple[float, float]) -> NightTime:
    """Return a `NightTime` from pairs of real seconds and seconds on the job queue's clock."""
    night_time = NightTime()
    for real_s, to_queue_time_s in pairs:
        night_time.add((EPOCH_S + real_s) * 1000, (EPOCH_S + to_queue_time_s) * 1000)
    return night_time


def test_without_samples_queue_time_is_real_time():
    night_time = make_night_time()
    assert night_time.to_queue_time_s(EPOCH_S) == EPOCH_S
    assert not night_time.differs_from_real_time


def test_between_two_events_of_a_fast_clock_time_goes_fast():
    night_time = make_night_time((0, 0), (10, 100), (20, 110))
    assert night_time.differs_from_real_time
    assert [night_time.to_queue_time_s(EPOCH_S + at) - EPOCH_S for at in (0, 5, 10, 15)] == pytest.approx(
        [0, 50, 100, 105], abs=1e-3
    )


def test_time_is_extrapolated_at_the_rate_of_the_nearest_events():
    night_time = make_night_time((0, 0), (10, 100), (20, 200))
    assert night_time.to_queue_time_s(EPOCH_S - 1) - EPOCH_S == pytest.approx(-10, abs=1e-3)
    assert night_time.to_queue_time_s(EPOCH_S + 21) - EPOCH_S == pytest.approx(210, abs=1e-3)


def test_a_single_event_gives_the_clock_offset():
    night_time = make_night_time((0, 3600))
    assert night_time.to_queue_time_s(EPOCH_S + 5) - EPOCH_S == pytest.approx(3605, abs=1e-3)


def test_night_time_does_not_advance_while_paused():
    night_time = make_night_time((0, 0), (5, 5), (60, 5), (65, 10))
    assert night_time.to_queue_time_s(EPOCH_S + 30) - EPOCH_S == pytest.approx(5, abs=1e-3)


def test_a_real_time_night_keeps_only_two_samples():
    night_time = make_night_time(*((at / 10, at / 10) for at in range(50_000)))
    assert len(night_time._real_ms) == 2
    assert night_time.to_queue_time_s(EPOCH_S + 777.7) == pytest.approx(EPOCH_S + 777.7, abs=0.01)


def test_samples_may_arrive_out_of_order():
    night_time = make_night_time((20, 200), (0, 0), (10, 100))
    assert night_time.first_sample_s == EPOCH_S
    assert night_time.to_queue_time_s(EPOCH_S + 5) - EPOCH_S == pytest.approx(50, abs=1e-3)


def test_a_rate_change_is_located_among_many_events():
    slow = [(at / 10, at / 10) for at in range(100)]
    fast = [(10 + at / 10, 10 + at * 0.8) for at in range(100)]
    night_time = make_night_time(*slow, *fast)
    assert night_time.to_queue_time_s(EPOCH_S + 5) - EPOCH_S == pytest.approx(5, abs=0.3)
    assert night_time.to_queue_time_s(EPOCH_S + 15) - EPOCH_S == pytest.approx(50, abs=0.3)
