"""A typed value means what it says, or is refused with its file, its line and the allowed form."""

from datetime import UTC, datetime
from typing import Any

import pytest

from payloads.verdict.requirements import Requirements
from rapid.alerts.rules import AlertRule
from rapid.base.text.site_files import read_yaml
from rapid.base.text.site_tables import read_table
from rapid.config import load_settings
from rapid.definitions.camera.definition import CameraDefinition
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.models import Step
from rapid.errors import ConfigurationError
from rapid.gather.seeing_table import parse_seeing_values
from rapid.system.settings import RoleSettings
from rapid.worker.registry import resolve_config


def write(tmp_path, line):
    path = tmp_path / "typed.yaml"
    path.write_text(f"# Our site\nname: ours\n{line}\n\nlast: 1\n", encoding="utf-8")
    return path


@pytest.mark.parametrize(
    ("model", "line", "advice"),
    [
        (RoleSettings, "keep_pictures_days: false", "false is not a number"),
        (RoleSettings, "workers: true", "true is not a number"),
        (RoleSettings, "keep_pictures_days: 1.000", "write 1000 without a thousands separator, or 1 "),
        (RoleSettings, "backlog_age_s: 43.200", "write 43200"),
        (RoleSettings, "token: #hunter2", "in quotes"),
        (RoleSettings, "token: # hunter2", "in quotes"),
        (RoleSettings, "token: my hunter2 #1", "in quotes"),
        (RoleSettings, "token: 1_000", "in quotes"),
        (RoleSettings, "redis_url: redis://:my #hunter2@host", "in quotes"),
        (RoleSettings, "port:8080", "port: needs a space after the colon"),
        (Any, "channel: #alerts", "in quotes"),
        (Any, "text: Close dome #2", "in quotes"),
        (Any, "limit: true", "true is not a number"),
        (Any, "config: {timeout_s: false}", "false is not a number"),
        (Any, "when: {min: 3,5}", "write 3.5"),
        (Any, "when: {min: 1,500, max: 9}", "write 1.500 or 1500"),
        (Any, "when: {min:3}", "needs a space"),
        (Any, "where: {filter: {like: 'r_*, g_*'}}", '[{like: "r_*"}, {like: "g_*"}]'),
        (AlertRule, "for_s: 1.800", "write 1800"),
        (AlertRule, "in_a_row: true", "true is not a number"),
        (Requirements, "requirements: [{programs: 'BLOCK-1, BLOCK-2'}]", 'write ["BLOCK-1", "BLOCK-2"]'),
        (Requirements, "requirements: [{programs: ['M* NGC*']}]", 'write ["M*", "NGC*"]'),
        (CameraDefinition, "elevation_m: 2.200", "write 2200"),
        (CameraDefinition, "elevation_m: 2.663", "or 2.6630"),
        (CameraDefinition, "ccd_types: {a: {electronics: {saturation_e: 51.000}}}", "write 51000"),
        (CameraDefinition, "parity: true", "true is not a number"),
        (CameraDefinition, "radial_coefficients: [0,0, 1,0]", "decimal commas"),
    ],
)
def test_a_value_that_would_be_misread_is_refused(model, line, advice, tmp_path):
    with pytest.raises(ConfigurationError) as caught:
        read_yaml(write(tmp_path, line), model=model, is_secret=True)
    message = caught.value.message
    assert all(part in message for part in ("typed.yaml", "line 3", advice)), message
    assert "hunter2" not in message


@pytest.mark.parametrize(
    ("model", "line", "value"),
    [
        (RoleSettings, "token: 'my secret #1'", "my secret #1"),
        (RoleSettings, "token: a#b  # from the vault", "a#b"),
        (RoleSettings, "camera: LATISS #auxtel", "LATISS"),
        (RoleSettings, "keep_pictures_days:  # not decided yet", None),
        (RoleSettings, "build_calibs: false", False),
        (RoleSettings, "pools: science,build", "science,build"),
        (RoleSettings, "gather_timeout_s: 1.125", 1.125),
        (CameraDefinition, "latitude_deg: -30.240", -30.24),
        (CameraDefinition, "f_ratio: 1.200", 1.2),
        (CameraDefinition, "elevation_m: 12.345", 12.345),
        (CameraDefinition, "radial_coefficients: [0,1,0,0]", [0, 1, 0, 0]),
        (AlertRule, "when: true", True),
        (Any, "when: {min: 3,max: 5}", {"min": 3, "max": 5}),
        (Any, "group: #comment\n  - a", ["a"]),
        (Requirements, "requirements: [{programs: ['Deep, wide']}]", [{"programs": ["Deep, wide"]}]),
    ],
)
def test_similar_values_that_are_clear_are_read(model, line, value, tmp_path):
    assert read_yaml(write(tmp_path, line), model=model)[line.partition(":")[0]] == value


