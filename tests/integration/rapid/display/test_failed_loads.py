"""A page that cannot load its data says so, and recovers without a new event or a reload."""

import pytest
from playwright.sync_api import Route, expect

from tests.support.display.stage import DAY_OBS

pytestmark = pytest.mark.browser

FAILURES = {
    "no connection": (Route.abort, "the server cannot be reached"),
    "status 503": (lambda route: route.fulfill(status=503, body=""), "HTTP status 503"),
}


@pytest.fixture(scope="module")
def shared_stage(shared_stage):
    shared_stage.put_night(3)
    return shared_stage


@pytest.mark.parametrize(
    ("path", "resource", "selector", "failure"),
    [
        (f"/night/{DAY_OBS}", f"/api/nights/{DAY_OBS}", "#count", "no connection"),
        (f"/night/{DAY_OBS}", f"/api/log/{DAY_OBS}", "#flags-note", "status 503"),
        ("/", f"/api/nights/{DAY_OBS}", "#night-note", "status 503"),
        ("/control", "/api/control", "#load-error", "status 503"),
        ("/control", "/api/exclusions", "#off-error", "no connection"),
        ("/requests", "/api/requests?limit=300", "#list-error", "status 503"),
        ("/campaigns", "/api/campaigns", "#page-error", "no connection"),
    ],
)
def test_a_page_recovers_from_a_failed_request(open_page, shared_url, path, resource, selector, failure):
    fail, message = FAILURES[failure]
    page = open_page("about:blank", may_complain=True)
    page.route(lambda address: address == shared_url + resource, lambda route, _: fail(route))
    page.goto(shared_url + path)
    error = page.locator(f"{selector}:visible", has_text=message)
    expect(error).to_have_count(1)
    page.unroute_all(behavior="ignoreErrors")
    expect(error).to_have_count(0)


def test_the_night_appears_after_a_timeout(open_page, shared_url):
    page = open_page("about:blank", may_complain=True)
    page.add_init_script("window.realTimeout = AbortSignal.timeout; AbortSignal.timeout = () => AbortSignal.abort();")
    page.goto(f"{shared_url}/night/{DAY_OBS}")
    expect(page.locator("#count")).to_have_text("the server did not respond within 120 s")
    page.evaluate("() => { AbortSignal.timeout = window.realTimeout; }")
    expect(page.locator("#count")).to_have_text("3")
