"""A change is whole, says what it does, and is undone exactly by its id."""

import json
import random
import socket
from collections.abc import Iterator
from datetime import UTC, datetime
from urllib.parse import unquote

import httpx
import pytest
from playwright.sync_api import expect
from typer.testing import CliRunner

from payloads.verdict.verdict import LimitedQuantity
from rapid.cli import app
from rapid.judging.verdicts import judge_summary
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_limits import ObserverLimitStore
from tests.support.display.review import FIRST, FWHMS, read_grades
from tests.support.display.review import stage as stage
from tests.support.display.review import url as url
from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.features import make_features
from tests.support.waiting import TIMEOUT_S

NIGHT = f"/nights/{DAY_OBS}"
NIGHTS = (DAY_OBS - 1, DAY_OBS, DAY_OBS + 1)
ANN = {"Authorization": f"Bearer {TOKEN}", "X-Rapid-User": "ann"}
BOB = ANN | {"X-Rapid-User": "bob"}


@pytest.fixture
def api(url) -> Iterator[httpx.Client]:
    with httpx.Client(base_url=f"{url}/api", headers=ANN, timeout=TIMEOUT_S) as client:
        yield client


def undo(api: httpx.Client, reply: httpx.Response) -> httpx.Response:
    return api.post(f"/changes/{reply.headers['Rapid-Change']}/undo")


