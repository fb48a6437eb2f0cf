"""Walk through RubinTV's pages in a browser, and check what each shows against our stores."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import boto3
from playwright.sync_api import Page, expect

from rapid.rubin.rubintv.keys import format_day_obs
from tests.support.browser import open_browser
from tests.support.publish.real_rubintv import BUCKET, LOCATION, RealRubinTV, today
from tests.support.s3 import CREDENTIALS
from tests.support.waiting import wait_until

PAGE_TIMEOUT_MS = 400_000
"""Timeout for a page to show something. RubinTV polls the bucket about once a second, and slower on a busy machine."""

IS_IMAGE_LOADED = "image => image.complete && image.naturalWidth > 0"


class PageVisitor:
    """A browser tab that visits the pages and records their errors."""

    def __init__(self, page: Page, rubintv: RealRubinTV, pictures: Path | None) -> None:
        self.page = page
        self.rubintv = rubintv
        self.pictures = pictures
        self.complaints: list[str] = []
        page.set_default_timeout(PAGE_TIMEOUT_MS)
        page.on("pageerror", lambda error: self.complaints.append(f"error on {page.url}: {error}"))
        page.on(
            "response",
            lambda got: self.complaints.append(f"{got.status} for {got.url}") if got.status >= 500 else None,
        )

    def go(self, path: str) -> None:
        self.page.goto(self.rubintv.page(path))

    def picture(self, name: str) -> None:
        if self.pictures is not None:
            self.pictures.mkdir(parents=True, exist_ok=True)
            self.page.screenshot(path=str(self.pictures / f"rubintv_{name}.png"), full_page=True)

    def wait_for_image(self, selector: str) -> None:
        self.page.wait_for_function(
            f"selector => [...document.querySelectorAll(selector)].some({IS_IMAGE_LOADED})", arg=selector
        )


def read_metadata(rubintv: RealRubinTV, camera: str = "lsstcam") -> dict:
    """Return a camera's metadata as it is in the bucket."""
    client = boto3.client(
        "s3",
        endpoint_url=rubintv.endpoint_url,
        region_name="us-east-1",
        aws_access_key_id=CREDENTIALS["AWS_ACCESS_KEY_ID"],
        aws_secret_access_key=CREDENTIALS["AWS_SECRET_ACCESS_KEY"],
    )
    body = client.get_object(Bucket=BUCKET, Key=f"{camera}/{format_day_obs(today())}/metadata.json")["Body"]
    return json.loads(body.read())


def walk_through(rubintv: RealRubinTV, *, pictures: Path | None = None) -> Iterator[str]:
    """Go through the pages; yield a line for each that shows what it should."""
    with open_browser() as browser:
        page = browser.new_page(viewport={"width": 1500, "height": 900})
        walk = PageVisitor(page, rubintv, pictures)
        for step in (
            _check_table,
            _check_columns,
            _check_image,
            _check_movie,
            _check_report,
            _check_aos,
            _check_guider,
            _check_cluster,
            _check_admin,
        ):
            yield step(walk)
        assert walk.complaints == []


def _check_table(walk: PageVisitor) -> str:
    walk.go(f"{LOCATION}/lsstcam")
    rows = walk.page.locator("table.camera-table tbody tr")
    expect(rows).to_have_count(len(walk.rubintv.exposures), timeout=PAGE_TIMEOUT_MS)
    numbers = [int(text) for text in walk.page.locator("td.grid-cell.seq").all_inner_texts()]
    assert numbers == sorted((exposure % 100_000 for exposure in walk.rubintv.exposures), reverse=True)
    mosaics = walk.page.locator("a.button-table.focal_plane_mosaic")
    expect(mosaics).to_have_count(len(numbers), timeout=PAGE_TIMEOUT_MS)
    n_sky = sum(row["Image type"] not in {"bias", "flat"} for row in read_metadata(walk.rubintv).values())
    for channel in ("psf_shape_azel", "fwhm_focal_plane", "calexp_mosaic", "imexam"):
        expect(walk.page.locator(f"a.button-table.{channel}")).to_have_count(n_sky, timeout=PAGE_TIMEOUT_MS)
    for channel in ("witness_detector", "event_timeline"):
        expect(walk.page.locator(f"a.button-table.{channel}")).to_have_count(len(numbers), timeout=PAGE_TIMEOUT_MS)
    # The clock since the last image needs these. The clock itself is not checked, as it sometimes misses its first message.
    assert all({"Date begin", "Exposure time"} <= row.keys() for row in read_metadata(walk.rubintv).values())
    walk.picture("table")
    return f"table: {len(numbers)} exposures, newest first, with their channels"


