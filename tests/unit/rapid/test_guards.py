"""No Python file of the current folder is imported, and a mistyped setting shows no secret."""

import re
import subprocess
import sys
from pathlib import Path

import pytest
from typer.testing import CliRunner

import rapid
from rapid.cli import app

SECRET = "Zq7Kx9Lm2Pw"


def test_every_python_child_starts_without_the_current_folder_on_its_path():
    root = Path(rapid.__file__).parents[1]
    sources = (path for top in ("rapid", "payloads", "replay") for path in (root / top).rglob("*.py"))
    assert {after for path in sources for after in re.findall(r"sys\.executable(.{6})", path.read_text())} == {', "-P"'}


@pytest.mark.slow("starts Python")
def test_the_command_as_a_module_imports_nothing_from_the_current_folder(tmp_path):
    for name in ("random", "typer", "select"):
        (tmp_path / f"{name}.py").write_text("raise SystemExit(7)")
    assert subprocess.run([sys.executable, "-m", "rapid", "--help"], cwd=tmp_path, check=False).returncode == 0


@pytest.mark.parametrize(
    ("setting", "value"),
    [
        ("redis_url", ":{}@127.0.0.1:1"),
        ("redis_url", "redis://default:{}/0"),
        ("redis_url", "redis//me:{}@127.0.0.1:1"),
        ("publish_consdb", "{}@127.0.0.1:1/consdb"),
        ("results_url", "host=127.0.0.1 port=1 password = '{}'"),
        ("results_url", "postgresql:/me:{}@127.0.0.1/rapid"),
        ("products_url", "s3://bucket?secret_key={}"),
        ("alerts", "https://chat.example/hooks/{}"),
        ("alerts", "tgram://12:{}/34"),
        ("exposure_log", "chat.example/services/{}"),
        ("exposure_log", "htps://chat.example/{}"),
        ("port", "https://chat.example/{}"),
        ("log_format", "token={}"),
        ("publish_influx", '{{"url": "http://127.0.0.1:1", "tokn": "{}"}}'),
        ("kafka", "servers: broker:9092, password: {}"),
    ],
)
def test_a_mistyped_setting_shows_no_secret(setting, value, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    outcome = CliRunner().invoke(app, ["config"], env={f"RAPID_{setting.upper()}": value.format(SECRET)})
    said = f"{outcome.output} {outcome.exception}"
    assert setting in said.lower()
    assert SECRET[:6] not in said
