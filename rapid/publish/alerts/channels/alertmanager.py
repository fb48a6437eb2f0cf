"""Send alerts to Prometheus Alertmanager, through its API v2."""

from datetime import UTC, datetime, timedelta
from typing import Annotated, Any, ClassVar
from urllib.parse import quote, urlencode

from pydantic import Field

from rapid.publish.alerts.channels.web import WebReceiver
from rapid.stores.alerts.messages import Message, Status
from rapid.stores.alerts.models import Severity
from rapid.stores.alerts.receivers import WebAddress

ALERT_LIFETIME = timedelta(minutes=15)
"""Time after which Alertmanager resolves an alert unless we send it again. It outlasts a restart of the publish role."""

ACKNOWLEDGEMENT_SILENCE = timedelta(hours=12)
"""Duration of the silence that is created when an alert is acknowledged, because Alertmanager has no acknowledgements."""


class Alertmanager(WebReceiver):
    """An Alertmanager. It identifies an alert by its labels, so a new severity replaces the alert of the old one."""

    keeps_incidents: ClassVar[bool] = True
    repeat_s: ClassVar[float | None] = 60.0

    alertmanager: WebAddress = Field(repr=False, description="Its base URL, such as http://alertmanager:9093.")
    labels: dict[Annotated[str, Field(pattern=r"^[a-zA-Z_][a-zA-Z0-9_]*$")], str] = Field(
        default_factory=dict, description="Additional labels, for routing."
    )
    acknowledge: bool = True

    @property
    def _api_url(self) -> str:
        return self.alertmanager.rstrip("/").removesuffix("/alerts").removesuffix("/api/v2") + "/api/v2"

    def send(self, message: Message) -> None:
        """Post the alert, or silence it if it is acknowledged."""
        now, previous_severity = datetime.now(UTC), message.previous_severity
        if message.status is Status.ACKNOWLEDGE:
            self._silence(message, now)
            return
        alerts = []
        if message.status is Status.RESOLVE or previous_severity not in {None, message.severity}:
            if message.status is Status.RESOLVE and self.acknowledge and message.alert.acknowledged_by:
                self._expire_silences(message)  # a silence would suppress the resolved notification
            alerts.append(self._make_alert(message, previous_severity or message.severity, ends_at=now))
        if message.status.is_firing:
            alerts.append(self._make_alert(message, message.severity, ends_at=now + ALERT_LIFETIME))
        self.post(f"{self._api_url}/alerts", alerts, message)

    def _make_labels(self, message: Message, severity: Severity) -> dict[str, str]:
        alert = message.alert
        identity = {"alertname": alert.problem.group, "camera": alert.camera, "incident_id": message.incident_id}
        return self.labels | identity | {"severity": severity.value}

    def _make_alert(self, message: Message, severity: Severity, *, ends_at: datetime) -> dict[str, Any]:
        annotations = {"summary": message.subject, "description": message.body, "image_url": message.picture_url}
        return {
            "labels": self._make_labels(message, severity),
            "annotations": {name: text for name, text in annotations.items() if text},
            "startsAt": min(message.alert.reopened_at or message.alert.begun_at, ends_at).isoformat(),
            "endsAt": ends_at.isoformat(),
            **({"generatorURL": message.url} if message.url else {}),
        }

    def _silence(self, message: Message, now: datetime) -> None:
        labels = self._make_labels(message, message.previous_severity or message.severity)
        silence = {
            "matchers": [
                {"name": name, "value": labels[name], "isRegex": False} for name in ("incident_id", "severity")
            ],
            "startsAt": now.isoformat(),
            "endsAt": (now + ACKNOWLEDGEMENT_SILENCE).isoformat(),
            "createdBy": message.alert.acknowledged_by,
            "comment": message.sentence,
        }
        self.post(f"{self._api_url}/silences", silence, message)

    def _expire_silences(self, message: Message) -> None:
        query = urlencode({"filter": f'incident_id="{message.incident_id}"'})
        for silence in self.request("GET", f"{self._api_url}/silences?{query}", None, message).json() or ():
            if silence["status"]["state"] != "expired":
                self.request("DELETE", f"{self._api_url}/silence/{quote(silence['id'])}", None, message)
