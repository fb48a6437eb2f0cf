"""The API for calibs: listing them with their failed tests, and certifying them with a token and a reason."""

from datetime import UTC, datetime

import httpx
import pytest
from pydantic import SecretStr

from rapid.stores.results.models import CalibRecord, CalibState
from tests.support.display.stage import TOKEN
from tests.support.waiting import TIMEOUT_S

SIGNED_IN = {"Authorization": f"Bearer {TOKEN}", "X-Rapid-User": "ann"}


@pytest.fixture
def url(stage, serve):
    for name, changes in (
        ("fine", {"outcome": "pass"}),
        ("bad", {"state": CalibState.REJECTED, "outcome": "fail", "failures": ["C00 NOISE"]}),
    ):
        record = CalibRecord(
            calib_id=name, camera=stage.camera.name, detector=4, kind="bias", valid_from=datetime(2026, 11, 20, 20),  # noqa: DTZ001 - TAI
            version=1, path=f"{name}.fits", sha256=name, created_at=datetime.now(UTC), **changes,
        )  # fmt: skip
        stage.results.add_calib(lambda version, made=record: made.model_copy(update={"version": version}))
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def call(url, method, path, *, headers=SIGNED_IN, **options):
    return httpx.request(method, f"{url}/api{path}", headers=headers, timeout=TIMEOUT_S, **options)


def test_overriding_a_failed_verification_needs_a_token_and_a_reason(url):
    listed = {item["calib_id"]: item for item in call(url, "GET", "/calibs", headers={}).json()}
    assert (listed["bad"]["state"], listed["bad"]["failures"]) == ("rejected", ["C00 NOISE"])
    assert [item["calib_id"] for item in call(url, "GET", "/calibs?state=certified", headers={}).json()] == ["fine"]
    expected = {"state": "certified"}
    assert call(url, "POST", "/calibs/bad/state", headers={}, json=expected).status_code == 401
    refused = call(url, "POST", "/calibs/bad/state", json=expected)
    assert refused.status_code == 422
    assert "C00 NOISE" in refused.json()["error"]["message"]
    silent = call(url, "POST", "/calibs/bad/state", json={**expected, "override": True})
    assert (silent.status_code, silent.json()["error"]["field"]) == (422, "reason")
    done = call(url, "POST", "/calibs/bad/state", json={**expected, "override": True, "reason": "known"})
    assert done.status_code == 200, done.text
    assert (done.json()["state"], done.json()["is_overridden"]) == ("certified", True)
    assert [item["state"] for item in done.json()["history"]] == ["rejected", "certified"]
    assert done.json()["history"][1]["author"] == "ann (token)"


def test_a_withdrawn_calib_is_no_longer_chosen_except_as_of_an_earlier_time(url):
    response = call(url, "POST", "/calibs/fine/state", json={"state": "withdrawn", "reason": "light leak"})
    assert response.status_code == 200, response.text
    assert call(url, "GET", "/calibs?state=certified", headers={}).json() == []
    before = response.json()["history"][0]["at"]
    then = call(url, "GET", "/calibs", headers={}, params={"as_of": before}).json()
    assert [item["calib_id"] for item in then] == ["fine"]


def test_an_unknown_calib_or_verification_is_not_found(url):
    assert call(url, "GET", "/calibs/nothing", headers={}).status_code == 404
    assert call(url, "POST", "/calibs/nothing/verification").status_code == 404
    assert call(url, "GET", "/verification/2026112099999", headers={}).status_code == 404


@pytest.mark.parametrize(
    ("path", "field"),
    [
        ("/calibs?kind=foo", "kind"),
        ("/calibs?detector=77", "detector"),
        ("/calibs?physical_filter=zz", "physical_filter"),
        ("/calibrations/masters?kind=foo", "kind"),
        ("/calibrations/nights/20261399", "day_obs"),
        ("/trends/alarms?detector=77", "detector"),
        ("/trends/alarms?metric=flat_levl_e", "metric"),
        ("/trends/map?metric=stdev_e&first_day=20261201&last_day=20261101", "first_day"),
        ("/trends/series?metric=stdev_e&detector=4&last_day=20261399", "last_day"),
        ("/exclusions?detector=77", "detector"),
        ("/exposure-exclusions?day_obs=20261399", "day_obs"),
        ("/exposure-exclusions?exposure=5", "exposure"),
    ],
)
def test_an_impossible_query_is_rejected_with_its_field(empty_display, path, field):
    response = call(empty_display, "GET", path, headers={})
    assert (response.status_code, response.json()["error"]["field"]) == (422, field)


@pytest.mark.parametrize(
    ("path", "field"),
    [
        ("series?metric=foo&detector=4", "metric"),
        ("series?metric=foo&detector=77", "detector"),
        ("map?metric=foo", "metric"),
    ],
)
def test_an_unknown_trend_is_not_found_and_names_the_field(empty_display, path, field):
    response = call(empty_display, "GET", f"/trends/{path}", headers={})
    assert (response.status_code, response.json()["error"]["field"]) == (404, field)


def test_a_valid_kind_without_calibs_gives_an_empty_list(url):
    for path in ("/calibs?kind=crosstalk", "/calibrations/masters?kind=ptc", "/calibs?detector=0"):
        response = call(url, "GET", path, headers={})
        assert (response.status_code, response.json()) == (200, []), path
