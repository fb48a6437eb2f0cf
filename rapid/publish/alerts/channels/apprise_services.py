"""Chat and phone services through Apprise: Telegram, Pushover, ntfy, Discord, Teams, SMS gateways and many more."""

import os
import tempfile
from pathlib import Path

import apprise
from pydantic import Field, field_validator

from rapid.base.http.site_network import CA_VARIABLES
from rapid.errors import StoreError
from rapid.stores.alerts.messages import Message, Status
from rapid.stores.alerts.models import Severity
from rapid.stores.alerts.receivers import Receiver

TIMEOUT_S = 60.0


class AppriseService(Receiver):
    """One service, given by its Apprise URL."""

    apprise: str = Field(repr=False, description="For example tgram://TOKEN/CHAT or ntfys://HOST/TOPIC.")

    @field_validator("apprise")
    @classmethod
    def _check_url(cls, url: str) -> str:
        if len(apprise.Apprise(url)) != 1:
            raise ValueError("must be one URL that Apprise accepts, like tgram://TOKEN/CHAT; see `apprise --details`")
        return url

    @property
    def name(self) -> str:
        """The name shown in the status. It has only the URL's scheme, because even the host part can be a secret token."""
        return f"apprise {self.apprise.partition(':')[0]}"

    def send(self, message: Message) -> None:
        """Send subject and body, and the exposure's image if the service accepts attachments."""
        if ca_bundle := os.environ.get(CA_VARIABLES[0]):
            os.environ.setdefault(
                "REQUESTS_CA_BUNDLE", ca_bundle
            )  # the only variable that Apprise's HTTP library reads
        service = apprise.Apprise(self.apprise)
        picture = message.read_picture() if service[0].attachment_support else None
        with tempfile.TemporaryDirectory(prefix="rapid-alert-") as folder:
            path = Path(folder) / "exposure.jpg"
            if picture:
                path.write_bytes(picture)
            result = service.notify(
                message.body,
                title=message.subject,
                notify_type=_choose_type(message),
                body_format=apprise.NotifyFormat.TEXT.value,
                attach=str(path) if picture else None,
                timeout=TIMEOUT_S,
            )
        with result:
            if not result:
                reasons = " ".join(entry.message for entry in result.logs()) or result.status.name.lower()
                raise StoreError(f"Apprise could not deliver the message: {reasons[:300]}")


def _choose_type(message: Message) -> apprise.NotifyType:
    if not message.status.is_firing:
        return apprise.NotifyType.SUCCESS if message.status is Status.RESOLVE else apprise.NotifyType.INFO
    return apprise.NotifyType.WARNING if message.severity is Severity.WARNING else apprise.NotifyType.FAILURE
