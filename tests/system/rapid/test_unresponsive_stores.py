"""A database, Redis, disk or bucket hangs during the night: it is reported, the night continues, and roles can stop."""

import contextlib
import sqlite3
from collections.abc import Iterator

import httpx
import psutil
import pytest

from rapid.board.dispatch.valkey import free_port
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from tests.support.fork_server import run_rapid
from tests.support.light import use_light_pipelines
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.postgres import frozen, serve_postgres
from tests.support.s3 import serve_s3
from tests.support.silent_disk import mounted, suspended
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = [
    pytest.mark.slow("a store counts as silent after seconds"),
    pytest.mark.timeout(600),
    pytest.mark.usefixtures("with_plots"),  # Their process uses the stores too, and could delay a stop.
]


class RunningNight:
    """All roles with one small CCD."""

    def __init__(self, folder, results_url: str, **others) -> None:
        self.raws, self.port = folder / "raws", free_port()
        self.raws.mkdir(exist_ok=True)
        locations = {"raws": str(self.raws), "data": folder / "data", "results_url": results_url} | others
        settings = make_settings(camera="SmallCam9", port=0, metrics_port=self.port, drain_s=120, **locations)
        self.roles = Supervisor(settings, n_workers=1, pool_workers={})
        self.http = httpx.Client(trust_env=False, timeout=TIMEOUT_S)

    def get(self, path: str) -> httpx.Response:
        return self.http.get(self.roles.display_url + path)

    def take(self, seq_num: int) -> int:
        blocks = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]
        return take_all(make_plan(blocks, first_seq_num=seq_num, stars_per_detector=1), self.raws)[0]

    def wait(self, what: str, condition) -> None:
        wait_until(condition, what, timeout_s=240, interval_s=0.3)

    def wait_for_summary(self, exposure_id: int) -> None:
        self.wait("summary", lambda: self.get(f"api/exposures/{exposure_id}").json().get("summaries"))
        self.wait("all are up", lambda: not self.down())

    def down(self) -> set[str]:
        return {source["name"] for source in self.get("api/now").json()["sources"] if not source["is_up"]}

    def wait_until_reported(self, name: str, *, in_status: str = "") -> None:
        self.wait(f"{name} on the pages", lambda: name in self.down())
        self.wait("in the head's probe", lambda: name in self.http.get(f"http://127.0.0.1:{self.port}/readyz").text)
        options = ("--camera", "SmallCam9", "--redis", self.roles.redis_url)
        self.wait("in the status", lambda: (in_status or name) in read_status(*options))


def read_status(*options: object) -> str:
    process = run_rapid("status", *options, timeout=TIMEOUT_S)
    return process.stdout + process.stderr


@contextlib.contextmanager
def running_night(folder, monkeypatch, results_url: str = "", **others) -> Iterator[RunningNight]:
    adopt_small_camera(folder, monkeypatch, only="[R22_S11]")
    use_light_pipelines(folder / "pipelines", monkeypatch)
    if time_limit_s := others.pop("time_limit_s", None):
        pipelines = folder / "pipelines/light.yaml"
        pipelines.write_text(pipelines.read_text().replace("steps:", f"time_limit_s: {time_limit_s}, steps:"))
    night = RunningNight(folder, results_url, **others)
    night.roles.start()
    try:
        night.wait_for_summary(night.take(1))
        yield night
    finally:
        night.roles.stop()
        night.http.close()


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
        board = psutil.Process(night.roles.processes()["valkey"])
        board.suspend()
        try:
            exposure_id = night.take(3)
            night.wait_until_reported("board", in_status="Redis")
            assert night.get("readyz").status_code == 503
        finally:
            board.resume()
        night.wait_for_summary(exposure_id)


def test_hung_disks_of_raws_and_calibs_are_named_and_later_raws_are_found_by_listing(tmp_path, monkeypatch):
    """The raws are written on the file server itself, so the head gets no events."""
    raws, calibs = tmp_path / "mounted raws", tmp_path / "mounted calibs"
    with (
        mounted(tmp_path / "raws", raws) as raws_server,
        mounted(tmp_path / "calibs", calibs) as calibs_server,
        running_night(tmp_path, monkeypatch, raws=str(raws), calibs_path=calibs) as night,
    ):
        with suspended(raws_server, calibs_server):
            exposure_id = night.take(2)
            night.wait_until_reported("raws")
            night.wait("calibs on the pages", lambda: "calibs" in night.down())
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
