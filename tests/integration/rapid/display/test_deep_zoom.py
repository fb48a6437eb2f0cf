"""Zooming from the focal plane to a pixel shows the images of the raws that were processed."""

import math
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import numpy as np
import pytest
from astropy.table import Table
from playwright.sync_api import expect

from payloads.focal_plane.binned_images import read_binned
from payloads.focal_plane.pyramid import Pyramid
from rapid.display.images.calibrated import calibrate
from rapid.display.settings import Tolerance
from rapid.job_queue.models import BatchKey, EventKind
from rapid.worker.run import PipelineRunner, RawInput
from tests.support.browser import wait_for_story
from tests.support.display.real_exposure import RealExposure
from tests.support.night import adopt_small_camera
from tests.support.valkey import flush
from tests.support.viewer.page_reading import read_pixel_value
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser
MISSING = [
    ("/api/images/none/94/1/0/0", 404),
    ("/api/images/none/pixels?x=0&y=0", 404),
    ("/tiles/no/such.zip/8/0/0", 404),
    ("/tiles/..%2F..%2Fetc%2Fpasswd/8/0/0", 404),
    ("/tiles/no/such.zip/8/-1/0", 422),
    ("/tiles/no/such.zip/info", 404),
    ("/api/exposures/2026112000001/detectors/999/image", 404),
]


@pytest.fixture
def exposure(make_stage, tmp_path, monkeypatch):
    adopt_small_camera(tmp_path, monkeypatch)
    exposure = RealExposure(make_stage("SmallCam9"), tmp_path)
    exposure.post()
    exposure.process()
    return exposure


@pytest.fixture
def summary(exposure):
    return exposure.gather()


@pytest.fixture
def address(exposure, summary, serve):
    return serve(exposure.settings.model_copy(update={"token": None}))


def read_pixels(exposure: RealExposure, detector: int):
    raw = RawInput(uri=exposure.raws[detector], data=Path(exposure.raws[detector]).read_bytes())
    return PipelineRunner().run(raw, camera=exposure.camera).frame.image


def get(address: str, path: str):
    return httpx.get(f"{address}{path}", timeout=TIMEOUT_S)


def test_mosaics_and_fits_come_with_the_summary_and_plots_are_added_to_the_same_version(exposure, summary):
    for kind in ("mosaic", "mosaic_calibrated"):
        pyramid = Pyramid(exposure.stage.products.get(summary.products[f"{kind}_tiles"]))
        assert pyramid.tile(8, 0, 0) is not None
        assert exposure.stage.products.get(summary.products[kind]).startswith(b"\xff\xd8")
    assert summary.metrics["n_detectors_fwhm_field"] == 9
    assert summary.metrics["fwhm_field_centre_error_arcsec"] > 0
    assert 0 <= summary.metrics["moon_illuminated_fraction"] <= 1
    assert "psf_map" not in summary.products, "plots must not be waited for"
    made = exposure.draw(summary)
    assert {"visit_summary", "psf_map", "psf_whiskers_camera", "fwhm_map", "movie", "rollup"} <= made.keys()
    newest = exposure.stage.results.latest_summary(summary.camera, summary.exposure)
    assert newest.version == summary.version
    assert {"mosaic", "psf_map"} <= newest.products.keys()


def test_pixels_over_http_match_the_pipeline_and_a_missing_raw_is_reported(exposure, summary, address):
    detector = exposure.camera.witness_detector
    expected = read_pixels(exposure, detector)
    base = f"/api/exposures/{exposure.exposure_id}/detectors/{detector}"
    image = get(address, f"{base}/image").json()
    assert (image["width"], image["height"]) == expected.shape[::-1]
    assert image["notes"] == []
    actual = get(address, f"/api/images/{image['image_id']}/pixels?x=100&y=40&width=20&height=10").json()
    np.testing.assert_allclose(np.array(actual["values"]), expected[40:50, 100:120], atol=2e-3)
    tile = get(address, f"/api/images/{image['image_id']}/{detector}/1/0/0")
    assert tile.headers["content-type"] == "image/jpeg"
    assert "immutable" in tile.headers["cache-control"]

    calibrated = get(address, f"{base}/image?calibrated=true").json()
    assert (image["is_calibrated"], calibrated["is_calibrated"]) == (False, True)
    assert calibrated["image_id"] != image["image_id"]
    actual = get(address, f"/api/images/{calibrated['image_id']}/pixels?x=100&y=40&width=20&height=10").json()
    info = Pyramid(exposure.stage.products.get(summary.products["mosaic_calibrated_tiles"])).info
    (result,) = exposure.stage.results.results(exposure.exposure_id, detector=detector)
    binned = read_binned(exposure.stage.products.get(result.products["binned"]))
    without = calibrate(expected, binned, factor=info.factors[detector])
    assert actual["unit"] == calibrated["unit"] == info.unit
    np.testing.assert_allclose(np.array(actual["values"]), without[40:50, 100:120], rtol=1e-4, atol=2e-3)
    assert abs(np.median(without)) < 0.2 * abs(np.median(expected) * info.factors[detector]), "the sky is gone"

    for path, status in MISSING:
        response = get(address, path)
        assert response.status_code == status, path
        assert response.json()["error"]["message"]
    detector = min(exposure.raws)
    raw = Path(exposure.raws[detector])
    for change in (lambda: raw.write_bytes(Path(exposure.raws[max(exposure.raws)]).read_bytes()), raw.unlink):
        change()
        for route in ("image", "image.fits", "segments", "values/1/0/0"):
            response = get(address, f"/api/exposures/{exposure.exposure_id}/detectors/{detector}/{route}")
            assert response.status_code == 404
            assert "its raw is missing, or has been replaced" in response.json()["error"]["message"]
    other = max(exposure.raws)
    assert get(address, f"/api/exposures/{exposure.exposure_id}/detectors/{other}/image").status_code == 200


