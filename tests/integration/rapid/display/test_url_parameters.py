"""A banner lists the unknown and invalid parameters in a page's URL, and the page is still shown."""

import html
import re

import httpx
import pytest
from playwright.sync_api import expect

from tests.support.display.sample_night import write_summary
from tests.support.display.stage import DAY_OBS
from tests.support.waiting import TIMEOUT_S


@pytest.fixture(scope="module")
def shared_stage(shared_stage):
    for seq_num in (2, 5):
        write_summary(shared_stage, seq_num)
    return shared_stage


def read_banner(address: str) -> tuple[str, str | None]:
    """Return the banner of a page, and the query that its scripts read instead of the given one."""
    response = httpx.get(address, timeout=TIMEOUT_S, follow_redirects=True)
    assert response.status_code == 200, response.text[:500]
    assert 'id="nav-now"' in response.text
    banner = re.search(r'id="address"[^>]*>([^<]*)<', response.text)
    corrected = re.search(r'data-corrected="([^"]*)"', response.text)
    return html.unescape(banner[1]), corrected and html.unescape(corrected[1])


def test_every_page_reports_its_invalid_url_parameters(shared_url):
    exposure = DAY_OBS * 100_000 + 5
    pages = ["now", "night", f"exposure/{exposure}", "control", "requests", "focus", "cluster", "cameras", "calibrations",
             "campaigns", "log", f"log/{DAY_OBS}"]  # fmt: skip
    for page in pages:
        banner, corrected = read_banner(f"{shared_url}/{page}?panl=mosaic&tab=%3Cb%3E")
        assert banner.startswith("This page has no parameter 'panl'; did you mean panel? · This page has no"), page
        assert corrected == "", page
        assert read_banner(f"{shared_url}/{page}?panel=mosaic") == ("", None), page
    for address, shown in {
        f"now?exposure={exposure + 2}": f"exposure: there is no exposure {exposure + 2}; the nearest one is {exposure}",
        "now?exposure=12": "exposure: 12 is not an exposure id",
        "now?frame=altz": "did you mean altaz?",
        "night?day=20261320": "day: 20261320 is not an observing day",
        "calibrations?day=20261320": "day: 20261320 is not an observing day",
        f"exposure/{exposure}?detector=R22_S99": "detector: ",
        "requests?id=x": "id: x is not the id of a request",
    }.items():
        assert shown in read_banner(f"{shared_url}/{address}")[0], address


def test_the_night_report_shows_the_banner_except_in_the_download(shared_url):
    report = f"{shared_url}/night/{DAY_OBS}/report"
    shown = httpx.get(f"{report}?dowload=true&download=maybe", timeout=TIMEOUT_S)
    assert "This page has no parameter 'dowload'; did you mean download?" in html.unescape(shown.text)
    assert "download: 'maybe' is neither true nor false" in html.unescape(shown.text)
    assert "content-disposition" not in shown.headers
    saved = httpx.get(f"{report}?download=true&x=1", timeout=TIMEOUT_S)
    assert "attachment" in saved.headers["content-disposition"]
    assert "no parameter" not in saved.text


def test_a_day_and_a_detector_are_read_in_every_spelling(shared_url):
    for page in ("night", "focus", "log"):
        response = httpx.get(f"{shared_url}/{page}?day=2026-11-20&panel=x", timeout=TIMEOUT_S)
        assert response.headers["location"] == f"/{page}/20261120?panel=x"
    assert read_banner(f"{shared_url}/calibrations?day=2026-11-20&detector=R22_S11") == ("", "day=20261120&detector=4")


@pytest.mark.browser
def test_the_page_uses_the_valid_parameters(open_page, shared_url):
    page = open_page(f"{shared_url}/night?sort=seq_nm&tab=imges")
    expect(page.locator("#table tbody tr")).to_have_count(2)
    expect(page.locator("#address")).to_contain_text("no parameter 'tab'")
    expect(page.locator("#address")).to_contain_text("sort: there is no seq_nm; the nearest is seq_num")
    page.goto(f"{shared_url}/now?panel=mosiac")
    expect(page.locator("#address")).to_contain_text("panel: there is no mosiac; the nearest is mosaic")
    expect(page.locator("#seq")).to_have_text("000005")