def _check_columns(walk: PageVisitor) -> str:
    """Show every column, and compare it with the bucket."""
    table = read_metadata(walk.rubintv)
    names = sorted({name for row in table.values() for name in row if name[0] not in "_@"})
    # As its panel "Add/Remove Columns" stores a choice (``columnStorage.ts``).
    walk.page.evaluate(
        "([key, columns]) => localStorage.setItem(key, JSON.stringify({version: '1', columns}))",
        [f"{LOCATION}/lsstcam", names],
    )
    walk.page.reload()
    header = walk.page.locator(".grid-title.meta")
    expect(header).to_have_count(len(names), timeout=PAGE_TIMEOUT_MS)
    newest = str(max(map(int, table)))
    cells = walk.page.locator("table.camera-table tbody tr").first.locator("td.meta")
    titles = [text.strip() for text in header.all_inner_texts()]
    shown = dict(zip(titles, cells.all_inner_texts(), strict=True))
    row = read_metadata(walk.rubintv)[newest]
    assert shown["Image type"] == row["Image type"]
    assert shown["Detectors"] == row["Detectors"]
    assert shown["PSF FWHM"] == f"{row['PSF FWHM']:.2f}"
    assert walk.page.locator("td.meta.r_color").count() >= 4
    walk.picture("columns")
    walk.page.locator("td.meta button", has_text=re.compile(r"^\d+$")).first.click()
    expect(walk.page.locator("table.cell-dict tr").first).to_be_visible()
    n_rows = walk.page.locator("table.cell-dict tr").count()
    assert n_rows > 20
    walk.picture("fold_out")
    return f"columns: {len(names)}, as in the bucket; a fold-out of {n_rows} numbers opens"


def _check_image(walk: PageVisitor) -> str:
    newest = max(walk.rubintv.exposures) % 100_000
    for channel in ("focal_plane_mosaic", "calexp_mosaic", "psf_shape_azel", "witness_detector", "event_timeline"):
        walk.go(f"{LOCATION}/lsstcam/current/{channel}")
        walk.wait_for_image(f'img[src*="event_image"][src*="_{newest:06d}"]')
        walk.picture(f"current_{channel}")
    return f"current images of exposure {newest}"


def _check_movie(walk: PageVisitor) -> str:
    walk.go(f"{LOCATION}/lsstcam/mosaic")
    walk.page.wait_for_function(
        "() => { const video = document.querySelector('video'); return video && video.readyState >= 2 && video.duration > 0 }"
    )
    seconds = walk.page.evaluate("document.querySelector('video').duration")
    walk.picture("movie")
    return f"movie of the night: {seconds:.1f} s, plays"


def _check_report(walk: PageVisitor) -> str:
    walk.go(f"{LOCATION}/lsstcam/night_report")
    expect(walk.page.locator("#tabtitle-efficiency")).to_be_visible(timeout=PAGE_TIMEOUT_MS)
    walk.page.locator("#tabtitle-efficiency").click()
    expect(walk.page.locator("#tabgroup-efficiency")).to_contain_text(
        f"{len(walk.rubintv.exposures)} exposures", timeout=PAGE_TIMEOUT_MS
    )
    walk.picture("night_report")
    walk.page.locator("#tabtitle-image_quality").click()
    walk.wait_for_image("figure.plot img")
    n_plots = walk.page.locator("figure.plot").count()
    walk.picture("night_report_plots")
    return f"night report: texts and {n_plots} plots of image quality"


def _check_aos(walk: PageVisitor) -> str:
    walk.go(f"{LOCATION}/lsstcam_aos")
    sweeps = walk.page.locator("a.button-table.focus_sweep")
    expect(sweeps.first).to_be_visible(timeout=PAGE_TIMEOUT_MS)
    walk.picture("aos")
    return f"active optics: {sweeps.count()} plots of the focus sweep"


def _check_guider(walk: PageVisitor) -> str:
    walk.go(f"{LOCATION}/lsstcam_guider")
    for channel in ("full_movie", "star_movie", "centroid_alt_az", "flux_trend", "psf_trend"):
        expect(walk.page.locator(f"a.button-table.{channel}")).to_have_count(1, timeout=PAGE_TIMEOUT_MS)
    walk.picture("guider")
    walk.go(f"{LOCATION}/lsstcam_guider/current/full_movie")
    walk.page.wait_for_function(
        "() => { const video = document.querySelector('video'); return video && video.readyState >= 2 }"
    )
    walk.picture("guider_movie")
    (row,) = read_metadata(walk.rubintv, "lsstcam_guider").values()
    assert row["Number of tracked stars"] == 2
    return "guiders: movies and trends of an exposure"


def _check_cluster(walk: PageVisitor) -> str:
    walk.go(f"{LOCATION}/cluster-status")
    expect(walk.page.get_by_role("cell", name="science: backlog", exact=True)).to_be_visible(timeout=PAGE_TIMEOUT_MS)
    cells = walk.page.locator(".spareworkers-cells .detector-cell.status-free")
    expect(cells.first).to_be_visible(timeout=PAGE_TIMEOUT_MS)
    walk.picture("cluster")
    return f"cluster status: {cells.count()} free workers, queues"


def _check_admin(walk: PageVisitor) -> str:
    walk.go("admin")
    menus = walk.page.locator(".dropdown-menu")
    expect(menus.first).to_be_visible(timeout=PAGE_TIMEOUT_MS)
    chips = menus.nth(1)
    chips.locator("button").first.click()
    chips.locator("li", has_text=re.compile("^RAFT_CHECKERBOARD$")).click()
    expect(walk.page.locator("body")).to_contain_text("RAFT_CHECKERBOARD", timeout=PAGE_TIMEOUT_MS)
    address = walk.rubintv.page("api/redis/controlvalues")
    wait_until(lambda: any(entry["value"] == "RAFT_CHECKERBOARD" for entry in walk.page.request.get(address).json()))
    walk.picture("admin")
    return "admin page: a chip selection, confirmed by its readback"
