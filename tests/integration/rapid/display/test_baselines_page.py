"""The page of what the verdict has learned."""

import httpx
import pytest
from playwright.sync_api import expect
from pydantic import SecretStr

from tests.support.display.stage import TOKEN
from tests.support.stored_features import store_two_nights
from tests.support.waiting import TIMEOUT_S


@pytest.fixture
def url(stage, serve):
    store_two_nights(stage.results, stage.camera.name)
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def test_changes_need_the_token_and_exactly_one_known_field_or_night(url):
    def forget(token=TOKEN, **body):
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        return httpx.post(f"{url}/api/baselines/forgotten", json=body, headers=headers, timeout=TIMEOUT_S).status_code

    assert forget(token="", night=20261120) == 401
    assert [forget(), forget(field="M13", night=20261120), forget(field="M31")] == [422, 422, 404]
    assert [forget(field=2026112000002), forget(field="M13")] == [201, 409]
    assert httpx.delete(f"{url}/api/baselines/forgotten/1", timeout=TIMEOUT_S).status_code == 401
    learned = httpx.get(f"{url}/api/baselines", timeout=TIMEOUT_S).json()
    assert [field["target"] for field in learned["fields"]] == ["Vega"]


@pytest.mark.browser
def test_a_field_is_forgotten_and_restored_on_a_phone(open_page, url):
    page = open_page(f"{url}/baselines#token={TOKEN}", width=390, height=844)
    expect(page.locator("#configurations")).to_contain_text("10 exposures in 2 nights")
    assert page.evaluate("document.documentElement.scrollWidth") <= 390
    page.get_by_role("button", name="Forget the field M13 in R").click()
    page.get_by_label("Reason").fill("<b>stuck wheel")
    page.get_by_role("button", name="Forget", exact=True).click()
    expect(page.locator("#forgotten")).to_contain_text("<b>stuck wheel")
    expect(page.locator("#fields")).not_to_contain_text("M13")
    page.get_by_role("button", name="Restore the field M13").click()
    page.get_by_role("button", name="Restore", exact=True).click()
    expect(page.locator("#fields")).to_contain_text("M13")
    page.get_by_label("Find a target").fill("veg")
    expect(page.locator("#fields")).not_to_contain_text("M13")
    expect(page.locator("#fields")).to_contain_text("Vega")
