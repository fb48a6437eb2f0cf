"""Data that the image viewer exchanges with other programs: marked positions, FITS files, regions and embedding."""

import io
import re
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import httpx
import numpy as np
import pytest
from astropy.io import fits
from astropy.wcs import WCS
from playwright.sync_api import expect

from rapid.client import RapidClient
from rapid.display.settings import DisplayOptions
from tests.support.viewer import simulated_night as sky
from tests.support.viewer.helpers import CCD_API_PATH, TOKEN, read_colours, true_offset
from tests.support.viewer.page_reading import (
    find_viewer_centre,
    read_card,
    save_screenshot,
    wait_until_drawn,
)
from tests.support.viewer.simulated_night import FIELD, STAR
from tests.support.waiting import TIMEOUT_S

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]


@pytest.mark.slow("its fixtures process five exposures and start the low-priority image process")
def test_a_mark_reaches_a_waiting_script_and_other_pages(night, address, open_viewer):
    page, other = open_viewer(may_complain=True), open_viewer()
    page.keyboard.press("r")
    read_card(page, "Star")
    page.keyboard.press("x")
    page.locator("#token-name").fill("observer")
    page.locator("#token").fill(TOKEN)
    page.keyboard.press("Enter")
    expect(other).to_have_url(re.compile(r"marks=94,510\.\d+,513\.\d+$"))
    with RapidClient(night.settings.redis_url, "OneCcd") as client, ThreadPoolExecutor(1) as pool:
        with pytest.raises(TimeoutError, match="no position was marked"):
            client.next_position(timeout_s=0.1)  # An earlier mark is ignored.
        waiting = pool.submit(client.next_position, FIELD, timeout_s=TIMEOUT_S)
        while not wait([waiting], timeout=0.3).done:
            page.get_by_role("button", name="Send to script", exact=True).click()
        position = waiting.result()
    assert (position.x, position.y) == pytest.approx(STAR, abs=0.03)
    assert (position.ra_deg, position.dec_deg) == pytest.approx(
        sky.make_true_wcs(FIELD).wcs_pix2world([STAR], 0)[0], abs=3e-6
    )
    assert [position.offset_east_arcsec, position.offset_north_arcsec] == pytest.approx(
        true_offset(sky.SLIT, STAR), abs=0.02
    )
    assert (position.detector_name, position.aim) == ("R22_S11", "slit")
    assert "observer" in position.by
    response = httpx.post(
        f"{address}{CCD_API_PATH}/places",
        json={"x": 5, "y": 1000},
        headers={"Authorization": f"Bearer {TOKEN}"},
        timeout=TIMEOUT_S,
    )
    assert (response.status_code, response.json()["error"]["field"]) == (422, "y")


def test_a_mark_is_sent_before_a_name_is_given(address, open_viewer):
    page, other = open_viewer(), open_viewer()
    view = page.url
    page.goto(f"{address}/alerts#token={TOKEN}")
    expect(page).not_to_have_url(re.compile(TOKEN))
    page.goto(view)
    wait_until_drawn(page).mouse.move(*find_viewer_centre(page))

    page.keyboard.press("x")

    expect(other).to_have_url(re.compile("marks=94,"))
    expect(page.locator("#token-name")).to_be_hidden()


def test_without_the_cameras_angle_no_offset_is_offered(address, open_viewer):
    page = open_viewer(exposure_id=sky.NO_ANGLE, more="&large=1&align=pixel")
    page.keyboard.press("Shift+B")
    expect(page).to_have_url(re.compile("blinking=1"))
    expect(page.locator("#blink")).to_have_attribute("aria-pressed", "true")
    page.keyboard.press("Escape")
    wait_until_drawn(page).keyboard.press("r")
    assert read_card(page, "Star")["offset"] == []
    expect(page.locator("#zoom-note")).to_contain_text("north is only assumed")
    save_screenshot(page, "no_angle")
    url = f"{address}/api/exposures/{sky.NO_ANGLE}/detectors/94/places"
    position = httpx.post(
        url, json={"x": 5, "y": 6}, headers={"Authorization": f"Bearer {TOKEN}"}, timeout=TIMEOUT_S
    ).json()
    assert (position["x"], position["ra_deg"], position["offset_east_arcsec"]) == (5, None, None)


def test_a_fits_file_has_the_pixels_the_mask_and_the_true_wcs(night, address):
    for correction, pixels in (("raw", night.counts[FIELD]), ("post_isr", night.frames[FIELD].image)):
        with fits.open(
            io.BytesIO(httpx.get(f"{address}{CCD_API_PATH}/image.fits?correction={correction}", timeout=300).content)
        ) as file:
            file.verify("exception")
            np.testing.assert_array_equal(file[0].data, pixels)
            np.testing.assert_allclose(
                WCS(file[0].header, fix=False).wcs_pix2world(3, 900, 0),
                sky.make_true_wcs(FIELD).wcs_pix2world(3, 900, 0),
                atol=1e-6,
                rtol=0,
            )
            assert bool(file["MASK"].data[sky.SATURATED[::-1]] & 2) == (correction != "raw")


