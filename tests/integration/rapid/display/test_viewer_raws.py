"""What the viewer shows from the raws alone: CCDs without a result, overscans, and the header's WCS."""

import gzip
import io
import os
import re
from pathlib import Path

import httpx
import numpy as np
import psutil
import pytest
from astropy.coordinates import SkyCoord
from astropy.io import fits
from astropy.wcs import WCS
from playwright.sync_api import expect

from rapid.system.camera import load_and_register_camera
from rapid.worker.run import PipelineRunner, RawInput
from tests.support.display.real_exposure import RealExposure
from tests.support.night import adopt_small_camera
from tests.support.valkey import flush
from tests.support.viewer.page_reading import (
    find_viewer_centre,
    read_card,
    read_pixel_value,
    read_sky_position,
    save_screenshot,
    wait_until_drawn,
)
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = [
    pytest.mark.browser,
    pytest.mark.timeout(600),
    pytest.mark.slow("processes an exposure of its own and starts an image process, which yields to all others"),
]
TOKEN = "a-token-of-some-length"
FAILED, LEFT_OUT, EXCLUDED, MIDDLE = 90, 92, 98, 94


@pytest.fixture
def exposure(make_stage, tmp_path, monkeypatch):
    """An exposure of nine CCDs, three of them without a result."""
    adopt_small_camera(tmp_path, monkeypatch)
    exposure = RealExposure(make_stage("SmallCam9"), tmp_path)
    exposure.post(superseded={LEFT_OUT: "outside the pattern"}, excluded={EXCLUDED: "noisy"})
    exposure.stage.fail(FAILED)
    exposure.process(exposure.raws.keys() - {FAILED, LEFT_OUT, EXCLUDED})
    exposure.gather()
    return exposure


def get(address, path):
    # On a busy machine, the display allows its image process up to 240 s.
    return httpx.get(f"{address}/api/exposures/{path}", timeout=300).raise_for_status()


def read_states(address, exposure):
    """Return the states of the CCDs that have a picture, except the finished ones."""
    while (picture := get(address, f"{exposure.exposure_id}/picture").json())["is_searching"]:
        pass  # each request waits for the listing
    return {ccd["id"]: ccd["state"] for ccd in picture["detectors"] if ccd["state"] != "finished"}


def show_ccd(page, detector):
    page.locator(f"#detectors tr[data-detector='{detector}']").click()
    expect(page.locator("#detail h1")).to_contain_text(str(detector))
    page.locator("#zoom-detector").click()
    page.mouse.move(*find_viewer_centre(wait_until_drawn(page)))


def test_failed_and_unprocessed_ccds_show_their_pixels(exposure, serve, open_page):
    address = serve(exposure.settings)
    page = wait_until_drawn(open_page(f"{address}/exposure/{exposure.exposure_id}"))
    expect(page.locator("#zoom-note")).to_contain_text("and 1 more: not measured, shown from the raw")
    save_screenshot(page, "unprocessed")
    for detector in (FAILED, LEFT_OUT):
        uri = exposure.raws[detector]
        image = PipelineRunner().run(RawInput(uri, Path(uri).read_bytes()), camera=exposure.camera).frame.image
        for name in ("no flat", "raw"):
            page.get_by_role("button", name=name, exact=True).click()
            show_ccd(page, detector)
            expect(page.locator("#value")).to_contain_text(exposure.camera.by_id[detector].name)
            x, y, values = read_pixel_value(page)
            assert values["e⁻"] == pytest.approx(image[y, x], abs=0.06 if name == "no flat" else 10)
    page.keyboard.press("m")
    assert "from boresight" in read_card(page, "Box")


def test_in_an_old_night_their_raws_are_found_by_listing(exposure, valkey, serve, tmp_path):
    flush(valkey)
    assert read_states(serve(exposure.settings), exposure) == {}
    settings = exposure.settings.model_dump() | {"raws_url": str(tmp_path / "raws"), "token": TOKEN}
    address = serve(type(exposure.settings)(**settings))
    assert read_states(address, exposure) == {FAILED: "failed", LEFT_OUT: "superseded", EXCLUDED: "excluded"}
    ccd = f"{exposure.exposure_id}/detectors/{EXCLUDED}"
    with fits.open(io.BytesIO(get(address, f"{ccd}/image.fits?correction=calibrated").content)) as file:
        assert file[0].header["DETECTOR"] == EXCLUDED
        assert abs(np.median(file[0].data)) < np.std(file[0].data)
    headers = {"Authorization": f"Bearer {TOKEN}"}
    position = httpx.post(
        f"{address}/api/exposures/{ccd}/places", json={"x": 5, "y": 6}, headers=headers, timeout=TIMEOUT_S
    )
    assert position.json()["ra_deg"] is not None
    Path(exposure.raws[FAILED]).unlink()
    assert FAILED not in read_states(address, exposure)


