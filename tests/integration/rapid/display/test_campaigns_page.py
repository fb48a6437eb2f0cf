"""Campaigns through the API and on their page, with a real job queue and request server, and simulated workers."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from playwright.sync_api import Page, expect
from pydantic import SecretStr

from rapid.coordination.campaign.listings import open_listing
from rapid.definitions.exposure.naming import raw_key
from tests.support.display.request_server_thread import RequestServerThread
from tests.support.display.stage import DAY_OBS, TOKEN, Stage
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]

COMPARE_S = 240_000
"""Timeout of a comparison, which starts a process that has many modules to import."""


def exposure(seq_num: int) -> int:
    return DAY_OBS * 100_000 + seq_num


def work(stage: Stage, *, n_exposures: int, scale: float = 1.0, fail: frozenset[int] = frozenset()) -> None:
    """Process the given number of queued exposures, in whichever run they belong to."""
    for _ in range(n_exposures):
        for detector in sorted(stage.camera.science_ids):
            if detector in fail:
                stage.fail(detector, "cosmic weather")
                continue
            job = stage.take(detector)
            number = scale * (0.7 + 0.01 * detector + 0.1 * (job.batch.exposure_id % 10))
            result = stage.make_detector_result(
                detector, job.batch.exposure_id, job.batch.pipeline, metrics=lambda *_, n=number: {"psf_fwhm_arcsec": n}
            ).model_copy(update={"run": job.batch.run})
            stage.results.put_result(result)
            stage.job_queue.complete(job, result.metrics)
        gather(stage)


def gather(stage: Stage, n: int = 1) -> None:
    """Make the summaries that are due."""
    for _ in range(n):
        job = stage.job_queue.next_gather("gather-1", timeout_s=TIMEOUT_S)
        assert job is not None, "no gather is due"
        stage.results.put_summary(stage.make_summary(job).model_copy(update={"run": job.batch.run}))
        stage.job_queue.complete_gather(job, {"day_obs": DAY_OBS, "products": {}})


def put_raws(stage: Stage, raws: Path, seq_num: int) -> None:
    """Write placeholder raws for an exposure. They are never opened, because its summary already describes them."""
    for detector in stage.camera.detectors:
        path = raws / raw_key(stage.camera.name, f"CC_O_{DAY_OBS}_{seq_num:06d}", detector.name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(b"not opened")


@pytest.fixture
def raws(stage: Stage, tmp_path: Path) -> Path:
    """A night of three exposures that has been processed, and its raws."""
    folder = tmp_path / "raws"
    for seq_num in (1, 2, 3):
        stage.post(seq_num)
        work(stage, n_exposures=1)
        put_raws(stage, folder, seq_num)
    return folder


@pytest.fixture
def request_server(stage: Stage, raws: Path) -> Iterator[RequestServerThread]:
    with RequestServerThread(stage, listing=open_listing(str(raws), stage.camera)) as server:
        yield server


@pytest.fixture
def url(stage: Stage, raws: Path, serve) -> str:
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN), "raws_url": str(raws)}))


@pytest.fixture
def ask(url: str) -> Callable[..., httpx.Response]:
    """Send a request as a script would, by default with the token."""

    def send(method: str, path: str, *, token: str = TOKEN, **options: Any) -> httpx.Response:
        headers = {"Authorization": f"Bearer {token}", "X-Rapid-User": "script"} if token else {}
        return httpx.request(method, f"{url}/api/campaigns{path}", headers=headers, timeout=COMPARE_S / 1000, **options)

    return send


@pytest.fixture
def begin(ask, url: str) -> Callable[..., dict[str, Any]]:
    """Start a campaign, wait until its batches are enqueued, and return the response that accepted it."""

    def post(run: str = "v2", **order: Any) -> dict[str, Any]:
        response = ask("POST", "", json={"run": run, "nights": [DAY_OBS], **order})
        assert response.status_code == 202, response.text
        actual, version = response.json(), 0
        for _ in range(20):
            asked = {"wait_s": BEYOND_TIMEOUT_S, "after_version": version}
            request = httpx.get(f"{url}/api/requests/{actual['request_id']}", params=asked, timeout=TIMEOUT_S).json()
            if request["request"]["state"] == "running":
                return actual
            version = request["request"]["version"]
        raise AssertionError(f"never running: {request}")

    return post


@pytest.fixture
def wait_for(url: str, ask) -> Callable[[str, str], dict[str, Any]]:
    """Wait until a campaign is in a final state; return it."""

    def wait(run: str, state: str) -> dict[str, Any]:
        request_id = ask("GET", f"/{run}").json()["request_id"]
        response = httpx.get(
            f"{url}/api/requests/{request_id}", params={"wait_s": BEYOND_TIMEOUT_S}, timeout=TIMEOUT_S
        ).json()
        assert response["request"]["state"] == state, response
        return ask("GET", f"/{run}").json()

    return wait


def test_a_campaign_is_started_and_monitored_over_http(ask, begin, wait_for, request_server, stage):
    actual = begin(where="seq_num < 3", label="two of them")
    assert (actual["run"], actual["label"], actual["asked_by"]) == ("v2", "two of them", "script (token)")
    work(stage, n_exposures=2)
    done = wait_for("v2", "done")
    assert (done["answer"]["n_done"], done["answer"]["n_results"]) == (2, 18)
    (listed,) = ask("GET", "", token="").json()["campaigns"]
    assert (listed["run"], listed["state"], listed["progress"]["exposures_done"]) == ("v2", "done", 2)
    assert ask("GET", f"/{actual['request_id']}").json() == done


def test_changes_need_the_token_and_reading_does_not(ask, begin, request_server):
    assert ask("POST", "", token="", json={"run": "v2", "nights": [DAY_OBS]}).status_code == 401
    begin()
    assert ask("DELETE", "/v2", token="wrong-but-long-enough").status_code == 401
    assert ask("POST", "/v2/resume", token="").status_code == 401
    assert ask("GET", "/v2", token="").status_code == 200


INVALID_CAMPAIGNS = [
    ({"run": "v2"}, "nights", "is required"),
    ({"nights": [DAY_OBS]}, "run", "needs a name"),
    ({"run": "v2", "nights": [20261341]}, "nights.0.first", "is not an observing day"),
    ({"run": "v2", "nights": [20260101]}, "nights", "no raw and no result"),
    ({"run": "v2", "nights": [DAY_OBS], "where": "airmass <"}, "where", "too soon"),
    ({"run": "v2", "nights": [DAY_OBS], "where": "psf_fhwm_arcsec_median > 1"}, "where", "did you mean"),
    ({"run": "v2", "nights": [DAY_OBS], "pipeline": "nothing"}, "pipeline", "nothing"),
    ({"run": "v2", "nights": [DAY_OBS], "resume": True}, "resume", "no such field"),
    ({"run": "prompt", "nights": [DAY_OBS]}, "run", "prompt"),
    ([1], "campaign", "object"),
]


def test_an_invalid_campaign_is_rejected_with_its_field(ask, request_server):
    # All cases share one test, because each would otherwise have to set up its own night.
    for order, field, expected_text in INVALID_CAMPAIGNS:
        response = ask("POST", "", json=order)
        assert response.status_code == 422, response.text
        assert response.json()["error"]["field"] == field, order
        assert expected_text in response.json()["error"]["message"]


def test_a_cancelled_campaign_is_resumed_over_http(ask, begin, wait_for, request_server, stage):
    begin()
    assert ask("POST", "/v2/resume").status_code == 409
    assert ask("DELETE", "/v2").status_code == 202
    wait_for("v2", "cancelled")
    gather(stage, 3)
    assert ask("POST", "/v2/resume").status_code == 202
    work(stage, n_exposures=3)
    assert wait_for("v2", "done")["answer"]["n_results"] == 27
    assert len(ask("GET", "").json()["campaigns"]) == 1
    assert ask("POST", "/v9/resume").status_code == 404


def test_missing_results_are_listed_for_a_campaign_or_a_night(ask, begin, wait_for, request_server, stage, url, raws):
    put_raws(stage, raws, 4)  # This exposure was never processed.
    begin(where="seq_num < 3")
    work(stage, n_exposures=2)
    wait_for("v2", "done")
    (report,) = ask("GET", "/v2/holes").json()
    assert (report["n_exposures"], report["n_raws"], report["n_missing"]) == (2, 18, 0)
    night = httpx.get(f"{url}/api/holes/{DAY_OBS}", timeout=TIMEOUT_S).json()
    assert (night["n_exposures"], night["n_missing"], night["holes"][0]["exposure_id"]) == (4, 9, exposure(4))
    refused = httpx.get(f"{url}/api/holes/{DAY_OBS}", params={"run": "promt"}, timeout=TIMEOUT_S)
    assert (refused.status_code, refused.json()["error"]["field"]) == (422, "run")
    assert "did you mean prompt?" in refused.json()["error"]["message"]
    assert ask("GET", "/v2/holes", params={"night": "tomorrow"}).json()["error"]["field"] == "night"
    assert ask("GET", "/v9/holes").status_code == 404


def test_a_campaign_is_compared_over_http(ask, begin, wait_for, request_server, stage):
    begin()
    work(stage, n_exposures=3, scale=1.01)
    wait_for("v2", "done")
    actual = ask("GET", "/v2/compare").json()
    assert (actual["before"], actual["after"], actual["n_exposures"], actual["is_good"]) == ("prompt", "v2", 3, False)
    (fwhm,) = [item for item in actual["metrics"] if item["metric"] == "psf_fwhm_arcsec"]
    assert (fwhm["n"], fwhm["n_outside"]) == (27, 27)
    assert fwhm["median_after"] == pytest.approx(1.01 * fwhm["median_before"])
    page = ask("GET", "/v2/compare", params={"page": True})
    assert page.headers["content-type"].startswith("text/html")
    assert "psf_fwhm_arcsec" in page.text
    nothing = ask("GET", "/v2/compare", params={"before": "v7"})
    assert (nothing.status_code, nothing.json()["error"]["field"]) == (422, "run")


# The page


@pytest.fixture
def open_campaigns(open_page, url) -> Callable[..., Page]:
    def make(*, token: str = TOKEN, query: str = "", **options) -> Page:
        page = open_page(f"{url}/campaigns{query}", **options)
        expect(page.locator("#live")).to_have_text("live")
        if token:
            page.locator("#enter-token").click()
            page.locator("#token-name").fill("ann")
            page.locator("#token").fill(token)
            page.get_by_role("button", name="Continue").click()
            expect(page.locator("#who")).to_contain_text("signed in as ann")
        return page

    return make


def table_row(page: Page, run: str):
    return page.locator(f'#campaigns tr[data-run="{run}"]')


def test_a_campaign_is_started_and_followed_to_its_end_on_the_page(open_campaigns, request_server, stage):
    page = open_campaigns()
    page.evaluate("window.untouched = true")
    page.locator("#c-run").fill("newpsf")
    page.locator("#c-nights").fill(f"{DAY_OBS}")
    page.locator("#c-where").fill("seq_num > 1")
    page.locator("#begin").click()
    expect(table_row(page, "newpsf")).to_contain_text("where seq_num > 1")
    expect(table_row(page, "newpsf").locator(".state")).to_have_text("running")
    expect(page.locator("#chosen")).to_contain_text("newpsf")
    work(stage, n_exposures=1)
    expect(table_row(page, "newpsf")).to_contain_text("1/2")
    work(stage, n_exposures=1)
    expect(table_row(page, "newpsf").locator(".state")).to_have_text("done")
    expect(table_row(page, "newpsf")).to_contain_text("2 of 2 exposures complete, 18 results")
    expect(page.locator("#chosen .counts b")).to_have_text(["2 of 2", "18 of 18", "18", "0 CCDs"])
    expect(page.locator("#state-cards")).to_contain_text("Running0Waiting0Done1")
    assert page.url.endswith("?run=newpsf")
    assert page.evaluate("window.untouched")


def test_missing_results_and_differences_are_shown_on_the_page(
    open_campaigns, begin, wait_for, request_server, stage, raws
):
    begin("newpsf")
    work(stage, n_exposures=1, fail=frozenset({3}))
    work(stage, n_exposures=2)
    wait_for("newpsf", "done")
    page = open_campaigns(token="", query="?run=newpsf")
    expect(page.locator("#not-done")).to_contain_text("cosmic weather")
    page.locator("#show-holes").click()
    expect(page.locator("#holes")).to_contain_text("R22_S10: failed: cosmic weather")
    expect(page.locator("#holes-note")).to_contain_text("3 exposures, 27 raws, 26 results, 1 missing")
    page.locator("#show-compare").click()
    expect(page.locator("#compare-note")).to_contain_text("prompt and newpsf: 3 exposures", timeout=COMPARE_S)
    expect(page.locator("#changes")).to_contain_text("psf_fwhm_arcsec")
    expect(page.locator("#findings")).to_contain_text("other state")
    page.locator("#holes-run").select_option("prompt")
    page.locator("#holes-go").click()
    expect(page.locator("#holes-note")).to_contain_text("prompt: 3 exposures, 27 raws, 27 results, 0 missing")


def test_form_errors_are_shown_at_their_field(open_campaigns, request_server):
    page = open_campaigns(may_complain=True)
    for field, value, message_part in (
        ("run", "prompt", "prompt"),
        ("nights", "tonight", "night"),
        ("where", "airmass <", "too soon"),
    ):
        for path, good in (("run", "v2"), ("nights", str(DAY_OBS)), ("where", "")):
            page.locator(f"#c-{path}").fill(value if path == field else good)
        page.locator("#begin").click()
        expect(page.locator(f'[data-field="{field}"] .error')).to_contain_text(message_part)
    expect(page.locator("#campaigns tr[data-run]")).to_have_count(0)


def test_the_campaigns_page_fits_a_phone(open_campaigns, begin, request_server):
    begin("a-campaign-of-a-long-name", label="a label that is long enough to need more than one line on a phone")
    page = open_campaigns(token="", width=390, height=844, query="?run=a-campaign-of-a-long-name")
    expect(page.locator("#campaigns tr[data-run]")).to_have_count(1)
    expect(page.locator("#chosen")).to_be_visible()
    assert page.evaluate("document.documentElement.scrollWidth") <= 390
