"""Tests of the player: delivery order, seeking, loops, stepping and control changes."""

import math
import threading

import pytest

from rapid.coordination.requests.models import RequestSpec
from rapid.errors import StoreError
from replay.playing.clock import NightClock
from replay.playing.player import Player
from replay.playing.targets import DirectoryTarget
from replay.recording.events import ControlEvent, FaultEvent, NoteEvent, RequestEvent
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan
from tests.support.waiting import TIMEOUT_S

PLAN = {
    "camera": "TestCam205",
    "day_obs": 20261120,
    "stars_per_detector": 5,
    "detectors": [90, 94],
    "blocks": [{"kind": "bias", "n": 3}],
}
FIRST, SECOND, THIRD = ("000001", "000002", "000003")


class SinkTarget:
    """A target that passes each key and its bytes to a function."""

    def __init__(self, put):
        self.put = put


@pytest.fixture
def recording():
    return recording_of_plan(make_plan(PLAN))


def play(recording, clock=None, **options):
    keys: list[str] = []
    player = Player(
        recording, SinkTarget(lambda key, _data: keys.append(key)), clock or NightClock(math.inf), **options
    )
    player.run()
    return keys, player


def list_seq_nums(keys: list[str]) -> list[str]:
    return [key.split("/")[-2].split("_")[-1] for key in keys]


def test_everything_is_delivered_once_and_in_order(recording):
    keys, player = play(recording, n_threads=2)
    assert list_seq_nums(keys) == [FIRST] * 3 + [SECOND] * 3 + [THIRD] * 3
    assert keys[0].endswith("_expectedSensors.json")
    assert len(set(keys)) == 9
    assert (player.delivered.n_raws, player.progress.n_raws, player.progress.n_done) == (6, 6, 9)
    assert player.delivered.last_raw_s.keys() == recording.exposures.keys()


def test_the_order_is_the_same_for_a_seed(recording):
    assert play(recording, seed=4)[0] == play(recording, seed=4)[0]


def test_a_loop_plays_the_night_again(recording):
    keys, player = play(recording, loops=2)
    assert list_seq_nums(keys) == ([FIRST] * 3 + [SECOND] * 3 + [THIRD] * 3) * 2
    assert player.delivered.n_duplicates == 6


def test_seeking_forward_plays_only_the_rest(recording):
    clock = NightClock(math.inf)
    clock.seek(60.0)
    assert list_seq_nums(play(recording, clock)[0]) == [THIRD] * 3


def test_seeking_back_plays_events_again(recording):
    clock = NightClock(math.inf)
    once = iter([True])

    def back(progress):
        if progress.n_done == 6 and next(once, False):
            clock.seek(0.0)

    keys, _ = play(recording, clock, on_step=back)
    assert list_seq_nums(keys) == [FIRST] * 3 + [SECOND] * 3 + [FIRST] * 3 + [SECOND] * 3 + [THIRD] * 3


def test_a_night_that_is_stopped_delivers_no_more(recording):
    clock = NightClock(math.inf)
    keys, player = play(recording, clock, on_step=lambda progress: clock.stop() if progress.n_done == 4 else None)
    assert len(keys) == player.progress.n_done == 4


def test_idle_time_is_skipped(recording):
    # At the night's own pace this would take over a minute.
    keys, _ = play(recording, NightClock(20.0), max_gap_s=1.0)
    assert len(keys) == 9


def test_stepping_plays_nothing_without_a_step(recording):
    clock = NightClock(1.0, stepping=True)
    keys: list[str] = []
    delivered = threading.Semaphore(0)

    def put(key: str, _data: bytes) -> None:
        keys.append(key)
        delivered.release()

    thread = threading.Thread(target=Player(recording, SinkTarget(put), clock).run)
    thread.start()
    try:
        for n in (1, 2, 3):
            clock.step()
            assert delivered.acquire(timeout=TIMEOUT_S)
            assert len(keys) == n
    finally:
        clock.stop()
        thread.join(TIMEOUT_S)
    assert len(keys) == 3


class FakeSystemTarget:
    """A stand-in for a running system that records the calls which it receives."""

    def __init__(self, problem: Exception | None = None):
        self.calls: list[object] = []
        self.problem = problem

    def set_rate(self, rate: float) -> None:
        self.calls.append(rate)

    def change_control(self, event: ControlEvent) -> None:
        self.calls.append(event.change)
        if self.problem:
            raise self.problem


def with_events(recording, *events):
    recording.events = sorted([*recording.events, *events], key=lambda event: event.at_s)
    return recording


def test_control_changes_are_played_in_order_and_the_queue_clock_follows(recording):
    system_target = FakeSystemTarget()
    change = ControlEvent(at_s=40.0, change={"pattern": "all"})
    faults = []
    night = with_events(recording, change, NoteEvent(at_s=1.0, name="seen"), FaultEvent(at_s=50.0, fault={"kind": "x"}))
    order = []
    player = Player(
        night,
        SinkTarget(lambda key, _data: order.append((key.split("/")[-2][-1], len(system_target.calls)))),
        NightClock(500.0),
        system_target=system_target,
        on_fault=faults.append,
    )
    player.run()
    assert system_target.calls == [500.0, {"pattern": "all"}, 1.0]
    assert [n for exposure, n in order] == [1] * 6 + [2] * 3
    assert [fault.fault for fault in faults] == [{"kind": "x"}]


def test_a_refused_change_is_reported_and_the_night_continues(recording):
    system_target = FakeSystemTarget(StoreError("no"))
    night = with_events(recording, ControlEvent(at_s=40.0, change={"pattern": "all"}))
    keys, player = play(night, system_target=system_target)
    assert len(keys) == 9
    (problem,) = player.progress.problems
    assert "control at 40 s: no" in problem


@pytest.mark.parametrize(("rate", "final_rate"), [(10.0, 10.0), (math.inf, 1.0)])
def test_the_queue_clock_resumes_when_a_paused_night_is_stopped(recording, rate, final_rate):
    system_target = FakeSystemTarget()
    clock = NightClock(rate, stepping=True)
    delivered = threading.Event()
    player = Player(
        recording, SinkTarget(lambda *_: delivered.set()), clock, system_target=system_target, restore_rate=False
    )
    thread = threading.Thread(target=player.run)
    thread.start()
    clock.step(2)
    assert delivered.wait(TIMEOUT_S)
    clock.stop()
    thread.join(TIMEOUT_S)
    assert 0.0 in system_target.calls
    assert system_target.calls[-1] == final_rate


def test_an_invalid_request_is_reported_and_the_night_continues(recording):
    system_target = FakeSystemTarget()
    system_target.submit_request = lambda event: RequestSpec.model_validate(event.spec)
    request = RequestEvent(at_s=40.0, request_id="1-1", spec={"select": {"exposures": "all"}})
    keys, player = play(with_events(recording, request), system_target=system_target)
    assert len(keys) == 9
    (problem,) = player.progress.problems
    assert "request at 40 s" in problem
    assert "select.exposures" in problem


def test_an_unwritable_directory_is_reported(tmp_path):
    (tmp_path / "file").write_text("no directory")
    with pytest.raises(StoreError, match="is not writable"):
        DirectoryTarget(tmp_path / "file").put("Cam/20261120/a.fits", b"x")
