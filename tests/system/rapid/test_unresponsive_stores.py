"""A database, Redis, disk or bucket hangs during the night: it is reported, the night continues, and roles can stop."""

import contextlib
import sqlite3

import psutil
import pytest

from tests.support.postgres import frozen, serve_postgres
from tests.support.running_night import read_status, running_night
from tests.support.s3 import serve_s3
from tests.support.silent_disk import mounted, suspended
from tests.support.waiting import TIMEOUT_S

pytestmark = [
    pytest.mark.slow("a store counts as silent after seconds"),
    pytest.mark.timeout(600),
    pytest.mark.usefixtures("with_plots"),  # Their process uses the stores too, and could delay a stop.
]


def test_a_frozen_postgresql_is_named_and_does_not_delay_a_stop(tmp_path, monkeypatch):
    with serve_postgres() as url, running_night(tmp_path, monkeypatch, url) as night:
        with frozen(url):
            exposure_id = night.take(2)
            night.wait_until_reported("results store")
            assert night.get("readyz").status_code == 503
            head = night.roles.processes()["head"]
            psutil.Process(head).terminate()
            night.roles.wait_for_end("head", head, timeout_s=TIMEOUT_S)
        night.wait_for_summary(exposure_id)


def test_a_locked_sqlite_file_and_a_frozen_redis_are_named(tmp_path, monkeypatch):
    with running_night(tmp_path, monkeypatch) as night:
        with contextlib.closing(sqlite3.connect(tmp_path / "data/results.sqlite", timeout=TIMEOUT_S)) as other:
            other.execute("BEGIN IMMEDIATE")
            exposure_id = night.take(2)
            night.wait_until_reported("results store")
        night.wait_for_summary(exposure_id)
        job_queue = psutil.Process(night.roles.processes()["valkey"])
        job_queue.suspend()
        try:
            exposure_id = night.take(3)
            night.wait_until_reported("board", in_status="Redis")
            assert night.get("readyz").status_code == 503
        finally:
            job_queue.resume()
        night.wait_for_summary(exposure_id)


def test_a_hung_disk_of_raws_is_named_and_later_raws_are_found_by_listing(tmp_path, monkeypatch):
    """The raws are written on the file server itself, so the head gets no events."""
    raws = tmp_path / "mounted raws"
    with (
        mounted(tmp_path / "raws", raws) as raws_server,
        running_night(tmp_path, monkeypatch, raws=str(raws)) as night,
    ):
        with suspended(raws_server):
            exposure_id = night.take(2)
            night.wait_until_reported("raws")
        night.wait_for_summary(exposure_id)
        night.wait_for_summary(night.take(3))


@pytest.mark.parametrize("kind", ["disk", "bucket"])
def test_a_job_that_waits_for_silent_products_beyond_its_time_limit_does_not_fail(tmp_path, monkeypatch, kind):
    with contextlib.ExitStack() as stack:
        if kind == "disk":
            url, server = (
                str(tmp_path / "products"),
                stack.enter_context(mounted(tmp_path / "files", tmp_path / "products")),
            )
        else:
            s3 = stack.enter_context(serve_s3())
            url, server = s3.make_bucket("products"), s3.process.pid
        night = stack.enter_context(running_night(tmp_path, monkeypatch, products_url=url, time_limit_s=20))
        log = night.roles.get_log_path("worker-0")
        before = len(log.read_text())
        with suspended(server):
            exposure_id = night.take(2)
            night.wait("on the pages", lambda: "products store" in night.down())
            assert "products store" in night.get("readyz").text
            night.wait("the job has ended", lambda: '"code"' in log.read_text()[before:])
            assert "the job will be retried" in log.read_text()[before:]
            assert "job failed" not in log.read_text()[before:]
        night.wait_for_summary(exposure_id)
        assert night.get("api/failures").json() == {"failures": []}


def test_a_hung_data_folder_with_valkey_and_logs_is_named(tmp_path, monkeypatch):
    with mounted(tmp_path / "files", tmp_path / "data") as server, running_night(tmp_path, monkeypatch) as night:
        with suspended(server):
            exposure_id = night.take(2)
            night.wait("on the pages", lambda: {"board", "results store"} <= night.down())
            assert night.get("readyz").status_code == 503
            assert night.get("now").status_code == 200
            output = read_status("--data", tmp_path / "data")
            assert f"data folder {tmp_path / 'data'} not reachable" in output
        night.wait_for_summary(exposure_id)
