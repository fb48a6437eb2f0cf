"""Receivers: the destinations of notifications.

Each kind of receiver is a *channel*: a subclass of `Receiver` that is named in `BUILT_IN_CHANNELS`, or that another package
registers in the entry point group ``rapid.alert_channels``. A channel is imported when the alerts file first uses it.
"""

from collections.abc import Iterator, Mapping, Sequence
from pkgutil import resolve_name
from typing import Annotated, Any, ClassVar, Literal
from urllib.parse import urlsplit

from pydantic import (
    AfterValidator,
    AnyUrl,
    Field,
    PrivateAttr,
    SecretStr,
    ValidationInfo,
    create_model,
    field_validator,
)

from rapid.alerts.messages import Message, ReportMessage
from rapid.base.runtime.mappings import drop_none
from rapid.base.runtime.plugins import ALERT_CHANNELS, list_entry_points, load_entry
from rapid.base.text.checksums import sha256_hex
from rapid.base.text.known_names import find_misspelled
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError, StoreError
from rapid.redaction import describe_server, list_url_secrets, remember_setting
from rapid.stores.alerts.models import Alert, Severity

__all__ = [
    "Receiver",
    "WebAddress",
]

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

    follows_silences: ClassVar[bool] = False
    """Whether the service goes on notifying by itself, so that it must be sent `Status.SILENCE`."""

    links_picture: ClassVar[bool] = True
    """Whether it is sent `Message.picture_url`, so that a refused message is worth another attempt without it."""

    repeat_s: ClassVar[float | None] = None
    """The interval at which the service must be reminded of a firing alert, in seconds."""

    min_severity: Severity | None = Field(
        default=None,
        description="Only alerts of at least this severity; by default warning, or serious for an escalation.",
    )
    acknowledge: bool = Field(default=False, description="Also report that somebody has acknowledged an alert.")
    escalate_after_s: float | None = Field(
        default=None, gt=0, le=86_400, description="Only alerts that nobody has acknowledged within this time [s]."
    )
    report: bool | Literal["only"] = Field(
        default=False, description="Also send the report of each night when it ends; `only` sends no alerts."
    )
    _kind: str = PrivateAttr(default="")

    @field_validator("report", mode="before")
    @classmethod
    def _check_report(cls, value: Any) -> Any:
        if not isinstance(value, bool) and value != "only":
            raise ValueError("must be true, false or only")
        if value and cls.send_report is Receiver.send_report:
            raise ValueError("this channel sends no reports; use email, slack, apprise or webhook")
        return value

    @field_validator("*", mode="before")
    @classmethod
    def _require_secrets_as_text(cls, value: Any, info: ValidationInfo) -> Any:
        """Refuse a secret that YAML has read as a number. The usual error would quote it."""
        field = cls.model_fields[str(info.field_name)]
        if not field.repr and field.annotation is str and not isinstance(value, str):
            raise ValueError("must be a text; put it in quotes")
        return value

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

    def send_report(self, report: ReportMessage, recipients: Sequence[str]) -> Mapping[str, str]:
        """Deliver a night's report, in the same way as `send_to`. A channel without this method refuses ``report``."""
        raise NotImplementedError

    def get_subject(self, alert: Alert) -> str:
        """Return the name of what the service keeps about an alert. Messages with one subject are sent in their order."""
        return f"alert {alert.id}"

    @property
    def secrets(self) -> list[str]:
        """The texts that no error may show: those in its address, in its other URLs and in fields with ``repr=False``."""
        secrets = []
        for name, field in type(self).model_fields.items():
            value = getattr(self, name)
            for text in _list_texts(value):
                if "://" in text:
                    secrets += list_url_secrets(text)
                elif name == self.kind or not field.repr or isinstance(value, SecretStr):
                    secrets.append(text)
        return secrets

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
        is_web = has_server(self.address, "http", "https") and not describe_server(self.address).endswith("...")
        return f"{self.kind} {urlsplit(self.address).hostname}" if is_web else self.kind

    @property
    def key(self) -> str:
        """The key under which its deliveries are recorded. It contains a hash of the whole address, not the address."""
        return f"{self.kind}-{sha256_hex(self.address)[:16]}"

    @property
    def threshold(self) -> Severity:
        """The minimum severity that applies."""
        return self.min_severity or (Severity.SERIOUS if self.escalate_after_s else Severity.WARNING)


def _list_texts(value: object) -> Iterator[str]:
    """Yield the texts in the value of a field, at any depth."""
    if isinstance(value, SecretStr):
        yield value.get_secret_value()
    elif isinstance(value, str | AnyUrl):
        yield str(value)
    elif isinstance(value, Mapping | list | tuple):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _list_texts(item)


def channel_names() -> list[str]:
    """Return the names of all installed channels."""
    return sorted({*BUILT_IN_CHANNELS, *list_entry_points(ALERT_CHANNELS)})


def _make_unusable_channel(kind: str, reason: str) -> type[Receiver]:
    """Return a channel that takes the place of one that cannot be imported. Its messages wait."""

    class UnusableChannel(Receiver):
        def send(self, message: Message) -> None:  # noqa: ARG002 - it sends nothing
            raise StoreError(reason)

    address_field: dict[str, Any] = {kind: (str, Field(repr=False))}
    return create_model("UnusableChannel", __base__=UnusableChannel, **address_field)


def read_receiver(entry: Any) -> Receiver:
    """Return the receiver that an entry of the site's alerts file describes; raises `ValueError` if it is not valid."""
    if isinstance(entry, Receiver):
        return entry
    installed_channels = channel_names()
    fields = drop_none(entry) if isinstance(entry, dict) else {}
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
    try:
        is_plugin = kind in list_entry_points(ALERT_CHANNELS)
        channel = load_entry(ALERT_CHANNELS, kind) if is_plugin else resolve_name(BUILT_IN_CHANNELS[kind])
    except ConfigurationError as error:  # The other receivers must still get their alerts.
        channel, fields = _make_unusable_channel(kind, error.message), {kind: str(fields[kind])}
    if not (isinstance(channel, type) and issubclass(channel, Receiver) and kind in channel.model_fields):
        raise ValueError(f"the channel {kind} must be a subclass of {__name__}.Receiver with a field `{kind}`")
    if not all(str(key).isidentifier() for key in fields):  # such a key may be an address or a token
        raise ValueError("has a key that is not the name of an option; put a space after each colon")
    remember_setting(kind, fields)
    receiver = channel.model_validate(fields)
    receiver._kind = kind
    return receiver
