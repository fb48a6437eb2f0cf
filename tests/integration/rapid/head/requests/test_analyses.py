"""Analyses of a time span as requests: real processes, and a real InfluxDB."""

import asyncio
import json
from datetime import UTC, datetime, timedelta

import numpy as np
import psutil
import pytest

from rapid.base.runtime.plugins import list_entry_points
from rapid.client import RequestNotDoneError, make_spec
from rapid.coordination.requests.archive import RequestArchive
from rapid.errors import BadRequestError
from rapid.head.requests.analysis_messages import AnalysisSettings
from rapid.outside.telemetry import influx as reading
from rapid.outside.telemetry.reader import open_telemetry
from tests.support.influx import serve_influx
from tests.support.telemetry import WIND, write_mount, write_series
from tests.support.waiting import TIMEOUT_S

BEGIN = datetime(2025, 11, 21, 3, tzinfo=UTC)

CUSTOM_ANALYSIS_SOURCE = """
import os, threading
import numpy as np
from payloads.analyses import Report

def own(span, *, does: str = "count"):
    if does == "hang":
        threading.Event().wait()
    if does == "crash":
        os._exit(9)
    print("a line that is not the answer")
    return Report("Counted.", {"n": np.int64(len(span.exposures())), "none": np.nan}, tables={"a/b": {"x": ["=1"]}})
"""


@pytest.fixture(scope="module")
def influx(tmp_path_factory):
    with serve_influx(tmp_path_factory.mktemp("influx")) as server:
        server.query("CREATE DATABASE efd")
        write_mount(server, BEGIN)
        time_s = np.arange(0.0, 1800.0, 5.0)
        write_series(server, f"{WIND},salIndex=301", BEGIN, time_s, speed=6.0 + 0.2 * time_s / 60)
        write_series(server, f"{WIND},salIndex=1", BEGIN, time_s, speed=0.0)
        yield server


@pytest.fixture
def lead(stage, tmp_path, monkeypatch):
    """Install a package with the analysis ``own``; return a function that replaces the head."""
    package = tmp_path / "site" / "own-1.dist-info"
    package.mkdir(parents=True)
    (package / "METADATA").write_text("Name: own\nVersion: 1\n")
    (package / "entry_points.txt").write_text("[rapid.analyses]\nown = own_analysis:own\n")
    (package.parent / "own_analysis.py").write_text(CUSTOM_ANALYSIS_SOURCE)
    monkeypatch.syspath_prepend(package.parent)
    monkeypatch.setenv("PYTHONPATH", str(package.parent), prepend=":")
    list_entry_points.cache_clear()

    async def replace_head(limit_s: float = TIMEOUT_S, **telemetry) -> None:
        await stage.kill()
        await stage.job_queue.resign("head-a", stage.token)
        stores = {"results": str(tmp_path / "results.sqlite"), "products": str(tmp_path)}
        await stage.become_leader(analyses=AnalysisSettings(**stores, telemetry=telemetry, limit_s=limit_s))

    yield replace_head
    list_entry_points.cache_clear()


async def test_a_script_gets_the_jitter_of_the_mount_without_its_slews(stage, lead, influx, client, tmp_path):
    await lead(url=influx.url)
    key, value = f"{stage.camera.name}-FROM-OCS_ANALYSIS", "mount_jitter,2025-11-21T02:50,2025-11-21T00:30-03:00"
    client.lpush(key, value)
    _, text = await asyncio.to_thread(client.blpop, f"{key}:{value}", TIMEOUT_S)
    record = json.loads(text)
    report = record["answer"]["analysis"]
    assert report["numbers"]["worst_motion_arcsec"] == pytest.approx(0.8 / 2**0.5 * 0.5, rel=0.01)  # cos 60°
    assert "2 of 9 windows are bad; in the worst, azimuth shakes at 1.20 Hz" in report["text"]
    assert (tmp_path / report["plots"]["jitter"]).read_bytes().startswith(b"\x89PNG")
    _, text = await asyncio.to_thread(client.blpop, f"rapid:{{{stage.camera.name}}}:answer:{record['request_id']}", 30)
    assert json.loads(text) == record
    assert RequestArchive(stage.results.engine).forget_before(stage.camera.name, 2**60) == 0


async def test_the_wind_of_one_sensor_is_extended_by_its_trend(stage, lead, influx):
    await lead(url=influx.url)
    series = {"measurement": WIND, "field": "speed", "where": {"salIndex": 301}}
    config = {"series": series, "wind_forecast": {"ahead_minutes": 10}}
    time = (BEGIN, BEGIN + timedelta(minutes=30))
    answer = await (await stage.client.request(analysis="wind_forecast", time=time, config=config)).wait(TIMEOUT_S)
    assert answer.analysis.numbers["forecast_m_per_s"] == pytest.approx(6.0 + 0.2 * 40)


