"""The API for excluding exposures from calib builds, by id or by rule, and for finding affected results."""

import httpx
import pytest
from pydantic import SecretStr

from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.waiting import TIMEOUT_S

SIGNED_IN = {"Authorization": f"Bearer {TOKEN}", "X-Rapid-User": "ann"}
FIRST = DAY_OBS * 100_000 + 1


@pytest.fixture
def url(stage, serve):
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def call(url, method, path, *, headers=SIGNED_IN, **options):
    return httpx.request(method, f"{url}/api{path}", headers=headers, timeout=TIMEOUT_S, **options)


def test_an_exposure_is_excluded_listed_and_included_again(url):
    shown = {"exposures": [FIRST], "detectors": ["R22_S11"], "reason": "shutter stuck"}
    assert call(url, "POST", "/exposure-exclusions", headers={}, json=shown).status_code == 401
    response = call(url, "POST", "/exposure-exclusions", json=shown)
    assert response.status_code == 201, response.text
    (made,) = response.json()
    assert (made["exposure"], made["detector"], made["author"]) == (FIRST, 4, "ann (token)")
    assert call(url, "POST", "/exposure-exclusions", json=shown).status_code == 409
    assert call(url, "GET", f"/exposure-exclusions?exposure={FIRST}", headers={}).json() == [made]
    undone = call(url, "DELETE", f"/exposure-exclusions/{made['id']}", params={"reason": "fine"}).json()
    assert (undone["ended_by"], undone["end_reason"]) == ("ann (token)", "fine")
    assert call(url, "GET", "/exposure-exclusions", headers={}).json() == []
    assert call(url, "DELETE", "/exposure-exclusions/99").status_code == 404


def test_an_unknown_exposure_is_rejected_with_a_suggestion_unless_forced(stage, url):
    stage.put_night(3, day_obs=20201120)
    shown = {"exposures": ["2020112000001-2", 2020112000099], "reason": "shutter stuck"}
    response = call(url, "POST", "/exposure-exclusions", json=shown)
    fault = response.json()["error"]
    assert (response.status_code, fault["code"], fault["field"]) == (422, "unknown_exposure", "exposures")
    assert "has no 2020112000099; the nearest exposure is 2020112000003" in fault["message"]
    assert call(url, "GET", "/exposure-exclusions", headers={}).json() == []
    assert len(call(url, "POST", "/exposure-exclusions", json={**shown, "force": True}).json()) == 3

    comment = {"exposure_id": 2020112000099, "text": "Satellite."}
    assert call(url, "POST", "/log", json=comment).json()["error"]["field"] == "exposure_id"
    assert call(url, "POST", "/log", json={**comment, "force": True}).status_code == 201


@pytest.mark.parametrize("typed", [202611200001, "2026112000001-x", "2026132000001", "newest"])
def test_an_invalid_exposure_id_is_rejected_with_its_field(shared_url, typed):
    response = call(shared_url, "POST", "/exposure-exclusions", json={"exposures": [FIRST, typed], "reason": "x"})
    assert (response.status_code, response.json()["error"]["field"]) == (422, "exposures.1"), response.text


def test_a_rule_is_previewed_added_and_ended(url):
    shown = {"expression": "level > 5", "first_day": DAY_OBS}
    assert call(url, "POST", "/exclusion-rules/preview", headers={}, json=shown).json() == {"n_found": 0, "found": []}
    wrong = call(url, "POST", "/exclusion-rules", json={**shown, "expression": "level >", "reason": "x"})
    assert (wrong.status_code, wrong.json()["error"]["field"]) == (422, "expression")
    made = call(url, "POST", "/exclusion-rules", json={**shown, "reason": "light leak"}).json()
    assert made["n_found"] == 0
    number = made["rule"]["id"]
    assert [item["id"] for item in call(url, "GET", "/exclusion-rules", headers={}).json()] == [number]
    assert (
        call(url, "DELETE", f"/exclusion-rules/{number}", params={"undo": "true"}).json()["ended_by"] == "ann (token)"
    )
    assert call(url, "GET", "/exclusion-rules", headers={}).json() == []


def test_unknown_calibs_and_records_are_reported_as_errors(shared_url):
    response = call(shared_url, "GET", "/calibs/no-such-calib/affected", headers={})
    assert (response.status_code, response.json()["error"]["field"]) == (422, "calib")
    response = call(shared_url, "GET", f"/exposures/{FIRST}/affected", headers={})
    assert (response.status_code, response.json()["error"]["field"]) == (422, "exposure")