def test_raws_that_were_moved_and_compressed_since_are_found(exposure, serve, tmp_path):
    old = Path(exposure.raws[MIDDLE])
    (tmp_path / "archive").mkdir()
    (tmp_path / "archive" / f"{old.name}.gz").write_bytes(gzip.compress(old.read_bytes()))
    old.unlink()
    address = serve(exposure.settings.model_copy(update={"raws_url": str(tmp_path / "archive")}))
    read_states(address, exposure)
    image = get(address, f"{exposure.exposure_id}/detectors/{MIDDLE}/image").json()
    assert image["notes"] == ["the raw has been compressed or its header edited since it was measured"]


def test_many_unprocessed_ccds_load_only_on_request(make_stage, serve, open_page, tmp_path, monkeypatch):
    adopt_small_camera(tmp_path, monkeypatch, only="[R22, R23]")
    exposure = RealExposure(make_stage("SmallCam9"), tmp_path)
    exposure.post()
    address, tiles = serve(exposure.settings), []
    page = open_page(f"{address}/now")
    expect(page.locator("body")).to_contain_text("000001")  # The display has read the job queue.
    page.on("request", lambda request: "/values/" in request.url and tiles.append(request.url))
    page.goto(f"{address}/exposure/{exposure.exposure_id}#large=1")
    expect(wait_until_drawn(page).locator("#zoom-note")).to_contain_text("18 unprocessed CCDs: zoom in")
    assert tiles == []
    save_screenshot(page, "no_worker")
    page.get_by_text("more ▾", exact=True).click()
    page.get_by_role("button", name="Show unprocessed CCDs").click()
    expect(page.locator("#zoom-note")).to_contain_text("and 17 more: not measured")
    assert len({url.partition("/values/")[0] for url in tiles}) == 18


def test_overscans_show_the_raw_counts_and_pixels_keep_their_coordinates(exposure, serve, open_page):
    address, detector = serve(exposure.settings), exposure.camera.by_id[MIDDLE]
    page = wait_until_drawn(open_page(f"{address}/exposure/{exposure.exposure_id}#view=-9,-20,8&correction=raw"))
    page.mouse.move(*find_viewer_centre(page))
    before, position = read_pixel_value(page), read_sky_position(page)
    page.get_by_text("more ▾", exact=True).click()
    page.get_by_role("combobox", name="Processing stage").select_option("raw with overscans")
    expect(page.locator("#zoom-note")).to_contain_text("raw with overscans")
    page.keyboard.press("Escape")
    page.mouse.move(*find_viewer_centre(wait_until_drawn(page)))
    assert (read_pixel_value(page), read_sky_position(page)) == (before, position)

    page.keyboard.press("0")
    save_screenshot(page, "overscans")
    show_ccd(page, MIDDLE)
    x, y = find_viewer_centre(page)
    seen = set()
    with fits.open(exposure.raws[MIDDLE]) as raw:
        for step in range(-40, 41):
            page.mouse.move(x + 3 * step, y + 3 * (step % 9 - 4) * (1 + 9 * (step % 2)))
            readout = page.locator("#value").text_content().replace("\u202f", "")
            if actual := re.search(r"C(\d\d) ([a-z ]+), column (\d+) row (\d+) (\d+) ADU", readout):
                amp, column, row = detector.amp_by_name[f"C{actual[1]}"], int(actual[3]), int(actual[4])
                assert raw[f"Segment{actual[1]}"].data[row, column] == int(actual[5])
                assert ("prescan" in actual[2]) == (column < amp.data.x0)
                assert column < amp.data.x0 or ("parallel" in actual[2]) == (row >= amp.data.y1)
                seen.add((actual[2], amp.flip_y))
    assert {(name, flip) for name in ("serial overscan", "parallel overscan") for flip in (False, True)} <= seen


def test_segments_read_from_the_headers_match_those_of_the_image(exposure, serve):
    address, path = serve(exposure.settings), Path(exposure.raws[MIDDLE])
    ccd = f"{exposure.exposure_id}/detectors/{MIDDLE}"
    segments = get(address, f"{ccd}/segments").json()
    with fits.open(path) as raw:
        assert {(item["whole"]["height"], item["whole"]["width"]) for item in segments} == {raw[1].data.shape}
    assert segments == get(address, f"{ccd}/image?correction=untrimmed").json()["segments"]


def test_the_image_process_starts_when_any_page_is_open(exposure, serve, open_page, cold_start):
    def image_processes():
        ours = (item for item in psutil.process_iter(["ppid", "cmdline"]) if item.info["ppid"] == os.getpid())
        return {
            item.pid for item in ours if "rapid.display.images.image_process" in " ".join(item.info["cmdline"] or ())
        }

    before, address = image_processes(), serve(exposure.settings)
    open_page(f"{address}/now")
    wait_until(lambda: image_processes() - before, "the image process")
    assert get(address, f"{exposure.exposure_id}/detectors/{MIDDLE}/image").json()["notes"] == []
    assert len(image_processes() - before) == 1


