"""Tests that a recorded incident reproduces a failure or a delay on a fresh system."""

import dataclasses
import json
import math
import os
import threading
from typing import ClassVar

import numpy as np
import pytest
from typer.testing import CliRunner

from payloads.plugin import PayloadConfig
from rapid.definitions.pipeline.store import load_pipeline_registry
from rapid.errors import ConfigurationError, PayloadError
from rapid.stores.results.store import open_results
from rapid.system.camera import load_and_register_camera
from rapid.worker.run import PipelineRunner, RawInput
from replay.checking.compare import compare_recordings
from replay.checking.findings import CheckFindingKind
from replay.cli import replay_app
from replay.playing.night import replay_night
from replay.playing.system import SystemOptions
from replay.pytest_plugin import CAMERA_YAML, play_night
from replay.recording.dead_letters import list_failed_steps
from replay.recording.events import RawsEvent, RequestEvent, SidecarEvent
from replay.recording.files import read_recording
from replay.recording.incident_subject import parse_subject
from replay.recording.models import PixelKind
from replay.recording.regenerate import RawRegenerator
from tests.support.light import PIPELINES
from tests.support.replays.nights import make_night

pytestmark = pytest.mark.slow("plays a failing night and its incidents through real processes")

EXPOSURE = 2026112000001
DELAY_S = 1.5


class Fragile:
    """A payload that fails on one raw and is slow on another, recognising each by its brightest pixel."""

    name: ClassVar[str] = "fragile"
    version: ClassVar[str] = "1"

    class Config(PayloadConfig):
        brightest_adu: float
        slow_adu: float = -1.0

    def __init__(self, config):
        self.config = config

    def run(self, frame):
        brightest = float(np.max(frame.image))
        frame.metrics["brightest_adu"] = brightest
        if brightest == self.config.brightest_adu:
            raise PayloadError("a pixel like no other")
        if brightest == self.config.slow_adu:
            threading.Event().wait(DELAY_S)


def brightest_pixels(folder):
    """Return the brightest pixel of every CCD of the night's image, by exposure and detector, as a payload finds it."""
    (folder / "MiniCam9.yaml").write_text(CAMERA_YAML)
    (folder / "pipelines").mkdir()
    (folder / "pipelines" / "light.yaml").write_text(PIPELINES)
    camera = load_and_register_camera(str(folder / "MiniCam9.yaml"))
    pipeline = load_pipeline_registry([folder / "pipelines"]).get("quicklook")
    raws = RawRegenerator(make_night([{"kind": "science", "n": 1, "physical_filter": "r_57"}], stars_per_detector=25))
    runner, brightest = PipelineRunner(), {}
    for name, detector in camera.by_name.items():
        raw = raws.raw(EXPOSURE, name)
        frame = runner.run(RawInput(raw.key, raw.data), pipeline=pipeline, camera=camera).frame
        brightest[EXPOSURE, detector.id] = float(np.max(frame.image))
    return brightest


