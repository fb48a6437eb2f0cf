"""No page has text that is cut off, too small or covered, on a phone, a laptop or a wall."""

import os

import pytest
from playwright.sync_api import Page, expect

from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.troubled_site import FAULTY, LONG_RUN, serve_troubled_site

pytestmark = pytest.mark.browser

HEIGHTS = {390: 844, 1280: 800, 1920: 1080}

PAGES = {
    "now": ("/", "#verdict-actions button"),
    "night": (f"/night/{DAY_OBS}", "#story .digest"),
    "exposure": (f"/exposure/{FAULTY}", "#about table"),
    "focus": (f"/focus/{DAY_OBS}", "#sweep-facts b"),
    "calibrations": ("/calibrations?detector=0", "#detail .problems"),
    "cluster": ("/cluster", "#source-table td"),
    "cameras": ("/cameras", ".camera"),
    "log": (f"/log/{DAY_OBS}", "#handover section"),
    "alerts": ("/alerts", "#silences li"),
    "alert": ("/alerts/1", "#about tr"),
    "requests": ("/requests", "#requests tr[data-id]"),
    "campaigns": (f"/campaigns?run={LONG_RUN}", "#chosen h2"),
    "baselines": ("/baselines", "#forgotten button"),
    "control": ("/control", "#log button"),
    "report": (f"/night/{DAY_OBS}/report", "h1"),
}
"""The path of each page, and an element that is there once it has loaded."""

CLICKS = {
    "night": ["#columns"],
    "calibrations": ['[aria-label^="CCDs of flat"]'],
    "campaigns": ["#show-holes"],
    "control": ["button[data-mode=exclude]"],
    "requests": ["#requests tr[data-id] button.plain"],
}
"""What is opened for a second look at a page."""

SHORTENED = ".strip :is(.crumbs, .facts, .age), .alert-bar :is(.text, .period), #facts, #table td, .caption, .last-hour"
"""Places of a fixed size, which shorten a long text. Each has all of it in a tooltip, or a click away."""

WIDE_TABLES = "#table, #detectors, #amps, #sites, .chapters, table.tests, pre"
"""What has too many columns for any screen, and scrolls sideways from its most important one."""

FIND_FAULTS = """({ minSizePx, shortened, wideTables }) => {
  const faults = new Set();
  const overlay = document.querySelector("#chooser:not([hidden])");
  const name = (node) => `${node.localName}${node.className ? `.${node.className}` : ""} in #${node.closest("[id]")?.id}`;
  const walker = document.createTreeWalker(overlay ?? document.body, NodeFilter.SHOW_TEXT);
  for (let text; (text = walker.nextNode()); ) {
    const parent = text.parentElement;
    const isShown = parent.checkVisibility({ visibilityProperty: true, opacityProperty: true });
    if (!text.data.trim() || !isShown || parent.closest(".unseen, select, textarea, svg")) continue;
    const add = (fault) => faults.add(`${fault}: ${name(parent)}: "${text.data.trim().slice(0, 30)}"`);
    const sizePx = parseFloat(getComputedStyle(parent).fontSize) * parent.currentCSSZoom;
    if (sizePx < minSizePx - 0.05) add(`${sizePx.toFixed(1)} px`);
    if (parent.closest(shortened)) continue;

    const range = document.createRange();
    range.selectNode(text);
    const box = range.getBoundingClientRect();
    let scrolls = Boolean(parent.closest(wideTables));
    for (let outer = parent, isScrolledDown = false; outer !== document.body; outer = outer.parentElement) {
      const { overflowX, overflowY } = getComputedStyle(outer);
      const limits = outer.getBoundingClientRect();
      if (overflowX !== "visible" && !scrolls && (box.right > limits.right + 1 || box.left < limits.left - 1)) add("cut off");
      if ((overflowY === "hidden" || outer.matches(".because")) && !isScrolledDown && box.bottom > limits.bottom + 4) add("cut off below");
      isScrolledDown ||= overflowY === "auto";
    }
    if (!scrolls && box.right > document.documentElement.clientWidth + 1) add("beyond the screen");

    parent.scrollIntoView({ block: "center", inline: "nearest" });
    const [line] = range.getClientRects();
    const top = line && document.elementFromPoint(line.x + Math.min(line.width / 2, 8), line.y + line.height / 2);
    const isOwn = !top || parent.contains(top) || top.contains(parent) || top.closest("label")?.contains(parent);
    if (!isOwn && !scrolls && getComputedStyle(parent).pointerEvents !== "none") add(`covered by ${name(top)}`);
  }
  scrollTo(0, 0);
  return [...faults];
}"""


@pytest.fixture(scope="module")
def troubled_url(shared_stage):
    with serve_troubled_site(shared_stage) as url:
        yield url


def find_faults(page: Page, label: str, width: int) -> list[str]:
    page.wait_for_function("() => !/loading…|searching…|reading…/.test(document.querySelector('main, body').innerText)")
    if folder := os.environ.get("SCREENSHOTS"):
        page.screenshot(path=f"{folder}/{label}_{width}.png", full_page=True)
    limits = {"minSizePx": 14 if width == min(HEIGHTS) else 12, "shortened": SHORTENED, "wideTables": WIDE_TABLES}
    return [f"{label}: {fault}" for fault in page.evaluate(FIND_FAULTS, limits)]


@pytest.mark.slow("every page in a browser")
@pytest.mark.parametrize("width", HEIGHTS)
def test_no_text_is_cut_off_too_small_or_covered(open_page, troubled_url, width):
    page = open_page(f"{troubled_url}/#token={TOKEN}", width=width, height=HEIGHTS[width], reduced_motion="reduce")
    faults = []
    for name, (path, last_element) in PAGES.items():
        page.goto(troubled_url + path)
        expect(page.locator(last_element).first).to_be_attached()
        faults += find_faults(page, name, width)
        for selector in CLICKS.get(name, ()):
            page.locator(selector).first.click()
            faults += find_faults(page, f"{name}_opened", width)
    assert not faults, "\n".join(faults)


def test_the_check_finds_each_kind_of_fault(open_page):
    page = open_page("about:blank", width=390, height=844)
    page.set_content(
        '<p id="a" style="font-size: 13px">small</p>'
        '<p id="b" style="width: 3em; overflow: hidden; white-space: nowrap">much too long</p>'
        '<div style="position: relative"><p id="d">below</p><b style="position: absolute; inset: 0"></b></div>'
    )
    assert [fault.split(": ")[1].split()[0] for fault in find_faults(page, "sample", 390)] == ["13.0", "cut", "covered"]
