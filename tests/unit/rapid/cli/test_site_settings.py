"""A site's settings, including the ways in which newcomers write and mistype them."""

import os

import pytest
import typer

from rapid.cli import app
from rapid.cli.up.settings import _make_raws_folder
from rapid.errors import ConfigurationError
from rapid.system.default_camera import report_default_camera
from rapid.system.running_system import RUNNING_FILE, write_running_settings
from rapid.system.settings import make_settings

RUNNING_SETTINGS = {"camera": "LATISS", "raws": "/raws", "redis_url": "redis://127.0.0.1:1/0"}


@pytest.fixture
def config(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "environ", {"RAPID_CONFIG": str(tmp_path / "site.yaml"), "RAPID_METRICS_PATH": "first"})
    return tmp_path / "site.yaml"


def test_search_paths_may_be_in_the_file_but_the_environment_wins(config):
    config.write_text("pipeline_path: [a, b]\nmetrics_path: second\n")
    make_settings()
    assert (os.environ["RAPID_PIPELINE_PATH"], os.environ["RAPID_METRICS_PATH"]) == ("a:b", "first")


@pytest.mark.parametrize("line", ["camera_paht: a", "camera_path: {a: b}", "lease_ms: soon"])
def test_a_mistake_names_field_file_and_line(config, line):
    config.write_text(f"camera: LATISS\n{line}\n")
    with pytest.raises(ConfigurationError, match=rf"{line.split(':')[0]}: .*site.yaml, line 2"):
        make_settings()


def test_commands_find_only_a_running_system_of_their_camera(tmp_path):
    with write_running_settings(tmp_path, RUNNING_SETTINGS):
        assert make_settings(data=tmp_path).model_dump(include=set(RUNNING_SETTINGS)) == RUNNING_SETTINGS
        assert make_settings(data=tmp_path, camera="LSSTCam").redis_url != RUNNING_SETTINGS["redis_url"]
        assert make_settings(data=tmp_path, redis_url="redis://127.0.0.1:2").camera == "LSSTCam"
        left_by_a_kill = (tmp_path / RUNNING_FILE).read_text().replace(f'"pid": {os.getpid()}', '"pid": 1')
    (tmp_path / RUNNING_FILE).write_text(left_by_a_kill)
    assert make_settings(data=tmp_path).redis_url != RUNNING_SETTINGS["redis_url"]
    assert make_settings(data=tmp_path).camera == "LATISS"
    assert make_settings(data=tmp_path, redis_url=RUNNING_SETTINGS["redis_url"]).camera == "LATISS"


def test_commands_use_the_last_camera_of_a_data_folder_after_the_system_has_stopped(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    (tmp_path / "cameras").mkdir()
    (tmp_path / "cameras/OnlyCam.yaml").write_text("base: LATISS\nname: OnlyCam\naliases: []\ncode: OC\n")
    assert make_settings(data=tmp_path).camera == "OnlyCam"
    assert make_settings(data=tmp_path, camera="LATISS").camera == "LATISS"
    (tmp_path / "cameras/OtherCam.yaml").touch()
    os.utime(tmp_path / "cameras/OtherCam.yaml", (0, 0))
    assert make_settings(data=tmp_path).camera == "OnlyCam"


@pytest.mark.parametrize("typed", ["data/rwas", "data/raw", "data/Raws", "dtaa/raws"])
def test_a_mistyped_folder_of_raws_is_refused_with_the_right_one(tmp_path, typed):
    (tmp_path / "data/raws").mkdir(parents=True)
    with pytest.raises(ConfigurationError, match=f"did you mean {tmp_path}/data/raws"):
        _make_raws_folder(tmp_path / typed)
    assert not (tmp_path / typed).exists()


def test_the_folder_of_a_new_night_is_created_with_a_warning(tmp_path, capsys):
    (tmp_path / "20261120").mkdir()
    _make_raws_folder(tmp_path / "20261121")
    assert (tmp_path / "20261121").is_dir()
    assert "did not exist" in capsys.readouterr().err


def find_truncated_lines(group):
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            listing = command.get_help(typer.Context(command, terminal_width=78)).partition("Commands:")[2]
            yield from (f"{name} {line.strip()}" for line in listing.splitlines() if line.endswith("..."))
            yield from find_truncated_lines(command)


def test_no_help_is_cut_in_a_terminal_of_80_columns():
    assert not "\n".join(find_truncated_lines(typer.main.get_command(app)))


def test_settings_are_read_as_people_type_them(config, monkeypatch, tmp_path):
    monkeypatch.setenv("HOME", str(tmp_path))
    config.write_text(
        "raws: ~/night\ndata: ~/out\ntoken: 12345678\nhosts: [a, b]\npinned: 90\nlog_level: info\nworkers: 4\n"
    )
    settings = make_settings()
    assert (settings.raws, settings.data) == (str(tmp_path / "night"), tmp_path / "out")
    assert (settings.token.get_secret_value(), settings.hosts, settings.pinned) == ("12345678", "a,b", "90")
    assert (settings.log_level, settings.workers) == ("INFO", 4)


def test_a_script_is_told_once_when_a_command_has_used_the_default_camera(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(os, "environ", {})
    monkeypatch.setattr("rapid.system.default_camera._is_told_by_camera", {})
    make_settings(data=tmp_path, camera="LATISS")
    make_settings(data=tmp_path, uses_camera=False)
    report_default_camera()
    assert not capsys.readouterr().err
    for _ in range(2):
        make_settings(data=tmp_path)
        report_default_camera()
    assert capsys.readouterr().err.count("no camera is named, so LSSTCam is used") == 1