@pytest.fixture(scope="module")
def broken_night(tmp_path_factory):
    """A night of one image in which one detector fails because of its pixel values."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        for variable in ("RAPID_CAMERA_PATH", "RAPID_PIPELINE_PATH"):
            monkeypatch.setenv(variable, "")
        folder = tmp_path_factory.mktemp("incident")
        options = {"plan": None, "recording": None, "camera": None, "exposures": 1, "payload": Fragile}
        options |= {"after": ("assemble",), "workers": 1, "rate": math.inf, "seed": 5, "stall_s": 120.0, "strict": True}
        options |= {"settings": {"build_calibs": False, "gather_timeout_s": 60.0, "regather_timeout_s": 60.0}}
        # Measure the brightest pixels first, then configure the payload to fail on one CCD's value.
        (folder / "first").mkdir()
        with pytest.MonkeyPatch.context() as once:
            once.setenv("RAPID_CAMERA_PATH", "")
            brightest = brightest_pixels(folder / "first")
        assert len(set(brightest.values())) == len(brightest) == 9
        ((exposure, slow), slow_adu), ((_, detector), value) = sorted(brightest.items(), key=lambda item: item[1])[-2:]
        config = {"brightest_adu": value, "slow_adu": slow_adu}
        night = play_night(folder / "night", monkeypatch, **options, config=config)
        assert [row["detector"] for row in night.failures] == [detector]
        night.brightest_adu = value
        yield night, f"prompt.{exposure}.night_fragile.{detector:03d}", (detector, slow)


def record(night, out, subject, *options):
    arguments = ["incident", subject, "--camera", str(night.folder / "MiniCam9.yaml")]
    arguments += [
        "--data",
        str(night.folder / "data"),
        "--raws",
        str(night.folder / "raws"),
        "--out",
        str(out),
        *options,
    ]
    return CliRunner().invoke(replay_app, arguments)


def test_a_failed_job_is_replayed_and_fails_again_on_the_same_raw(broken_night, tmp_path):
    night, job, (detector, _) = broken_night
    result = record(night, tmp_path / "bug", job, "--with-raw")
    assert result.exit_code == 0, result.output
    assert "a pixel like no other" in result.output
    incident = read_recording(tmp_path / "bug")
    assert incident.n_raws == 1
    assert incident.manifest.pixels is PixelKind.RICE
    assert [event.kind for event in incident.events if isinstance(event, RawsEvent | SidecarEvent)] == [
        "expected_sensors",
        "raws",
    ]
    (error,) = incident.manifest.incident.errors
    assert (error["job_id"], error["code"]) == (job, "payload_failed")
    (summary,) = incident.summaries
    assert summary.not_finished == {"failed": (detector,)}
    replayed = replay_night(incident, tmp_path / "system", options=SystemOptions(n_workers=1), stall_s=120.0)
    report = compare_recordings(incident, replayed)
    assert report.is_good, report.findings
    assert replayed.summaries[0].not_finished == {"failed": (detector,)}


def test_a_slow_exposure_is_recorded_whole_without_pixels(broken_night, tmp_path):
    night, _, _ = broken_night
    result = record(night, tmp_path / "slow.zip", str(EXPOSURE))
    assert result.exit_code == 0, result.output
    incident = read_recording(tmp_path / "slow.zip")
    assert incident.n_raws == 9
    assert incident.manifest.incident.pipeline == "night_fragile"
    assert "night_fragile" in incident.manifest.system.pipelines
    assert (tmp_path / "slow.zip").stat().st_size < 20_000


def test_a_slow_exposure_is_replayed_and_is_slow_again_in_the_same_step(broken_night, tmp_path):
    night, _, (_, slow) = broken_night
    name = night.recording.camera().by_id[slow].name
    result = record(night, tmp_path / "slow", str(EXPOSURE), "--with-raw")
    assert result.exit_code == 0, result.output
    assert f"Its slowest job, {name} under night_fragile" in " ".join(result.output.split())
    incident = read_recording(tmp_path / "slow")
    then = incident.manifest.incident.slowest[0]
    assert (then.detector, then.step) == (name, "fragile")
    assert then.step_s >= DELAY_S
    options = {"system": tmp_path / "system", "out": tmp_path / "again", "control": tmp_path / "control.sock"}
    arguments = [word for name, path in options.items() for word in (f"--{name}", str(path))]
    played = CliRunner().invoke(
        replay_app, ["play", str(tmp_path / "slow"), "--speed", "max", "--workers", "1", *arguments]
    )
    assert played.exit_code == 0, played.output
    assert f"{name} under night_fragile took" in played.output
    replayed = read_recording(tmp_path / "again")
    now = replayed.manifest.incident.slowest[0]
    assert (now.detector, now.step) == (name, "fragile")
    assert now.step_s >= DELAY_S
    report = compare_recordings(incident, replayed)
    assert report.is_good, report.findings


PIPELINES_YAML = """
pipelines:
  - name: mild
    version: "1"
    description: The prompt step succeeds and the afterburner fails.
    steps: [{{payload: assemble}}]
    afterburner: [{{payload: fragile, config: {{brightest_adu: {brightest_adu}}}}}]
