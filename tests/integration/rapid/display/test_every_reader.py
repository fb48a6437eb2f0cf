"""After each event of a night, every reader gives the same grade, the same open move and the same currency.

The pages are opened once, so each must learn of an event by itself.
"""

import csv
import json
import os
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from importlib import resources
from typing import NamedTuple

import httpx
import pytest
from playwright.sync_api import Page
from pydantic import SecretStr

from payloads.verdict.verdict import Verdict
from rapid.client import RapidClient
from rapid.client.errors import NoAnswerError
from rapid.client.tables import RapidData
from rapid.coordination.next_visit.models import NextVisit
from rapid.coordination.next_visit.store import announce
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.job_queue.models import BatchKey, EventKind, WorkerSpec
from rapid.judging.verdicts import judge_summary
from tests.support.alerts.orders import make_defocus
from tests.support.display.request_server_thread import RequestServerThread
from tests.support.display.stage import DAY_OBS, HEAD, TOKEN, Stage, serve_display
from tests.support.features import make_features
from tests.support.fork_server import run_rapid
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = [pytest.mark.browser, pytest.mark.slow("twenty events and twenty readers"), pytest.mark.timeout(1500)]

FIRST = DAY_OBS * 100_000
NIGHT = f"/api/nights/{DAY_OBS}"
NEXT_NIGHT = "a change of night"
FWHMS = (1.0, 1.02, 1.04, 1.01, 1.03, 1.05, 1.0, 1.2)


class Reading(NamedTuple):
    """What a reader says. None stands for what it does not show."""

    grade: str | None = None
    has_open_move: bool | None = None
    is_current: bool | None = None


class Night:
    """A camera with a display, a head, and the pages of an observer."""

    def __init__(self, stage: Stage, open_page: Callable[..., Page], stack: ExitStack) -> None:
        self.stage, self.exposure_id, self.has_head = stage, 0, True
        self.display, self.head = stack.enter_context(ExitStack()), stack.enter_context(ExitStack())
        self.url, self.pages, self._open_page = "", {}, open_page
        stage.pretend_to_run()
        self.head.enter_context(RequestServerThread(stage, with_alerts=True))
        for seq_num, fwhm in enumerate(FWHMS, 1):
            self.expose(seq_num, fwhm=fwhm)
        self.restart_display()

    def expose(self, seq_num: int, *, fwhm: float = 1.0, verdict: Verdict | None = None) -> None:
        stage, self.exposure_id = self.stage, FIRST + seq_num
        features = make_features(seq_num, fwhm=fwhm, setup={"camera": "LATISS", "pixel_arcsec": 0.1})
        features = features.model_copy(update={"exposure_id": self.exposure_id, "day_obs": DAY_OBS})

        def make_summary(job):
            summary = Stage.make_summary(stage, job)
            return summary.model_copy(
                update={"verdict": verdict or judge_summary(summary, stage.results, features=features)}
            )

        stage.post(seq_num)
        stage.job_queue.complete(stage.take(0), {})
        stage.make_summary = make_summary
        stage.gather()

    def begin_next_night(self) -> None:
        exposure_id = FIRST + 100_001
        stored = self.stage.results.latest_summary("LATISS", FIRST + 1)
        changes = {"exposure": exposure_id, "day_obs": DAY_OBS + 1, "gathered_at": self.stage.now}
        self.stage.results.put_summary(stored.model_copy(update=changes))
        key = BatchKey(exposure_id=exposure_id, pipeline=stored.pipeline)
        self.stage.job_queue.publish(EventKind.SUMMARY_READY, batch=key, data={"version": 1, "image_type": "science"})

    def restart_display(self) -> None:
        self.display.close()
        settings = self.stage.settings.model_copy(update={"token": SecretStr(TOKEN)})
        self.url = self.display.enter_context(serve_display(settings, port=httpx.URL(self.url).port or 0))

    def page(self, path: str) -> Page:
        if path not in self.pages:
            self.pages[path] = self._open_page(self.url + path, may_complain=True)
        return self.pages[path]

    def get(self, path: str) -> httpx.Response:
        return httpx.get(self.url + path, timeout=TIMEOUT_S).raise_for_status()

    def send(self, method: str, path: str, **body: object) -> httpx.Response:
        headers = {"Authorization": f"Bearer {TOKEN}"}
        response = httpx.request(method, self.url + path, json=body or None, headers=headers, timeout=TIMEOUT_S)
        return response.raise_for_status()

    def run(self, *words: str) -> str:
        settings = self.stage.settings
        environment = {"RAPID_CAMERA": "LATISS", "RAPID_REDIS_URL": settings.redis_url}
        return run_rapid(*words, env=os.environ | environment | {"RAPID_RESULTS_URL": settings.results_url}).stdout

    def find(self, rows: list[dict]) -> dict:
        return next(row for row in rows if int(row["exposure_id"]) == self.exposure_id)


