"""Excluded detectors are shown as excluded, with their reason, and never as missing, on every page and in the API."""

import re

import httpx
import pytest
from playwright.sync_api import expect

from tests.support.display.stage import DAY_OBS, wait_until_caught_up
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser

EXPOSURE = DAY_OBS * 100_000 + 1
EXCLUSION_REASON = "noisy since the power cut (ann, since 2026-11-20 20:00 UTC)"
AMPS = {"R22_S11": {"C03": "dead (bob, since 2026-11-01 12:00 UTC)"}}


def take_with_exclusions(stage):
    info = {**stage.info(1), "excluded_amps": AMPS}
    stage.info = lambda *_: info
    stage.post(1, excluded={8: EXCLUSION_REASON}, control={"version": 7, "pattern": "R22", "guaranteed": False})
    stage.finish(range(8))
    summary = stage.gather()
    assert summary.n_expected == 9  # The simulated gather counts all detectors, but this test checks the table row.
    return summary


def test_an_exposure_with_excluded_detectors_is_complete_everywhere(open_page, stage, url):
    take_with_exclusions(stage)
    wait_until_caught_up(url, stage)
    row = httpx.get(f"{url}/api/exposures/{EXPOSURE}", timeout=TIMEOUT_S).json()["row"]
    assert (row["state"], row["n_finished"], row["n_expected"]) == ("complete", 8, 8)
    assert (row["missing"], row["n_excluded"], row["n_excluded_amps"]) == ([], 1, 1)
    assert [(item["name"], item["reason"]) for item in row["excluded"]] == [("R22_S22", EXCLUSION_REASON)]
    csv = httpx.get(f"{url}/api/nights/{DAY_OBS}/csv", timeout=TIMEOUT_S).text.splitlines()
    fields = dict(zip(csv[0].split(","), csv[1].split(","), strict=True))
    assert (fields["state"], fields["n_excluded"], fields["n_excluded_amps"]) == ("complete", "1", "1")

    now = open_page(url)
    pipeline = now.locator("#pipeline")
    expect(pipeline).to_contain_text("8/8")
    expect(pipeline).to_contain_text("processed")
    expect(pipeline).to_contain_text("1 CCD and 1 amplifier excluded")
    name = pipeline.locator(".missing a", has_text="R22_S22")
    expect(name).to_have_attribute("title", f"excluded: {EXCLUSION_REASON}")
    expect(name).to_have_attribute("data-state", "excluded")
    expect(now.locator("#mosaic-note")).to_have_text("")
    expect(now.locator("#plane")).to_have_attribute("aria-label", re.compile("1 excluded"))

    night = open_page(f"{url}/night/{DAY_OBS}")
    expect(night.locator("#table tbody tr").first).to_contain_text("processed, 1 CCD and 1 amplifier excluded")

    page = open_page(f"{url}/exposure/{EXPOSURE}")
    expect(page.locator("#counts")).to_contain_text("processed, 1 CCD and 1 amplifier excluded")
    expect(page.locator("#about")).to_contain_text(EXCLUSION_REASON)
    expect(page.locator("#about")).to_contain_text("R22_S11/C03")
    expect(page.locator("#about")).to_contain_text("dead (bob")
    expect(page.locator("#about tr", has_text="pattern").first).to_contain_text("R22")
    expect(page.locator("#about")).not_to_contain_text("[object Object]")
    expect(page.locator('#detectors tr[data-detector="8"]')).to_contain_text(EXCLUSION_REASON)
