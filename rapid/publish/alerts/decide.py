"""Decide which notifications about an alert are due for a receiver. This module uses no clock and no I/O.

The last notification that a receiver was sent is recorded as a *state*: the severity, with the suffix
`PROVISIONAL_SUFFIX` or the prefix `ACKNOWLEDGED_PREFIX`, or with `SILENCE_SEPARATOR` and the number of a silence, or else
`RESOLVED_STATE`. Once an alert is revised, `REVISION_SEPARATOR` and the number of revisions follow, except in a silence
and at the end. These strings are stored, so a change needs a migration.
"""

from datetime import datetime, timedelta
from typing import NamedTuple

from rapid.alerts.messages import Status
from rapid.alerts.receivers import Receiver
from rapid.stores.alerts.models import Alert, Resolution, Severity

RESOLVED_STATE, ACKNOWLEDGED_PREFIX, PROVISIONAL_SUFFIX = "over", "seen ", "?"
SILENCE_SEPARATOR, REVISION_SEPARATOR = "~", "*"

REVISION_NUMBERS = 100
"""A state has the number of revisions modulo this."""

SILENCE_NUMBERS = 10**7
"""A state has the number of a silence modulo this, so that it fits into the 16 characters of its column."""

RESOLUTION_REPEAT_DURATION = timedelta(minutes=5)
"""Time for which the end of an alert is repeated to a service that needs reminders, as Alertmanager asks of its clients."""


class Notification(NamedTuple):
    """A message that is due, and the receiver's state after it."""

    status: Status
    state: str
    is_reminder: bool = False
    """Whether it only repeats what the receiver has been sent."""


def read_severity(state: str | None) -> Severity | None:
    """Return the severity that a receiver was last notified of; None if it was not notified, or the alert was resolved."""
    name = (
        (state or "")
        .partition(REVISION_SEPARATOR)[0]
        .removeprefix(ACKNOWLEDGED_PREFIX)
        .removesuffix(PROVISIONAL_SUFFIX)
    )
    return Severity.__members__.get(name.partition(SILENCE_SEPARATOR)[0].upper())


def is_silenced(state: str | None) -> bool:
    """Return whether the last thing that a receiver was told is that the alert is silenced."""
    return SILENCE_SEPARATOR in (state or "")


def find_due(alert: Alert, last_sent_state: str | None, receiver: Receiver, *, now: datetime) -> list[Notification]:
    """Return the notifications that are due, in order. ``last_sent_state`` is None if nothing was sent yet."""
    state, _, sent_revision = (last_sent_state or "").partition(REVISION_SEPARATOR)
    due = _find_changes_of_state(alert, state or None, receiver, now=now)
    if not alert.n_revisions or not alert.is_open or alert.silence:
        return due

    revision = str(alert.n_revisions % REVISION_NUMBERS)
    is_misinformed = read_severity(state) and sent_revision != revision and not is_silenced(state)
    if is_misinformed and receiver.can_update and not any(notification.status.is_firing for notification in due):
        due.insert(0, Notification(Status.UPDATE, state))
    return [notification._replace(state=f"{notification.state}{REVISION_SEPARATOR}{revision}") for notification in due]


def is_provisional(state: str | None) -> bool:
    """Return whether the last thing that a receiver was told rests on a provisional verdict."""
    return PROVISIONAL_SUFFIX in (state or "")


def _find_changes_of_state(
    alert: Alert, last_sent_state: str | None, receiver: Receiver, *, now: datetime
) -> list[Notification]:
    condition, notified_severity = alert.problem, read_severity(last_sent_state)
    if notified_severity and alert.is_open and receiver.follows_silences:
        if alert.silence:
            state = f"{notified_severity}{SILENCE_SEPARATOR}{alert.silence.id % SILENCE_NUMBERS}"
            return [] if state == last_sent_state else [Notification(Status.SILENCE, state)]
        if is_silenced(last_sent_state):
            return _find_due_after_silence(alert, notified_severity, receiver)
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


def _find_due_after_silence(alert: Alert, notified_severity: Severity, receiver: Receiver) -> list[Notification]:
    """Return what makes a pager notify again, unless somebody has acknowledged the alert meanwhile."""
    condition = alert.problem
    if alert.acknowledged_by and receiver.acknowledge and condition.severity is notified_severity:
        return [Notification(Status.ACKNOWLEDGE, ACKNOWLEDGED_PREFIX + notified_severity)]
    if condition.is_provisional and not receiver.can_update:
        return []
    return [Notification(Status.TRIGGER, condition.severity + PROVISIONAL_SUFFIX * condition.is_provisional)]


def find_reminder(
    alert: Alert, last_sent_state: str | None, receiver: Receiver, *, sent_at: datetime | None, now: datetime
) -> list[Notification]:
    """Return the reminder that is due for a service that would otherwise forget a firing alert, or miss its end.

    ``sent_at`` is the time of the last message about the alert; None if this process has sent none.
    """
    if not (receiver.repeat_s and last_sent_state) or (sent_at and (now - sent_at).total_seconds() < receiver.repeat_s):
        return []
    if alert.resolved_at is None:
        return (
            [Notification(Status.TRIGGER, last_sent_state, is_reminder=True)] if read_severity(last_sent_state) else []
        )
    # The last reminder is the first one after the duration, so that the whole of it is covered.
    is_recent = (sent_at or now) - alert.resolved_at < RESOLUTION_REPEAT_DURATION
    return [Notification(Status.RESOLVE, last_sent_state, is_reminder=True)] if is_recent else []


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
