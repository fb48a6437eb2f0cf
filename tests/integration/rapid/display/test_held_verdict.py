"""The last final verdict stays on *Now* until the next one is final or overdue."""

from datetime import timedelta

import pytest
from playwright.sync_api import expect

from payloads.verdict.features.detectors import count_pending
from payloads.verdict.verdict import NotMeasured, UnmeasuredCode, Verdict
from tests.support.display.headline import blurred
from tests.support.display.verdict_on_pages import gather

pytestmark = pytest.mark.browser

ADVICE = blurred().advice
RECORD_STATES = """() => {
  window.states = new Set();
  const read = (selector) => document.querySelector(selector).textContent;
  const record = () => states.add([read("#verdict .word"), read("#verdict .advice"), read("[data-tile=seeing] .value small")].join("|"));
  new MutationObserver(record).observe(document.body, { subtree: true, childList: true, characterData: true });
}"""


@pytest.fixture
def page(open_page, stage, url):
    """Return *Now* with the final verdict on the first exposure."""
    page = open_page(url)
    stage.post(1)
    stage.finish(range(9))
    gather(stage, blurred())
    expect(page.locator("#verdict .advice")).to_have_text(ADVICE)
    return page


def test_a_final_verdict_is_shown_at_every_moment_while_exposures_come_too_fast(page, stage):
    expect(page.locator("[data-tile=seeing] .value small")).to_have_text("″")  # It can follow the first verdict.
    page.evaluate(RECORD_STATES)
    for seq_num in (2, 4, 6):
        stage.post(seq_num)
        stage.finish(range(4))
        expect(page.locator("#verdict-progress")).to_contain_text(f"Processing 00000{seq_num}: 4 of 9 CCDs")

        stage.finish(range(4, 9))
        stage.post(seq_num + 1)
        gather(stage, blurred())
        expect(page.locator("#seq")).to_have_text(f"00000{seq_num}")
        expect(page.locator("#verdict-progress")).to_contain_text(f"Processing 00000{seq_num + 1}")
    assert page.evaluate("[...states]") == [f"Bad|{ADVICE}|″"]


def test_a_page_that_is_opened_in_between_shows_the_same_and_follows(page, stage):
    stage.post(2)
    expect(page.locator("#verdict-progress")).to_contain_text("000002")
    page.reload()
    expect(page.locator("#verdict .advice")).to_have_text(ADVICE)
    expect(page.locator("#verdict-progress")).to_contain_text("000002")

    stage.finish(range(9))
    gather(stage, blurred())
    expect(page.locator("#seq")).to_have_text("000002")
    expect(page.locator("#verdict-progress")).to_be_empty()


def test_a_provisional_verdict_warns_and_has_no_action_when_the_final_one_is_overdue(page, stage, monkeypatch):
    pending = NotMeasured(code=UnmeasuredCode.PENDING_DETECTORS, what="Remaining CCDs", why="1 has no result yet")
    stage.post(2)
    stage.finish(range(9))
    gather(stage, blurred().model_copy(update={"not_measured": (pending,)}))
    expect(page.locator("#verdict-progress")).to_contain_text("Bad (provisional)")
    expect(page.locator("#seq")).to_have_text("000001")

    monkeypatch.setattr("rapid.coordination.verdicts.currency.VERDICT_TIMEOUT", timedelta())
    expect(page.locator("#verdict .word")).to_have_text("Bad (provisional)")
    expect(page.locator("#verdict .advice")).to_be_empty()


def test_a_verdict_on_the_ccds_of_a_pattern_is_final(page, stage):
    stage.post(2, superseded=dict.fromkeys(range(3, 9), "not in the pattern"))
    stage.finish(range(3))
    stage.take(3)
    summary = gather(stage, blurred())
    assert count_pending(summary, stage.camera, frozenset()) == 0
    expect(page.locator("#seq")).to_have_text("000002")


def test_an_exposure_without_any_result_replaces_the_verdict(page, stage):
    stage.post(2, [0])
    stage.fail(0)
    expect(page.locator("#verdict .word")).to_have_text("Not processed")


@pytest.mark.parametrize(("image_type", "word"), [("acq", "Good"), ("science", "Good (cloud not checked)")])
def test_an_acquisition_has_no_note_on_cloud(page, stage, image_type, word):
    unknown = NotMeasured(code=UnmeasuredCode.TRANSPARENCY, what="Transparency", why="there is no catalogue")
    stage.post(2, image_type=image_type)
    stage.finish(range(9))
    gather(stage, Verdict(judgement="good", not_measured=(unknown,)))
    expect(page.locator("#verdict .word")).to_have_text(word)