def read_record(current: dict) -> Reading:
    has_open_move = any(action["state"] == "open" and action["code"] == "move_hexapod" for action in current["actions"])
    return Reading(current["grade"], has_open_move, current["currency"] == "current")


def find_grade(text: str) -> str:
    """Return the first grade in a text, or the text if it has none."""
    return next(iter(re.findall("good|usable|bad", text.lower())), text)


def read_banner(page: Page) -> Reading:
    word, advice = (page.locator(f"#verdict .{name}").text_content() for name in ("word", "advice"))
    is_current = page.locator("#verdict").get_attribute("data-stale") is None and not word.startswith("No image")
    return Reading(find_grade(word), "Move" in advice, is_current)


def read_title(page: Page) -> Reading:
    is_current = find_grade(page.title()) != page.title()
    return Reading(find_grade(page.title()) if is_current else None, None, is_current)


def read_card(page: Page) -> Reading:
    card = page.locator('section[aria-label="LATISS"]')
    return Reading(find_grade(card.inner_text()), None, card.get_attribute("data-mark") not in {"quiet", "late"})


def has_order(text: str) -> bool:
    """Return whether a text orders a move. One in quotation marks is history."""
    return "Move the" in re.sub("“.*?”", "", text)


def read_alerts(night: Night) -> Reading:
    """Return what the firing alerts on this exposure order. A single Bad exposure may raise none."""
    problems = [alert["trouble"] for alert in night.get("/api/alerts").json()["alerts"]]
    texts = [problem["text"] for problem in problems if problem["exposure_id"] == night.exposure_id]
    return Reading(None, any(map(has_order, texts))) if texts else Reading()


def read_focus(night: Night) -> Reading:
    return Reading(None, has_order(night.page("/focus").locator("#defocus").text_content()))


def read_situation(night: Night) -> Reading:
    with RapidClient(night.stage.settings.redis_url, "LATISS") as client:
        newest = client.situation()
    return Reading(None, None, (newest.exposure_id, newest.currency) == (night.exposure_id, "current"))


def read_client(night: Night) -> Reading:
    with RapidClient(night.stage.settings.redis_url, "LATISS") as client:
        if night.has_head:
            verdict = client.next_verdict(night.exposure_id, timeout_s=TIMEOUT_S)
            return read_record(verdict.current.model_dump(mode="json") | {"grade": verdict.current_grade})
        with pytest.raises(NoAnswerError):
            client.next_verdict(night.exposure_id, timeout_s=0.2)
    return Reading()


def read_table(night: Night) -> Reading:
    table = RapidData(night.url).night(DAY_OBS)
    return Reading(str(table[table["exposure_id"] == night.exposure_id]["grade"][0]))


def read_keepers(night: Night) -> Reading:
    rows = json.loads(night.run("night", "keep", str(DAY_OBS), "--grade", "good,usable,bad", "--json"))
    return Reading(night.find(rows)["grade"])


