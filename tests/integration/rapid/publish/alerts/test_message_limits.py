"""Messages fit the limits of the services that Apprise serves, and keep their action and link."""

from datetime import UTC, datetime
from urllib.parse import parse_qs

import pytest
from apprise.plugins.discord import NotifyDiscord
from apprise.plugins.pushover import NotifyPushover

from rapid.alerts.messages import Message, ReportMessage, Status
from rapid.publish.alerts.channels.apprise_services import AppriseService
from rapid.stores.alerts.models import Alert, AlertCondition
from tests.support.alerts.services import serve_web

LONG_TEXT = "The seeing is 2.5″. " * 300
LINK = "https://display.example/night"


@pytest.mark.parametrize(
    ("plugin", "url", "read_text", "limit"),
    [
        (NotifyDiscord, f"discord://{'1' * 19}/{'a' * 68}", lambda request: request.json["content"], 2000),
        (
            NotifyPushover,
            f"pover://{'u' * 30}@{'a' * 30}",
            lambda request: parse_qs(request.body.decode())["message"][0],
            1024,
        ),
    ],
    ids=["Discord", "Pushover"],
)
def test_a_long_alert_and_a_long_report_are_shortened(monkeypatch, plugin, url, read_text, limit):
    condition = AlertCondition(key="test", rule="test", severity="warning", text="Bad.")
    alert = Alert(id=1, camera="LSSTCam", problem=condition, begun_at=datetime.now(UTC))
    message = Message(alert, Status.TRIGGER, "1", "1", "Bad " * 40, "Bad.", LONG_TEXT, action="Refocus.", url=LINK)
    report = ReportMessage("2", "LSSTCam", 20261120, "A night", LONG_TEXT, text="", html="", url=LINK)
    with serve_web() as web:
        monkeypatch.setattr(plugin, "notify_url", web.url)
        monkeypatch.setattr(plugin, "attachment_support", False)
        AppriseService(apprise=url).send(message)
        AppriseService(apprise=url).send_report(report, [])
    alert_text, report_text = map(read_text, web.requests)
    assert limit / 2 < len(alert_text) <= limit
    assert limit / 2 < len(report_text) <= limit
    assert alert_text.endswith(f"Action: Refocus.\n\n{LINK}")
    assert report_text.endswith(f"…\n\n{LINK}")
