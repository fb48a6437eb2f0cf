"""Rules from YAML, and summaries with verdicts."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import pytest
from typer.testing import CliRunner

from payloads.verdict.models import Cause, Evidence
from payloads.verdict.verdict import Judgement, NotMeasured, UnmeasuredCode, Verdict
from rapid.alerts.site_file import load_alerts
from rapid.base.runtime.tasks import background_tasks
from rapid.cli.alerts import alerts_app
from rapid.definitions.camera.store import load_camera
from rapid.publish.alerts.sender import AlertSender
from rapid.stores.results.store import open_results
from rapid.system.alerts import make_alert_senders
from rapid.system.settings import RoleSettings, make_settings
from tests.integration.rapid.publish.alerts.services import serve_web
from tests.support.influx import serve_influx
from tests.support.records import make_summary
from tests.support.waiting import TIMEOUT_S, async_wait_until

CAMERA = load_camera("LSSTCam")
START = datetime(2025, 11, 21, 3, tzinfo=UTC)
GRADE_BY_LETTER = {"g": Judgement.GOOD, "u": Judgement.USABLE, "b": Judgement.BAD, "?": Judgement.CANNOT_TELL}

EXAMPLE_RULES = """
alerts:
  - name: wind
    telemetry: {measurement: lsst.sal.ESS.airFlow, field: speed, last_s: 60, take: mean}
    when: {min: 12}
    analysis: wind_forecast
    last_minutes: 30
    alert: warning
    pause_s: 1800
  - name: worse_than_the_sky
    summary: psf_fwhm_arcsec_median - seeing_arcsec
    when: {min: 0.4}
    in_a_row: 2
    alert: serious
  - name: flat_without_light
    summary: image_median_electron_median
    image_types: [flat]
    when: {max: 100}
    alert: serious
"""


def make_verdict(letter: str, kind: str = "", *, components=(), is_provisional=False) -> Verdict:
    """Return a verdict with one cause, or with none."""
    evidence = (Evidence(what="size", value=1.0),)
    return Verdict(
        judgement=GRADE_BY_LETTER[letter],
        reason=f"Reason {kind}." if kind else "",
        advice=f"Action {kind}." if kind else "",
        causes=(Cause(kind=kind, text=kind, evidence=evidence, components=components),) if kind else (),
        not_measured=(NotMeasured(code=UnmeasuredCode.PENDING_DETECTORS, what="Remaining CCDs", why="late"),)
        if is_provisional
        else (),
    )


def make_judged_summary(seq_num: int, letter: str, *, at: datetime | None = None, info=None, **changes):
    """Return a summary with a verdict, by default 40 s after the one before."""
    at = at or START + timedelta(seconds=40 * seq_num)
    end_tai = (at + timedelta(seconds=37)).replace(tzinfo=None).isoformat()
    fields = {"day_obs": 20251120, "exposure": 2025112000000 + seq_num, "gathered_at": at}
    verdict = make_verdict(letter)
    return make_summary(seq_num, **fields | {"verdict": verdict, "info": {"end": end_tai, **(info or {})}} | changes)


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
