"""Tests that a separate package can add an instrument which is not a CCD mosaic, with no change to the system."""

import json
import signal
import subprocess
from pathlib import Path

import pytest
from PIL import Image

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.decide import find_product
from rapid.stores.results.store import open_results
from tests.support.examples.skies import make_sky, make_small
from tests.support.fork_server import RAPID, ForkedProcess, run_rapid
from tests.support.paths import ROOT
from tests.support.waiting import wait_until


def rapid(arguments: list[str], environment: dict[str, str], *, status: int = 0) -> str:
    result = run_rapid(*arguments, env=environment)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


def test_camera_and_pipeline_are_known_once_the_package_is_installed(allsky):
    assert "AllSkyDemo" in rapid(["camera"], allsky)
    shown = rapid(["pipeline", "allsky"], allsky)
    assert "for all images of AllSkyDemo" in shown
    assert "zenith_limit_deg: 65" in shown
    assert "min_stars: 2" in shown  # a default of the payload's own


def process(files: dict[str, bytes], folder: Path, environment: dict[str, str], *, status: int) -> list[dict]:
    for name, content in files.items():
        (folder / name).write_bytes(content)
    output = rapid(["process", *(str(folder / name) for name in files), "--json"], environment, status=status)
    return [json.loads(line) for line in output.splitlines() if line.startswith("{")]


def test_the_cloud_cover_of_images(allsky, tmp_path):
    names = [f"allsky_20261120_{n:06d}.jpg" for n in (123, 124, 125, 126)]
    skies = [make_sky(cloudy_columns=n) for n in (0, 400, 800)]
    files = dict(zip(names, [*skies, make_sky(level=200.0)], strict=True))
    clear, half, overcast, daylight = process(files, tmp_path, allsky, status=0)
    assert (clear["camera"], clear["exposure"], clear["pipeline"]) == ("AllSkyDemo", 2026112000123, "allsky")
    assert clear["metrics"]["cloud_fraction"] <= 0.05
    assert 0.4 <= half["metrics"]["cloud_fraction"] <= 0.6
    assert overcast["metrics"]["cloud_fraction"] == 1.0
    assert (daylight["metrics"]["cloud_fraction"], daylight["metrics"]["is_night"]) == (None, False)
    assert clear["provenance"]["payloads"] == {"cloud_cover": "1"}
    assert len(clear["provenance"]["config_hash"]) == 64


def test_unreadable_files_are_reported_with_their_error_codes(allsky, tmp_path):
    complete = make_sky()
    cases = {
        "allsky_20261120_000001.jpg": (complete[:-5000], "raw_truncated"),
        "allsky_20261120_000002.jpg": (b"", "raw_empty"),
        "allsky_20261120_000003.jpg": (b"SIMPLE  =", "raw_corrupt"),
        "allsky_20261120_000004.jpg": (b"\xff\xd8\xff\xd9", "raw_corrupt"),
        "holiday.jpg": (complete, "raw_not_fits"),
        "allsky_20261120_000005.jpg": (make_small(), "payload_failed"),
    }
    documents = process({name: content for name, (content, _) in cases.items()}, tmp_path, allsky, status=1)
    assert [document["error"]["code"] for document in documents] == [code for _, code in cases.values()]
    assert "100 x 50 pixels" in documents[-1]["error"]["message"]


class Installation:
    """`rapid up` for the all-sky camera."""

    def __init__(self, folder: Path, environment: dict[str, str]) -> None:
        self.raws, self.data = folder / "raws", folder / "data"
        self.raws.mkdir()
        options = ["--camera", "AllSkyDemo", "--raws", self.raws, "--data", self.data, "--workers", 1, "--port", 0]
        self.process = ForkedProcess([*RAPID, "up", *options], env=environment, stdout=subprocess.PIPE)
        self.url = next(line.split()[1] for line in self.process.stdout or () if line.startswith("redis"))

    def stop(self) -> int:
        self.process.send_signal(signal.SIGINT)
        with self.process.stdout:
            return self.process.wait(120)

    def logs(self) -> str:
        return "".join(path.read_text()[-1500:] for path in sorted((self.data / "logs").glob("*.log")))


@pytest.mark.timeout(600)
def test_the_whole_system_runs_it(allsky, tmp_path):
    installation = Installation(tmp_path, allsky)
    try:
        job_queue = JobQueue(installation.url, "AllSkyDemo")
        (installation.raws / "notes.txt").write_text("nobody's raw")
        (installation.raws / "MC_O_20261120_000001_R22_S11.fits").write_bytes(b"not this camera's format")
        (installation.raws / "allsky_20261120_000007.jpg").write_bytes(make_sky(cloudy_columns=400))
        (installation.raws / "allsky_20261120_000008.jpg").write_bytes(b"\xff\xd8 no picture \xff\xd9")
        expected_kinds = {EventKind.SUMMARY_READY, EventKind.RAW_QUARANTINED}
        events = {}

        def has_expected_events() -> bool:
            events.update({event.kind: event for event in job_queue.events("0", timeout_s=0.1)})
            return expected_kinds <= events.keys()

        with job_queue:
            wait_until(has_expected_events, installation.logs, interval_s=0.2)
        assert events[EventKind.RAW_QUARANTINED].data["uri"].endswith("allsky_20261120_000008.jpg")
        results = open_results(str(installation.data / "results.sqlite"))
        (summary,) = results.summaries("AllSkyDemo", day_obs=20261120, limit=10)
        (result,) = results.results(2026112000007)
        quarantined = results.quarantined("AllSkyDemo", limit=10)
        results.close()
        assert [record.uri.rsplit("/", 1)[-1] for record in quarantined] == ["allsky_20261120_000008.jpg"]
        assert (summary.pipeline, summary.is_complete) == ("allsky", True)
        assert 0.4 <= summary.metrics["cloud_fraction_median"] <= 0.6
        for key in (summary.products["mosaic"], result.products["preview"]):
            with Image.open(installation.data / "products" / key) as image:
                assert min(image.size) >= 100
        (page,) = load_catalogue("AllSkyDemo", file=ROOT / "docs/examples/allsky_quicklook/rubintv.yaml").cameras
        assert find_product(page.channels["stills"], summary) == ("mosaic", summary.products["mosaic"])
        assert {"cells", "binned", "preview"} <= result.products.keys()
    finally:
        status = installation.stop()
    assert status == 0
