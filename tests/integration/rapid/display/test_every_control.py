"""Every control that changes something survives a refusal, a cut connection, a lost reply and a double click."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field

import httpx
import pytest
from playwright.sync_api import Locator, Page, Route, expect

from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.troubled_site import FAULTY, FIRST, LONG_RUN, name_calib, serve_troubled_site
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.browser

REFUSAL = "This is refused for a test."
CONFIRM = "dialog button.primary"
NIGHT, LOG = f"/night/{DAY_OBS}", f"/log/{DAY_OBS}"

ONLY_FOR_PROGRAMS = {
    "POST /api/alerts/{alert_id}/seen",
    "POST /api/calibs/{calib_id}/verification",
    "POST /api/control/patterns/{name}",
    "PUT /job",
    "DELETE /job/{request_id}",
}
TESTED_ELSEWHERE = {
    "POST /api/nights/{day_obs}/retractions",  # See test_observer_overrides.py.
    "POST /api/exposures/{exposure_id}/acknowledged",  # It needs a move; see test_every_reader.py.
    "POST /api/exposures/{exposure_id}/detectors/{detector}/places",  # It needs pixels, and changes nothing that is stored.
}


@dataclass(frozen=True)
class Control:
    """A button that sends a change. ``steps`` are selectors to click, pairs of a selector and a text, or functions."""

    route: str
    path: str
    button: str
    steps: list[str | tuple[str, str] | Callable[[Page], None]] = field(default_factory=list)


def labelled(label: str) -> str:
    return f'[aria-label^="{label}"]'


def choose_ccd(page: Page) -> None:
    page.locator("#plane").focus()
    page.keyboard.press("ArrowRight")
    page.keyboard.press("Space")


def grade_first(page: Page) -> None:
    page.locator("#review [value=u]").click()
    expect(page.locator("#review output")).to_contain_text(f"of {DAY_OBS} Usable")


REASON = ("#order-reason", "a reason")
RULE = ["#add-rule", ("#order-expression", "bias_mean_adu > 7"), REASON]
PREVIEWED = "dialog [role=status] p"

# fmt: off
CONTROLS = {
    "note": Control("POST /api/log", LOG, "#comment-form .primary", [("#comment-text", "cirrus"), ("#comment-seq", "2")]),
    "edit": Control("PATCH /api/log/{entry_id}", LOG, CONFIRM, [f'article:has-text("to edit") {labelled("Edit")}', ("#edit-text", "new")]),
    "retract": Control("DELETE /api/log/{entry_id}", LOG, f'article:has-text("to retract") {labelled("Retract")}'),
    "restore": Control("POST /api/log/{entry_id}/restoration", LOG, f'article:has-text("to restore") {labelled("Restore")}', ["#with-history"]),
    "grade": Control("POST /api/log", f"/exposure/{FIRST + 33}", "#observer [data-mark=good]"),
    "review": Control("POST /api/nights/{day_obs}/grades", f"{NIGHT}?exposure={FIRST + 37}&f.seq_num=37", "#review [value=b]"),
    "undo": Control("POST /api/changes/{change_id}/undo", f"{NIGHT}?exposure={FIRST + 35}", "#review [value=z]", [grade_first]),
    "limit": Control("POST /api/nights/{day_obs}/limits", NIGHT, "#limit-trial .primary", ["#limit-open", ("#limit-trial input", "2.5")]),
    "remove a limit": Control("DELETE /api/nights/{day_obs}/limits/{limit_id}", NIGHT, '#limit-notes p:has-text("Ellipticity") button'),
    "reprocess": Control("POST /api/requests", f"/exposure/{FIRST + 2}", "#reprocess-go", ["#reprocess", ("#again [type=text]", "why")]),
    "exclude amplifiers": Control("POST /api/exclusions", f"/exposure/{FAULTY}", CONFIRM, ["#exclude-amplifiers"]),
    "pause": Control("PUT /api/night-state", "/alerts", CONFIRM, ["#night-state button", ("#night-reason", "rain")]),
    "acknowledge": Control("POST /api/alerts/{alert_id}/acknowledge", "/alerts/1", '#buttons button:text("Acknowledge")'),
    "silence": Control("POST /api/alerts/{alert_id}/silence", "/alerts/2", CONFIRM, ['#buttons button:text("Silence")', ("#silence-reason", "known")]),
    "end a silence": Control("DELETE /api/silences/{silence_id}", "/alerts", '#silences li:has-text("power cut") button'),
    "forget": Control("POST /api/baselines/forgotten", "/baselines", CONFIRM, [labelled("Forget the field M13"), ("#forget-reason", "dew")]),
    "remember": Control("DELETE /api/baselines/forgotten/{forgetting_id}", "/baselines", CONFIRM, [labelled("Restore the field Vega")]),
    "apply": Control("PATCH /api/control", "/control", "#apply", ["#log button >> nth=0 >> xpath=../..", ("#f-pattern", "minimal")]),
    "save a drawing": Control("PATCH /api/control", "/control", "#save", ["button[data-mode=draw]", "#draw-all", ("#save-name", "mine")]),
    "delete a pattern": Control("DELETE /api/control/patterns/{name}", "/control", labelled("Delete spare")),
    "undo a setting": Control("POST /api/changes/{change_id}/undo", "/control", CONFIRM, ['[aria-label="Undo version 3"]', REASON]),
    "exclude a CCD": Control("POST /api/exclusions", "/control", "#x-apply", ["button[data-mode=exclude]", choose_ccd, ("#x-reason", "hot")]),
    "include": Control("DELETE /api/exclusions/{exclusion_id}", "/control", CONFIRM, ['#off tr:has-text("R22_S02") button', ("#end-reason", "cool")]),
    "undo an exclusion": Control("POST /api/changes/{change_id}/undo", "/control", CONFIRM, ['[aria-label="Undo exclusion 1"]']),
    "request": Control("POST /api/requests", "/requests", "#send", [("#q-select-exposures", "2")]),
    "cancel a request": Control("DELETE /api/requests/{request_id}", "/requests", '#requests tr:has-text("next 3") button:text("Cancel")'),
    "campaign": Control("POST /api/campaigns", "/campaigns", "#begin", [("#c-run", "second"), ("#c-nights", str(DAY_OBS))]),
    "cancel a campaign": Control("DELETE /api/campaigns/{name}", f"/campaigns?run={LONG_RUN}", "#cancel"),
    "resume": Control("POST /api/campaigns/{name}/resume", "/campaigns?run=ended", "#resume"),
    "retry": Control("POST /api/cluster/orders", "/cluster", CONFIRM, [f'{labelled("Retry")} >> nth=0', REASON]),
    "restart": Control("POST /api/cluster/orders", "/cluster", CONFIRM, ["#restart-pool", REASON]),
    "build": Control("POST /api/requests", "/calibrations", CONFIRM, ["#subjects td >> nth=1", "#build", ("#order-exposures", "11..12, 1, 2")]),
    "verify": Control("POST /api/requests", "/calibrations", CONFIRM, [labelled("CCDs of dark"), labelled("Withdraw these dark"), REASON]),
    "certify": Control("POST /api/calibs/{calib_id}/state", "/calibrations", CONFIRM, [labelled("CCDs of flat"), labelled(f"Certify {name_calib('flat', 4)}"), REASON]),
    "redo": Control("POST /api/requests", "/calibrations", CONFIRM, [labelled("CCDs of bias"), labelled(f"Results that used {name_calib('bias', 4)}")]),
    "leave out": Control("POST /api/exposure-exclusions", "/calibrations", CONFIRM, ["#subjects td >> nth=1", "#leave-out", ("#order-exposures", "2"), REASON]),
    "take in": Control("DELETE /api/exposure-exclusions/{number}", "/calibrations", CONFIRM, ['[aria-label="End exposure 1"]']),
    "preview a rule": Control("POST /api/exclusion-rules/preview", "/calibrations", CONFIRM, ["#subjects td >> nth=1", *RULE]),
    "add a rule": Control("POST /api/exclusion-rules", "/calibrations", CONFIRM, ["#subjects td >> nth=1", *RULE, CONFIRM, PREVIEWED]),
    "end a rule": Control("DELETE /api/exclusion-rules/{number}", "/calibrations", CONFIRM, ['[aria-label="End rule 1"]']),
    "alarm": Control("POST /api/trends/alarms/{alarm_id}/acknowledge", "/calibrations", CONFIRM, [f'{labelled("Acknowledge alarm")} >> nth=0', REASON]),
}
# fmt: on


@pytest.fixture(scope="module")
def troubled_url(shared_stage):
    with serve_troubled_site(shared_stage) as url:
        yield url


class Network:
    """Stands between a page and the display, and treats the page's changes as its ``mode`` says."""

    def __init__(self, page: Page) -> None:
        self.mode = "refuse"
        self.sent: list[tuple[str, str, str]] = []
        self.replies: list[tuple[int, str]] = []
        page.route(re.compile(r"/api/(?!events)"), self._handle)

    def _handle(self, route: Route) -> None:
        request = route.request
        if request.method == "GET":
            route.fallback()
        elif self.mode == "refuse":
            route.fulfill(status=409, json={"error": {"code": "conflict", "message": REFUSAL}})
        else:
            self.sent.append((request.method, request.url, request.headers["idempotency-key"]))
            response = route.fetch() if self.mode == "lose the first reply" else None
            if response is not None:
                self.replies.append((response.status, response.text()))
            if len(self.replies) > 1:
                route.fulfill(response=response)
            else:
                route.abort()