def cut_off(api: httpx.Client, method: str, path: str, body: object, key: str) -> None:
    """Send all of a request but its last byte, and hang up."""
    content = json.dumps(body)
    headers = ANN | {"Host": "localhost", "Content-Type": "application/json", "Content-Length": len(content)}
    lines = [f"{method} /api{path} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items())]
    with socket.create_connection((api.base_url.host, api.base_url.port), timeout=TIMEOUT_S) as connection:
        connection.sendall("\r\n".join([*lines, f"Idempotency-Key: {key}", "", content[:-1]]).encode())


def read_everything(api: httpx.Client) -> dict[str, object]:
    exclusions = api.get("/exclusions").json()["exclusions"]
    return {
        "log": api.get(f"/log/{DAY_OBS}").json(),
        "grades": [(row["exposure_id"], row["grade"]) for row in api.get(f"{NIGHT}/report").json()["exposures"]],
        "limits": [api.get(f"/nights/{night}/limits").json()["accepted"] for night in NIGHTS],
        "exclusions": exclusions,
        "exposures": api.get("/exposure-exclusions").json(),
        "rules": api.get("/exclusion-rules").json(),
        "forgotten": [entry for entry in api.get("/baselines").json()["forgotten"] if not entry["ended_at"]],
        "control": api.get("/control").json()["state"],
    }


def choose_change(rng: random.Random) -> tuple[str, str, object]:
    """Return a request. Some name an exposure, an entry or a pattern that does not exist."""
    exposures = [FIRST + number for number in rng.sample([*range(1, len(FWHMS) + 1), 900], rng.randint(1, 4))]
    text, number, whole = f"text {rng.randrange(99)}", rng.randint(1, 4), f"?whole_note={rng.random() < 0.7}"
    entry, night = rng.randint(1, 12), rng.choice(NIGHTS)
    period = {"valid_from": "2090-01-01", "valid_to": rng.choice(["2090-06-01", None])}
    return rng.choice([
        ("POST", "/log", {"exposure_ids": exposures, "text": text, "flag": rng.choice(["junk", "questionable", "none", None])}),
        ("POST", "/log", {"day_obs": DAY_OBS, "text": text}),
        ("POST", f"{NIGHT}/grades", {"exposure_ids": exposures, "verdict": rng.choice(["good", "usable", "bad"])}),
        ("POST", f"{NIGHT}/retractions", {"entry_ids": [entry, entry + 1]}),
        ("PATCH", f"/log/{entry}{whole}", {"text": text}),
        ("DELETE", f"/log/{entry}{whole}", None),
        ("POST", f"/log/{entry}/restoration{whole}", None),
        ("POST", f"/nights/{night}/limits", {"requirement": "image_quality", "limit": rng.choice([1.1, 1.23, 2.0, -1])}),
        ("DELETE", f"{NIGHT}/limits/{number}", None),
        ("POST", "/exclusions", {"targets": rng.sample(["0", "0/C00", "0/C01", "0/X"], 2), "reason": text, **period}),
        ("DELETE", f"/exclusions/{number}?at=2090-03-01&group={rng.random() < 0.5}&undo={rng.random() < 0.5}", None),
        ("POST", "/exposure-exclusions", {"exposures": exposures, "reason": text}),
        ("DELETE", f"/exposure-exclusions/{number}", None),
        ("POST", "/exclusion-rules", {"expression": "sky_level_e > 7", "reason": text, "first_day": DAY_OBS}),
        ("DELETE", f"/exclusion-rules/{number}?undo=true", None),
        ("POST", "/baselines/forgotten", {"night": night}),
        ("DELETE", f"/baselines/forgotten/{number}", None),
        ("PATCH", "/control", {"patterns": {"mine": rng.choice(["0", "all", None])}}),
        ("PATCH", "/control", {"pattern": rng.choice(["mine", "all", "0", "nonsense("])}),
    ])  # fmt: skip


@pytest.mark.parametrize("seed", range(2))
def test_random_changes_are_whole_and_can_be_undone_in_any_order(api, seed):
    rng, change_ids, n_refused = random.Random(seed), [], 0
    for _ in range(12):  # What was there before must come back too.
        method, path, body = choose_change(rng)
        api.request(method, path, json=body)
    state = first_state = read_everything(api)

    for index in range(50):
        method, path, body = choose_change(rng)
        if body and rng.random() < 0.2:
            cut_off(api, method, path, body, key=f"key-{index}")
            assert read_everything(api) == state
        reply = api.request(method, path, json=body, headers={"Idempotency-Key": f"key-{index}"})
        assert reply.status_code < 500
        assert "under_way" not in reply.text
        before, state = state, read_everything(api)
        if "Rapid-Change" in reply.headers:
            assert reply.is_success
            change_ids.append(reply.headers["Rapid-Change"])
        else:
            assert state == before, (method, path, body)
        n_refused += reply.is_error
    assert len(change_ids) > 15
    assert n_refused > 5

    for _ in range(40 * len(change_ids)):
        if change_ids:
            reply = api.post(f"/changes/{(change_id := rng.choice(change_ids))}/undo")
            assert reply.is_success or reply.json()["error"]["code"] in {"cannot_undo", "later_change"}
            if reply.is_success:
                change_ids.remove(change_id)
                assert api.post(f"/changes/{change_id}/undo").status_code == 409
    assert not change_ids
    assert read_everything(api) == first_state


def test_an_edit_keeps_the_author_the_time_and_an_overruled_flag(api):
    note = api.post("/log", json={"exposure_id": FIRST + 1, "text": "Dew.", "flag": "junk"}).json()
    removal = api.post("/log", json={"exposure_id": FIRST + 1, "flag": "none"}).json()
    edited = api.patch(f"/log/{note['id']}", json={"text": "Frost."}, headers=BOB).json()
    assert (edited["author"], edited["created_at"]) == (note["author"], note["created_at"])
    assert edited["edited_by"].startswith("bob")
    assert api.get(f"/log/{DAY_OBS}").json()["flags"] == {}
    assert "Dew." in api.get(f"/log/{DAY_OBS}?history=true").text

    api.delete(f"/log/{removal['id']}")
    assert api.get(f"/log/{DAY_OBS}").json()["flags"] == {str(FIRST + 1): "junk"}


def test_the_reply_says_that_a_flag_overrules_the_grade_and_why_it_cannot_be_undone(api, stage):
    api.post("/log", json={"exposure_id": FIRST + 1, "flag": "junk"})
    graded = api.post(f"{NIGHT}/grades", json={"exposure_ids": [FIRST + 1], "verdict": "good"})
    assert unquote(graded.headers["Rapid-Outcome"]).endswith("Good. But the flag keeps it Bad.")

    edited = api.patch(f"/log/{graded.json()['entry_ids'][0]}", json={"text": "It is fine."})
    refusal = undo(api, graded).json()["error"]
    assert refusal["code"] == "later_change"
    assert refusal["message"].startswith(f"First undo the later change {edited.headers['Rapid-Change']}")
    settings = stage.settings
    env = {"RAPID_CAMERA": "LATISS", "RAPID_REDIS_URL": settings.redis_url, "RAPID_RESULTS_URL": settings.results_url}
    assert "Edited the entry" in CliRunner().invoke(app, ["undo"], env=env).output
    for reply in (edited, graded):
        assert "Undone" in CliRunner().invoke(app, ["undo", reply.headers["Rapid-Change"]], env=env).output
    assert read_grades(stage) == {}


def test_the_reply_says_that_an_entry_is_on_exposures_that_have_not_arrived(api):
    def flag(exposure_id: int) -> str:
        reply = api.post("/log", json={"exposure_id": exposure_id, "flag": "junk", "force": True})
        return unquote(reply.headers["Rapid-Outcome"])

    assert "not arrived" not in flag(FIRST + 1)
    assert flag(FIRST + len(FWHMS) + 2).endswith("It has not arrived yet, and the entry will apply then.")


def test_a_limit_holds_until_the_next_one_and_leaves_the_others_alone(api):
    def set_limit(night: int, limit: float) -> httpx.Response:
        return api.post(f"/nights/{night}/limits", json={"requirement": "image_quality", "limit": limit})

    def read_limits() -> list[list[float]]:
        return [[limit["value"] for limit in limits] for limits in read_everything(api)["limits"]]

    tonight = set_limit(DAY_OBS, 2.7)
    earlier = set_limit(DAY_OBS - 1, 4.5)
    assert read_limits() == [[4.5], [2.7], [2.7]]
    undo(api, tonight)
    assert read_limits() == [[4.5], [4.5], [4.5]]
    set_limit(DAY_OBS, 2.7)
    undo(api, earlier)
    assert read_limits() == [[], [2.7], [2.7]]


def test_the_reach_of_a_limit_counts_the_grades_that_then_change(api):
    query = {"requirement": "image_quality", "limit": 1.1}
    before = read_everything(api)["grades"]
    reach = api.get(f"/nights/{DAY_OBS - 1}/limits/reach", params=query).json()
    api.post(f"/nights/{DAY_OBS - 1}/limits", json=query)
    assert reach["n_changed"] == {str(DAY_OBS): len(set(read_everything(api)["grades"]) - set(before))}
    assert f"1 other night ({DAY_OBS}), and 4 grades there" in reach["other_nights"]
    assert api.get(f"/nights/{DAY_OBS + 1}/limits/1/reach").json() == reach


def test_a_verdict_that_is_made_again_takes_no_later_limit(stage):
    summary, then = stage.results.latest_summary("LATISS", FIRST + 12), datetime.now(UTC)
    limits = ObserverLimitStore(stage.results.engine)
    limits.accept("LATISS", DAY_OBS, LimitedQuantity.IMAGE_QUALITY, 1.1, author="ann", now=datetime.now(UTC))
    features = make_features(12, fwhm=FWHMS[-1], setup={"camera": "LATISS", "pixel_arcsec": 0.1})
    features = features.model_copy(update={"exposure_id": summary.exposure, "day_obs": DAY_OBS})
    assert judge_summary(summary, stage.results, features=features).judgement == "bad"
    assert judge_summary(summary, stage.results, features=features, limits_as_of=then) == summary.verdict


def test_a_key_belongs_to_one_user_and_one_body(api):
    def write(text: str, user: dict[str, str], key: str) -> httpx.Response:
        return api.post("/log", json={"day_obs": DAY_OBS, "text": text}, headers=user | {"Idempotency-Key": key})

    first = write("Dome opened", ANN, "k")
    repeated = write("Dome opened", ANN, '"k"')
    assert (repeated.json(), repeated.headers["Rapid-Change"]) == (first.json(), first.headers["Rapid-Change"])
    assert write("Wind", ANN, "k").status_code == 422
    assert write("Wind", BOB, "k").status_code == 201
    assert [entry["text"] for entry in api.get(f"/log/{DAY_OBS}").json()["entries"]] == ["Dome opened", "Wind"]


@pytest.mark.browser
def test_a_refused_range_flags_nothing_and_a_saved_one_can_be_taken_back(open_page, url, api):
    page = open_page(f"{url}/log/{DAY_OBS}#token={TOKEN}", may_complain=True)
    page.locator("#comment-flag").select_option("junk")
    page.locator("#comment-seq").fill("10..900")
    page.locator("#comment-form .primary").click()
    expect(page.locator("#comment-form .error:visible")).to_be_visible()
    assert api.get(f"/log/{DAY_OBS}").json()["flags"] == {}

    page.locator("#comment-seq").fill("7, 9 11")
    page.locator("#comment-form .primary").click()
    expect(page.locator("#outcome")).to_contain_text("Flagged 3 exposures")
    expect(page.locator("#entries summary")).to_contain_text("3 exposures: ")
    page.locator("#outcome button").click()
    expect(page.locator("#entries")).to_have_text("No entries for this night yet.")


@pytest.mark.browser
def test_removing_a_limit_of_other_nights_asks_first(open_page, url, api):
    api.post(f"{NIGHT}/limits", json={"requirement": "image_quality", "limit": 1.1})
    page = open_page(f"{url}/night/{DAY_OBS + 5}#token={TOKEN}")
    page.locator("#limit-notes button").click()
    expect(page.locator("dialog")).to_contain_text("4 grades there")
    assert api.get(f"{NIGHT}/limits").json()["accepted"]


def test_the_pages_that_follow_a_change_share_one_reply_and_get_no_body_twice(api, monkeypatch):
    monkeypatch.setattr("rapid.display.shared_replies.SHARED_FOR_S", TIMEOUT_S)
    follows = {"Rapid-Follows": "1"}
    reads, read = [], NightLog.entries
    monkeypatch.setattr(NightLog, "entries", lambda *args, **options: reads.append(args) or read(*args, **options))
    api.get(f"/log/{DAY_OBS}", headers=follows)
    n_reads = len(reads)
    for _ in range(40):
        api.get(f"/log/{DAY_OBS}", headers=follows)
    assert 0 < n_reads <= len(reads) < 10 * n_reads  # The server's start may still raise the revision.

    conditional = follows | {"If-None-Match": api.get(f"/log/{DAY_OBS}", headers=follows).headers["ETag"]}
    assert api.get(f"/log/{DAY_OBS}", headers=conditional).status_code == 304
    api.post("/log", json={"day_obs": DAY_OBS, "text": "Dew."})
    assert "Dew." in api.get(f"/log/{DAY_OBS}", headers=conditional).text
