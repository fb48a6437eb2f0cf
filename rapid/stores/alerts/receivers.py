"""Receivers: the destinations of notifications.

Each kind of receiver is a *channel*: a subclass of `Receiver` that is named in `BUILT_IN_CHANNELS`, or that another package
registers in the entry point group ``rapid.alert_channels``. A channel is imported when the alerts file first uses it.
"""

import hashlib
from collections.abc import Mapping, Sequence
from pkgutil import resolve_name
from typing import Annotated, Any, ClassVar
from urllib.parse import urlsplit

from pydantic import AfterValidator, AliasChoices, Field, PrivateAttr

from rapid.base.runtime.plugins import ALERT_CHANNELS, list_entry_points, load_entry
from rapid.base.text.known_names import find_misspelled
from rapid.documents import FrozenModel
from rapid.stores.alerts.messages import Message
from rapid.stores.alerts.models import Severity

BUILT_IN_CHANNELS = {
    "alertmanager": "rapid.publish.alerts.channels.alertmanager:Alertmanager",
    "apprise": "rapid.publish.alerts.channels.apprise_services:AppriseService",
    "email": "rapid.publish.alerts.channels.mail:Mail",
    "pagerduty": "rapid.publish.alerts.channels.pagerduty:PagerDuty",
    "slack": "rapid.publish.alerts.channels.slack:Slack",
    "squadcast": "rapid.publish.alerts.channels.squadcast:Squadcast",
    "watcher": "rapid.publish.alerts.channels.watcher:Watcher",
    "webhook": "rapid.publish.alerts.channels.webhook:Webhook",
}

ENCODING_HINT = "in a login, write / as %2F, # as %23, ? as %3F and @ as %40"


def has_server(address: str, *schemes: str) -> bool:
    """Return whether an address is a URL with one of the given schemes, and with a valid host and port."""
    try:
        parts = urlsplit(address)
        return parts.scheme in schemes and bool(parts.hostname) and parts.port != 0 and " " not in address
    except ValueError:
        return False


def _check_web_address(address: str) -> str:
    if not has_server(address, "http", "https"):
        raise ValueError("must be an address like https://host/path" + (f"; {ENCODING_HINT}" if "@" in address else ""))
    return address


WebAddress = Annotated[str, AfterValidator(_check_web_address)]


class Receiver(FrozenModel):
    """The base class of channels.

    A channel has a field with its registered name, which holds the address, any further fields for its options, and
    the method `send`.
    """

    can_update: ClassVar[bool] = True
    """False if a second message would open a second incident. The channel then waits for the final verdict."""

    keeps_incidents: ClassVar[bool] = False
    """Whether the service keeps an alert open until it is resolved, so that a test alert must be resolved too."""

    repeat_s: ClassVar[float | None] = None
    """The interval at which the service must be reminded of a firing alert, in seconds."""

    min_severity: Severity | None = Field(
        default=None,
        validation_alias=AliasChoices("min_severity", "least"),
        description="Only alerts of at least this severity; by default warning, or serious for an escalation.",
    )
    acknowledge: bool = Field(default=False, description="Also report that somebody has acknowledged an alert.")
    escalate_after_s: float | None = Field(
        default=None, gt=0, le=86_400, description="Only alerts that nobody has acknowledged within this time [s]."
    )
    _kind: str = PrivateAttr(default="")

    def send(self, message: Message) -> None:
        """Deliver a message, within a timeout.

        Raises
        ------
        StoreError
            Raised if it was not delivered, and should be tried again.
        RefusedError
            Raised if the service will never accept this message.
        """
        raise NotImplementedError

    @property
    def recipients(self) -> tuple[str, ...]:
        """The individual recipients, such as mail addresses, for which a delivery can fail separately."""
        return ("",)

    def send_to(self, message: Message, recipients: Sequence[str]) -> Mapping[str, str]:  # noqa: ARG002 - for subclasses
        """Deliver a message to some `recipients`; return the reason for each one that was refused. Raises as `send`."""
        self.send(message)
        return {}

    @property
    def kind(self) -> str:
        """The registered name of its channel."""
        return self._kind

    @property
    def address(self) -> str:
        """The address, which may be a secret."""
        return str(getattr(self, self.kind))

    @property
    def name(self) -> str:
        """A name without secrets."""
        is_web = has_server(self.address, "http", "https")
        return f"{self.kind} {urlsplit(self.address).hostname}" if is_web else self.kind

    @property
    def key(self) -> str:
        """The key under which its deliveries are recorded. It contains a hash of the whole address, not the address."""
        return f"{self.kind}-{hashlib.sha256(self.address.encode()).hexdigest()[:16]}"

    @property
    def threshold(self) -> Severity:
        """The minimum severity that applies."""
        return self.min_severity or (Severity.SERIOUS if self.escalate_after_s else Severity.WARNING)


def channel_names() -> list[str]:
    """Return the names of all installed channels."""
    return sorted({*BUILT_IN_CHANNELS, *list_entry_points(ALERT_CHANNELS)})


def read_receiver(entry: Any) -> Receiver:
    """Return the receiver that an entry of the site's alerts file describes; raises `ValueError` if it is not valid."""
    if isinstance(entry, Receiver):
        return entry
    installed_channels = channel_names()
    fields = {key: value for key, value in entry.items() if value is not None} if isinstance(entry, dict) else {}
    named_channels = [name for name in installed_channels if name in fields]
    if len(named_channels) != 1:
        suggestion = (
            ""
            if named_channels
            else next(filter(None, (find_misspelled(str(key), installed_channels) for key in fields)), "")
        )
        raise ValueError(
            f"needs exactly one of {', '.join(installed_channels)}"
            + (f"; did you mean {suggestion}?" if suggestion else "")
        )
    kind = named_channels[0]
    channel = (
        load_entry(ALERT_CHANNELS, kind)
        if kind in list_entry_points(ALERT_CHANNELS)
        else resolve_name(BUILT_IN_CHANNELS[kind])
    )
    if not (isinstance(channel, type) and issubclass(channel, Receiver) and kind in channel.model_fields):
        raise ValueError(f"the channel {kind} must be a subclass of {__name__}.Receiver with a field `{kind}`")
    receiver = channel.model_validate(fields)
    receiver._kind = kind
    return receiver