def test_only_a_listed_site_can_embed_the_page_and_receive_pointer_and_key_events(
    night, address, serve, open_page, tmp_path
):
    with (
        ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as room,
        ThreadPoolExecutor(1) as pool,
    ):
        site = f"http://127.0.0.1:{room.server_port}"
        listed = serve(night.settings.model_copy(update={"embedding_sites": site}))
        frames = [
            f'<iframe src="{url}/exposure/{FIELD}?panel=mosaic" width=900 height=700></iframe>'
            for url in (listed, address)
        ]
        (tmp_path / "index.html").write_text(
            "<script>heard = {}; onmessage = ({data}) => heard[data.kind] = data</script>" + "".join(frames)
        )
        pool.submit(room.serve_forever, 0.05)
        try:
            page = open_page(site, may_complain=True)
        finally:
            room.shutdown()
    inside = page.frame_locator("iframe >> nth=0")
    expect(inside.locator("#zoom-note")).to_contain_text("no flat")
    inside.locator("#mosaic .pixels").click()
    page.keyboard.press("q")
    heard = page.wait_for_function("heard.key && heard").json_value()
    assert heard["key"]["key"] == "q"
    assert heard["pointer"]["place"]["dec_deg"] == pytest.approx(-30, abs=1e-3)
    assert sum("/exposure/" in frame.url for frame in page.frames) == 1


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        ({"embedding_sites": "control.example"}, "write https://host"),
        ({"embedding_sites": ["https://control.example/page"]}, "write https://host"),
        ({"viewer_links": {"Atlas": "atlas.example"}}, "not a URL"),
        ({"viewer_copies": {"go": "{ra}"}}, "known: camera"),
        ({"viewer_copies": {"go": "{x:.1f}"}}, "cannot be filled in"),
    ],
)
def test_invalid_viewer_settings_are_rejected(settings, words):
    with pytest.raises(ValueError, match=words):
        DisplayOptions(**settings)


def test_the_header_is_that_of_the_raw_and_can_be_searched(night, address, open_viewer):
    response = httpx.get(f"{address}{CCD_API_PATH}/header", timeout=TIMEOUT_S).json()
    raw = night.stage.results.results(FIELD)[0].provenance.raw
    with fits.open(raw, disable_image_compression=True) as hdus:
        assert [hdu["cards"] for hdu in response["hdus"]] == [[c.image.rstrip() for c in h.header.cards] for h in hdus]
    page = open_viewer()
    page.locator("#show-header").click()
    expect(page.locator("dialog pre")).to_contain_text("INSTRUME")
    page.get_by_label("Search the header").fill("rotpa")
    expect(page.locator("dialog pre")).to_have_text(re.compile(r"^\[0\] ROTPA += +30\.0*\s*$"))


def load_regions(page, content: bytes):
    page.locator("#region-file").set_input_files({"name": "a.reg", "mimeType": "text/plain", "buffer": content})


@pytest.mark.parametrize("system", ["image", "fk5"])
def test_a_region_is_drawn_where_ds9_would_draw_it(open_viewer, system):
    position = (
        sky.make_true_wcs(FIELD).pixel_to_world(*STAR).to_string("hmsdms", sep=":", precision=3).replace(" ", ",")
    )
    # The picture is turned by 30 degrees on the sky, so both boxes have their long side along x.
    box = f"box({STAR[0] + 1},{STAR[1] + 1},20,10,0)" if system == "image" else f'box({position},4",2”,30)'
    page = open_viewer()
    load_regions(page, f"# Region file format: DS9\r\n{system}\r\n{box} # color=red\r\nstar(1,2)\r\n".encode("utf-16"))
    expect(page.locator("#mosaic .message")).to_contain_text("1 region loaded. Line 4: star is not a supported shape")
    colours = read_colours(page)
    rows, columns = np.nonzero(colours[..., 0] - colours[..., 1] > 100)
    assert [columns.min(), columns.max(), rows.min(), rows.max()] == pytest.approx([20, 100, 40, 80], abs=2.5)


def test_saved_regions_are_the_measured_stars_and_load_again(night, open_viewer):
    page = open_viewer()
    page.locator("#viewer-menu summary").click()
    with page.expect_download() as download:
        page.locator("#save-regions").click()
    text = download.value.path().read_text()
    centres = np.array(re.findall(r"circle\(([\d.]+),([\d.]+),", text), dtype=float)
    assert np.hypot(*(centres - 1 - STAR).T).min() < 0.1
    load_regions(page, text.encode())
    expect(page.locator("#mosaic .message")).to_have_text(f"a.reg: {len(centres)} regions loaded.")
