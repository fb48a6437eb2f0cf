"""A replay ends, and says where, whichever of its parts hangs."""

import signal
import threading
from typing import ClassVar

import pytest

from payloads.plugin import PayloadConfig
from rapid.base.runtime.threads import start_in_thread
from replay.playing.night import replay_night
from replay.playing.system import SystemOptions
from replay.pytest_plugin import play_night
from replay.stalls import StalledError
from tests.support.replays.nights import make_night
from tests.support.replays.recorded_publisher import install_plugin
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.usefixtures("mini_camera"), pytest.mark.slow("waits for a stall")]

STALL_S = 15.0
SCIENCE = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]
HANG = "pathlib.Path(__file__).with_name('hangs').touch(); __import__('threading').Event().wait()"


class Hanging:
    name: ClassVar[str] = "hanging"
    version: ClassVar[str] = "1"
    Config = PayloadConfig

    def __init__(self, config):
        self.config = config

    def run(self, _frame):
        threading.Event().wait()


def test_a_hanging_payload_is_located_and_ends_the_night(tmp_path, monkeypatch):
    with pytest.raises(pytest.fail.Exception, match=r"worker-0 is in run \(.*test_hanging_nights.py:\d+\)"):
        play_night(tmp_path / "night", monkeypatch, payload=Hanging, exposures=6, stall_s=STALL_S)
    assert not list(tmp_path.glob("night/raws/**/*_000006_*.fits"))


def test_a_hanging_destination_is_located(tmp_path, monkeypatch):
    install_plugin(tmp_path, monkeypatch, HANG)
    with pytest.raises(pytest.fail.Exception, match=r"(?s)to log.*publish is in payload \(.*logbook.py:7\)"):
        play_night(tmp_path / "night", monkeypatch, recording=make_night(SCIENCE), stall_s=STALL_S)


def test_ctrl_c_ends_a_hanging_night_with_all_its_roles(tmp_path, monkeypatch):
    install_plugin(tmp_path, monkeypatch, HANG)
    systems = []

    def press_ctrl_c() -> None:
        wait_until((tmp_path / "hangs").exists)
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    def capture(system, target):
        systems.append(system)
        start_in_thread(press_ctrl_c)
        return target

    previous_handler = signal.signal(signal.SIGINT, signal.default_int_handler)  # A background job ignores it.
    try:
        with pytest.raises(KeyboardInterrupt):
            replay_night(
                make_night(SCIENCE), tmp_path / "night", options=SystemOptions(n_workers=1), wrap_target=capture
            )
    finally:
        signal.signal(signal.SIGINT, previous_handler)
    assert systems[0].supervisor.processes() == {}


def test_a_hanging_recording_is_located(tmp_path, monkeypatch):
    def judge_for_ever(*_, **__):
        threading.Event().wait()

    monkeypatch.setattr("replay.recording.shown_results.judge_stored_night", judge_for_ever)
    with pytest.raises(StalledError, match=r"in judge_for_ever .* called by add_shown_results"):
        replay_night(make_night(SCIENCE), tmp_path / "night", options=SystemOptions(n_workers=1), stall_s=STALL_S)
