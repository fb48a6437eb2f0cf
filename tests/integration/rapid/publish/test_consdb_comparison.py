"""`rapid sinks compare` reads ConsDB, whose stand-in here runs the queries in SQLite."""

import json
import math
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from payloads.focus.joint_documents import DETECTORS_PRODUCT
from rapid.cli import app
from rapid.errors import StoreError
from rapid.rubin.consdb.command import watch
from rapid.rubin.consdb.comparison import ConsDBReader, compare_night
from tests.support.alerts.services import serve_web
from tests.support.records import make_result, make_summary

NIGHT = 20261120
END = datetime(2026, 11, 21, 3, 0, tzinfo=UTC)
END_TAI = "2026-11-21T03:00:37"
COLUMNS = {"visit1_quicklook": ["n_inputs", "psf_sigma_median"], "exposure_quicklook": ["postisr_pixel_median_median"]}
COLUMNS |= {
    "ccdvisit1_quicklook": ["zero_point", "psf_area", "detector", "z4", "z7", "psf_coma_1"],
    "ccdexposure_quicklook": ["postisr_pixel_median"],
}
THEIR_VISITS = [(1, 189, 1.9), (2, 189, 1.8), (3, 189, math.inf), (5, 189, 2.0), (6, None, None)]
THEIR_CCDS = [
    (1, 32.1, None, 94, None, None, 0.1), (5, 32.1, 50.0, 191, 0.1, 0.1, None), (7, None, None, 191, 0.2, 0.5, None),
    (7, None, None, 203, 0.1, math.inf, None), (8, None, None, 94, 0.5, 0.1, None),
]  # fmt: skip


@pytest.fixture
def consdb_url() -> Iterator[str]:
    with closing(sqlite3.connect(":memory:", check_same_thread=False)) as database:
        database.execute("ATTACH ':memory:' AS cdb_lsstcam")
        for table, names in COLUMNS.items():
            database.execute(f"CREATE TABLE cdb_lsstcam.{table} (day_obs, seq_num, {', '.join(names)})")
        database.executemany("INSERT INTO visit1_quicklook VALUES (20261120, ?, ?, ?)", THEIR_VISITS)
        database.executemany("INSERT INTO ccdvisit1_quicklook VALUES (20261120, ?, ?, ?, ?, ?, ?, ?)", THEIR_CCDS)
        database.execute("PRAGMA query_only = ON")

        def answer(request) -> tuple[int, str]:
            if request.path.startswith("/schema/lsstcam/"):
                return 200, json.dumps({name: ["FLOAT", ""] for name in COLUMNS[request.path.rpartition("/")[2]]})
            rows = database.execute(json.loads(request.body)["query"]).fetchall()
            return 200, json.dumps({"data": rows}, allow_nan=False)

        with serve_web(answer) as web:
            yield web.url


@pytest.fixture
def night(results):
    """Return a store with four exposures, each summarised ``seq_num`` seconds after its end and again later."""
    for seq_num in (1, 2, 3, 4):
        results.put_result(make_result(seq_num, metrics={"psf_sigma_px": 2.0, "psf_coma1": 0.1}))
        for version, delay_s in ((1, seq_num), (2, 500)):
            times = {"info": {"end": END_TAI}, "gathered_at": END + timedelta(seconds=delay_s)}
            results.put_summary(make_summary(seq_num, version, **times))
    return results


def test_the_report_has_differences_missing_exposures_and_delays(night, consdb_url, tmp_path):
    reader, appeared_at = ConsDBReader(consdb_url, "lsstcam"), {2: END + timedelta(seconds=40)}
    assert reader.list_summarised(NIGHT) == {1, 2, 3, 5}
    report = compare_night(night, reader, camera="LSSTCam", day_obs=NIGHT, appeared_at=appeared_at)
    assert (report.n_common, report.only_ours, report.only_theirs) == (3, [4], [5])
    (width,) = (entry for entry in report.columns if entry.column == "psf_sigma_median")
    assert (width.n_exposures, width.our_median, width.median_difference) == (2, 2.0, pytest.approx(0.15))
    assert (report.our_delay.median_s, report.their_delay.median_s) == (2.0, 40.0)

    assert report.columns_only_theirs == ["ccdvisit1_quicklook.zero_point"]
    assert "ccdvisit1_quicklook.psf_sigma" in report.columns_only_ours

    settings = {"RAPID_SHADOW": "true", "RAPID_PUBLISH_CONSDB": consdb_url, "RAPID_READ_ONLY_BUTLER": ""}
    result = CliRunner().invoke(app, ["sinks", "compare", str(NIGHT), "--data", str(tmp_path)], env=settings)
    assert "Our delay:   median 2.5 s, at most 4.0 s (n = 4)\nTheir delay: unknown" in result.output
    assert "psf_sigma_median 2 2 1.85 0.15" in " ".join(result.output.split())
    assert "Columns that only they fill:\n  ccdvisit1_quicklook: zero_point\n" in result.output
    assert "may be its own" not in result.stderr

    live = settings | {"RAPID_SHADOW": "false"}
    result = CliRunner().invoke(app, ["sinks", "compare", str(NIGHT), "--data", str(tmp_path)], env=live)
    assert "'their' values may be its own" in result.stderr


