"""The night's own time, told from a board whose clock ran fast, stood, or was moved."""

import pytest

from replay.playing.night_time import NightTime

EPOCH_S = 1_795_000_000.0


def times(*pairs: tuple[float, float]) -> NightTime:
    """Return what was heard of a board: seconds of ours, and of its own."""
    made = NightTime()
    for ours_s, board_s in pairs:
        made.add((EPOCH_S + ours_s) * 1000, (EPOCH_S + board_s) * 1000)
    return made


def test_without_samples_queue_time_is_real_time():
    made = times()
    assert made.board_s(EPOCH_S) == EPOCH_S
    assert not made.is_moved


def test_between_two_events_of_a_fast_clock_time_goes_fast():
    made = times((0, 0), (10, 100), (20, 110))
    assert made.is_moved
    assert [made.board_s(EPOCH_S + at) - EPOCH_S for at in (0, 5, 10, 15)] == pytest.approx([0, 50, 100, 105], abs=1e-3)


def test_time_is_extrapolated_at_the_rate_of_the_nearest_events():
    made = times((0, 0), (10, 100), (20, 200))
    assert made.board_s(EPOCH_S - 1) - EPOCH_S == pytest.approx(-10, abs=1e-3)
    assert made.board_s(EPOCH_S + 21) - EPOCH_S == pytest.approx(210, abs=1e-3)


def test_a_single_event_gives_the_clock_offset():
    made = times((0, 3600))
    assert made.board_s(EPOCH_S + 5) - EPOCH_S == pytest.approx(3605, abs=1e-3)


def test_night_time_does_not_advance_while_paused():
    made = times((0, 0), (5, 5), (60, 5), (65, 10))
    assert made.board_s(EPOCH_S + 30) - EPOCH_S == pytest.approx(5, abs=1e-3)


def test_a_real_time_night_keeps_only_two_samples():
    made = times(*((at / 10, at / 10) for at in range(50_000)))
    assert len(made._real_ms) == 2
    assert made.board_s(EPOCH_S + 777.7) == pytest.approx(EPOCH_S + 777.7, abs=0.01)


def test_samples_may_arrive_out_of_order():
    made = times((20, 200), (0, 0), (10, 100))
    assert made.begins_s == EPOCH_S
    assert made.board_s(EPOCH_S + 5) - EPOCH_S == pytest.approx(50, abs=1e-3)


def test_a_rate_change_is_located_among_many_events():
    slow = [(at / 10, at / 10) for at in range(100)]
    fast = [(10 + at / 10, 10 + at * 0.8) for at in range(100)]
    made = times(*slow, *fast)
    assert made.board_s(EPOCH_S + 5) - EPOCH_S == pytest.approx(5, abs=0.3)
    assert made.board_s(EPOCH_S + 15) - EPOCH_S == pytest.approx(50, abs=0.3)
