"""Send alerts to PagerDuty, through its Events API v2."""

from typing import Any

from pydantic import Field

from rapid.alerts.messages import Message
from rapid.alerts.receivers import WebAddress
from rapid.publish.alerts.channels.pager import Pager
from rapid.stores.alerts.models import Severity

SEVERITIES = {Severity.WARNING: "warning", Severity.SERIOUS: "error", Severity.CRITICAL: "critical"}
MAX_SUMMARY_LENGTH = 1024


class PagerDuty(Pager):
    """A service of PagerDuty. The key of an incident is its ``dedup_key``."""

    pagerduty: str = Field(min_length=1, repr=False, description="The integration key (routing key).")
    url: WebAddress = Field(default="https://events.pagerduty.com/v2/enqueue", repr=False)

    def model_post_init(self, context: Any) -> None:
        """Validate the integration key, without including it in the error message."""
        super().model_post_init(context)
        if not self.pagerduty.replace("-", "").replace("_", "").isalnum():
            raise ValueError("`pagerduty` must be the integration key; another endpoint goes into `url`")

    def send_event(self, message: Message, key: str) -> None:
        """Post a trigger, acknowledge or resolve event."""
        event: dict[str, Any] = {
            "routing_key": self.pagerduty,
            "dedup_key": key,
            "event_action": "trigger" if message.status.is_firing else message.status.value,
        }
        if message.status.is_firing:
            event["payload"] = {
                "summary": f"{message.subject}. {message.action}".strip()[:MAX_SUMMARY_LENGTH],
                "source": message.alert.camera,
                "severity": SEVERITIES[message.severity],
                "timestamp": message.alert.begun_at.isoformat(),
                "class": message.alert.problem.rule,
                "custom_details": {"Cause": message.cause, "Action": message.action, **message.numbers},
            }
            event["links"] = [{"href": message.url, "text": "Open the alert"}] if message.url else []
            if message.picture_url.startswith("https://"):  # PagerDuty accepts no other scheme
                event["images"] = [{"src": message.picture_url, "href": message.url, "alt": "The exposure"}]
        self.post(self.url, event, message)
