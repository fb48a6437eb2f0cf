"""The commands that check and try a site's file."""

import json
from datetime import UTC, datetime
from functools import partial

import pytest
from typer.testing import CliRunner

from rapid.cli import app as root_app
from rapid.cli.alerts import alerts_app
from rapid.cli.night.command import night_app
from rapid.errors import BadRequestError
from tests.support.alerts.messages import BAD, set_conditions
from tests.support.alerts.receivers import EXAMPLE_RULES, make_judged_summary
from tests.support.telemetry import write_series
from tests.support.valkey import serve_valkey


def test_a_file_is_checked_and_tried_without_a_running_system(results, tmp_path):
    rules = tmp_path / "alerts.yaml"
    rules.write_text(EXAMPLE_RULES + "  - {name: own, summary: fog_index, when: {min: 1}, alert: SERIOUS}")
    for n, level in enumerate([3, 2e4, 5, 4], 1):
        results.put_summary(
            make_judged_summary(n, "g", image_type="flat", metrics={"image_median_electron_median": level})
        )

    def run(*words: str) -> str:
        site = {"RAPID_ALERTS": str(rules), "RAPID_DATA": str(tmp_path), "RAPID_CAMERA": "LSSTCam"}
        return CliRunner().invoke(alerts_app, words, env=site, catch_exceptions=False).stdout

    assert "fog_index is not a listed metric" in run("check")
    text = run("try", "20251120")
    assert "flat_without_light would have fired 2 times on 20251120" in text
    assert "wind cannot be tried on 20251120: there is no telemetry archive" in text
    calls = json.loads(run("try", "20251120", "--json"))["20251120"]["flat_without_light"]["calls"]
    assert [call["exposure_id"] for call in calls] == [2025112000001, 2025112000003]


@pytest.fixture
def rapid(results, tmp_path):
    """Run a command; return its output."""

    def run(app, *words: str, **settings: str) -> str:
        site = {"RAPID_DATA": str(tmp_path), "RAPID_CAMERA": "LSSTCam", **settings}
        return CliRunner().invoke(app, words, env=site, catch_exceptions=False).stdout

    with serve_valkey(tmp_path / "valkey") as server:
        yield partial(run, RAPID_REDIS_URL=server.url)


def test_the_night_is_paused_and_an_alert_is_acknowledged_and_silenced(rapid, results):
    assert rapid(night_app, "state") == "Observing.\n"
    rapid(night_app, "pause", "--reason", "High humidity")
    assert json.loads(rapid(night_app, "state", "--json")).items() >= {("state", "paused"), ("reason", "High humidity")}
    set_conditions(results, BAD)
    assert rapid(alerts_app, "acknowledge", "1") == rapid(root_app, "alerts", "acknowledge", "1")
    for target in ("1", "poor_exposures"):
        assert ": exposures until" in rapid(alerts_app, "silence", target, "--for", "1.5h", "--reason", "Tests")
    assert "(silenced by" in rapid(alerts_app, "list")
    for number in "12":
        rapid(alerts_app, "unsilence", number)
    assert (rapid(alerts_app, "silences"), "silenced" in rapid(alerts_app, "list")) == ("no silences\n", False)
    for target, duration, message in (
        ("no_imag", "1h", "did you mean no_image"),
        ("1", "90", "unit"),
        ("1", "99d", "31"),
    ):
        with pytest.raises(BadRequestError, match=message):
            rapid(alerts_app, "silence", target, "--for", duration, "--reason", "Tests")


@pytest.mark.parametrize("is_tag", [False, True], ids=["a field", "a tag"])
def test_a_rule_that_mixes_sensors_says_so(rapid, influx, tmp_path, is_tag):
    name = f"air{is_tag}"
    for offset_s, sensor in enumerate((204, 301)):
        series, fields = (f"{name},salIndex={sensor}", {}) if is_tag else (name, {"salIndex": sensor})
        write_series(influx, series, datetime.now(UTC), [-10 - offset_s], speed=1.0, **fields)
    rule = "{name: %s, telemetry: {measurement: %s, field: speed, %s}, when: {min: 12}}"
    rules = tmp_path / "alerts.yaml"
    rules.write_text(f"alerts: [{rule % ('both', name, '')}, {rule % ('tower', name, 'where: {salIndex: 301}')}]")
    telemetry = json.dumps({"url": influx.url})
    both, tower = rapid(alerts_app, "check", RAPID_ALERTS=str(rules), RAPID_TELEMETRY=telemetry).splitlines()[-2:]
    assert ("mixes 2 sensors (salIndex 204, 301)" in both, "sensors" in tower) == (True, False)
