"""Decide which notifications about an alert are due for a receiver. This module uses no clock and no I/O.

The last notification that a receiver was sent is recorded as a *state*: the severity, with the suffix
`PROVISIONAL_SUFFIX` or the prefix `ACKNOWLEDGED_PREFIX`, or else `RESOLVED_STATE`. These strings are stored and shared
with earlier releases, so they must not change.
"""

from datetime import datetime
from typing import NamedTuple

from rapid.stores.alerts.messages import Status
from rapid.stores.alerts.models import Alert, Resolution, Severity
from rapid.stores.alerts.receivers import Receiver

RESOLVED_STATE, ACKNOWLEDGED_PREFIX, PROVISIONAL_SUFFIX = "over", "seen ", "?"


class Notification(NamedTuple):
    """A message that is due, and the receiver's state after it."""

    status: Status
    state: str


def read_severity(state: str | None) -> Severity | None:
    """Return the severity that a receiver was last notified of; None if it was not notified, or the alert was resolved."""
    return Severity.__members__.get(
        (state or "").removeprefix(ACKNOWLEDGED_PREFIX).removesuffix(PROVISIONAL_SUFFIX).upper()
    )


def find_due(alert: Alert, last_sent_state: str | None, receiver: Receiver, *, now: datetime) -> list[Notification]:
    """Return the notifications that are due, in order. ``last_sent_state`` is None if nothing was sent yet."""
    condition, notified_severity = alert.problem, read_severity(last_sent_state)
    due = []
    if _should_trigger(alert, last_sent_state, receiver, now):
        notified_severity = condition.severity
        due.append(Notification(Status.TRIGGER, notified_severity + PROVISIONAL_SUFFIX * condition.is_provisional))
    elif (
        notified_severity and last_sent_state == notified_severity + PROVISIONAL_SUFFIX and not condition.is_provisional
    ):
        due.append(Notification(Status.UPDATE, notified_severity.value))
    if notified_severity and not alert.is_open:
        due.append(Notification(Status.RESOLVE, RESOLVED_STATE))
    elif (
        notified_severity
        and receiver.acknowledge
        and alert.acknowledged_by
        and not condition.is_provisional
        and last_sent_state != ACKNOWLEDGED_PREFIX + notified_severity
    ):
        due.append(Notification(Status.ACKNOWLEDGE, ACKNOWLEDGED_PREFIX + notified_severity))
    return due


def _should_trigger(alert: Alert, last_sent_state: str | None, receiver: Receiver, now: datetime) -> bool:
    condition, notified_severity = alert.problem, read_severity(last_sent_state)
    if alert.silence or condition.severity.rank <= (notified_severity or Severity.NONE).rank:
        return False
    if alert.resolution is Resolution.CORRECTED or (condition.is_provisional and not receiver.can_update):
        return False
    if notified_severity:
        return True
    if last_sent_state == RESOLVED_STATE and not (alert.is_open and condition.severity.rank >= Severity.SERIOUS.rank):
        return False  # an alert that fires again notifies only if it is serious
    if condition.severity.rank < receiver.threshold.rank:
        return False
    if receiver.escalate_after_s is None:
        return True
    waited_s = (now - (alert.raised_at or alert.begun_at)).total_seconds()
    return (
        alert.is_open
        and not alert.acknowledged_by
        and not condition.is_recovering
        and waited_s >= receiver.escalate_after_s
    )