READERS: dict[str, Callable[[Night], Reading]] = {
    "pages/now.js": lambda night: read_banner(night.page("/now")),
    "the title of Now": lambda night: read_title(night.page("/now")),
    "pages/exposure.js": lambda night: read_banner(night.page(f"/exposure/{night.exposure_id}")),
    "the title of an exposure": lambda night: read_title(night.page(f"/exposure/{night.exposure_id}")),
    "pages/cameras.js": lambda night: read_card(night.page("/cameras")),
    "pages/night.js": lambda night: Reading(night.page("/night").locator(f'tr[data-id="{night.exposure_id}"] td.grade [data-mark]').get_attribute("data-mark")),
    "/api/now": lambda night: read_record(((now := night.get("/api/now").json())["held"] or now["exposure"])["row"]["current"]),
    "/api/nights/{day_obs}": lambda night: read_record(night.find(night.get(NIGHT).json()["exposures"])["current"]),
    "/api/exposures/{exposure_id}": lambda night: read_record(night.get(f"/api/exposures/{night.exposure_id}").json()["row"]["current"]),
    "/api/exposures/{exposure_id}/verdict": lambda night: read_record(night.get(f"/api/exposures/{night.exposure_id}/verdict").json()["current"]),
    "/api/cameras": lambda night: read_record(night.get("/api/cameras").json()[0]["current"]),
    "/api/nights/{day_obs}/report": lambda night: Reading(night.find(night.get(f"{NIGHT}/report").json()["exposures"])["grade"]),
    "the CSV": lambda night: Reading(night.find(list(csv.DictReader(night.get(f"{NIGHT}/csv").content.decode("utf-8-sig").splitlines())))["grade"]),
    "RapidData": read_table,
    "RapidClient": read_client,
    "RapidClient.situation": read_situation,
    "the alerts": read_alerts,
    "Focus": read_focus,
    "rapid status": lambda night: read_record(json.loads(night.run("status", "--json"))["newest"]["verdict"]["current"]),
    "rapid night keep": read_keepers,
}  # fmt: skip

NEWEST_ONLY = {"pages/now.js", "the title of Now", "pages/cameras.js", "pages/night.js", "/api/now", "/api/cameras", "rapid status"}  # fmt: skip
"""The readers that leave an exposure when the next night begins."""

OTHER_GRADES = {
    "/api/exposures/{exposure_id}/versions": "the stored summaries, with the verdicts of their time",
    "/api/exposures/{exposure_id}/evidence": "the grades of single checks",
    "/api/requests": "answers, which keep the grade of their time",
    "/api/requests/{request_id}": "the same",
    "/api/log/{day_obs}": "the observers' own entries",
    "/api/exposures/{exposure_id}/log": "the same",
    "/api/nights/{day_obs}/handover": "the same",
    "/api/nights/{day_obs}/limits": "the grades that a limit would give",
    "/api/nights/{day_obs}/limits/trial": "the same",
    "/api/nights/{day_obs}/digest": "the counts of the report",
}
"""The routes with grades that are not an exposure's current one."""


