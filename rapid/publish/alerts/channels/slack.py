"""Send alerts to the incoming webhooks of Slack and Mattermost."""

import html
from collections.abc import Mapping, Sequence
from typing import Any

from pydantic import Field

from rapid.alerts.messages import Message, ReportMessage
from rapid.alerts.receivers import WebAddress
from rapid.publish.alerts.channels.web import WebReceiver


class Slack(WebReceiver):
    """A chat channel."""

    slack: WebAddress = Field(repr=False)

    def send(self, message: Message) -> None:
        """Post the text, with the key metrics and the exposure's image as an attachment, which both services understand."""
        document: dict[str, Any] = {"text": f"{_escape(message.text)} {message.url}".strip()}
        if message.numbers:
            fields = [
                {"title": title, "value": _escape(value), "short": True} for title, value in message.numbers.items()
            ]
            attachment = {"fallback": _escape(message.subject), "title": _escape(message.subject), "fields": fields}
            document["attachments"] = [attachment | ({"image_url": message.picture_url} if message.picture_url else {})]
        self.post(self.slack, document, message)

    def send_report(self, report: ReportMessage, recipients: Sequence[str]) -> Mapping[str, str]:  # noqa: ARG002 - it has one recipient
        """Post the night's summary and a link to its report. An incoming webhook takes no files."""
        self.post(
            self.slack, {"text": f"{_escape(report.subject)}\n{_escape(report.summary)} {report.url}".strip()}, report
        )
        return {}


def _escape(text: str) -> str:
    """Escape a text, so that ``<!channel>`` and links in it are not interpreted."""
    return html.escape(text, quote=False)