def test_a_page_zooms_from_the_focal_plane_to_a_pixel_value(exposure, summary, address, open_page):
    detector = exposure.camera.witness_detector
    page = open_page(f"{address}/exposure/{exposure.exposure_id}?detector={detector}")
    expect(page.locator("#kinds button[aria-pressed=true]")).to_have_text("no flat")
    expect(page.locator(".stars h2")).to_contain_text(re.compile(r"\d of them used for the PSF"))
    expect(page.locator("#zoom-note")).to_have_text("no flat, full resolution")
    expect(page.locator("#mosaic")).to_be_in_viewport(ratio=0.9)
    expect(page.locator("#amps")).to_be_hidden()
    page.locator("#mosaic .pixels").hover()
    x, y, values = read_pixel_value(page)
    expected = read_pixels(exposure, detector)
    assert abs(x - expected.shape[1] / 2) < 8
    assert values["e⁻"] == pytest.approx(float(expected[y, x]), rel=1e-4)
    expect(page.locator("#plane")).to_have_attribute("data-detector", exposure.camera.by_id[detector].name)
    page.get_by_role("button", name="minus sky").click()
    expect(page.locator("#zoom-note")).to_have_text("sky-subtracted, full resolution")
    page.locator("#mosaic .pixels").hover()
    x, y, values = read_pixel_value(page)
    assert values["e⁻"] == pytest.approx(expected[y, x] - np.median(expected), abs=0.05 * float(np.median(expected)))


def test_an_old_night_has_its_pixels_and_sky_positions(exposure, summary, valkey, serve, open_page):
    flush(valkey)
    exposure.stage.put_night(1, day_obs=summary.day_obs + 1)
    page = open_page(f"{serve(exposure.settings)}/exposure/{exposure.exposure_id}#view=0,0,6&correction=calibrated")
    expect(page.locator("#zoom-note")).to_have_text("sky-subtracted, full resolution")
    page.locator("#mosaic .pixels").click()
    expect(page.locator("#mosaic .card")).to_contain_text("from boresight")


def test_ccds_show_before_the_summary(exposure, serve, open_page):
    page = open_page(f"{serve(exposure.settings)}/exposure/{exposure.exposure_id}#correction=calibrated")
    expect(page.locator("#zoom-note")).to_contain_text("corrected, ")
    exposure.gather()
    expect(page.locator("#zoom-note")).to_contain_text("sky-subtracted, ")


def test_an_image_id_works_on_another_display_and_respects_its_disk_limit(
    exposure, address, serve, tmp_path, monkeypatch
):
    paths = []
    for detector in exposure.raws:
        image = get(address, f"/api/exposures/{exposure.exposure_id}/detectors/{detector}/image?calibrated=true").json()
        paths.append(f"/api/images/{image['image_id']}/pixels?x=3&y=5")
    disk = tmp_path / "disk"
    disk.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(disk))
    other = serve(exposure.settings.model_copy(update={"images_mb": 0.7}))
    with ThreadPoolExecutor(len(paths)) as pool:
        responses = list(pool.map(lambda path: get(other, path).json(), paths * 2))
    assert responses == [get(address, path).raise_for_status().json() for path in paths] * 2
    assert 0.3e6 < sum(file.stat().st_size for file in disk.rglob("*.npy")) <= 0.7e6
    for file in disk.rglob("*.npy"):
        file.unlink()  # Simulate a system that cleans its temporary folder.
    assert [get(other, path).json() for path in paths[::-1]] == responses[: len(paths)][::-1]
    tiny = serve(exposure.settings.model_copy(update={"images_mb": 0.1}))
    assert "the setting images_mb allows 0.1" in get(tiny, paths[0]).json()["error"]["message"]


