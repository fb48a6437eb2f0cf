"""The base class of paging services, which keep an incident open and notify people until it is closed."""

import contextlib
from abc import abstractmethod
from dataclasses import replace
from typing import ClassVar

from rapid.alerts.messages import Message, Status
from rapid.errors import RefusedError
from rapid.publish.alerts.channels.web import WebReceiver
from rapid.stores.alerts.models import Severity


class Pager(WebReceiver):
    """A service with incidents, which it identifies by a key.

    A service pages nobody for an incident that is already open, so each severity of an alert has an incident of its own.
    It has no silences either: a silence resolves the incident, and a new one is opened if the alert outlasts the silence.
    """

    keeps_incidents: ClassVar[bool] = True
    follows_silences: ClassVar[bool] = True
    can_update: ClassVar[bool] = False  # a later trigger is only added to the incident's log, or opens a second one

    acknowledge: bool = True

    @abstractmethod
    def send_event(self, message: Message, key: str) -> None:
        """Trigger, acknowledge or resolve an incident, as the status of the message says. Raises like `send`."""

    def send(self, message: Message) -> None:
        """Send the events for a message."""
        key, previous_key = (
            _make_key(message, severity)
            for severity in (message.severity, message.previous_severity or message.severity)
        )
        if message.status is Status.ACKNOWLEDGE:
            self.send_event(message, previous_key)
        elif message.status.is_firing:
            # Resolve first: if the trigger fails, both are repeated, and only a repeated trigger could page twice.
            if previous_key != key:
                with contextlib.suppress(RefusedError):
                    self._resolve(message, previous_key)
            self.send_event(message, key)
        else:
            self._resolve(message, previous_key)

    def _resolve(self, message: Message, key: str) -> None:
        self.send_event(replace(message, status=Status.RESOLVE, id=f"{message.id}-resolve"), key)


def _make_key(message: Message, severity: Severity) -> str:
    return message.incident_id if severity is Severity.WARNING else f"{message.incident_id}-{severity}"
