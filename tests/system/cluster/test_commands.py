"""`rapid cluster plan`, which needs no cluster."""

import json
import re

import pytest
import yaml
from typer.testing import CliRunner

from rapid.cli.cluster import cluster_app
from rapid.errors import RapidError
from tests.support.paths import ROOT


def plan(*arguments: str) -> tuple[int, str]:
    """Run the command. Return its exit status, and its output or error message."""
    result = CliRunner().invoke(cluster_app, ["plan", *arguments])
    if isinstance(result.exception, RapidError):
        return 1, result.exception.message
    assert result.exception is None or isinstance(result.exception, SystemExit), result.exception
    return result.exit_code, result.output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("--cadence nan", "cadence"),
        ("--cadence 0", "cadence"),
        ("--camera Nope", "no camera named Nope (known: LATISS"),
        ("--camera LATISS --pipeline donut", "there are no built-in costs for donut"),
        ("--camera LATISS --costs-from /none.sqlite", "there is no results store at /none.sqlite"),
        ("--camera LATISS --node-memory 1", "a worker needs 1 core and"),
    ],
)
def test_an_impossible_plan_is_refused_with_its_reason(arguments, message, monkeypatch, tmp_path):
    monkeypatch.setenv("RAPID_REDIS_URL", f"unix://{tmp_path}/none")  # An unknown camera is looked up in Redis.
    status, output = plan(*arguments.split())
    assert status != 0
    assert message in re.sub(r"\s+", " ", output)


def test_a_plan_names_pods_cores_memory_latencies_and_the_loss_of_a_node():
    status, output = plan("--camera", "LSSTComCam", "--cadence", "34")
    assert status == 0
    for label in ("pods ", "2 head", "cores ", "memory ", "nodes ", "redis ", "p50", "p90", "p99", "node lost"):
        assert label in output


def test_the_plan_of_a_camera_with_corner_sensors_includes_its_wavefronts():
    document = json.loads(plan("--camera", "LSSTCam", "--workers", "27", "--json")[1])
    wavefronts = document["wavefronts"]
    assert document["pods"]["wavefront"] == wavefronts["corner_workers"] == 8
    assert document["cores"] > 27 + 8 * 4
    assert wavefronts["corners_s"] < wavefronts["corners_after_loss_s"] < 60.0 < wavefronts["pair_s"]
    _, output = plan("--camera", "LSSTCam", "--workers", str(wavefronts["pair_workers"]))
    assert int(re.search(r"a pair takes (\d+) s", output)[1]) <= 60


def test_the_plan_gives_the_single_frame_pipeline_the_cores_that_the_chart_has_for_it():
    workers = yaml.safe_load((ROOT / "k8s/chart/values-summit.yaml").read_text())["singleFrame"]["workers"]
    _, output = plan("--camera", "LSSTCam", "--workers", "27")
    assert f"single_frame would add {workers['replicas']} cores" in output

    slower = json.loads(plan("--camera", "LSSTComCam", "--pipeline", "single_frame", "--cadence", "100", "--json")[1])
    assert slower["pods"]["single_frame"] == slower["single_frame"]["cores"] == 9 < slower["cores"]
