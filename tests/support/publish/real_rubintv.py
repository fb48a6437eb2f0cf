"""The real RubinTV, unmodified, on our bucket and Redis while a simulated night is processed.

Needs a checkout of lsst-ts/rubintv with its pages built, and a Python with what it needs (see tests/README.md).
As a program, it is a demonstration: it plays the night, visits every page, saves screenshots, and then serves until it is
stopped.

    RUBINTV_CHECKOUT=/path/of/rubintv python -m tests.support.publish.real_rubintv --pictures /tmp/pictures
"""

import argparse
import contextlib
import os
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from importlib import resources
from pathlib import Path
from urllib.parse import urlsplit

import numpy as np
import yaml

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.job_queue.valkey import free_port
from rapid.system.camera import load_and_register_camera
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from replay.simulated.night import NightSimulator, directory_sink, primary_header
from replay.simulated.plan import NightPlan, PlannedExposure
from tests.support.guider import make_guider_raw, make_stamps
from tests.support.s3 import CREDENTIALS, serve_s3

REVISION = "ac1cc3042340139e3e9f6ba754bc4f8a60f88983"
"""The commit of lsst-ts/rubintv that these tests were run with."""

SITE, LOCATION, BUCKET, PROFILE = "BTS", "base", "rubintv", "base-data-base"
"""The RubinTV site that takes its bucket's address from the environment, and lets everybody use the admin page."""

CAMERA = "FewOfLSSTCam"
DEFINITION = f"""
name: {CAMERA}
base: TestCam205
only: [R22, R00, R44]
code: FC
"""
"""A raft and two corners under LSSTCam's numbers, with small detectors; published under the name of lsstcam."""

START_S = 300.0
NIGHT_S = 1800.0


def today() -> int:
    """Return the observing day that RubinTV shows as the current one."""
    return int((datetime.now(UTC) - timedelta(hours=12)).strftime("%Y%m%d"))


def night_plan() -> NightPlan:
    """Return a night of today: calibrations, two pointings, a focus sweep wide enough for the small camera's pixels."""
    return NightPlan.model_validate(
        {
            "camera": CAMERA,
            "day_obs": today(),
            "seed": 11,
            "stars_per_detector": 25,
            "blocks": [
                {"kind": "bias", "n": 1},
                {"kind": "flat", "n": 1, "physical_filter": "r_57"},
                {"kind": "science", "n": 2, "physical_filter": "r_57"},
                {"kind": "focus_sweep", "positions_mm": [-0.5, -0.2, 0.1, 0.4], "physical_filter": "r_57"},
            ],
        }
    )


def write_lsstcam_channels(folder: Path) -> Path:
    """Write a table of channels that publishes the small camera as LSSTCam."""
    text = (resources.files("rapid.rubin.rubintv") / "channels.yaml").read_text(encoding="utf-8")
    document = yaml.safe_load(text)
    document["cameras"] = {CAMERA: document["cameras"]["LSSTCam"]}
    path = folder / "channels.yaml"
    path.write_text(yaml.safe_dump(document))
    return path


@dataclass(frozen=True)
class RealRubinTV:
    """The addresses of the running servers, and the exposures of the night."""

    url: str
    redis_url: str
    endpoint_url: str
    exposures: list[int]
    log: Path

    def page(self, path: str) -> str:
        """Return the address of one of RubinTV's pages."""
        return f"{self.url}/{path}"


def checkout_folder() -> Path:
    """Return the folder of RubinTV's source that the environment names."""
    return Path(os.environ.get("RUBINTV_CHECKOUT", "/nowhere"))


def python_of_rubintv() -> Path:
    """Return the Python that has what RubinTV needs: the named one, else that of the folder's own environment."""
    return Path(os.environ.get("RUBINTV_PYTHON") or checkout_folder() / "venv" / "bin" / "python")


def find_skip_reason(*, with_pages: bool = True) -> str | None:
    """Return the reason why RubinTV cannot run here, or None if it can. Its parsers alone need no built pages."""
    checkout = checkout_folder()
    if not (checkout / "python" / "lsst" / "ts" / "rubintv").is_dir():
        return "RUBINTV_CHECKOUT names no checkout of lsst-ts/rubintv (see tests/README.md)"
    if with_pages and not (checkout / "assets").is_dir():
        return f"{checkout} has no assets: its pages were not built"
    if not python_of_rubintv().is_file():
        return f"{python_of_rubintv()} is no Python: RUBINTV_PYTHON names one with what RubinTV needs"
    return None


@contextlib.contextmanager
def run_rubintv(folder: Path, *, n_workers: int = 2) -> Iterator[RealRubinTV]:
    """Process and publish a night, and then serve RubinTV on its results within the context."""
    folder.mkdir(parents=True, exist_ok=True)
    raws = folder / "raws"
    raws.mkdir(exist_ok=True)
    definition = folder / f"{CAMERA}.yaml"
    definition.write_text(DEFINITION)
    load_and_register_camera(str(definition))
    with serve_s3() as s3:
        s3.client().create_bucket(Bucket=BUCKET)
        settings = make_settings(
            camera=CAMERA,
            raws=str(raws),
            data=folder / "data",
            publish_rubintv=f"s3://{BUCKET}?endpoint_url={s3.endpoint_url}",
            publish_channels=write_lsstcam_channels(folder),
            publish_report_interval_s=2.0,
            movie_period_s=5.0,
            publish_display_url="http://localhost:8080",
            drain_s=5,
        )
        supervisor = Supervisor(settings, n_workers=n_workers, pool_workers={}, with_display=False)
        supervisor.start()
        try:
            with serving(folder, s3.endpoint_url, supervisor.redis_url) as url:
                exposures = _play(supervisor.redis_url, raws)
                yield RealRubinTV(url, supervisor.redis_url, s3.endpoint_url, exposures, folder / "rubintv.log")
        finally:
            supervisor.stop()


