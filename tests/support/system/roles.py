"""Roles as processes of their own."""

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Event, EventKind
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.fork_server import RAPID, ForkedProcess
from tests.support.night import adopt_small_camera
from tests.support.waiting import TIMEOUT_S


class Roles:
    """Starts, stops and kills roles of one small installation."""

    def __init__(self, folder: Path, valkey: EmbeddedValkey) -> None:
        self.folder = folder
        self.raws = folder / "raws"
        self.raws.mkdir()
        self.valkey = valkey
        self.processes: dict[str, ForkedProcess] = {}
        self.results: ResultsStore = open_results(str(folder / "data/results.sqlite"))
        self.job_queue = JobQueue(valkey.url, "SmallCam9")
        self.job_queue.load_lua_functions()
        self._seen = "0"
        self._heard: list[Event] = []

    def start(self, role: str, name: str, **settings: object) -> ForkedProcess:
        environment = dict(os.environ) | {
            "RAPID_CAMERA": "SmallCam9",
            "RAPID_REDIS_URL": self.valkey.url,
            "RAPID_DATA": str(self.folder / "data"),
            "RAPID_RAWS": str(self.raws),
            "RAPID_NAME": name,
            "RAPID_LEASE_MS": "1500",
            "RAPID_LEADER_LEASE_S": "1",
            "RAPID_GATHER_TIMEOUT_S": "600",
            "RAPID_REGATHER_TIMEOUT_S": "900",
            "RAPID_DEADLINE_S": "900",
        }
        environment |= {f"RAPID_{key.upper()}": str(value) for key, value in settings.items()}
        with (self.folder / f"{name}.log").open("a") as log:
            process = ForkedProcess(
                [*RAPID, role], env=environment, stderr=log, stdout=subprocess.DEVNULL,
            )  # fmt: skip
        self.processes[name] = process
        return process

    def kill(self, name: str) -> None:
        """Kill a role and its children at once."""
        process = self.processes.pop(name)
        os.killpg(process.pid, signal.SIGKILL)
        process.wait(TIMEOUT_S)

    def stop(self, name: str) -> int:
        process = self.processes.pop(name)
        process.terminate()
        return process.wait(TIMEOUT_S)

    def wait_for(self, wanted: Callable[[Event], bool], *, timeout_s: float = TIMEOUT_S) -> Event:
        """Wait for an event after the last one waited for."""
        deadline = time.monotonic() + timeout_s
        heard = []
        while time.monotonic() < deadline:
            if not self._heard:
                self._heard = self.job_queue.events(self._seen, timeout_s=1.0)
            while self._heard:
                event = self._heard.pop(0)
                self._seen = event.event_id
                heard.append((event.kind.value, event.batch_id, event.detector, dict(event.data)))
                if wanted(event):
                    return event
        logs = "".join(path.read_text()[-1500:] for path in sorted(self.folder.glob("*.log")))
        pytest.fail(f"nothing of the kind within {timeout_s:.0f} s; heard {heard[-12:]}\n{logs}")

    def rewind_events(self) -> None:
        """Read the event stream from its start again, after the server was emptied."""
        self._seen, self._heard = "0", []

    def wait_for_summary(self, exposure_id: int, *, n_finished: int = 9, timeout_s: float = TIMEOUT_S) -> Event:
        """Wait for a summary with ``n_finished`` detectors. Partial ones may come before it."""
        return self.wait_for(
            lambda e: (
                e.kind is EventKind.SUMMARY_READY
                and e.batch_id == f"prompt.{exposure_id}.quicklook"
                and e.data["n_finished"] == n_finished
            ),
            timeout_s=timeout_s,
        )

    def close(self) -> None:
        for name in list(self.processes):
            self.kill(name)
        self.job_queue.close()
        self.results.close()


@pytest.fixture
def roles(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, detectors: str) -> Iterator[Roles]:
    adopt_small_camera(tmp_path, monkeypatch, only=detectors)
    with EmbeddedValkey(tmp_path / "valkey") as valkey:
        started = Roles(tmp_path, valkey)
        yield started
        started.close()
