"""The real RubinTV shows our night. These tests are skipped without its checkout (see tests/README.md)."""

import asyncio
import contextlib
import json
import os
import subprocess
from pathlib import Path

import httpx
import pytest

from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.keys import (
    WHOLE_NIGHT_SEQ,
    image_key,
    metadata_key,
    report_plot_key,
    report_text_key,
)
from rapid.rubin.rubintv.night_report import list_figures
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from rapid.system.publish import publish_nights
from rapid.system.settings import make_settings
from tests.support.paths import ROOT
from tests.support.publish.real_rubintv import (
    BUCKET,
    checkout_folder,
    find_skip_reason,
    python_of_rubintv,
    run_rubintv,
    serving,
)
from tests.support.publish.summit_pages import SUMMIT_PAGES
from tests.support.records import make_summary
from tests.support.rubintv_keys import is_readable
from tests.support.s3 import serve_s3
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.skipif(
    find_skip_reason(with_pages=False) is not None, reason=str(find_skip_reason(with_pages=False))
)


PARSE_PROGRAM = """
import json, sys
from lsst.ts.rubintv.models.models import Event, NightReportData
from lsst.ts.rubintv.models.models_init import ModelsInitiator
asked = json.load(sys.stdin)
answer = {"channels": {camera.name: [channel.name for channel in camera.channels] for camera in ModelsInitiator().cameras}}
answer["events"] = [vars(Event(key=key, hash="0")) for key in asked["events"]]
answer["reports"] = [vars(NightReportData(key=key, hash="0")) for key in asked["reports"]]
json.dump(answer, sys.stdout)
"""


def ask_rubintv(**asked: list[str]) -> dict:
    """Have RubinTV's own code parse keys, with its own Python."""
    done = subprocess.run(
        [str(python_of_rubintv()), "-c", PARSE_PROGRAM],
        input=json.dumps({"events": [], "reports": []} | asked),
        env=os.environ | {"PYTHONPATH": str(checkout_folder() / "python")},
        capture_output=True,
        text=True,
        timeout=120,
        check=True,
    )
    return json.loads(done.stdout[done.stdout.index("{") :])


def test_rubintvs_own_parser_reads_our_keys_as_we_mean_them():
    events = {}
    for name in ("LSSTCam", "LSSTComCam", "LATISS"):
        for camera in load_catalogue(name).cameras:
            for channel in camera.channels:
                for number in (12, WHOLE_NIGHT_SEQ):
                    events[image_key(camera.name, 20261120, channel, number, "png")] = (camera.name, channel, number)
    reports = [report_text_key("lsstcam", 20261120)] + [
        report_plot_key("lsstcam", 20261120, figure.group, figure.name) for figure in list_figures()
    ]
    answer = ask_rubintv(events=list(events), reports=reports)

    for parsed in answer["events"]:
        camera, channel, number = events[parsed["key"]]
        assert (parsed["camera_name"], parsed["channel_name"], parsed["seq_num"]) == (camera, channel, number)
        assert parsed["day_obs"] == "2026-11-20"
        assert is_readable(parsed["key"])
    assert [parsed["group"] for parsed in answer["reports"]] == [
        "metadata",
        *(figure.group for figure in list_figures()),
    ]


def test_at_least_30_of_the_summits_34_channels_are_mapped():
    shown = ask_rubintv()["channels"]
    shown = {(page, channel) for page in SUMMIT_PAGES for channel in shown[page]}
    allsky = load_catalogue("AllSkyDemo", file=ROOT / "docs/examples/allsky_quicklook/rubintv.yaml")
    pages = [*load_catalogue("LSSTCam").cameras, *load_catalogue("LATISS").cameras, *allsky.cameras]
    mapped = {(page.name, channel) for page in pages for channel in page.channels}
    assert len(shown) == 34
    assert shown - mapped == {("lsstcam_aos", "dof_predicted_fwhm"), ("tma", "mount"), ("tma", "m1m3_hardpoint")}


def test_our_cameras_and_channels_are_on_rubintvs_list():
    channels = ask_rubintv()["channels"]
    for name in ("LSSTCam", "LSSTComCam", "LATISS"):
        for camera in load_catalogue(name).cameras:
            assert camera.name in channels
            assert metadata_key(camera.name, 20261120)
            # The main camera of LSSTComCam and its AOS lack some of LSSTCam's channels: those are not shown there.
            if name != "LSSTComCam":
                assert set(camera.channels) <= set(channels[camera.name]), camera.name


@pytest.fixture(scope="module")
def summit(tmp_path_factory):
    """The summit's RubinTV, on a bucket with a past night of each camera."""
    folder = tmp_path_factory.mktemp("summit")
    with serve_s3() as s3, serve_valkey(folder / "valkey") as valkey:
        s3.client().create_bucket(Bucket=BUCKET)
        for camera, name in {"LSSTCam": "r_57", "LSSTComCam": "r_03", "LATISS": "SDSSr_65mm~holo4_003"}.items():
            bucket = f"s3://{BUCKET}?endpoint_url={s3.endpoint_url}"
            settings = make_settings(camera=camera, data=folder, publish_rubintv=bucket)
            open_products(settings.products).put(f"{camera}/mosaic.jpg", camera.encode())
            fields = {
                "info": {"physical_filter": name, "begin": "2025-11-21T03:00:37"},
                "metrics": {"psf_fwhm_arcsec_median": 0.81},
                "products": {"mosaic": f"{camera}/mosaic.jpg"},
            }
            with contextlib.closing(open_results(settings.results)) as results:
                results.put_summary(make_summary(7, camera=camera, day_obs=20251120, **fields))
            assert asyncio.run(publish_nights(settings, [20251120], timeout_s=200))["is_complete"]
        with (
            serving(folder, s3.endpoint_url, valkey.url, site="SUMMIT", profile="summit-data-summit") as url,
            httpx.Client(base_url=f"{url}/api/summit", timeout=TIMEOUT_S) as web,
        ):
            wait_until(lambda: web.get("auxtel/metadata/2025-11-20").is_success)
            yield web


@pytest.mark.parametrize(
    ("camera", "channel", "cells"),
    [
        ("lsstcam", "focal_plane_mosaic", {"Filter": "r_57", "PSF FWHM": 0.81}),
        ("comcam", "focal_plane_mosaic", {"Filter": "r_03", "PSF FWHM": 0.81}),
        ("auxtel", "monitor", {"Filter": "SDSSr_65mm", "Disperser": "holo4_003", "TAI": "2025-11-21T03:00:37"}),
    ],
)
def test_the_server_has_the_row_and_the_picture_of_each_camera(summit, camera, channel, cells):
    night = summit.get(f"{camera}/date/2025-11-20").json()
    assert night["metadata"]["7"].items() >= cells.items()
    assert night["channelData"]["7"][channel]["ext"] == "jpg"


@pytest.mark.timeout(3600)
@pytest.mark.skipif(find_skip_reason() is not None, reason=str(find_skip_reason()))
@pytest.mark.usefixtures("with_plots")
def test_rubintv_shows_our_night_on_every_page(tmp_path: Path, monkeypatch):
    from tests.support.publish.rubintv_pages import walk_through

    # The night sets this variable to the folder of its camera definition, so it must be restored afterwards.
    monkeypatch.setenv("RAPID_CAMERA_PATH", os.environ.get("RAPID_CAMERA_PATH", ""))

    with run_rubintv(tmp_path / "night") as rubintv:
        lines = list(walk_through(rubintv, pictures=tmp_path / "pictures"))

    assert len(lines) == 9