def test_long_series_are_read_in_pages_up_to_a_limit(influx, monkeypatch):
    monkeypatch.setattr(reading, "PAGE_SIZE", 100)
    monkeypatch.setattr(reading, "MAX_SAMPLES", 400)
    reader, end = open_telemetry({"url": influx.url}), BEGIN + timedelta(hours=1)
    assert reader.samples(WIND, ["speed"], BEGIN, end, where={"salIndex": 1})[0].tolist() == list(range(0, 1800, 5))
    assert reader.samples(WIND, ["speed"], BEGIN, end, where={"salIndex": "x' OR '1'='1"}).shape == (2, 0)
    with pytest.raises(reading.TelemetryError, match="choose a shorter range"):
        reader.samples(WIND, ["speed"], BEGIN, end)


async def test_the_next_leader_finishes_a_sites_own_analysis(stage, lead, tmp_path):
    await lead()
    for seq_num in (1, 20):
        await stage.take(seq_num)
    await stage.work()
    for summary in stage.results.summaries(stage.camera.name):
        begin = {"begin": f"2025-11-21T03:{summary.seq_num:02}:00"}
        last_year = {"exposure": summary.exposure - 10**9, "day_obs": 20251120, "info": begin}
        stage.results.put_summary(summary.model_copy(update=last_year))
    request = await stage.client.request(analysis="own", time=(BEGIN, "2025-11-21 03:10"))
    await stage.wait_for_state(request, "running")
    await lead()
    report = (await request.wait(TIMEOUT_S)).analysis
    assert report.numbers == {"n": 1, "none": None}
    assert (tmp_path / report.tables["a/b"]).read_text() == "x\n'=1\n"


@pytest.mark.parametrize(
    ("fields", "limit_s", "message"),
    [
        ({"config": {"own": {"does": "hang"}}}, 1, "own: it took longer than 1 s"),
        ({"config": {"own": {"does": "crash"}}}, TIMEOUT_S, "own: the process ended with status 9"),
        ({"config": {"own": {"dos": 1}}}, TIMEOUT_S, "did you mean does?"),
        ({"analysis": "mount_jitter"}, TIMEOUT_S, "set RAPID_TELEMETRY"),
        ({"analysis": "mount_jiter"}, TIMEOUT_S, "did you mean mount_jitter?"),
        ({"time": ("2200-01-01", "2200-01-02")}, TIMEOUT_S, "ends in the future"),
    ],
)
async def test_an_analysis_fails_with_its_reason(stage, lead, fields, limit_s, message):
    await lead(limit_s)
    request = await stage.client.request(accept_s=0, **{"analysis": "own", **fields})
    with pytest.raises(RequestNotDoneError) as caught:
        await request.wait(TIMEOUT_S)
    assert message in caught.value.record.error.message


async def test_cancelling_ends_the_process(stage, lead, cold_start):
    await lead()
    before = set(psutil.Process().children())
    request = await stage.client.request(analysis="own", config={"own": {"does": "hang"}})
    await stage.wait_for_state(request, "running")
    await request.cancel()
    await stage.wait_for_state(request, "cancelled")
    assert set(psutil.Process().children()) <= before


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"time": ("now", "1h")}, "select.time: the end must be after the start"),
        ({"time": ("40d", "now")}, "longer than 31 days"),
        ({"time": ("yesterday", "now")}, "select.time.0: must be a time like"),
        ({"time": ("0001-01-01T00:00+05:00", "now")}, "between 1970"),
        ({"time": ("1h", "now"), "analysis": None}, "analysis: is needed for a time span"),
        ({"exposures": 2026112000001}, "analysis: cannot be set for exposures"),
        ({"pipeline": "quicklook"}, "pipeline: cannot be set for a time span"),
    ],
)
def test_an_invalid_request_names_its_field(fields, message):
    with pytest.raises(BadRequestError, match=message):
        make_spec(**{"analysis": "mount_jitter", **fields})


async def test_the_wind_is_that_of_the_tower_and_a_mixture_of_sensors_is_named(stage, lead, influx):
    await lead(url=influx.url)
    begin = BEGIN + timedelta(days=2)
    write_series(influx, f"{WIND},salIndex=301", begin, [10, 20], speed=14.0, maxSpeed=21.0)
    write_series(influx, f"{WIND},salIndex=204", begin, [11, 21], speed=1.0, maxSpeed=2.0)
    texts = []
    for config in ({}, {"series": {"measurement": WIND, "field": "speed"}}):
        request = await stage.client.request(
            analysis="wind_forecast", time=(begin, begin + timedelta(minutes=1)), config=config
        )
        texts.append((await request.wait(TIMEOUT_S)).analysis.text)
    assert texts[0].startswith("The wind is 14.0 m/s, with gusts up to 21.0 m/s.")
    assert "mixes 2 sensors (salIndex 204, 301)" in texts[1]
