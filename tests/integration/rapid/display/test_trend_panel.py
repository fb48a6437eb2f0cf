"""The panel of trends, and the charts of a statistic that a limit grades."""

import re
from datetime import date

import httpx
import numpy as np
import pytest
from playwright.sync_api import expect

from payloads.verdict.verdict import Check, Judgement, Verdict
from replay.simulated.trends import METRICS, list_channels, load_arrays, simulate
from tests.support.display.sample_night import write_summary
from tests.support.display.stage import DAY_OBS
from tests.support.records import make_result
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser


def write_graded(stage, seq_num):
    check = Check(requirement="n_stars_min", title="Stars", value=40.0, limit=30.0, is_upper=False, judgement="good")
    metrics = {"n_stars_median": 90.0, "psf_fwhm_arcsec_median": 0.8}
    for detector, n_stars in ((3, 40), (4, 90)):
        place = {"camera": stage.camera.name, "image_type": "science"}
        stage.results.put_result(make_result(seq_num, detector, metrics={"n_stars": n_stars}).model_copy(update=place))
    write_summary(stage, seq_num, metrics=metrics, verdict=Verdict(judgement=Judgement.GOOD, checks=(check,)))


def test_a_trend_of_the_sky_appears_without_a_reload_and_has_the_graded_statistic(open_page, make_stage, serve):
    stage = make_stage("LSSTComCam")
    url = serve(stage.settings)
    page = open_page(f"{url}/calibrations")
    expect(page.locator("#n-alarms")).to_have_text("0 open")
    expect(page.locator("#trend-panel")).to_be_hidden()

    stage.post(1, [3])
    stage.finish([3])
    job = stage.job_queue.next_gather("gather-1", timeout_s=TIMEOUT_S)
    write_graded(stage, 1)
    stage.job_queue.complete_gather(job, {"day_obs": DAY_OBS, "products": {}})
    page.get_by_label("Search the metrics").fill("n_stars")
    expect(page.locator("#trend")).to_have_attribute("aria-label", re.compile(r"min of LSSTComCam: .*limit 30"))

    query = {"metric": "n_stars", "image_type": "science"}
    (series,) = httpx.get(f"{url}/api/trends/series", params=query).json()["series"]
    assert (series["key"]["metric"], series["amps"], series["limit"]) == ("n_stars_min", {"": [40.0]}, 30.0)


def test_a_night_has_the_graded_statistic_in_its_table_and_chart(open_page, make_stage, serve):
    stage = make_stage("LSSTComCam")
    names = ("sky_level_e", "defocus_residual_um")
    limit = {"title": "", "value": 437.0, "limit": 500.0, "is_upper": True, "judgement": "good"}
    verdict = Verdict(judgement=Judgement.GOOD, checks=[Check(requirement=f"{name}_max", **limit) for name in names])
    write_summary(stage, 1, metrics={f"{name}_median": 100.0 for name in names}, verdict=verdict)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
    expect(page.locator("tr[data-id]").first).to_contain_text("437")
    expect(page.locator("[data-lane=focus]")).to_have_text("Defocus, max")


def test_the_menu_is_grouped_has_unique_names_and_can_be_searched(open_page, make_stage, serve):
    stage, rng = make_stage("LSSTComCam"), np.random.default_rng(0)
    channels = list_channels(stage.camera)
    load_arrays(
        stage.results.engine,
        "LSSTComCam",
        channels,
        METRICS,
        lambda m: simulate(m, 3, len(channels), rng),
        date(2026, 8, 1),
    )
    page = open_page(f"{serve(stage.settings)}/calibrations")
    options = page.locator("#trend-metric optgroup option")
    expect(options).to_have_count(len(METRICS))
    assert len(set(options.all_text_contents())) == len(METRICS)
    page.get_by_label("Search the metrics").fill("gain 06 flats")
    expect(options).to_have_text([re.compile("Gain.*flats")])
    expect(page.locator("#trend")).to_have_attribute("aria-label", re.compile("^Gain electron per adu like 06 of"))
