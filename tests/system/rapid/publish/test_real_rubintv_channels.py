"""`rapid up` fills the channels of the summit's RubinTV from raws. Skipped without its checkout (see tests/README.md).

The plots of the observatory's ``donut_viz`` need the Science Pipelines, and are tested in tests/stack/wavefront_checks.py.
"""

import io
import json
from collections.abc import Iterator
from functools import partial

import httpx
import pytest
from PIL import Image

from rapid.rubin.rubintv.channels import load_catalogue
from tests.support.examples.examples import EXAMPLES, install
from tests.support.influx import serve_influx
from tests.support.installation import Installation
from tests.support.publish import summit_nights
from tests.support.publish.real_rubintv import BUCKET, find_skip_reason, serving
from tests.support.publish.summit_pages import SUMMIT_PAGES
from tests.support.s3 import S3Server, serve_s3
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = [
    pytest.mark.skipif(find_skip_reason(with_pages=False) is not None, reason=str(find_skip_reason(with_pages=False))),
    pytest.mark.slow("runs the whole system for three cameras, and RubinTV"),
    pytest.mark.timeout(3600),
]

DATE = "2026-11-20"
NEEDS_DONUT_VIZ = {("lsstcam_aos", "psf_zk_panel")}
NOT_MAPPED = {("lsstcam_aos", "dof_predicted_fwhm"), ("tma", "mount"), ("tma", "m1m3_hardpoint")}
ALLSKY_CHANNELS = EXAMPLES / "allsky_quicklook/rubintv.yaml"
NIGHTS = {
    "LSSTCam": summit_nights.write_lsstcam,
    "LATISS": summit_nights.write_latiss,
    "AllSkyDemo": summit_nights.write_allsky,
}
WAIT_S = 900.0


def list_empty_channels(s3: S3Server, camera: str) -> set[tuple[str, str]]:
    """Return the channels of a camera that are mapped to our own products, and have no object in the bucket."""
    pages = load_catalogue(camera, file=ALLSKY_CHANNELS if camera == "AllSkyDemo" else None).cameras
    keys = [entry["Key"].split("/") for entry in s3.client().list_objects_v2(Bucket=BUCKET).get("Contents", ())]
    mapped = {(page.name, channel) for page in pages for channel in page.channels}
    return mapped - NEEDS_DONUT_VIZ - {(parts[0], parts[2]) for parts in keys}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("summit")


@pytest.fixture(scope="module")
def s3(folder, with_plots) -> Iterator[S3Server]:
    """A server whose bucket has the nights of all cameras."""
    install(EXAMPLES / "allsky_quicklook", folder / "site-packages", folder)
    (folder / "LSSTCam.yaml").write_text(summit_nights.LSSTCAM_DEFINITION)
    with serve_s3() as server, serve_influx(folder) as influx:
        influx.query("CREATE DATABASE efd")
        settings = {
            "RAPID_PUBLISH_RUBINTV": server.make_bucket(BUCKET),
            "RAPID_PUBLISH_REPORT_INTERVAL_S": "5",
            "RAPID_MOVIE_PERIOD_S": "5",
            "RAPID_TELEMETRY": json.dumps({"url": influx.url}),
        }
        camera_settings = {
            "LSSTCam": {"RAPID_CAMERA": str(folder / "LSSTCam.yaml")},
            "LATISS": {"RAPID_CAMERA": "LATISS"},
            "AllSkyDemo": {
                "RAPID_CAMERA": "AllSkyDemo",
                "RAPID_PUBLISH_CHANNELS": str(ALLSKY_CHANNELS),
                "PYTHONPATH": str(folder / "site-packages"),
            },
        }
        for camera, write_night in NIGHTS.items():
            system = Installation(folder / camera)
            for name in ("raws", "cameras", "pipelines"):
                (system.folder / name).mkdir(parents=True)
            system.environment |= settings | camera_settings[camera]
            write_night(system.folder / "raws", influx)
            find_empty = partial(list_empty_channels, server, camera)
            with system.running("--wavefront-workers", "0"):
                wait_until(lambda find=find_empty: not find(), find_empty, timeout_s=WAIT_S, interval_s=3.0)
                sinks = json.loads(system.rapid("sinks", "status", "--json"))
                assert ("rubintv", camera) in {(row["sink"], row["camera"]) for row in sinks}
        yield server


@pytest.fixture(scope="module")
def rubintv(folder, s3) -> Iterator[httpx.Client]:
    with (
        serve_valkey(folder / "valkey") as valkey,
        serving(folder, s3.endpoint_url, valkey.url, site="SUMMIT", profile="summit-data-summit") as url,
        httpx.Client(base_url=f"{url}/", timeout=TIMEOUT_S) as web,
    ):
        wait_until(lambda: web.get(f"api/summit/auxtel/metadata/{DATE}").is_success, interval_s=1.0)
        yield web


def read_events(rubintv: httpx.Client, page: str) -> dict[str, dict]:
    """Return by channel the first event that RubinTV lists on a page."""
    night = rubintv.get(f"api/summit/{page}/date/{DATE}").raise_for_status().json()
    rows = sorted(night.get("channelData", {}).items(), key=lambda item: int(item[0]), reverse=True)
    return {channel: event for _, row in rows for channel, event in row.items()} | night.get("perDay", {})


def download(rubintv: httpx.Client, event: dict) -> bytes:
    route = "event_video" if event["ext"] == "mp4" else "event_image"
    path = f"{route}/summit/{event['camera_name']}/{event['channel_name']}/{event['filename']}"
    return rubintv.get(path).raise_for_status().content


def test_rubintv_serves_a_picture_or_movie_in_30_of_its_34_channels(rubintv):
    channels, filled = set(), set()
    for page in SUMMIT_PAGES:
        _location, camera = rubintv.get(f"api/summit/{page}").json()
        channels |= {(page, channel["name"]) for channel in camera["channels"]}
        for channel, event in read_events(rubintv, page).items():
            content = download(rubintv, event)
            if event["ext"] == "mp4":
                assert (content[4:8], b"moov" in content) == (b"ftyp", True), (page, channel)
            else:
                with Image.open(io.BytesIO(content)) as image:
                    darkest, brightest = image.convert("L").getextrema()
                assert brightest - darkest > 50, (page, channel)
            filled.add((page, channel))
    assert (len(channels), len(filled)) == (34, 30)
    assert channels - filled == NOT_MAPPED | NEEDS_DONUT_VIZ


def test_the_main_page_shows_the_science_detectors_although_corners_and_guiders_were_processed(rubintv, folder):
    event = read_events(rubintv, "lsstcam")["focal_plane_mosaic"]
    mosaics = (folder / "LSSTCam/data/products").glob("LSSTCam/*/000001/prompt/quicklook/mosaic.v*")
    assert download(rubintv, event) in {path.read_bytes() for path in mosaics}
    table = rubintv.get(f"api/summit/lsstcam/metadata/{DATE}").json()
    assert table["1"]["Detectors"] == "1/1"
    assert {"Hour angle", "LST", "Ecliptic Latitude (deg)", "Time since previous exposure"} <= table["2"].keys()