CAMERA = """
name: Backyard
code: BY
pixel_arcsec: 1.0
f_ratio: 5
witness_detector: 0
ccd_types:
  CMOS:
    pixel_mm: 0.005
    amp: {data_width: 600, data_height: 400, serial_prescan: 12, serial_overscan: 20, parallel_overscan: 0}
    rows: [{amps: [A], row: 0, columns: ascending, flip_x: false, flip_y: false}]
    electronics: {gain: 1.0, read_noise: 5.0, saturation_e: 60000}
detectors:
  - {id: 0, name: R00_S00, physical_type: CMOS, x_mm: 0.0, y_mm: 0.0}
"""
SOLVED = {
    "CTYPE1": "RA---TAN",
    "CTYPE2": "DEC--TAN",
    "CRVAL1": 10.68,
    "CRVAL2": 41.27,
    "CRPIX1": 40.0,
    "CRPIX2": 371.5,
    "CD1_1": -2.4e-4,
    "CD1_2": 1.8e-4,
    "CD2_1": 1.8e-4,
    "CD2_2": 2.4e-4,
}
"""Off the centre, 8 % larger than the camera's definition says, and its mirror image."""


@pytest.mark.parametrize("mount", [{}, {"RA": 10.9, "DEC": 41.1}], ids=["alone", "beside a wrong pointing"])
def test_sky_positions_are_those_of_the_raws_own_wcs(make_stage, serve, open_page, tmp_path, monkeypatch, mount):
    (tmp_path / "Backyard.yaml").write_text(CAMERA)
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    rng, (v, u) = np.random.default_rng(5), np.mgrid[:400, :632]
    positions = [(462, 100), *rng.uniform((30, 130), (590, 380), (25, 2))]
    light = sum(9000 * np.exp(-((u - x) ** 2 + (v - y) ** 2) / 6) for x, y in positions) + 300 * (u < 612)
    cards = {
        "INSTRUME": "Backyard",
        "IMAGETYP": "Light",
        "DATE-OBS": "2026-11-21T03:00:00",
        "EXPTIME": 30.0,
        "SEQNUM": 7,
    }
    path = tmp_path / "m31.fits"
    fits.writeto(path, (rng.poisson(light + 25) + 1000).astype(np.uint16), fits.Header(cards | SOLVED | mount))
    exposure = RealExposure(make_stage(load_and_register_camera("Backyard").name), tmp_path, raws=[path])
    exposure.post()
    exposure.process()
    exposure.gather()
    address = serve(type(exposure.settings)(**exposure.settings.model_dump() | {"token": TOKEN}))

    def truth(x, y):
        return WCS(SOLVED).pixel_to_world(np.add(x, 12), y)

    page = wait_until_drawn(open_page(f"{address}/exposure/{exposure.exposure_id}#view=150.5,99.5,3&grid=1"))
    page.mouse.move(*find_viewer_centre(page))
    assert read_pixel_value(page)[:2] == (450, 100)
    assert read_sky_position(page).separation(truth(450, 100)).arcsec < 0.4
    page.keyboard.press("r")
    offset = [angle.arcsec for angle in truth(299.5, 199.5).spherical_offsets_to(truth(450, 100))]
    assert read_card(page, "Star")["from boresight"] == pytest.approx(offset, abs=0.1)
    save_screenshot(page, "own_wcs")

    ccd = f"{exposure.exposure_id}/detectors/0"
    (result,) = exposure.stage.results.results(exposure.exposure_id)
    stars = httpx.get(f"{address}/products/{result.products['stars']}", timeout=TIMEOUT_S).json()
    listed = SkyCoord(stars["ra_deg"], stars["dec_deg"], unit="deg")
    assert listed.separation(truth(stars["x"], stars["y"])).arcsec.max() < 0.01
    with fits.open(io.BytesIO(get(address, f"{ccd}/image.fits").content)) as file:
        assert WCS(file[0].header, fix=False).pixel_to_world(3, 390).separation(truth(3, 390)).arcsec < 0.01
    headers = {"Authorization": f"Bearer {TOKEN}"}
    response = httpx.post(
        f"{address}/api/exposures/{ccd}/places", json={"x": 450, "y": 100}, headers=headers, timeout=TIMEOUT_S
    ).json()
    assert SkyCoord(response["ra_deg"], response["dec_deg"], unit="deg").separation(truth(450, 100)).arcsec < 0.01
    assert [response["offset_east_arcsec"], response["offset_north_arcsec"]] == pytest.approx(offset, abs=0.01)
