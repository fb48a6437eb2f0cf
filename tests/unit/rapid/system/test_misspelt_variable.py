"""A variable that nearly matches a setting causes a warning; unrelated variables do not."""

import pytest

from rapid.errors import ConfigurationError
from rapid.system.settings import make_settings


def test_the_former_name_of_a_setting_is_refused(monkeypatch):
    monkeypatch.setenv("RAPID_BOARD_MEMORY_S", "86400")
    with pytest.raises(ConfigurationError, match="RAPID_BOARD_MEMORY_S to RAPID_QUEUE_RETENTION_S"):
        make_settings()

    monkeypatch.setenv("RAPID_QUEUE_RETENTION_S", "86400")
    assert make_settings().queue_retention_s == 86400


def test_a_misspelt_variable_causes_a_warning(monkeypatch, capsys):
    monkeypatch.setenv("RAPID_CAMRA", "LATISS")
    monkeypatch.setenv("RAPID_PUBLISH_RUBINTV", "s3://rubintv")
    make_settings()
    assert capsys.readouterr().err == (
        "rapid: RAPID_CAMRA is not a setting and is ignored; did you mean RAPID_CAMERA?\n"
    )
