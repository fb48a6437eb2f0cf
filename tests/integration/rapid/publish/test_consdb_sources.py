"""Each column of ConsDB has one source and one spelling, whatever the order of the results and the server's schema."""

import json
import math
from itertools import permutations

import pytest

from rapid.publish.messages import OutboxMessage
from rapid.rubin.consdb.client import ConsDBClient
from tests.support.publish.consdb_server import TABLES, serve_consdb
from tests.support.records import make_result, make_summary

CCDS, VISITS = "ccdvisit1_quicklook", "visit1_quicklook"
OURS = {"zero_point_mag": 28.0, "psf_area_px2": 40.0, "sky_level_e": 500.0, "image_median_electron": 510.0}
THEIRS = {"zero_point_mag": 29.0, "psf_model_area_px2": 50.0, "psf_model_radius_range_px": 0.1, "sky_level_e": 600.0}
METRICS = {
    "quicklook": 4 * [OURS],
    # The second CCD matched no catalogue, the third has no PSF model, and the fourth has not been processed.
    "single_frame": [THEIRS, THEIRS | {"zero_point_mag": None}, dict.fromkeys(THEIRS)],
}


@pytest.fixture
def consdb(monkeypatch, tmp_path):
    monkeypatch.setitem(TABLES, CCDS, TABLES[CCDS] | {"psf_area", "psf_trace_radius_delta"})
    monkeypatch.setitem(TABLES, VISITS, TABLES[VISITS] | {"psf_area_median", "psf_trace_radius_delta_median"})
    step = {"payload": "butler_pipeline", "config": {"repository": "any", "pipeline": "any", "collections": ["any"]}}
    pipeline = {"name": "single_frame", "version": "1", "description": "", "steps": [step]}
    rule = {"pipeline": "single_frame", "beside": True}
    (tmp_path / "site.yaml").write_text(json.dumps({"pipelines": [pipeline], "rules": [rule]}))
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(tmp_path))
    with serve_consdb() as server:
        yield server


def send(client: ConsDBClient, pipeline: str, version: int, metrics: list[dict]) -> None:
    summary = make_summary(1, version, pipeline=pipeline, info={"exposure_time_s": 1.0})
    results = [make_result(1, detector, metrics=values) for detector, values in enumerate(metrics)]
    client.send(OutboxMessage("x", lambda: None), client.payload(summary, results))


@pytest.mark.parametrize("order", list(permutations([("quicklook", 1), ("quicklook", 2), ("single_frame", 1)])))
def test_the_single_frame_pipeline_has_its_columns_where_it_has_run_and_no_others(consdb, order):
    for pipeline, version in order:
        send(ConsDBClient(consdb.url, instrument="lsstcam"), pipeline, version, METRICS[pipeline])

    rows = [consdb.rows[CCDS, 20261120, 1, detector] for detector in range(4)]
    assert [row.get("zero_point", math.nan) for row in rows] == pytest.approx([29, math.nan, 28, 28], nan_ok=True)
    assert [row["psf_area"] for row in rows] == [50, 50, 40, 40]
    assert [row["sky_bg"] for row in rows] == 4 * [500]
    visit = consdb.rows[VISITS, 20261120, 1]
    assert [visit[name] for name in ("zero_point_min", "psf_area_median", "sky_bg_max", "n_inputs")] == [29, 50, 500, 4]
    assert consdb.rows["ccdexposure_quicklook", 20261120, 1, 0]["postisr_pixel_median"] == 510


@pytest.mark.parametrize("hides_schema", [False, True])
def test_a_column_may_be_renamed_in_either_direction_while_we_run(consdb, monkeypatch, hides_schema):
    client, others = ConsDBClient(consdb.url, instrument="lsstcam"), TABLES[CCDS]
    consdb.hides_schema = hides_schema
    for value, spelling in enumerate(["psf_coma_1", "coma_1", "psf_coma_1"]):
        monkeypatch.setitem(TABLES, CCDS, others | {spelling})
        send(client, "quicklook", 1, [{"psf_coma1": value}])
        assert consdb.rows[CCDS, 20261120, 1, 0][spelling] == value
    assert client.notes == []
