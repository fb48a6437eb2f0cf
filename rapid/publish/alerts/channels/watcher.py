"""Send alerts to a site's bridge to the Watcher, Rubin Observatory's alarm system, which has no HTTP input itself."""

from typing import ClassVar

from pydantic import Field

from rapid.alerts.messages import Message, Status
from rapid.alerts.receivers import WebAddress
from rapid.publish.alerts.channels.web import WebReceiver
from rapid.stores.alerts.models import Alert


class Watcher(WebReceiver):
    """A bridge that takes the fields of the Watcher's alarms as JSON."""

    keeps_incidents: ClassVar[bool] = True
    links_picture: ClassVar[bool] = False

    watcher: WebAddress = Field(repr=False)

    def get_subject(self, alert: Alert) -> str:
        """Return the name of the alarm. It is the same for all alerts about one problem."""
        return f"Rapid.{alert.camera}.{alert.first_key or alert.problem.key}"

    def send(self, message: Message) -> None:
        """Post the alarm's name, severity and reason."""
        document = {
            "name": self.get_subject(message.alert),
            # The Watcher's AlarmSeverity counts from 1, which means no alarm.
            "severity": 1 if message.status is Status.RESOLVE else 1 + message.severity.rank,
            "reason": message.sentence,
            "url": message.url,
        }
        self.post(self.watcher, document, message)
