"""Tests of the replay clock: running, pausing, seeking, stepping and control through keys and a socket."""

import json
import math
import socket
import threading

import pytest

from rapid.errors import ConfigurationError, StoreError
from replay.playing.clock import ClockState, NightClock
from replay.playing.control import ControlSocket, handle_key, run_command, send_command
from tests.support.waiting import TIMEOUT_S


class ManualClock:
    """A monotonic clock that is moved by hand."""

    def __init__(self):
        self.now_s = 100.0

    def __call__(self) -> float:
        return self.now_s


@pytest.fixture
def manual_clock():
    return ManualClock()


def start_waiting(clock: NightClock, at_s: float):
    """Wait in a thread; returns a function that gives the outcome."""
    outcomes = []
    thread = threading.Thread(target=lambda: outcomes.append(clock.wait_until(at_s)))
    thread.start()

    def outcome():
        thread.join(TIMEOUT_S)
        assert not thread.is_alive()
        return outcomes[0]

    return outcome


def test_the_night_runs_at_its_rate(manual_clock):
    clock = NightClock(10.0, now_s=manual_clock)
    manual_clock.now_s += 2.0
    assert clock.position_s == 20.0
    clock.set_rate(2.0)
    manual_clock.now_s += 1.0
    assert clock.position_s == 22.0
    assert not clock.wait_until(22.0).stopped


def test_preparation_time_does_not_advance_the_clock(manual_clock):
    clock = NightClock(10.0, now_s=manual_clock)
    manual_clock.now_s += 30.0
    clock.begin()
    assert clock.position_s == 0.0
    manual_clock.now_s += 2.0
    assert clock.position_s == pytest.approx(20.0)
    assert clock.late_s(5.0) == pytest.approx(1.5)
    assert clock.late_s(25.0) == 0.0
    clock.pause()
    assert clock.late_s(5.0) == 0.0


def test_a_paused_night_resumes_at_the_same_position(manual_clock):
    clock = NightClock(1.0, now_s=manual_clock)
    manual_clock.now_s += 5.0
    clock.pause()
    manual_clock.now_s += 100.0
    assert (clock.position_s, clock.queue_clock_rate) == (5.0, 0.0)
    clock.resume()
    manual_clock.now_s += 1.0
    assert (clock.position_s, clock.queue_clock_rate) == (6.0, 1.0)


def test_maximum_speed_never_waits_and_tracks_its_position():
    clock = NightClock(math.inf)
    for at_s in (1.0, 50_000.0):
        assert clock.wait_until(at_s).seek_target_s is None
        assert clock.position_s == at_s
    assert clock.queue_clock_rate == 1.0


def test_a_paused_night_waits_until_it_is_resumed():
    clock = NightClock(math.inf)
    clock.pause()
    outcome = start_waiting(clock, 10.0)
    clock.resume()
    assert not outcome().stopped


def test_each_step_lets_one_event_happen():
    clock = NightClock(1.0, stepping=True)
    clock.step(2)
    assert clock.wait_until(1000.0).seek_target_s is None
    assert clock.wait_until(2000.0).seek_target_s is None
    assert clock.position_s == 2000.0
    third = start_waiting(clock, 3000.0)
    clock.step()
    third()
    assert clock.position_s == 3000.0


def test_seeking_wakes_the_waiter_with_the_new_position():
    clock = NightClock(1.0)
    outcome = start_waiting(clock, 1e6)
    clock.seek(500.0)
    assert outcome().seek_target_s == 500.0
    assert 500.0 <= clock.position_s < 1000.0


def test_stopping_ends_every_wait():
    clock = NightClock(1.0)
    outcome = start_waiting(clock, 1e6)
    clock.stop()
    assert outcome().stopped
    clock.resume()
    assert clock.state is ClockState.STOPPED


def test_idle_time_is_skipped_only_forward(manual_clock):
    clock = NightClock(1.0, now_s=manual_clock)
    clock.skip_to(1000.0)
    assert clock.position_s == 1000.0
    clock.skip_to(10.0)
    assert clock.position_s == 1000.0