def play(night: Night, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[str, Reading]]:
    """Make each event happen, and yield its name with what all must say afterwards."""
    stage = night.stage
    yield "a good exposure", Reading("good", False, True)

    def flag(value: str) -> None:
        night.send("POST", "/api/log", exposure_id=night.exposure_id, flag=value)

    entries = night.send("POST", f"{NIGHT}/grades", exposure_ids=[night.exposure_id], verdict="bad").json()
    yield "a grade", Reading("bad", False, True)
    flag("questionable")
    yield "a flag raises no grade", Reading("bad", False, True)
    flag("none")
    yield "the flag's removal", Reading("bad", False, True)
    flag("questionable")
    night.send("POST", f"{NIGHT}/retractions", **entries)
    yield "the grade's removal", Reading("usable", False, True)
    flag("none")
    night.send("POST", f"{NIGHT}/limits", requirement="image_quality", limit=1.1)
    yield "a limit", Reading("bad", False, True)
    night.send("POST", f"{NIGHT}/limits", requirement="image_quality", limit=1.5)
    yield "a second limit", Reading("good", False, True)
    night.run("exclude", "exposure", str(night.exposure_id), "--reason", "a laser")
    yield "an exclusion", Reading("bad", False, True)

    night.expose(len(FWHMS) + 1, verdict=make_defocus(60))
    yield "a move", Reading("bad", True, True)
    stored = stage.results.latest_summary("LATISS", night.exposure_id)
    stage.results.put_summary(stored.model_copy(update={"run": "again", "verdict": Verdict(judgement="good")}))
    key = BatchKey(run="again", exposure_id=night.exposure_id, pipeline=stored.pipeline)
    stage.job_queue.publish(EventKind.SUMMARY_READY, batch=key, data={"version": 1, "image_type": "science"})
    yield "a campaign", Reading("bad", True, True)

    visit = NextVisit(group_id="long", instrument="LATISS", duration=3000)
    stage.job_queue.execute(announce, visit, validity_s=3600, now_ms=stage.job_queue.now_ms())
    with monkeypatch.context() as patch:
        # Without the visit, the next image of 30 s is overdue from just after its announcement.
        pause_s = (stage.now - stored.gathered_at).total_seconds() + 2 - 30
        patch.setattr("rapid.alerts.rhythm._find_longest_ordinary_pause_s", lambda _timings: pause_s)
        yield "an announced long visit", Reading("bad", True, True)
        patch.setattr("rapid.alerts.rhythm._find_next_visit", lambda *_: None)
        yield "the next image is overdue", Reading(None, None, False)

    began = stage.now
    night.send("POST", f"/api/exposures/{night.exposure_id}/acknowledged")
    yield "an acknowledgement", Reading("bad", False, True)
    stamp = ArrivalStamp(arrived_at=stage.now, observed_at=began).to_info()
    with monkeypatch.context() as patch:
        patch.setattr(stage, "info", lambda *arguments: Stage.info(stage, *arguments) | stamp)
        night.expose(len(FWHMS) + 2, verdict=make_defocus(90))
    yield "an exposure that was under way", Reading("bad", False, True)
    night.restart_display()
    yield "a restart", Reading("bad", False, True)
    night.send("PUT", "/api/night-state", state="paused", reason="wind")
    yield "a pause", Reading("bad", False, False)
    night.send("PUT", "/api/night-state", state="observing")
    yield "the end of the pause", Reading("bad", False, True)

    for worker in stage.job_queue.workers():
        stage.job_queue.claim(WorkerSpec(worker_id=worker.worker_id, pinned=frozenset({999})))
        stage.job_queue.leave(worker.worker_id)
    yield "the workers stop", Reading("bad", False, False)
    stage.pretend_to_run()
    yield "a worker starts", Reading("bad", False, True)

    night.head.close()
    token, _ = stage.job_queue.acquire_leadership(HEAD, ttl_ms=1000)
    stage.job_queue.resign(HEAD, token)
    night.has_head = False
    yield "the head stops", Reading("bad", False, False)
    stage.pretend_to_run()
    yield "a head leads again", Reading("bad", False, True)

    stage.post(len(FWHMS) + 3)
    stage.job_queue.complete(stage.take(0), {})
    yield "no gather makes the next summary", Reading("bad", False, False)

    night.begin_next_night()
    yield NEXT_NIGHT, Reading("bad", False, False)


