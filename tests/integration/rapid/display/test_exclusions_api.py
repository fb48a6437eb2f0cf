"""The API for excluding detectors and amplifiers, and for including them again."""

import json
from datetime import datetime

import httpx
import pytest
from pydantic import SecretStr

from tests.support.display.api import listen
from tests.support.display.stage import BEGIN, DAY_OBS, TOKEN
from tests.support.waiting import TIMEOUT_S

SIGNED_IN = {"Authorization": f"Bearer {TOKEN}", "X-Rapid-User": "ann"}


@pytest.fixture
def url(stage, serve):
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def call(url, method, path="", *, headers=SIGNED_IN, **options):
    return httpx.request(method, f"{url}/api/exclusions{path}", headers=headers, timeout=TIMEOUT_S, **options)


def exclude(url, *targets, **fields):
    response = call(url, "POST", json={"targets": list(targets), "reason": "noisy", **fields})
    assert response.status_code == 201, response.text
    return response.json()["exclusions"]


def listed(url, query=""):
    return call(url, "GET", query, headers={}).json()["exclusions"]


def test_exclusions_can_be_read_without_a_token(url):
    made = exclude(url, "R22_S11", 5, "R22_S00/C01", reason="  board unplugged ")
    assert [(item["detector"], item["amp"]) for item in made] == [(4, None), (5, None), (0, "C01")]
    assert {(item["author"], item["reason"], item["is_active"]) for item in made} == {
        ("ann (token)", "board unplugged", True)
    }
    assert sorted(item["id"] for item in listed(url)) == sorted(item["id"] for item in made)
    item = call(url, "GET", f"/{made[0]['id']}", headers={}).json()
    assert item == made[0]


def test_the_response_has_the_location_of_the_new_exclusion(url):
    response = call(url, "POST", json={"targets": [4], "reason": "noisy"})
    assert call(url, "GET", response.headers["location"].removeprefix("/api/exclusions")).json()["detector"] == 4


def test_an_ended_exclusion_stays_in_the_history(url):
    (made,) = exclude(url, 4)
    ended = call(url, "DELETE", f"/{made['id']}", params={"reason": "fixed"}).json()
    assert (ended["ended_by"], ended["end_reason"], ended["is_active"]) == ("ann (token)", "fixed", False)
    assert listed(url) == []
    assert [item["id"] for item in listed(url, "?history=true")] == [made["id"]]
    assert [item["id"] for item in listed(url, "?history=true&detector=5")] == []


def test_an_undone_exclusion_applies_to_no_exposure(url):
    (made,) = exclude(url, 4, valid_from="20260101")
    undone = call(url, "DELETE", f"/{made['id']}", params={"undo": "true"}).json()
    assert undone["valid_to"] == undone["valid_from"]
    exclude(url, 4, valid_from="20260101")


def test_an_exclusion_applies_from_the_next_exposure(stage, url):
    with listen(url) as viewer:
        stage.post(1)
        viewer.next("exposures")
        (made,) = exclude(url, 4)
    begin = stage.info(1)["begin"]
    late = datetime.fromisoformat(made["valid_from"]).replace(tzinfo=None) - datetime.fromisoformat(begin)
    assert -37 < late.total_seconds() < -36, "TAI is 37 s ahead of UTC"
    assert BEGIN.year == DAY_OBS // 10_000


def test_a_future_exclusion_is_not_active_yet(url):
    (made,) = exclude(url, 4, valid_from="2090-01-01T00:00", valid_to="20900101")
    assert (made["valid_from"], made["valid_to"]) == ("2090-01-01T00:00:00Z", "2090-01-02T12:00:00Z")
    assert [item["is_active"] for item in listed(url)] == [False]


def test_open_pages_are_notified_of_a_change(url):
    with listen(url) as viewer:
        viewer.next("heartbeat")
        exclude(url, "R22_S11", "R22_S12/C01")
        assert viewer.next("exclusions")[1] == {"what": "excluded", "names": ["R22_S11", "R22_S12/C01"]}


@pytest.mark.parametrize(
    ("body", "field"),
    [
        pytest.param({"targets": ["R99_S99"], "reason": "x"}, "targets", id="no such detector"),
        pytest.param({"targets": ["R22_S11/C99"], "reason": "x"}, "targets", id="no such amp"),
        pytest.param({"targets": [], "reason": "x"}, "targets", id="nothing named"),
        pytest.param({"targets": [4] * 301, "reason": "x"}, "targets", id="too much named"),
        pytest.param({"targets": [4]}, "reason", id="no reason"),
        pytest.param({"targets": [4], "reason": "  "}, "reason", id="blank reason"),
        pytest.param({"targets": [4], "reason": "x" * 501}, "reason", id="endless reason"),
        pytest.param({"targets": [4], "reason": "x\u0000y"}, "reason", id="control character"),
        pytest.param({"targets": [4], "reason": "x", "valid_from": "soon"}, "valid_from", id="no time"),
        pytest.param(
            {"targets": [4], "reason": "x", "valid_from": "20261120", "valid_to": "20261118"},
            "valid_to",
            id="backwards",
        ),
        pytest.param({"targets": [4], "reason": "x", "author": "eve"}, "author", id="in another's name"),
        pytest.param([], "body", id="no object"),
    ],
)
def test_a_bad_request_names_the_field_and_changes_nothing(shared_url, body, field):
    response = call(
        shared_url, "POST", content=json.dumps(body), headers={**SIGNED_IN, "Content-Type": "application/json"}
    )
    assert response.status_code == 422
    assert response.json()["error"]["field"].split(".")[0] == field
    assert listed(shared_url, "?history=true") == []


def test_a_conflict_names_the_other_change(url):
    (made,) = exclude(url, 4)
    again = call(url, "POST", json={"targets": ["R22_S11"], "reason": "me too"})
    assert again.status_code == 409
    assert "R22_S11 is excluded already: noisy (ann" in again.json()["error"]["message"]
    assert call(url, "DELETE", f"/{made['id']}").status_code == 200
    second = call(url, "DELETE", f"/{made['id']}")
    assert (second.status_code, second.json()["error"]["code"]) == (409, "ended_already")


@pytest.mark.parametrize("path", ["/99", "/0", "/x", "/99999999999999999999"])
def test_an_unknown_exclusion_is_not_found(shared_url, path):
    for method in ("GET", "DELETE"):
        response = call(shared_url, method, path)
        assert response.status_code in {404, 422}
        assert response.json()["error"]["message"]


@pytest.mark.parametrize("headers", [{}, {"Authorization": "Bearer wrong-token-wrong"}], ids=["none", "wrong"])
def test_without_the_token_nothing_changes(url, headers):
    (made,) = exclude(url, 4)
    assert call(url, "POST", json={"targets": [5], "reason": "x"}, headers=headers).status_code == 401
    assert call(url, "DELETE", f"/{made['id']}", headers=headers).status_code == 401
    assert [item["detector"] for item in listed(url)] == [4]


def test_where_no_token_is_configured_nothing_can_be_changed(stage, serve):
    url = serve(stage.settings)
    assert call(url, "POST", json={"targets": [5], "reason": "x"}).status_code == 403
    assert listed(url) == []
