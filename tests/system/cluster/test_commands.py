"""`rapid cluster plan`, which needs no cluster."""

import json
import re
from contextlib import closing

import pytest
import yaml
from typer.testing import CliRunner

from rapid.cli.cluster import cluster_app
from rapid.errors import RapidError
from rapid.stores.products.naming import detector_key
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from rapid.stores.retention.ledger import RecordingStore
from tests.support.paths import ROOT
from tests.support.records import make_result, make_summary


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


def test_the_storage_follows_the_visits_the_pattern_and_the_pipelines():
    def plan_night(*arguments):
        return json.loads(plan("--camera", "LSSTCam", "--workers", "27", "--json", *arguments)[1])["night"]

    night = plan_night("--visits", "1000")
    assert plan_night("--cadence", "72") == plan_night("--visits", "500")
    assert plan_night("--visits", "500")["products_gb"] == pytest.approx(night["products_gb"] / 2)
    assert plan_night("--visits", "1000", "--pattern", "R22")["results_gb"] < night["results_gb"] / 2
    assert plan_night("--visits", "1000", "--pipeline", "single_frame")["results_gb"] > night["results_gb"]


def test_the_storage_of_a_sites_pipeline_comes_from_its_results(tmp_path):
    url = str(tmp_path / "results.sqlite")
    with closing(open_results(url)) as results:
        result = make_result(1, 0, camera="LATISS", pipeline="own", metrics={"note": "x" * 10**6}, timings={"cpu_s": 1})
        result.products["stars"] = detector_key(result, kind="stars", extension="json")
        RecordingStore(open_products(str(tmp_path)), results.engine).put(result.products["stars"], bytes(10**7))
        results.put_result(result)
        results.put_summary(make_summary(1, camera="LATISS", pipeline="own"))

    night = json.loads(plan("--camera", "LATISS", "--pipeline", "own", "--costs-from", url, "--json")[1])["night"]
    assert night["results_gb"] / night["visits"] == pytest.approx(0.001, rel=0.1)
    assert night["products_gb"] / night["visits"] == pytest.approx(0.01, rel=0.15)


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
