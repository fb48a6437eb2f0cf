"""The former keys of alert rules keep working, also in a change to a packaged rule."""

import pytest

from rapid.system.alerts import read_alerts
from rapid.system.settings import make_settings


@pytest.mark.parametrize(
    ("standard", "former", "value"),
    [
        ("group", "trouble", "weather"),
        ("expire_after_s", "over_after_s", 77.0),
        ("cooldown_s", "pause_s", 77.0),
        ("severity", "alert", "critical"),
        ("message", "sentence", "Fog."),
        ("action", "text", "Close."),
    ],
)
def test_a_former_key_overrides_the_value_of_every_packaged_rule(tmp_path, standard, former, value):
    names = [rule.name for rule in read_alerts(make_settings()).alerts]
    file = tmp_path / "alerts.yaml"
    file.write_text("alerts:\n" + "".join(f"  - {{name: {name}, {former}: {value}}}\n" for name in names))
    assert {getattr(rule, standard) for rule in read_alerts(make_settings(alerts=file)).alerts} == {value}


def test_the_former_keys_of_value_sources_are_read(tmp_path):
    file = tmp_path / "alerts.yaml"
    file.write_text(
        "alerts:\n"
        "  - {name: low, summary: airmass, when: {min: 2}}\n"
        "  - {name: gust, telemetry: {measurement: wind, field: speed, take: max}, when: {min: 12}}\n"
    )
    rules = {rule.name: rule for rule in read_alerts(make_settings(alerts=file)).alerts}
    assert (rules["low"].quantity, rules["gust"].quantity) == ("airmass", "max speed")