def _play(redis_url: str, raws: Path) -> list[int]:
    """Simulate the night, and wait until every exposure has a complete summary."""
    simulator = NightSimulator(night_plan(), directory_sink(raws))
    done: set[int] = set()
    with JobQueue(redis_url, CAMERA) as job_queue:
        last = job_queue.last_event_id()
        try:
            for exposure in simulator.exposures:
                for _ in simulator.take(exposure):
                    pass
            _write_guider_files(simulator.exposures[-1], raws)
            expected = {exposure.exposure_id for exposure in simulator.exposures}
            deadline = datetime.now(UTC) + timedelta(seconds=NIGHT_S)
            while expected - done and datetime.now(UTC) < deadline:
                for event in job_queue.events(last, timeout_s=5.0):
                    last = event.event_id
                    if event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete"):
                        done.add(int(event.batch_id.split(".")[1]))
            if expected - done:
                raise TimeoutError(f"no summaries of {sorted(expected - done)}")
            return sorted(expected)
        finally:
            simulator.close()


def _write_guider_files(exposure: PlannedExposure, raws: Path) -> None:
    """Write the files of two guiders beside an exposure's raws; their stars drift."""
    camera = load_camera(CAMERA)
    x = 25 + 0.1 * np.arange(20)
    for name in ("R00_SG0", "R44_SG1"):
        header = {key: value for key, value in primary_header(exposure, camera, camera.by_name[name]).items() if value}
        data = make_guider_raw(make_stamps(x, 50 + 0 * x), detector=name, more=header)
        path = raws / f"{exposure.obs_id}_{name}_guider.fits"
        part = path.with_suffix(".part")
        part.write_bytes(data)
        part.rename(path)


@contextlib.contextmanager
def serving(
    folder: Path, endpoint_url: str, redis_url: str, *, site: str = SITE, profile: str = PROFILE
) -> Iterator[str]:
    """Run RubinTV; yield its address. Only the sites BTS, TTS and SUMMIT take their bucket's address from us."""
    checkout = checkout_folder()
    credentials = folder / "aws"
    credentials.write_text(
        f"[{profile}]\naws_access_key_id={CREDENTIALS['AWS_ACCESS_KEY_ID']}\n"
        f"aws_secret_access_key={CREDENTIALS['AWS_SECRET_ACCESS_KEY']}\n"
    )
    port = free_port()
    environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    environment |= {
        "AWS_SHARED_CREDENTIALS_FILE": str(credentials),
        "AWS_CONFIG_FILE": str(folder / "none"),
        "AWS_EC2_METADATA_DISABLED": "true",
        "S3_ENDPOINT_URL": endpoint_url,
        "RAPID_ANALYSIS_LOCATION": site,
        "RA_REDIS_HOST": urlsplit(redis_url).hostname or "",
        "RA_REDIS_PORT": str(urlsplit(redis_url).port),
        "RA_REDIS_PASSWORD": urlsplit(redis_url).password or "",
        "PYTHONPATH": str(checkout / "python"),
    }
    command = [str(python_of_rubintv()), "-m", "uvicorn", "lsst.ts.rubintv.main:app", "--port", str(port)]
    with (folder / "rubintv.log").open("w") as log:
        process = subprocess.Popen(command, cwd=checkout, env=environment, stdout=log, stderr=log)
    url = f"http://127.0.0.1:{port}/rubintv"
    try:
        _wait_until_it_answers(url, process)
        yield url
    finally:
        process.terminate()
        try:
            process.wait(20)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait(10)


def _wait_until_it_answers(url: str, process: "subprocess.Popen[bytes]") -> None:
    deadline = datetime.now(UTC) + timedelta(seconds=START_S)
    while datetime.now(UTC) < deadline:
        try:
            urllib.request.urlopen(f"{url}/api/", timeout=5).close()  # noqa: S310 - our own, on loopback
        except (urllib.error.URLError, OSError):
            pass
        else:
            return
        with contextlib.suppress(subprocess.TimeoutExpired):
            raise ChildProcessError(f"RubinTV ended with status {process.wait(0.5)}")
    raise TimeoutError(f"RubinTV does not answer after {START_S:.0f} s")


def main() -> int:
    """Run the demonstration."""
    from tests.support.publish.rubintv_pages import walk_through

    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--folder", type=Path, default=Path("rubintv-night"))
    parser.add_argument("--pictures", type=Path, default=None, help="Save pictures of the pages here.")
    parser.add_argument("--serve", action="store_true", help="Go on serving until Enter is pressed.")
    given = parser.parse_args()
    if (reason := find_skip_reason()) is not None:
        print(reason, file=sys.stderr)
        return 2
    with run_rubintv(given.folder) as rubintv:
        for line in walk_through(rubintv, pictures=given.pictures):
            print(line, flush=True)
        if given.serve:
            print(f"{rubintv.page('base/lsstcam')}  (Enter ends)", flush=True)
            sys.stdin.readline()
    return 0


if __name__ == "__main__":
    sys.exit(main())
