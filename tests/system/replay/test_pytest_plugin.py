"""Tests of the pytest plugin, which runs the real system under a payload author's test."""

import importlib
import textwrap
from pathlib import Path

import pytest

from tests.support.fork_server import run_module
from tests.support.paths import ROOT
from tests.support.replays.pytest_plugin import QUIET

pytest_plugins = ["pytester"]


SKY = """
from typing import ClassVar

import numpy as np
import pytest
from payloads.plugin import PayloadConfig
from rapid.errors import PayloadError


class Sky:
    name: ClassVar[str] = "sky"
    version: ClassVar[str] = "1"

    class Config(PayloadConfig):
        percentile: float = 50.0
        breaks_on: int = -1

    def __init__(self, config):
        self.config = config

    def run(self, frame):
        if frame.detector.id == self.config.breaks_on:
            raise PayloadError("no sky here")
        frame.metrics["sky_adu"] = float(np.percentile(frame.image, self.config.percentile))


@pytest.mark.rapid_night(payload=Sky, exposures=1, config={"percentile": 40, "breaks_on": 98})
def test_sky(rapid_night):
    sky = rapid_night.metric("sky_adu")
    assert len(sky) == 8 and min(sky.values()) > 1000
    assert [row["detector"] for row in rapid_night.failures] == [98]
    assert "no sky here" in rapid_night.describe_failures()
    assert not rapid_night.is_complete
    with pytest.raises(KeyError, match="sky_adu"):
        rapid_night.metric("moon_adu")

    assert not (rapid_night.folder / "data/logs/publish.log").exists()
    assert "rubintv" in {table.destination for table in rapid_night.recording.outputs}
"""


@pytest.fixture(scope="module", autouse=True)
def _imported() -> None:
    """Import the system up front: a nested pytest run drops its imports, and astropy cannot be imported twice.

    Runs that play a night get a process of their own, because numba imports more modules when a kernel first runs.
    """
    for name in ("replay.playing.night", "replay.simulated.recording_of_plan"):
        importlib.import_module(name)


def read_code_block(page: str, beginning: str) -> str:
    """Return the code block of a page of the documentation that begins with a comment."""
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    return text.split(f"```python\n{beginning}\n", 1)[1].split("```", 1)[0]


def assert_one_test_passes(folder: Path) -> None:
    result = run_module("pytest", "-q", f"--basetemp={folder / 'temporary'}", *QUIET, cwd=folder)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "1 passed" in result.stdout


def test_the_test_of_the_tutorial_passes_as_it_stands(pytester, monkeypatch):
    tutorial = (ROOT / "docs/tutorials/write_a_payload.md").read_text(encoding="utf-8")
    metrics = pytester.mkdir("metrics")
    (metrics / "site.yaml").write_text(tutorial.split("metrics/site.yaml <<END\n")[1].split("END")[0], encoding="utf-8")
    monkeypatch.setenv("RAPID_METRICS_PATH", str(metrics))
    pytester.makefile(".yaml", requirements=tutorial.split("requirements.yaml <<END\n")[1].split("END")[0])
    pytester.makepyfile(
        skyquicklook=read_code_block("tutorials/write_a_payload.md", "# skyquicklook.py"),
        test_sky=read_code_block("tutorials/write_a_payload.md", "# test_sky.py"),
    )
    assert_one_test_passes(pytester.path)


def test_payload_failures_are_reported(pytester):
    pytester.makepyfile(test_sky=SKY)
    assert_one_test_passes(pytester.path)


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        pytest.param("nights=3", "got ['nights']", id="unknown option"),
        pytest.param("plan=[{'kind': 'party'}]", "blocks.0", id="a plan that is not valid"),
        pytest.param("plan='nowhere.yaml'", "nowhere.yaml", id="a plan that is not there"),
        pytest.param("recording='nowhere.zip'", "nowhere.zip", id="a recording that is not there"),
        pytest.param("payload=3", "must be a payload class", id="no payload"),
        pytest.param("payload=type('Here', (), {'name': 'here', '__qualname__': 'f.<locals>.Here'})", "in a module", id="nowhere to import from"),
        pytest.param("camera='Kodak'", "Kodak", id="no such camera"),
    ],
)  # fmt: skip
def test_a_mistake_in_the_marker_is_reported_before_anything_starts(pytester, arguments, complaint):
    pytester.makepyfile(
        textwrap.dedent(f"""
        import pytest

        @pytest.mark.rapid_night({arguments})
        def test_it(rapid_night):
            pass
        """)
    )
    result = pytester.runpytest_inprocess(*QUIET)
    result.assert_outcomes(errors=1)
    assert complaint in result.stdout.str()
    assert "rapid_night" in result.stdout.str()


def test_the_marker_is_registered(pytester):
    result = pytester.runpytest_inprocess("--markers", *QUIET)
    result.stdout.fnmatch_lines(["*rapid_night(plan, recording, camera, *"])
