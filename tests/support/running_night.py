"""All roles with one small CCD, for tests that break what they depend on."""

import contextlib
from collections.abc import Iterator

import httpx

from rapid.job_queue.valkey import free_port
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from tests.support.fork_server import run_rapid
from tests.support.light import use_light_pipelines
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.waiting import TIMEOUT_S, wait_until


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
