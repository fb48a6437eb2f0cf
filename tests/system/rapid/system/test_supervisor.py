"""A supervisor whose parts are killed, and one that is killed itself."""

import json
import os
import signal
import subprocess
import sys

import psutil
import pytest

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind
from rapid.stores.results.models import DetectorState
from rapid.system.settings import make_settings
from rapid.system.supervisor import VALKEY, Supervisor
from replay.playing.processes import wait_for_append_only_file
from tests.support.light import use_light_pipelines
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.waiting import TIMEOUT_S

SUPERVISOR_PROGRAM = """
import json, sys
from pathlib import Path
from rapid.stores.results.models import DetectorState
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor

folder = Path(sys.argv[1])
settings = make_settings(camera="SmallCam9", raws=str(folder / "raws"), data=folder / "data", drain_s=1)
supervisor = Supervisor(settings, n_workers=1, with_display=False)
supervisor.start()
print(json.dumps(supervisor.processes()), supervisor.redis_url, flush=True)
sys.stdin.read()
"""


@pytest.fixture
def folder(tmp_path, monkeypatch):
    adopt_small_camera(tmp_path, monkeypatch)
    use_light_pipelines(tmp_path / "pipelines", monkeypatch)
    (tmp_path / "raws").mkdir()
    return tmp_path


def wait_for_queued(job_queue: JobQueue, exposure_id: int) -> None:
    """Wait until all raws of an exposure are queued; no worker takes them."""
    key = BatchKey(exposure_id=exposure_id, pipeline="quicklook")
    for _ in range(120):
        state = job_queue.state(key)
        if state is not None and {status.state for status in state.detectors.values()} == {DetectorState.QUEUED}:
            return
        job_queue.events("$", timeout_s=1.0)
    pytest.fail(f"{exposure_id} is not queued")


def wait_for_joined(job_queue: JobQueue, *, n: int = 1) -> list[str]:
    """Wait until ``n`` workers have joined, and return their names."""
    last, names = "0", []
    for _ in range(120):
        for event in job_queue.events(last, timeout_s=1.0):
            last = event.event_id
            if event.kind is EventKind.WORKER_JOINED:
                names.append(str(event.data["worker"]))
        if len(names) >= n:
            return names
    pytest.fail(f"{names} joined, not {n}")


def test_roles_and_valkey_end_when_their_supervisor_is_killed(folder):
    with subprocess.Popen(
        [sys.executable, "-c", SUPERVISOR_PROGRAM, str(folder)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as supervisor:
        line = supervisor.stdout.readline().strip()
        text, _, url = line.rpartition(" ")
        processes = {name: psutil.Process(pid) for name, pid in json.loads(text).items()}
        assert set(processes) == {"head", "gather", "worker-0", VALKEY}
        with JobQueue(url, "SmallCam9") as job_queue:
            wait_for_joined(job_queue)  # it has a payload child by now
        children = processes["worker-0"].children(recursive=True)
        assert children
        supervisor.kill()
        supervisor.wait(TIMEOUT_S)
    _, alive = psutil.wait_procs([*processes.values(), *children], timeout=TIMEOUT_S)
    assert not alive


def test_a_killed_valkey_restores_the_job_queue_and_a_killed_worker_rejoins_it(folder):
    settings = make_settings(camera="SmallCam9", raws=str(folder / "raws"), data=folder / "data", drain_s=1)
    supervisor = Supervisor(settings, n_workers=1, with_display=False, backoff_s=0.1, n_heads=2)
    ended: list[tuple[str, int]] = []
    supervisor.on_restart = lambda name, status: ended.append((name, status))
    supervisor.start()
    try:
        assert set(supervisor.processes()) == {"head-0", "head-1", "gather", "worker-0", VALKEY}
        with JobQueue(supervisor.redis_url, "SmallCam9") as job_queue:
            wait_for_joined(job_queue)
            key = BatchKey(exposure_id=2026112000001, pipeline="quicklook")
            job_queue.post(BatchSpec(key=key, camera="SmallCam9", image_type="science", expected=frozenset({94})))
            wait_for_append_only_file(supervisor.redis_url, TIMEOUT_S)
            before = supervisor.processes()
            os.kill(before[VALKEY], signal.SIGKILL)
            supervisor.wait_for_process(VALKEY, timeout_s=TIMEOUT_S, other_than=before[VALKEY])
            assert job_queue.state(key) is not None
            os.killpg(before["worker-0"], signal.SIGKILL)
            supervisor.wait_for_process("worker-0", timeout_s=TIMEOUT_S, other_than=before["worker-0"])
            wait_for_joined(job_queue, n=2)
        assert ended == [(VALKEY, -signal.SIGKILL), ("worker-0", -signal.SIGKILL)]
        assert supervisor.processes()["head-0"] == before["head-0"]
    finally:
        supervisor.stop()
    assert supervisor.processes() == {}


def test_jobs_lost_in_a_power_cut_are_queued_again(folder):
    # The leader's lease outlasts the cut. Otherwise a new election alone would make the head reconcile everything.
    settings = make_settings(camera="SmallCam9", raws=str(folder / "raws"), data=folder / "data", leader_lease_s=30.0)
    supervisor = Supervisor(settings, n_workers=0, with_display=False, backoff_s=0.1)
    supervisor.start()
    try:
        with JobQueue(supervisor.redis_url, "SmallCam9") as job_queue:
            science = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]
            (first,) = take_all(make_plan(science), folder / "raws")
            wait_for_queued(job_queue, first)
            wait_for_append_only_file(supervisor.redis_url, TIMEOUT_S)
            (log,) = (folder / "data" / "valkey" / "appendonlydir").glob("*.incr.aof")
            synced = log.stat().st_size
            (second,) = take_all(make_plan(science, first_seq_num=2), folder / "raws")
            wait_for_queued(job_queue, second)
            pid = supervisor.processes()[VALKEY]
            supervisor.delay_restart(VALKEY, 1.0)
            os.kill(pid, signal.SIGKILL)
            supervisor.wait_for_end(VALKEY, pid, timeout_s=TIMEOUT_S)
            os.truncate(log, synced)
            wait_for_queued(job_queue, second)
            assert {key.exposure_id for key in job_queue.recent()} == {first, second}
    finally:
        supervisor.stop()


def test_a_frozen_role_is_replaced_and_the_others_are_not(folder):
    settings = make_settings(camera="SmallCam9", raws=str(folder / "raws"), data=folder / "data", drain_s=1)
    supervisor = Supervisor(settings, n_workers=1, with_display=False, backoff_s=0.1)
    supervisor.max_silence_s = 10.0
    supervisor.start()
    try:
        with JobQueue(supervisor.redis_url, "SmallCam9") as job_queue:
            wait_for_joined(job_queue)
        before = supervisor.processes()
        os.kill(before["worker-0"], signal.SIGSTOP)
        replacement = supervisor.wait_for_process("worker-0", other_than=before["worker-0"], timeout_s=TIMEOUT_S)
        assert supervisor.processes() == before | {"worker-0": replacement}
        assert "stopped responding" in supervisor.get_log_path("worker-0").read_text()
    finally:
        supervisor.stop()