def test_the_listener_receives_every_rate_change():
    clock = NightClock(10.0)
    rates = []
    clock.on_rate = rates.append
    clock.pause()
    clock.resume()
    clock.set_rate(3.0)
    clock.step()
    assert rates == [0.0, 10.0, 3.0, 0.0]


@pytest.mark.parametrize("rate", [0.0, -1.0, math.nan])
def test_an_invalid_rate_is_refused(rate):
    with pytest.raises(ConfigurationError, match="speed"):
        NightClock(rate)


@pytest.mark.parametrize(
    "line", ["", "party", "seek", "seek yesterday", "seek -1", "step 0", "step x", "speed 0", "pause now"]
)
def test_an_invalid_command_changes_nothing(line):
    clock = NightClock(1.0)
    with pytest.raises(ConfigurationError):
        run_command(clock, line)
    assert (clock.state, clock.rate) == (ClockState.RUNNING, 1.0)


def test_as_fast_as_possible_is_a_speed_too():
    clock = NightClock(10.0)
    run_command(clock, "speed max")
    assert clock.rate == math.inf
    with pytest.raises(ConfigurationError, match="seek 120"):
        run_command(clock, "seek")


def test_keys_control_the_replay():
    clock = NightClock(1.0)
    handle_key(clock, " ")
    assert clock.state is ClockState.PAUSED
    handle_key(clock, " ")
    handle_key(clock, "+")
    assert (clock.state, clock.rate) == (ClockState.RUNNING, 2.0)
    handle_key(clock, "-")
    handle_key(clock, ">")
    assert (clock.rate, clock.wait_until(1e6).seek_target_s) == (1.0, pytest.approx(60, abs=30))
    handle_key(clock, "?")
    handle_key(clock, "q")
    assert clock.state is ClockState.STOPPED


@pytest.fixture
def control_socket(tmp_path):
    clock = NightClock(10.0)
    path = tmp_path / "replay.sock"
    with ControlSocket(path, clock, lambda: {"steps": 3, "of": 9}):
        yield clock, path


def test_a_replay_is_controlled_over_its_socket(control_socket):
    clock, path = control_socket
    assert send_command(path, "pause") == {
        "state": "paused",
        "position_s": pytest.approx(0, abs=600),
        "speed": 10.0,
        "steps": 3,
        "of": 9,
    }
    assert clock.state is ClockState.PAUSED
    send_command(path, "seek 120")
    assert clock.position_s == 120.0
    assert send_command(path, "speed inf")["speed"] is None
    with pytest.raises(ConfigurationError, match="party"):
        send_command(path, "party")
    assert (path.stat().st_mode & 0o777) == 0o600


def test_invalid_socket_input_gets_a_response_and_does_no_harm(control_socket):
    clock, path = control_socket
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(10)
        client.connect(str(path))
        client.sendall(b"\xff\x00" * 50 + b"\n")
        assert "error" in json.loads(client.recv(4096))
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(str(path))  # disconnects without sending anything
    assert send_command(path, "status")["state"] == "running"
    assert clock.state is ClockState.RUNNING


def test_a_socket_without_a_listener_is_reported(tmp_path):
    with pytest.raises(StoreError, match="no replay is running"):
        send_command(tmp_path / "nobody.sock", "pause")


def test_seeking_beyond_the_end_is_refused(manual_clock):
    clock = NightClock(now_s=manual_clock)
    clock.ends_at_s = 60.0
    clock.seek(60.0)
    with pytest.raises(ConfigurationError, match=r"61 s is not in the night, which ends at 60 s"):
        clock.seek(61.0)
    assert clock.position_s == 60.0


def test_the_clock_is_held_during_preparation(manual_clock):
    clock = NightClock(2.0, now_s=manual_clock)
    clock.hold()
    manual_clock.now_s += 20.0
    assert clock.position_s == 0.0
    clock.begin()
    manual_clock.now_s += 3.0
    assert clock.position_s == 6.0