def prepare(page: Page, control: Control) -> Locator:
    expect(page.locator("#live")).to_have_text("live")
    for step in control.steps:
        if isinstance(step, str):
            page.locator(step).click()
        elif isinstance(step, tuple):
            page.locator(step[0]).fill(step[1])
        else:
            step(page)
    return page.locator(control.button)


def check_failure(page: Page, control: Control, message: str) -> None:
    """Check that a failure is in view, and that the input is still there."""
    expect(page.get_by_text(message).filter(visible=True)).to_be_in_viewport()
    for selector, text in (step for step in control.steps if isinstance(step, tuple)):
        expect(page.locator(selector)).to_have_value(text)
    if page.locator("dialog, .failure").count() and control.button != CONFIRM:
        page.keyboard.press("Escape")


@pytest.mark.parametrize("name", CONTROLS)
def test_a_change_is_made_once_and_a_failure_is_shown_with_the_input(open_page, troubled_url, name):
    control = CONTROLS[name]
    page = open_page(f"{troubled_url}{control.path}#token={TOKEN}", may_complain=True)
    button = prepare(page, control)
    network = Network(page)

    button.click()
    check_failure(page, control, REFUSAL)

    network.mode = "cut"
    button.click()
    check_failure(page, control, "It is safe to try again")

    network.mode = "lose the first reply"
    button.dblclick()
    wait_until(lambda: page.is_closed() or page.wait_for_timeout(10) or len(network.replies) > 1, "it is sent again")
    page.unroute_all(behavior="ignoreErrors")

    first_reply, second_reply = network.replies
    assert first_reply[0] < 300, first_reply
    assert second_reply == first_reply
    ((method, url, _),) = set(network.sent)
    assert re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", control.route), f"{method} {httpx.URL(url).path}")


def test_every_route_that_changes_something_has_its_control(troubled_url):
    paths = httpx.get(f"{troubled_url}/openapi.json", timeout=TIMEOUT_S).json()["paths"]
    routes = {f"{method.upper()} {path}" for path, methods in paths.items() for method in methods if method != "get"}
    assert routes == {control.route for control in CONTROLS.values()} | ONLY_FOR_PROGRAMS | TESTED_ELSEWHERE
