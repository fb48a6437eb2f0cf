"""Rules from YAML, and summaries with verdicts."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from datetime import UTC, datetime

import pytest
from typer.testing import CliRunner

from rapid.alerts.site_file import load_alerts
from rapid.base.runtime.tasks import background_tasks
from rapid.cli.alerts import alerts_app
from rapid.publish.alerts.sender import AlertSender
from rapid.stores.results.store import open_results
from rapid.system.alerts import make_alert_senders
from rapid.system.settings import RoleSettings, make_settings
from tests.support.alerts.receivers import (
    CAMERA,
)
from tests.support.alerts.services import serve_web
from tests.support.influx import serve_influx
from tests.support.waiting import TIMEOUT_S, async_wait_until


@pytest.fixture
def read(tmp_path):
    def read_text(text: str, **options):
        (tmp_path / "alerts.yaml").write_text(text or "alerts:")
        return load_alerts(tmp_path / "alerts.yaml", **options)

    return read_text


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


@pytest.fixture(scope="package")
def influx(tmp_path_factory):
    with serve_influx(tmp_path_factory.mktemp("influx")) as server:
        server.query("CREATE DATABASE efd")
        yield server


@pytest.fixture
def web():
    with serve_web() as server:
        yield server


@dataclass
class Publishing:
    """The senders of a publish role, which a test runs step by step."""

    settings: RoleSettings
    senders: list[AlertSender]
    runner: asyncio.Runner

    def __call__(self, now: datetime | None = None, *, until: Callable[[], object] | None = None) -> None:
        """Send all that is due at a time, or send until a condition is true."""
        for sender in self.senders:
            sender.clock = lambda: now or datetime.now(UTC)
        self.runner.run(self._send_until(until) if until else self._send_due())

    @contextlib.asynccontextmanager
    async def running(self, *, is_searching: bool = True) -> AsyncIterator[None]:
        """Run the senders as the role does."""
        stop = asyncio.Event()
        sending = asyncio.gather(*(sender.run(stop) for sender in self.senders))
        try:
            async with background_tasks(*(sender.catch_up() for sender in self.senders if is_searching)):
                yield
        finally:
            stop.set()
            await sending

    async def _send_until(self, condition: Callable[[], object]) -> None:
        async with self.running():
            await async_wait_until(condition, lambda: [sender.status for sender in self.senders])

    async def _send_due(self) -> None:
        for sender in self.senders:
            while await sender.offer_due():
                async with self.running(is_searching=False):
                    assert await sender.outbox.drain(TIMEOUT_S), sender.status


@pytest.fixture
def start_publisher(results, tmp_path):
    """Return a function that makes the `Publishing` of some receivers."""
    # With a factory, the runner leaves the thread's event loop alone, which asynchronous tests use.
    runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)

    def start(receivers: str, **others) -> Publishing:
        (tmp_path / "receivers.yaml").write_text(f"receivers: [{receivers}]")
        site = {"alerts": tmp_path / "receivers.yaml", "publish_display_url": "https://summit.example/"}
        settings = make_settings(data=tmp_path, **site | others)
        senders = make_alert_senders(settings, results, camera=CAMERA.name, may_send=lambda: True)
        return Publishing(settings, senders, runner)

    yield start
    runner.close()


@pytest.fixture
def send_test(tmp_path):
    """Return a function that runs `rapid alerts test` on a receiver, and returns the exit status and the output."""

    def run(receiver: str):
        (tmp_path / "alerts.yaml").write_text(f"receivers: [{receiver}]")
        site = {"RAPID_ALERTS": str(tmp_path / "alerts.yaml"), "RAPID_CAMERA": "LSSTCam"}
        result = CliRunner().invoke(alerts_app, ["test"], env=site, catch_exceptions=False)
        return result.exit_code, result.stdout

    return run
