"""The progress messages while an installation starts, and the errors when its display does not start."""

import asyncio
import socket
import threading

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.errors import ConfigurationError, StoreError
from rapid.job_queue.models import JobQueueStatus, WorkerMode, WorkerState
from rapid.system import preparation
from rapid.system.preparation import WorkerStartup
from rapid.system.settings import make_settings
from rapid.system.starting import open_async_job_queue
from rapid.system.supervisor import MAX_DISPLAY_STARTS, RoleProcess, Supervisor
from tests.support.waiting import TIMEOUT_S


def make_queue_status(now_ms: int, *seen_ms: int) -> JobQueueStatus:
    """Return the status of a job queue whose workers were last seen at these times."""
    workers = tuple(
        WorkerState(worker_id=f"worker-{n}", state="parked", seen_ms=seen) for n, seen in enumerate(seen_ms)
    )
    zero_counts = dict.fromkeys(("running", "delayed", "gathers_due", "gathers_running", "dead_letters"), 0)
    return JobQueueStatus(now_ms=now_ms, mode=WorkerMode.WAITING, workers=workers, **zero_counts)


def test_workers_are_counted_as_they_get_ready_except_those_of_an_earlier_start():
    progress = WorkerStartup(2)
    assert progress.describe(make_queue_status(1000, 900)) == "0 of 2 are ready"
    assert progress.describe(make_queue_status(2000, 1500)) == "1 of 2 are ready"
    assert progress.describe(make_queue_status(3000, 2500, 2600)) == ""


@pytest.mark.parametrize(
    ("counts", "expected"),
    [
        pytest.param((0, 1, 1, 21), ["", "1 of about 20", "1 of about 20", "21"], id="a new machine"),
        pytest.param((40, 41, 60), ["", "1", "20"], id="an upgrade"),
    ],
)
def test_compiled_kernels_are_counted_once_the_start_takes_long(monkeypatch, counts, expected):
    monkeypatch.setattr(preparation, "TYPICAL_STARTUP_S", -1.0)
    kernel_counts = iter(counts)
    monkeypatch.setattr(preparation.store, "count_kernels", lambda: next(kernel_counts))
    progress = WorkerStartup(1)
    texts = [progress.describe(make_queue_status(1000)).partition("on this machine: ")[2] for _ in counts]
    assert texts == [f"{count} done" if count else "" for count in expected]


def test_a_log_gets_a_line_for_each_worker_and_now_and_then_one_for_kernels(monkeypatch):
    monkeypatch.setattr(preparation, "TYPICAL_STARTUP_S", -1.0)
    kernel_counts = iter(range(100))
    monkeypatch.setattr(preparation.store, "count_kernels", lambda: next(kernel_counts))
    progress = WorkerStartup(2)
    lines = [progress.next_line(make_queue_status(1000)) for _ in range(5)]
    assert ["compiling" in line for line in lines] == [False, True, False, False, False]
    monkeypatch.setattr(preparation, "REPORT_INTERVAL_S", -1.0)
    assert ": 5 of about" in progress.next_line(make_queue_status(1000))
    assert progress.next_line(make_queue_status(2000, 1500)).startswith("1 of 2")
    assert progress.next_line(make_queue_status(3000, 2500, 2600)).startswith("ready after")
    assert progress.next_line(make_queue_status(4000, 2500, 2600)) == ""


async def test_a_stopping_role_does_not_wait_for_an_unreachable_redis():
    stop = asyncio.Event()
    async with (
        open_async_job_queue(make_settings(redis_url="redis://127.0.0.1:1/0"), stop) as job_queue,
        asyncio.timeout(TIMEOUT_S),
    ):
        asyncio.get_running_loop().call_later(0.2, stop.set)
        with pytest.raises(StoreError):
            await job_queue.ping()


@pytest.fixture
def supervisor(tmp_path):
    settings = make_settings(camera="TestCam205", data=tmp_path, raws=str(tmp_path / "raws"), metrics_port=9100)
    (tmp_path / "logs").mkdir()
    return Supervisor(settings, n_workers=1)


def test_a_slow_display_is_waited_for(supervisor):
    role = next(role for role in supervisor._roles if role.name == "display")

    def listen() -> None:
        role.first_line = "http://127.0.0.1:1/"
        role.has_printed_line.set()

    timer = threading.Timer(0.1, listen)
    timer.start()
    assert supervisor.display_url == "http://127.0.0.1:1/"
    timer.join()


def test_a_display_that_exits_repeatedly_is_reported_with_its_log(supervisor):
    supervisor.get_log_path("display").write_text("Traceback\n\nOSError: address already in use\n")
    next(role for role in supervisor._roles if role.name == "display").restarts = MAX_DISPLAY_STARTS
    with pytest.raises(StoreError, match="address already in use"):
        _ = supervisor.display_url


@pytest.mark.slow("starts a role")
def test_the_log_tail_of_a_role_excludes_earlier_starts(supervisor):
    supervisor.get_log_path("head").write_text("an old error\n")
    role = RoleProcess("head", ["no-such-role"])
    supervisor._roles = [role]
    supervisor._spawn(role)
    role.process.wait()
    assert "no-such-role" in supervisor.read_log_tail("head")
    assert "an old error" not in supervisor.read_log_tail("head")


def test_only_the_head_gets_the_metrics_port(supervisor):
    ports = {role.name: supervisor._environment(role)["RAPID_METRICS_PORT"] for role in supervisor._roles}
    assert [name for name, port in ports.items() if port != "0"] == ["head"]
    assert supervisor._environment(supervisor._roles[0])["RAPID_METRICS_HOST"] == "127.0.0.1"


def test_a_port_in_use_is_reported_before_anything_starts(tmp_path, monkeypatch):
    monkeypatch.setattr(Supervisor, "start", lambda _: pytest.fail("started"))
    with socket.create_server(("127.0.0.1", 0)) as other:
        arguments = ["up", "--camera", "TestCam205", "--raws", str(tmp_path), "--data", str(tmp_path / "data")]
        with pytest.raises(ConfigurationError, match=r"port: cannot listen on 127\.0\.0\.1:"):
            CliRunner().invoke(app, [*arguments, "--port", str(other.getsockname()[1])], catch_exceptions=False)


def test_a_stop_before_the_display_listens_gives_no_url(supervisor):
    stop = threading.Event()
    stop.set()
    assert supervisor.wait_for_display(stop) == ""
