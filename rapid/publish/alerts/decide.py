"""Decide which notifications about an alert a receiver is still owed. No clock and no I/O.

What a receiver knows about an alert is recorded as a *state*: the severity, `PROVISIONAL` after it, `SEEN` before it, or
`OVER`. Earlier releases use the same words.
"""

from datetime import datetime
from typing import NamedTuple

from rapid.stores.alerts.messages import Status
from rapid.stores.alerts.models import Alert, Resolution, Severity
from rapid.stores.alerts.receivers import Receiver

OVER, SEEN, PROVISIONAL = "over", "seen ", "?"


class Notification(NamedTuple):
    """A message that is due, and the receiver's state after it."""

    status: Status
    state: str


def read_severity(state: str | None) -> Severity | None:
    """Return the severity at which a receiver believes an alert to be firing; None if it does not."""
    return Severity.__members__.get((state or "").removeprefix(SEEN).removesuffix(PROVISIONAL).upper())


def find_due(alert: Alert, sent: str | None, receiver: Receiver, *, now: datetime) -> list[Notification]:
    """Return the notifications that are due, in order, after the last state that was sent."""
    trouble, known = alert.trouble, read_severity(sent)
    due = []
    if _should_trigger(alert, sent, receiver, now):
        known = trouble.severity
        due.append(Notification(Status.TRIGGER, known + PROVISIONAL * trouble.is_provisional))
    elif known and sent == known + PROVISIONAL and not trouble.is_provisional:
        due.append(Notification(Status.UPDATE, known.value))
    if known and not alert.is_open:
        due.append(Notification(Status.RESOLVE, OVER))
    elif known and receiver.acknowledge and alert.seen_by and not trouble.is_provisional and sent != SEEN + known:
        due.append(Notification(Status.ACKNOWLEDGE, SEEN + known))
    return due


def _should_trigger(alert: Alert, sent: str | None, receiver: Receiver, now: datetime) -> bool:
    trouble, known = alert.trouble, read_severity(sent)
    if alert.silence or trouble.severity.rank <= (known or Severity.NONE).rank:
        return False
    if alert.resolution is Resolution.CORRECTED or (trouble.is_provisional and not receiver.can_update):
        return False
    if known:
        return True
    if sent == OVER and not (alert.is_open and trouble.severity.rank >= Severity.SERIOUS.rank):
        return False  # a relapse notifies again only if it is serious
    if trouble.severity.rank < receiver.threshold.rank:
        return False
    if receiver.escalate_after_s is None:
        return True
    waited_s = (now - (alert.raised_at or alert.begun_at)).total_seconds()
    return alert.is_open and not alert.seen_by and not trouble.is_recovering and waited_s >= receiver.escalate_after_s
