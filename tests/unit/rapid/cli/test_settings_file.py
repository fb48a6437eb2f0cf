"""``rapid.yaml`` is found if it can be trusted, holds a limit and a phone, and `rapid config` says what is in effect."""

import json
import os
from pathlib import Path

import pytest
from typer.testing import CliRunner

from payloads.verdict.requirements import RequirementContext, load_requirements
from rapid.cli import app
from rapid.cli.config_option import use_settings_file
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from rapid.system.adapters.selection import has_destinations
from rapid.system.alerts import read_alerts
from rapid.system.limit_files import check_fwhm_limit
from rapid.system.private_data import TOKEN_FILE, get_local_secret
from rapid.system.running_system import recall_requirements, remember_fwhm_limit
from rapid.system.settings import make_settings

SCIENCE = RequirementContext(camera="Small", image_type="science", target="M 31", pixel_arcsec=1.0)


@pytest.fixture(autouse=True)
def file(tmp_path, monkeypatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "environ", {})
    (path := tmp_path / "rapid.yaml").write_text("# the dome\nport: 8123\n")
    path.chmod(0o644)
    return path


def read_config(*arguments: str) -> tuple[dict[str, tuple[str, str]], str]:
    """Return the value and the origin of each setting, and what was written to standard error."""
    result = CliRunner().invoke(app, [*arguments, "--json"], catch_exceptions=False)
    return {row["name"]: (row["value"], row["origin"]) for row in json.loads(result.stdout)}, result.stderr


def test_a_second_settings_file_is_named_as_ignored(file):
    file.write_text("port: 8123\n")
    file.with_suffix(".yml").write_text("port: 8124\n")
    settings, notice = read_config("config")
    assert settings["RAPID_PORT"][0] == "8123"
    assert "rapid.yml beside it is ignored" in notice


def test_the_file_of_the_current_folder_is_used_and_named(file):
    file.write_text("port: 8123\nworkers: 3\npipeline_path: [a, b]\nplot_task_s: 7\n")
    os.environ["RAPID_WORKERS"] = "5"
    settings, notice = read_config("config")
    assert notice == f"rapid: settings from {file}\n"
    assert settings["RAPID_PORT"] == ("8123", f"{file}, line 1")
    assert settings["RAPID_WORKERS"] == ("5", "the environment (RAPID_WORKERS)")
    assert settings["RAPID_PIPELINE_PATH"] == ("a:b", f"{file}, line 3")
    assert settings["RAPID_PLOT_TIMEOUT_S"] == ("7.0", f"{file}, line 4")
    assert settings["RAPID_HOST"] == ("127.0.0.1", "default")
    assert "RAPID_CONFIG" not in os.environ


@pytest.mark.parametrize("arguments", ["--config b.yaml config", "config --config b.yaml", "config --config=b.yaml"])
def test_the_option_names_another_file_whoever_may_write_it(file, arguments):
    os.environ["RAPID_CONFIG"] = str(file)
    (other := file.with_name("b.yaml")).write_text("workers: 2\n")
    other.chmod(0o666)
    settings, notice = read_config(*arguments.split())
    assert (settings["RAPID_PORT"][0], settings["RAPID_WORKERS"][0], notice) == ("8080", "2", "")


@pytest.mark.parametrize("fault", ["writable by all", "writable by a group", "of another user", "a pipe"])
def test_a_file_that_another_user_can_have_written_is_not_loaded(file, monkeypatch, fault):
    if fault == "of another user":
        monkeypatch.setattr(os, "geteuid", lambda: file.stat().st_uid + 1)
    elif fault == "a pipe":
        file.unlink()
        os.mkfifo(file)
    elif fault == "writable by all":
        file.chmod(0o646)
    else:
        monkeypatch.setattr("rapid.base.runtime.settings_file._is_own_group", lambda _: False)
        file.chmod(0o664)
    settings, notice = read_config("config")
    assert settings["RAPID_PORT"] == ("8080", "default")
    assert notice.startswith(f"rapid: {file} is not loaded, because ")


def test_a_found_file_is_checked_again_whenever_it_is_read(file):
    with use_settings_file(None, command=["up"]):
        file.chmod(0o666)
        with pytest.raises(ConfigurationError, match="other users may write it"):
            make_settings()


def test_the_demo_and_its_roles_ignore_the_file():
    with use_settings_file(None, command=["demo"]), use_settings_file(None, command=["display"]):
        assert make_settings().port == 8080


def test_no_secret_is_shown(file):
    file.write_text(
        "token: first-secret\nnotify: ntfys://ntfy.sh/second-secret\nredis_url: redis://ann:third-secret@db:1/0\n"
        "publish_influx: {url: 'http://db:8086', token: fourth-secret}\npublish_webhook: http://chat/fifth-secret\n"
    )
    for arguments in (["config"], ["config", "--json"]):
        output = CliRunner().invoke(app, arguments, catch_exceptions=False).stdout
        assert "db:8086" in output
        assert "-secret" not in output


def test_one_line_limits_the_fwhm_and_a_file_of_requirements_refines_it(file, tmp_path):
    file.write_text("max_fwhm_arcsec: 3.5\n")
    (limits := tmp_path / "limits.yaml").write_text("requirements: [{require: fwhm, limit: 2, targets: M 31}]")
    with use_settings_file(None, command=["up"]):
        make_settings()
    assert load_requirements().select(SCIENCE)["image_quality"].limit == 3.5
    assert load_requirements(limits).select(SCIENCE)["image_quality"].limit == 2
    for_focus = load_requirements().select(RequirementContext(camera="Small", image_type="focus"))
    assert for_focus["image_quality"].limit is None


def test_a_limit_in_arcseconds_is_refused_without_a_pixel_scale():
    settings, camera = make_settings().model_copy(update={"max_fwhm_arcsec": 3.0}), load_camera("LATISS")
    check_fwhm_limit(settings, camera)
    with pytest.raises(ConfigurationError, match="Set `pixel_arcsec`"):
        check_fwhm_limit(settings, camera.model_copy(update={"has_pixel_scale": False}))


def test_a_later_report_uses_the_limit_of_the_last_start(tmp_path):
    remember_fwhm_limit(tmp_path, 3.5)
    assert load_requirements(recall_requirements(tmp_path)).select(SCIENCE)["image_quality"].limit == 3.5


def test_one_line_sends_alerts_to_phones(file):
    file.write_text("notify: [ntfys://ntfy.example.org/dome, https://ntfy.sh/dome]\n")
    with use_settings_file(None, command=["up"]):
        assert has_destinations(settings := make_settings())
        assert [receiver.kind for receiver in read_alerts(settings).receivers] == ["apprise", "apprise"]
        file.write_text("\nnotify: my-phone\n")
        with pytest.raises(ConfigurationError, match=r"notify: must be a URL .*rapid.yaml, line 2"):
            read_alerts(make_settings())


def test_the_local_token_outlasts_a_restart_unless_others_could_read_it(tmp_path):
    token = get_local_secret(tmp_path / "data" / TOKEN_FILE)
    assert get_local_secret(tmp_path / "data" / TOKEN_FILE) == token
    (tmp_path / "data" / TOKEN_FILE).chmod(0o644)
    assert get_local_secret(tmp_path / "data" / TOKEN_FILE) != token
    assert (tmp_path / "data" / TOKEN_FILE).stat().st_mode & 0o077 == 0
