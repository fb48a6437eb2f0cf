"""Rules from YAML, and summaries with verdicts."""

from datetime import UTC, datetime, timedelta

import pytest

from payloads.verdict.models import Cause, Evidence
from payloads.verdict.verdict import Judgement, NotMeasured, UnmeasuredCode, Verdict
from rapid.definitions.camera.store import load_camera
from rapid.stores.alerts.site_file import load_alerts
from rapid.stores.results.store import open_results
from rapid.system.alerts import make_alert_senders
from rapid.system.settings import make_settings
from tests.integration.rapid.publish.alerts.services import serve_web
from tests.support.influx import serve_influx
from tests.support.records import make_summary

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


@pytest.fixture
def start_publisher(results, tmp_path):
    """Return a function that starts the senders of some receivers. Its result sends all that is due."""

    def start(receivers: str, **others):
        (tmp_path / "receivers.yaml").write_text(f"receivers: [{receivers}]")
        site = {"alerts": tmp_path / "receivers.yaml", "publish_display_url": "https://summit.example/"}
        settings = make_settings(data=tmp_path, **site | others)
        senders = make_alert_senders(settings, results, camera=CAMERA.name, may_send=lambda: True)

        def send(now: datetime | None = None):
            for sender in senders:
                while sender.send_next(now or datetime.now(UTC)):
                    pass

        send.senders, send.settings = senders, settings
        return send

    return start
