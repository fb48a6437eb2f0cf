"""A receiver gets the report of a night once, when observers end the night or the Sun rises."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.alerts.night_end import needs_correction
from rapid.errors import ConfigurationError
from rapid.stores.alerts.night_state import NightState, NightStateChange, NightStateStore
from rapid.stores.alerts.sent_reports import NightTotals, SentReport
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore
from tests.support.alerts.services import serve_mail, serve_web
from tests.support.reports.digest import CLOUDS, expose

NIGHT = datetime(2026, 11, 21, 3, tzinfo=UTC)
SUNRISE = datetime(2026, 11, 21, 9, 38, tzinfo=UTC)


@pytest.fixture
def send_at(results, start_publisher):
    """Store a night, and return a function that starts a publisher at some time and sends what is due."""
    for summary in (expose(1), expose(2), expose(3, CLOUDS)):
        results.put_summary(summary.model_copy(update={"gathered_at": NIGHT}))

    def send(receivers: str, now: datetime, until=None) -> None:
        start_publisher(receivers)(now, until=until)

    return send


def test_the_report_is_sent_at_sunrise_and_not_again_after_a_restart(send_at):
    with serve_web() as web, serve_web() as chat, serve_web() as phone, serve_web() as alerts_only:
        receivers = (
            f"{{webhook: '{web.url}', report: true}}, {{slack: '{chat.url}', report: only}}, "
            f"{{apprise: '{phone.url.replace('http', 'json')}', report: true}}, {{webhook: '{alerts_only.url}'}}"
        )
        for now in (SUNRISE - timedelta(minutes=15), SUNRISE + timedelta(days=3)):  # too early, and an archive
            send_at(receivers, now)
        assert not web.documents
        for minutes in (15, 30):
            send_at(receivers, SUNRISE + timedelta(minutes=minutes))
    (document,), (post,), (notification,) = web.documents, chat.documents, phone.documents
    assert (document["status"], document["subject"]) == ("report", "LSSTCam, night of 2026-11-20: a mixed night")
    for text in (document["text"], document["html"], post["text"], notification["message"]):
        assert "2 of 3 exposures were Good and 1 Bad" in text
    assert notification["attachments"][0]["filename"] == "LSSTCam_20261120_report.html"
    assert not alerts_only.documents


def test_ending_the_night_mails_the_report_and_a_refused_mailbox_gets_it_later(send_at, results):
    now = NIGHT + timedelta(minutes=1)
    NightStateStore(results.engine).put("LSSTCam", NightStateChange(state=NightState.ENDED, by="ann", at=now))
    with serve_mail() as mail:
        receiver = f"{{email: [a@example.org, b@example.org], smtp: '{mail.address}', report: only}}"
        mail.refusals["b@example.org"] = "452 Mailbox full"
        send_at(receiver, now, until=lambda: mail.envelopes)
        mail.refusals.clear()
        for later in (now, SUNRISE + timedelta(hours=1)):
            send_at(receiver, later)
    (first,), (_second,) = mail.read("a@example.org"), mail.read("b@example.org")
    assert "The main problem was cloud" in first.get_body().get_content()
    (attachment,) = first.iter_attachments()
    assert "Good minutes by target and filter" in attachment.get_content()


def test_the_report_waits_for_the_backlog_unless_that_is_stuck(send_at, results):
    raws = EnqueuedRaws(pipelines=frozenset({"quicklook"}))
    EnqueuedRawStore(results.engine).put("LSSTCam", expose(4).exposure, raws)
    restart = SUNRISE + timedelta(hours=2)
    results.put_summary(expose(5).model_copy(update={"gathered_at": restart}))
    with serve_web() as web:
        send_at(f"{{webhook: '{web.url}', report: only}}", restart + timedelta(minutes=1))
        assert not web.documents
        send_at(f"{{webhook: '{web.url}', report: only}}", restart + timedelta(minutes=6))
    assert len(web.documents) == 1


def test_a_night_that_changes_gets_one_corrected_report(send_at, results):
    with serve_web() as web:
        receiver = f"{{webhook: '{web.url}', report: only}}"
        send_at(receiver, SUNRISE + timedelta(minutes=15))
        for number in range(4, 13):
            results.put_summary(expose(number).model_copy(update={"gathered_at": SUNRISE + timedelta(minutes=20)}))
        for minutes in (30, 45):
            send_at(receiver, SUNRISE + timedelta(minutes=minutes))
    first, corrected = web.documents
    assert "replaces" not in first["text"]
    assert corrected["subject"].endswith("(corrected)")
    for text in (corrected["text"], corrected["html"]):
        assert "11 of 12 exposures were Good" in text
        assert "replaces that of 2026-11-21 09:53 UTC" in " ".join(text.split())


@pytest.mark.parametrize(
    ("n_good", "n_bad", "n_corrections", "has_resumed", "is_corrected"),
    [
        pytest.param(90, 10, 0, True, False, id="unchanged"),
        pytest.param(91, 10, 0, False, False, id="one late exposure"),
        pytest.param(91, 10, 1, True, True, id="resumed"),
        pytest.param(88, 12, 0, False, False, id="two other grades"),
        pytest.param(75, 25, 0, False, True, id="many other grades"),
        pytest.param(75, 25, 1, False, False, id="many other grades once more"),
        pytest.param(140, 10, 1, False, True, id="many more exposures"),
    ],
)
def test_only_a_material_change_is_reported(n_good, n_bad, n_corrections, has_resumed, is_corrected):
    told, now = (
        NightTotals(judgement="A night", verdicts={"good": good, "bad": bad})
        for good, bad in ((90, 10), (n_good, n_bad))
    )
    sent = SentReport(sent_at=SUNRISE, totals=told, n_corrections=n_corrections)
    assert needs_correction(sent, now, has_resumed=has_resumed) is is_corrected


def test_a_pager_takes_no_report(start_publisher):
    with pytest.raises(ConfigurationError, match="sends no reports"):
        start_publisher(f"{{pagerduty: {'a' * 32}, report: true}}")
