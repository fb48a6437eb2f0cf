"""Modules and classes that have moved can still be imported by their former names, and exist only once."""

import importlib
import pkgutil
import subprocess
import sys

import pytest

from rapid.base.runtime.former_names import FORMER_KEYWORDS, FORMER_NAMES, MODULES


def test_a_former_name_gives_the_module_at_its_current_name():
    for former, current in MODULES.items():
        assert importlib.import_module(former) is importlib.import_module(current), former


def test_a_former_name_within_a_module_gives_the_same_object():
    for module, current_names in FORMER_NAMES.items():
        for former, current in current_names.items():
            value = getattr(importlib.import_module(module), former)
            if former in FORMER_KEYWORDS.get(module, ()):
                value = value.__wrapped__
            assert value is pkgutil.resolve_name(current if ":" in current else f"{module}:{current}"), former


def test_a_function_accepts_a_keyword_under_its_former_or_its_current_name():
    from rapid.client.tables import table_of_rows, with_units
    from rapid.definitions.camera.store import closest

    descriptions = with_units({}, endings={"ly": "lyr"})
    for keyword in ("known", "metric_descriptions"):
        assert table_of_rows([{"distance_ly": 4.2}], (), **{keyword: descriptions})["distance_ly"].unit == "lyr"
    assert closest("LSSTCan", known=["LSSTCam", "LATISS"]) == "LSSTCam"
    with pytest.raises(TypeError, match="multiple values"):
        table_of_rows([], (), known=descriptions, metric_descriptions=descriptions)


def test_the_verdict_has_its_former_names():
    from payloads.verdict.models import Evidence
    from payloads.verdict.verdict import Cause, CauseKind, Require, is_notable

    cause = Cause(kind=CauseKind.CLOUDS, text="Thick cloud", evidence=(Evidence(what="Extinction", value=1.0),))
    assert is_notable(cause)
    assert cause.explains(Require.TRANSPARENCY)
    assert Cause.model_validate(cause.to_stored()) == cause


def test_a_module_of_a_package_that_moved_is_not_loaded_twice():
    import rapid.wiring.settings as former
    from rapid.system import settings

    assert former is settings
    assert settings.__spec__.name == "rapid.system.settings"


def test_a_former_name_can_be_run_as_a_program():
    done = subprocess.run([sys.executable, "-m", "rapid.wiring.pools"], capture_output=True, check=False)
    assert done.returncode == 0, done.stderr


def test_a_command_that_became_a_folder_keeps_its_names():
    from rapid.cli.judge import command, judge

    assert judge is command.judge


def test_the_job_queue_can_be_imported_from_its_former_modules():
    for former in ("rapid.dispatch.board", "rapid.board.dispatch.board"):
        assert importlib.import_module(former) is importlib.import_module("rapid.job_queue.client")
