"""Make one attempt to hand a message to a receiver. Real alerts and `rapid alerts test` both take this way."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial

from rapid.alerts.messages import Message
from rapid.alerts.receivers import Receiver
from rapid.base.runtime.guard import Guard
from rapid.base.runtime.plugins import ALERT_CHANNELS, list_entry_points
from rapid.errors import RapidError, RefusedError, Retry, StoreError
from rapid.redaction import hide_secrets


@dataclass(frozen=True)
class PartialAcceptance:
    """What a receiver has not taken of a message that it has otherwise accepted.

    Attributes
    ----------
    refused_recipients
        The reason for each recipient that did not get the message.
    picture_error
        Why the message was sent without its picture; empty if it was not.
    """

    refused_recipients: Mapping[str, str] = field(default_factory=dict)
    picture_error: str = ""


def attempt_delivery(receiver: Receiver, message: Message, recipients: Sequence[str]) -> PartialAcceptance:
    """Send a message. If that fails and it has a picture, send its text alone. No error has a secret of the receiver.

    Services refuse pictures in too many ways to recognize them all, and the text matters more. The picture is kept only
    if the channel's error has the fact ``is_outage`` or ``wait_s``.

    Raises
    ------
    StoreError
        Raised if the message was not delivered, and should be tried again.
    RefusedError
        Raised if the receiver will never accept it.
    """
    read_picture = cache(message.read_picture)

    def has_picture() -> bool:
        was_attached = read_picture.cache_info().currsize > 0 and read_picture() is not None
        return was_attached or (receiver.links_picture and bool(message.picture_url))

    try:
        refused = _send(receiver, replace(message, read_picture=read_picture), recipients)
    except RapidError as error:
        if error.facts.get("wait_s") or error.facts.get("is_outage") or not has_picture():
            raise
        picture_error = error.message
    else:
        if refused.keys() != set(recipients) or not has_picture():
            return PartialAcceptance(refused)
        picture_error = refused[recipients[0]]
    refused = _send(receiver, replace(message, picture_url="", read_picture=lambda: None), recipients)
    return PartialAcceptance(refused, "" if refused.keys() == set(recipients) else picture_error)


def _send(receiver: Receiver, message: Message, recipients: Sequence[str]) -> dict[str, str]:
    return call_channel(receiver, partial(receiver.send_to, message, recipients))


@cache
def _get_guard(kind: str, channel: type) -> Guard:
    return Guard(f"channel {kind}", channel)


def call_channel(receiver: Receiver, send: Callable[[], Mapping[str, str]]) -> dict[str, str]:
    """Call a method of a receiver that returns the refused recipients. Raises as `attempt_delivery`, without secrets."""
    # The errors are raised without their causes, which a traceback would print with their secrets.
    try:
        is_plugin = receiver.kind in list_entry_points(ALERT_CHANNELS)
        refused = _get_guard(receiver.kind, type(receiver)).call(send) if is_plugin else send()
        return {recipient: hide_secrets(str(reason), receiver.secrets) for recipient, reason in refused.items()}
    except (StoreError, RefusedError) as error:
        error_class = StoreError if error.retry is Retry.LATER else RefusedError
        facts = {name: error.facts.get(name) for name in ("wait_s", "is_outage")}
        raise error_class(hide_secrets(error.message, receiver.secrets), **facts) from None
    except Exception as error:  # noqa: BLE001 - a fault in a channel of another package must not stop the publisher
        reason = hide_secrets(f"{type(error).__name__}: {error}", receiver.secrets)
        raise StoreError(f"the channel {receiver.kind} has failed: {reason}") from None
