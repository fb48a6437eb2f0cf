"""Chat and phone services through Apprise: Telegram, Pushover, ntfy, Discord, Teams, SMS gateways and many more."""

import logging
import os
import re
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import ClassVar
from urllib.parse import parse_qs

import apprise
from pydantic import Field, field_validator

from rapid.alerts.messages import Message, ReportMessage, Status
from rapid.alerts.receivers import Receiver
from rapid.base.http.site_network import CA_VARIABLES, adapt_proxy_variables
from rapid.errors import StoreError
from rapid.redaction import hide_secrets
from rapid.stores.alerts.models import Severity

TIMEOUT_S = 60.0

MAX_BODY_BYTES = 2500
"""Maximum size of a text in UTF-8. ntfy takes a longer one, or its JSON of more than 8000 bytes, for an attachment."""

TITLE_MARKUP_BYTES = 16
"""Room for the line break and the markup with which a title is put before a body."""

PRIORITIES = {
    "ntfy": ("low", "default", "high", "max"),
    "Gotify": ("low", "normal", "high", "emergency"),
    "Pushover": ("low", "normal", "high", "high"),  # its "emergency" would sound on after our acknowledgement
}
"""The priorities of a follow-up message, and of the severities warning, serious and critical, by Apprise's name of a service."""


def _open_service(url: str) -> apprise.Apprise:
    # Apprise logs addresses and topics. What it has to say about a delivery is read from the result instead.
    logging.getLogger("apprise").propagate = False
    return apprise.Apprise(url)


class AppriseService(Receiver):
    """One service, given by its Apprise URL."""

    links_picture: ClassVar[bool] = False

    apprise: str = Field(repr=False, description="For example tgram://TOKEN/CHAT or ntfys://HOST/TOPIC.")

    @field_validator("apprise")
    @classmethod
    def _check_url(cls, url: str) -> str:
        if len(_open_service(url)) != 1:
            raise ValueError("must be one URL that Apprise accepts, like tgram://TOKEN/CHAT; see `apprise --details`")
        return url

    @property
    def name(self) -> str:
        """The name shown in the status. It has only the URL's scheme, because even the host part can be a secret token."""
        return f"apprise {self.apprise.partition(':')[0]}"

    @property
    def secrets(self) -> list[str]:
        """All parts of the URL after its scheme."""
        return [*super().secrets, re.split("[/?]", self.apprise.partition("://")[2])[0]]

    def send(self, message: Message) -> None:
        """Send subject and body, and the exposure's image if the service accepts attachments."""
        _adapt_environment()
        service = _open_service(self._add_priority(message))
        picture = message.read_picture() if service[0].attachment_support else None
        attachment = ("exposure.jpg", picture) if picture else None
        title, max_bytes = _divide_space(service[0], message.subject)
        body = _shorten_body(message, max_bytes)
        _notify(service, title, body, _choose_type(message), attachment, secrets=self.secrets)

    def send_report(self, report: ReportMessage, recipients: Sequence[str]) -> Mapping[str, str]:  # noqa: ARG002 - it has one recipient
        """Send the night's summary, and the report if the service accepts attachments."""
        _adapt_environment()
        service = _open_service(self.apprise)
        title, max_bytes = _divide_space(service[0], report.subject)
        link = f"\n\n{report.url}" if report.url and len(report.url) < max_bytes // 2 else ""
        body = _shorten(report.summary, max_bytes - len(link.encode())) + link
        attachment = (report.file_name, report.html.encode()) if service[0].attachment_support else None
        try:
            _notify(service, title, body, apprise.NotifyType.INFO, attachment, secrets=self.secrets)
        except StoreError:
            if attachment is None:
                raise
            # Many services take only images.
            _notify(service, title, body, apprise.NotifyType.INFO, None, secrets=self.secrets)
        return {}

    def _add_priority(self, message: Message) -> str:
        """Return the URL with the priority of a message. A priority that the URL has already applies to firing alerts."""
        priorities = PRIORITIES.get(str(_open_service(self.apprise)[0].service_name))
        query = self.apprise.partition("?")[2]
        if priorities is None or (message.status.is_firing and "priority" in parse_qs(query.lower())):
            return self.apprise
        priority = priorities[message.severity.rank if message.status.is_firing else 0]
        return f"{self.apprise}{'&' if '?' in self.apprise else '?'}priority={priority}"


def _notify(
    service: apprise.Apprise,
    title: str,
    body: str,
    kind: apprise.NotifyType,
    attachment: tuple[str, bytes] | None,
    *,
    secrets: list[str],
) -> None:
    with tempfile.TemporaryDirectory(prefix="rapid-alert-") as folder:
        if attachment:
            Path(folder, attachment[0]).write_bytes(attachment[1])
        result = service.notify(
            body,
            title=title,
            notify_type=kind,
            body_format=apprise.NotifyFormat.TEXT.value,
            attach=str(Path(folder, attachment[0])) if attachment else None,
            timeout=TIMEOUT_S,
        )
    with result:
        if not result:
            reasons = " ".join(entry.message for entry in result.logs()) or result.status.name.lower()
            raise StoreError(f"Apprise could not deliver the message: {hide_secrets(reasons, secrets)[:300]}")


def _adapt_environment() -> None:
    """Give the site's certificate authorities and proxies the form in which Apprise's HTTP library reads them."""
    if ca_bundle := os.environ.get(CA_VARIABLES[0]):
        os.environ.setdefault("REQUESTS_CA_BUNDLE", ca_bundle)
    adapt_proxy_variables()


def _divide_space(service: apprise.NotifyBase, subject: str) -> tuple[str, int]:
    """Return the title for a service, and the size that is left for the body [bytes].

    Apprise knows each service's limits, but would cut off the end of a long body, which has the action.
    """
    max_bytes = min(service.body_maxlen, MAX_BODY_BYTES)
    title = _shorten(subject, service.title_maxlen or max_bytes // 3)
    if service.title_maxlen and not service.overflow_amalgamate_title:
        return title, max_bytes
    return title, min(max_bytes, service.body_maxlen - len(title.encode()) - TITLE_MARKUP_BYTES)


def _shorten(text: str, max_bytes: int) -> str:
    """Return a text within a size in UTF-8, with an ellipsis if it is cut."""
    if len(text.encode()) <= max_bytes:
        return text
    return text.encode()[: max(max_bytes - len("…".encode()), 0)].decode(errors="ignore") + "…"


def _shorten_body(message: Message, max_bytes: int) -> str:
    """Return the body within a size. The cause and the numbers give way, so that the action and the link remain."""
    if len(message.body.encode()) > max_bytes + len(message.cause.encode()) // 2:
        message = replace(message, numbers={})
    excess = len(message.body.encode()) - max_bytes
    if excess > 0:
        message = replace(message, cause=_shorten(message.cause, len(message.cause.encode()) - excess))
    return _shorten(message.body, max_bytes)


def _choose_type(message: Message) -> apprise.NotifyType:
    if not message.status.is_firing:
        return apprise.NotifyType.SUCCESS if message.status is Status.RESOLVE else apprise.NotifyType.INFO
    return apprise.NotifyType.WARNING if message.severity is Severity.WARNING else apprise.NotifyType.FAILURE