rules: [{{pipeline: mild, image_types: [science]}}]
"""


@pytest.fixture(scope="module")
def night_with_request(broken_night, tmp_path_factory):
    """A night of one image in which an afterburner fails on one detector and a request fails on another."""
    before, _, (detector, other) = broken_night
    brightest = {number: value for (_, number), value in before.metric("brightest_adu").items()}
    folder = tmp_path_factory.mktemp("asked")
    (folder / "book").mkdir()
    value = before.brightest_adu
    (folder / "book" / "book.yaml").write_text(PIPELINES_YAML.format(brightest_adu=value))
    spec = {
        "select": {"exposures": [EXPOSURE]},
        "pipeline": "night_fragile",
        "config": {"fragile": {"brightest_adu": brightest[other], "slow_adu": -1.0}},
        "label": "a try",
    }
    request = RequestEvent(at_s=40.0, request_id="1-1", spec=spec, by="ann")
    night = before.recording
    night = dataclasses.replace(night, events=[*night.events, request], results=[], summaries=[])
    with pytest.MonkeyPatch.context() as monkeypatch:
        pipeline_path = os.pathsep.join((str(folder / "book"), os.environ["RAPID_PIPELINE_PATH"]))
        monkeypatch.setenv("RAPID_PIPELINE_PATH", pipeline_path)
        replayed = replay_night(night, folder / "system", options=SystemOptions(n_workers=1), stall_s=120.0)
        results = open_results(str(folder / "system" / "data" / "results.sqlite"))
        failures = [*results.failures("MiniCam9"), *list_failed_steps(results, "MiniCam9", EXPOSURE, run="prompt")]
        dead_letters = {row["pipeline"]: row["job_id"] for row in failures}
        results.close()
        assert {name: problems for name, problems in replayed.manifest.invariants.items() if problems} == {}
        assert dead_letters.keys() == {"mild_after", "night_fragile"}
        yield replayed, folder / "system", dead_letters, (detector, other)


@pytest.mark.parametrize("pipeline", ["mild_after", "night_fragile"])
def test_a_failed_job_of_an_afterburner_or_a_request_fails_again(night_with_request, tmp_path, pipeline):
    _, folder, dead_letters, detectors = night_with_request
    arguments = ["incident", dead_letters[pipeline], "--camera", "MiniCam9", "--data", str(folder / "data")]
    arguments += ["--raws", str(folder / "raws"), "--out", str(tmp_path / "bug"), "--with-raw"]
    result = CliRunner().invoke(replay_app, arguments)
    assert result.exit_code == 0, result.output
    incident = read_recording(tmp_path / "bug")
    assert incident.n_raws == 1
    assert len(incident.manifest.incident.errors) == 1
    with pytest.MonkeyPatch.context() as monkeypatch:
        # The replaying system does not have the night's pipeline files.
        elsewhere = os.environ["RAPID_PIPELINE_PATH"].split(os.pathsep)[1:]
        monkeypatch.setenv("RAPID_PIPELINE_PATH", os.pathsep.join(elsewhere if pipeline == "mild_after" else []))
        replayed = replay_night(incident, tmp_path / "system", options=SystemOptions(n_workers=1), stall_s=120.0)
    (error,) = replayed.manifest.incident.errors
    detector = detectors[pipeline == "night_fragile"]
    assert error["job_id"].endswith(f".{EXPOSURE}.{pipeline}.{detector:03d}")
    assert error["code"] == {"mild_after": "step_failed", "night_fragile": "payload_failed"}[pipeline]
    report = compare_recordings(incident, replayed)
    assert report.is_good, report.findings
    fixed = replayed.with_manifest(incident=replayed.manifest.incident.model_copy(update={"errors": []}).model_dump())
    assert [finding.kind for finding in compare_recordings(incident, fixed).findings] == [CheckFindingKind.FAILURE]


@pytest.mark.parametrize(
    ("subject", "complaint"),
    [
        pytest.param("prompt.2026112000009.quicklook.094", "has no record of it", id="unknown exposure"),
        pytest.param("prompt.2026112000001.quicklook.900", "no", id="unknown detector"),
        pytest.param("yesterday", "neither an exposure", id="words"),
        pytest.param("prompt.2026112000001.quicklook.abc", "not a detector number", id="letters for a number"),
    ],
)
def test_an_invalid_subject_is_refused(broken_night, tmp_path, subject, complaint):
    night, _, _ = broken_night
    result = record(night, tmp_path / "none", subject)
    assert result.exit_code != 0
    assert complaint in result.output + str(result.exception)
    assert not (tmp_path / "none").exists()


def test_the_subject_of_an_incident_is_parsed():
    job = parse_subject("prompt.2026112000001.quicklook.094")
    assert (job.exposure, job.pipeline, job.detector) == (EXPOSURE, "quicklook", 94)
    gather = parse_subject("prompt.2026112000001.quicklook.gather")
    assert (gather.pipeline, gather.detector) == ("quicklook", None)
    assert parse_subject("prompt.2026112000001.quicklook").detector is None
    assert parse_subject(json.dumps(EXPOSURE)).pipeline is None
    with pytest.raises(ConfigurationError):
        parse_subject("prompt.quicklook")
