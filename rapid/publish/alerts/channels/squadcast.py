"""Send alerts to Squadcast's Incident Webhook."""

from typing import ClassVar

from pydantic import Field

from rapid.alerts.messages import Message
from rapid.alerts.receivers import WebAddress
from rapid.publish.alerts.channels.pager import Pager
from rapid.stores.alerts.models import Severity

PRIORITIES = {Severity.WARNING: "P3", Severity.SERIOUS: "P2", Severity.CRITICAL: "P1"}

MAX_DESCRIPTION_LENGTH = 2000
"""Maximum length of a description. Even if every character is escaped, the body stays below the limit of 30 kB."""


class Squadcast(Pager):
    """A service of Squadcast.

    The webhook can only trigger and resolve. An acknowledgement therefore resolves the incident, which stops its
    escalation; the Rubin Observatory's alarm system (the Watcher) de-escalates its alarms in the same way.
    """

    links_picture: ClassVar[bool] = False

    squadcast: WebAddress = Field(repr=False, description="The webhook's URL, which contains its key.")

    def send_event(self, message: Message, key: str) -> None:
        """Trigger or resolve an incident."""
        document = {
            "status": "trigger" if message.status.is_firing else "resolve",
            "event_id": key,
            "message": message.subject,
            "description": message.body[:MAX_DESCRIPTION_LENGTH],
            "priority": PRIORITIES.get(message.severity, "P5"),
            "tags": {"camera": message.alert.camera, "rule": message.alert.problem.rule, "severity": message.severity},
        }
        self.post(self.squadcast, document, message)