def test_without_its_raw_a_ccd_shows_its_binned_image_and_the_reason(exposure, address, open_page):
    for raw in exposure.raws.values():
        Path(raw).unlink()
    page = open_page(f"{address}/exposure/{exposure.exposure_id}#view=0,0,6", may_complain=True)
    expect(page.locator("#zoom-note")).to_contain_text("R22_S11: cannot make the image")
    page.locator("#mosaic .pixels").click()
    expect(page.locator("#value")).to_contain_text("mean of 8")
    expect(page.locator("#mosaic .card")).to_contain_text("Not measured")


def test_plots_appear_on_an_open_page(exposure, address, open_page, summary):
    page = open_page(f"{address}/exposure/{exposure.exposure_id}")
    expect(page.locator("#counts")).to_contain_text("9/9")
    expect(page.locator("#psf")).to_be_hidden()
    made = exposure.draw(summary)
    key = BatchKey(exposure_id=exposure.exposure_id, pipeline="quicklook")
    exposure.stage.job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data={"version": 1, "products": made})
    expect(page.locator("#psf")).to_be_visible()
    table = page.locator("#visit-summary")
    expect(table).to_have_attribute("href", f"/products/{made['visit_summary']}")
    response = get(address, f"/products/{made['visit_summary']}")
    assert response.headers["content-type"].startswith("text/plain")
    rows = Table.read(response.text, format="ascii.ecsv")
    assert sorted(rows["detector"]) == sorted(exposure.raws)
    assert rows["psf_fwhm_arcsec"].unit == "arcsec"
    plot = page.locator("#whiskers")
    expect(page.locator("#psf-note")).to_contain_text("PSF ellipticity")
    page.locator("#frames button[data-frame=altaz]").click()
    expect(page.locator("#frames button[data-frame=altaz]")).to_have_attribute("aria-pressed", "true")
    assert "alt-az" in plot.get_attribute("aria-label")
    expect(page.locator("#gallery figure")).to_have_count(0)  # The page draws these maps itself.
    expect(page.locator("#gantt-note")).to_contain_text("0 s is")
    lines = page.locator("#gantt").get_attribute("aria-label")
    assert lines.startswith("10 rows"), (
        "nine detectors and the gather; of a simulated night the shutter closed long ago"
    )


def test_a_plot_is_drawn_when_somebody_asks_for_it_and_only_once(exposure, summary, serve):
    address = serve(exposure.settings.model_copy(update={"token": None, "draw_plots": True}))
    plots = f"/api/exposures/{summary.exposure}/plots"
    assert get(address, get(address, f"{plots}/fwhm_map").headers["location"]).content.startswith(b"\x89PNG")

    drawn = exposure.stage.results.same_summary(summary)
    assert (
        get(address, f"{plots}/psf_whiskers_camera").headers["location"].endswith(drawn.products["psf_whiskers_camera"])
    )
    assert get(address, f"{plots}/no_such_plot").status_code == 404
    assert exposure.stage.results.same_summary(summary).timings == drawn.timings


def test_the_night_movie_plays_columns_are_coloured_and_a_tile_shows_its_limit(exposure, summary, serve, open_page):
    band = Tolerance(high=0.1, reason="the survey wants it", set_by="Ann", since="2026-11-01")
    address = serve(exposure.settings.model_copy(update={"tolerances": {"seeing": band}, "draw_plots": True}))
    page = open_page(f"{address}/night/{summary.day_obs}")
    wait_for_story(page)
    page.locator("#movie-open").click()
    expect(page.locator("#movie")).to_contain_text("frame 1 of 1", timeout=1000 * TIMEOUT_S)
    expect(page.locator("#movie video")).to_have_js_property("videoWidth", 720)
    expect(page.locator("#movie a").first).to_have_attribute("href", f"/exposure/{summary.exposure}")
    page.get_by_role("button", name="Colour FWHM by value").first.click()
    cell = page.locator("#table tbody td[style*=background]").first
    expect(cell).to_have_text(f"{math.floor(summary.metrics['psf_fwhm_arcsec_median'] * 100 + 0.5) / 100:.2f}")
    assert "colour=psf_fwhm_arcsec_median" in page.url
    page.reload()
    expect(page.locator("#table tbody td[style*=background]").first).to_be_visible()

    page.goto(address)
    expect(page.locator("[data-tile=seeing] .note")).to_contain_text("out of tolerance")
    page.locator("[data-tile=seeing]").click()
    for expected_text in ("tolerance: up to 0.10", "the survey wants it", "set by Ann, since 2026-11-01"):
        expect(page.locator(".tip")).to_contain_text(expected_text)