def test_the_environment_is_checked_like_a_file(monkeypatch):
    monkeypatch.setenv("RAPID_KEEP_PICTURES_DAYS", "1.000")
    with pytest.raises(ConfigurationError, match=r"keep_pictures_days.*write 1000"):
        load_settings(RoleSettings)


@pytest.mark.parametrize("number", [3, 3.5])
def test_an_alert_on_an_exact_measurement_is_refused(number):
    with pytest.raises(ValueError, match=f"would mean exactly {number}; write .min: {number}."):
        AlertRule(name="blur", formula="psf_fwhm_arcsec_median", when=number)
    assert AlertRule(name="long", formula="exposure_time_s", when=number).when == number


def test_the_settings_of_a_payload_are_checked():
    with pytest.raises(ConfigurationError, match=r"quality\.n_max_stars.*true is not a number"):
        resolve_config(Step(payload="quality", config={"n_max_stars": True}))


@pytest.mark.parametrize(
    ("line", "advice"),
    [("adc_max: 16", "for 16 bits write 65535"), ("name: My Cam", "only letters, digits, _, -, and begin with")],
)
def test_a_camera_is_refused_in_words(line, advice, tmp_path):
    (tmp_path / "Mine.yaml").write_text(f"base: LATISS\n{line}\n")
    with pytest.raises(ConfigurationError, match=rf"Mine\.yaml.*{advice}.*line 2"):
        load_camera(str(tmp_path / "Mine.yaml"))


def test_a_table_without_the_expected_columns_is_refused_with_its_own(tmp_path):
    (tmp_path / "stars.csv").write_text("My stars\nRAJ2000;DEJ2000;Vmag\n1;2;3\n")
    with pytest.raises(ConfigurationError, match="ra, dec; line 2 has RAJ2000, DEJ2000, Vmag"):
        read_table(tmp_path / "stars.csv", columns=("ra", "dec"))


@pytest.mark.parametrize(
    "table",
    [
        "time (UTC-3),seeing\n2026-11-21 00:12:05,0.8",
        "local time [UTC+05:30];seeing\n2026-11-21 08:42:05;0,8",
        "date,time (GMT-4),seeing\n2026-11-20,23:12:05,0.8",
        "time (UTC-3),seeing\n2026-11-21T03:12:05Z,0.8",
        "time (UTC-3),time (UTC),seeing\n2026-11-21 00:12:05,2026-11-21 03:12:05,0.8",
        "time (CLT),time (UTC),seeing\n2026-11-21 00:12:05,2026-11-21 03:12:05,0.8",
        "time (TAI),seeing\n2026-11-21 03:12:42,0.8",
        'time,note,seeing\n2026-11-21 03:12:05,"thin\ncirrus",0.8',
    ],
)
def test_the_zone_in_the_heading_of_a_seeing_table_is_applied(table):
    assert list(parse_seeing_values(table)) == [(datetime(2026, 11, 21, 3, 12, 5, tzinfo=UTC), 0.8)]


@pytest.mark.parametrize(
    "heading", ["time (CLT)", "Time_MST", "time (WAT)", "time_utc_3", "time [Europe/Berlin]", "date,time (CEST)"]
)
def test_a_zone_without_an_offset_is_refused(heading):
    with pytest.raises(ValueError, match=r"line 1.*not in UTC.*time \(UTC-3\)"):
        list(parse_seeing_values(f"{heading},seeing\n2026-11-21 00:12:05,0.8"))