def test_only_rows_that_are_seen_to_appear_get_a_time(monkeypatch):
    answers = [{1}, {1, 2}, StoreError("down"), {1, 2, 3}, {1, 2, 3, 4}]

    def list_summarised(_day_obs: int) -> set[int]:
        if isinstance(answer := answers.pop(0), StoreError):
            raise answer
        return answer

    monkeypatch.setattr("rapid.rubin.consdb.command.WATCH_INTERVAL_S", 0.0)
    monkeypatch.setattr("rapid.rubin.consdb.command.time", SimpleNamespace(monotonic=lambda: 0.0 if answers else 9.0))
    assert watch(SimpleNamespace(list_summarised=list_summarised), NIGHT, duration_s=1.0).keys() == {2, 4}


def run_compare(folder, consdb_url: str, *options: str) -> str:
    settings = {"RAPID_SHADOW": "true", "RAPID_PUBLISH_POINTING": str(folder), "RAPID_READ_ONLY_BUTLER": ""}
    words = ["sinks", "compare", str(NIGHT), "--data", str(folder), "--consdb", consdb_url, *options]
    return CliRunner().invoke(app, words, env=settings, catch_exceptions=False).stdout


def test_the_zernikes_of_corners_and_pairs_are_compared_by_detector(results, products, consdb_url, tmp_path):
    corners = {"detector": ["R00_SW0", "R44_SW0"], "z4": [0.5, 0.1], "z7": [0.1, 0.3]}
    pair = {"detector": ["R22_S11"], "z4": [0.5], "z7": [0.1]}
    for seq_num, image_type, table in ((7, "science", corners), (8, "cwfs", pair), (9, "science", corners)):
        products.put(key := f"{seq_num}.json", json.dumps(table).encode())
        results.put_summary(
            make_summary(seq_num, pipeline="wavefront", image_type=image_type, products={DETECTORS_PRODUCT: key})
        )

    report = json.loads(run_compare(tmp_path, consdb_url, "--json"))["zernikes"]
    assert (report["only_ours"], report["only_theirs"]) == ([9], [5])
    assert [entry["rms_difference"] for entry in report["exposures"]] == pytest.approx([0.5 / math.sqrt(3), 0.0])
    assert report["rms_difference"] == pytest.approx(0.5 / math.sqrt(5))
    text = " ".join(run_compare(tmp_path, consdb_url).split())
    assert "7 3 1 0.289 -0.400 z7 of detector 191" in text
    assert "z4 3 +0.000 0.173 +0.300" in text


def test_the_pointing_offsets_are_compared_with_the_file_of_the_script(results, consdb_url, tmp_path):
    offsets = {"pointing_offset_ra_arcsec_median": 5.0, "pointing_offset_dec_arcsec_median": -2.0}
    for seq_num in (1, 2):
        results.put_summary(make_summary(seq_num, metrics=offsets, info={"ra_deg": 10.0, "dec_deg": -60.0}))
    assert "Pointing offsets are not compared" in run_compare(tmp_path, consdb_url)

    (path := tmp_path / f"dayObs_{NIGHT}.json").write_text("{")
    assert "is not a table in JSON" in run_compare(tmp_path, consdb_url)
    assert path.read_text() == "{", "it belongs to the other system"

    theirs = {"delta Ra (arcsec)": "-10.5", "delta Dec (arcsec)": 2.0}
    path.write_text(json.dumps({"1": theirs, "2": {"delta Ra (arcsec)": "nan"}, "3": theirs, "4": None}))
    report = json.loads(run_compare(tmp_path, consdb_url, "--json"))["pointing"]
    assert (report["only_ours"], report["only_theirs"]) == ([2], [3])
    assert [term["median_difference"] for term in report["terms"]] == pytest.approx([0.5, 0.0])
