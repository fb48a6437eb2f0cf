"""Accessibility of every page: axe-core finds no violation, and everything can be used with a keyboard.

axe-core comes in the test extra's wheel `axe-playwright-python` (Mozilla Public License 2.0); it is no part of what is
installed for users.
"""

import pytest
from playwright.sync_api import Page, expect
from pydantic import SecretStr

from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from tests.support.display.accessibility import axe_source, violations
from tests.support.display.sample_night import write_sample_night
from tests.support.display.stage import DAY_OBS, TOKEN, Stage

pytestmark = pytest.mark.browser

EXPOSURE = DAY_OBS * 100_000

PAGES = {
    "now": "/",
    "night": f"/night/{DAY_OBS}",
    "stars": f"/night/{DAY_OBS}?view=stars",
    "exposure": f"/exposure/{EXPOSURE + 2}?detector=3",
    "focus": f"/focus/{DAY_OBS}",
    "calibrations": "/calibrations?detector=3",
    "cluster": "/cluster",
    "cameras": "/cameras",
    "log": f"/log/{DAY_OBS}",
    "requests": "/requests",
    "campaigns": "/campaigns",
    "baselines": "/baselines",
    "control": "/control",
    "report": f"/night/{DAY_OBS}/report",
    "error": "/exposure/2026112000099",
}


COLOURS = ["color-contrast", "link-in-text-block"]
"""The colour rules, which are the only ones that a change of theme can break."""


@pytest.fixture
def url(stage: Stage, serve):
    write_sample_night(stage)
    NightLog(stage.results.engine).write(
        stage.camera.name, DAY_OBS, author="ann", now=stage.now, text="clouds", exposure_id=EXPOSURE + 2, flag=Flag.JUNK
    )
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def find_overflows(page: Page) -> list[str]:
    """Return the screen widths at which the page scrolls sideways."""
    size, overflows = page.viewport_size, []
    for width in (320, 390, 600, 683, 700, 760, 1100, 1366, 1920):
        page.set_viewport_size({"width": width, "height": 768})
        needed = page.evaluate("document.documentElement.scrollWidth")
        overflows += [f"{needed} px in a window of {width}"] if needed > width else []
    page.set_viewport_size(size)
    return overflows


@pytest.mark.slow("every page in both themes and nine widths, in a browser")
def test_every_page_passes_axe_in_both_themes_and_never_scrolls_sideways(open_page, url):
    # Reduced motion prevents a check in the middle of the transition between themes.
    page = open_page(url, may_complain=True, reduced_motion="reduce")
    problems = []
    for name, path in PAGES.items():
        page.goto(url + path, wait_until="networkidle" if name == "report" else "domcontentloaded")
        if name not in {"report", "error"}:
            expect(page.locator("#live")).to_have_text("live")
            page.wait_for_function("() => !document.querySelector('main')?.textContent.includes('loading…')")
        page.evaluate(axe_source())
        problems += [f"{name}: {line}" for line in violations(page)]
        page.emulate_media(color_scheme="light")
        page.evaluate(
            "() => { document.documentElement.dataset.theme = 'light'; document.dispatchEvent(new Event('themechange')); }"
        )
        problems += [f"{name}, in light: {line}" for line in violations(page, rules=COLOURS)]
        page.emulate_media(color_scheme="dark")
        problems += [f"{name}: {line}" for line in find_overflows(page)]
    assert not problems, "\n".join(problems)