def test_all_readers_agree_after_each_event(make_stage, open_page, monkeypatch):
    with ExitStack() as stack:
        night = Night(make_stage("LATISS"), open_page, stack)
        for event, expected in play(night, monkeypatch):
            for name, read in READERS.items():
                if event == NEXT_NIGHT and name in NEWEST_ONLY:
                    continue
                readings = []

                def agrees(read=read, readings=readings, expected=expected) -> bool:
                    readings.append(read(night))
                    return all(None in pair or pair[0] == pair[1] for pair in zip(readings[-1], expected, strict=True))

                try:
                    wait_until(agrees, name, interval_s=0.2)
                except (AssertionError, TimeoutError) as error:
                    raise AssertionError(
                        f"After {event}, {name} says {readings[-1:]} instead of {expected}."
                    ) from error


OPEN_PAGES = {
    "/now": "#verdict .say, #verdict .because",
    f"/exposure/{FIRST + len(FWHMS)}": "#verdict .say, #verdict .because, #comments",
    f"/night/{DAY_OBS}": "#table td.grade, #limit-notes, #story",
    f"/log/{DAY_OBS}": "#entries, #handover",
    "/cameras": "#cameras .word",
    "/focus": "#defocus, #advice",
    "/calibrations": "#readiness, #subjects",
    "/baselines": "main table",
    "/control": "#off, #log, #in-force",
    "/alerts": "#night-state",
    "/cluster": "#failures",
    "/requests": "#requests",
    "/campaigns": "main table",
}
"""Each page, with its parts that do not count the seconds."""


def test_a_page_that_was_left_open_shows_the_same_as_a_new_one(make_stage, open_page):
    def read(page: Page, path: str) -> tuple[str, list[str]]:
        texts = page.locator(OPEN_PAGES[path]).all_text_contents()
        return page.title(), [re.sub(r" ?This verdict is .* old\.", "", text) for text in texts]

    def make_changes(night: Night) -> Iterator[str]:
        limit = night.send("POST", f"{NIGHT}/limits", requirement="image_quality", limit=1.1)
        night.send("POST", "/api/log", exposure_id=night.exposure_id, text="Dew.", flag="questionable")
        night.send("POST", "/api/exclusions", targets=["0/C00"], reason="noisy")
        night.send("PATCH", "/api/control", timeouts={"gather_s": 9})
        yield "some changes"
        night.send("POST", f"/api/changes/{limit.headers['Rapid-Change']}/undo")
        night.expose(len(FWHMS) + 1, verdict=make_defocus(60))
        night.stage.post(len(FWHMS) + 2)
        night.stage.fail(0)
        night.stage.gather()
        night.send("PUT", "/api/night-state", state="paused", reason="wind")
        yield "an undo, a defocus, a failed job and a pause"
        night.begin_next_night()
        yield NEXT_NIGHT

    with ExitStack() as stack:
        night = Night(make_stage("LATISS"), open_page, stack)
        for path in OPEN_PAGES:
            night.page(path)
        for step in make_changes(night):
            for path, page in night.pages.items():
                fresh = open_page(night.url + path)
                fresh.wait_for_load_state("load")
                try:
                    wait_until(lambda page=page, fresh=fresh, path=path: read(page, path) == read(fresh, path), path)
                except (AssertionError, TimeoutError):
                    assert read(page, path) == read(fresh, path), f"{path} after {step}"
                fresh.close()


def test_every_route_and_page_with_a_grade_is_a_reader(empty_display):
    document = httpx.get(f"{empty_display}/openapi.json", timeout=TIMEOUT_S).json()

    def list_schemas(part: object, found: set[str]) -> set[str]:
        for name in set(re.findall(r"schemas/([\w-]+)", json.dumps(part))) - found:
            found.add(name)
            list_schemas(document["components"]["schemas"][name], found)
        return found

    routes = {
        path
        for path, methods in document["paths"].items()
        if "Judgement" in list_schemas(methods.get("get", {}).get("responses", {}).get("200"), set())
    }
    scripts = resources.files("rapid.display") / "static/js/pages"
    pages = {f"pages/{page.name}" for page in scripts.iterdir() if re.search(r"\.headline\b", page.read_text())}
    assert routes | pages == {name for name in READERS if name.startswith(("/", "pages/"))} | OTHER_GRADES.keys()
