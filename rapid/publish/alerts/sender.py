"""Send each receiver the notifications that it has not received yet.

This works like `rapid.publish.delivery`: the alert store records what a receiver has, and an `Outbox` sends the rest, with
its guarantees about outages and bad messages. Each receiver has an outbox of its own, so it delays no other. A message in
the outbox stands for one alert. Its notifications are looked up at each attempt, so they are never out of date.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial

import structlog

from rapid.alerts.messages import Message
from rapid.alerts.receivers import Receiver
from rapid.base.runtime.mappings import drop_keys
from rapid.base.runtime.threads import in_thread
from rapid.base.text.name_lists import join_reasons
from rapid.coordination.publishing.status import DestinationStatus
from rapid.errors import StoreError
from rapid.publish.alerts.attempt import attempt_delivery
from rapid.publish.alerts.compose import AlertMessageComposer
from rapid.publish.alerts.decide import Notification, find_due, find_reminder, read_severity
from rapid.publish.alerts.stored_messages import (
    MAX_FAILURES,
    POLL_INTERVAL_S,
    SHUTDOWN_WAIT_S,
    StoredMessageSender,
    make_unique_content,
    short_digest,
)
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.publish.metrics import PublishMetrics
from rapid.publish.outbox import Outbox
from rapid.stores.alerts.models import Alert, Severity
from rapid.stores.alerts.store import AlertStore

log = structlog.get_logger()


@dataclass(frozen=True)
class _Due:
    """The next notification about an alert, and the recipients that need it.

    Attributes
    ----------
    sent
        The state that these recipients were last sent; see `rapid.publish.alerts.decide`.
    is_shared
        Whether one state is recorded for the whole receiver. After a refused recipient, each one has its own.
    """

    alert: Alert
    notification: Notification
    sent: str | None
    recipients: tuple[str, ...]
    is_shared: bool


class AlertSender(StoredMessageSender):
    """Sends a camera's alerts to one receiver. It is the `rapid.publish.messages.Destination` of its outbox.

    Parameters
    ----------
    name
        Its name among the destinations.
    title
        Its name for people. Everybody who can open the display sees it.
    may_send
        Returns whether this process is the leader among the publishers.
    """

    outage_message = "the alerts that are due cannot be read"

    def __init__(
        self,
        name: str,
        receiver: Receiver,
        store: AlertStore,
        composer: AlertMessageComposer,
        *,
        title: str,
        camera: str,
        may_send: Callable[[], bool],
        metrics: PublishMetrics | None = None,
    ) -> None:
        super().__init__(name)
        self.title = title
        self.outbox = Outbox(
            self,
            n_parallel=1,  # so that a chat shows the messages in their order
            max_failures=MAX_FAILURES,
            max_age_s=float("inf"),
            pause_max_s=POLL_INTERVAL_S,
            remember=1000,
            stop_s=SHUTDOWN_WAIT_S,
            may_send=may_send,
            metrics=metrics,
        )
        self._receiver = receiver
        self._composer = composer
        self._destination = f"{camera} {receiver.key}"
        self._store = store
        self._camera = camera
        self._attempts: dict[str, tuple[_Due, Message]] = {}
        """The notification that is being sent or has just failed, by the key of its outbox message."""

        self._sent_at: dict[int, datetime] = {}
        self._refusals: dict[str, str] = {}
        """The reason why each refused recipient does not get its messages."""

        self._picture_error = ""

    # The interface of a destination of the publish role

    async def offer_due(self) -> int:
        """Queue the alerts for which something is due; return their number. Raises `StoreError` in an outage of the store."""
        all_due = await in_thread(self._list_due)
        for key, due in all_due.items():
            if not self.outbox.holds(key):
                is_urgent = due.alert.is_open and due.alert.problem.severity is Severity.CRITICAL
                message = OutboxMessage(
                    key,
                    partial(self._prepare, key),
                    rank=(not is_urgent, due.notification.is_reminder, due.alert.id),
                    on_sent=self._wakeup.set,
                    on_given_up=partial(self._drop, key),
                )
                self.outbox.enqueue(message)
        return len(all_due)

    def count_due(self) -> int:
        """Return the number of alerts about which the receiver lacks a notification. This call blocks."""
        return len(self._list_due())

    @property
    def status(self) -> DestinationStatus:
        """The current state of the receiver."""
        status = self.outbox.status
        notes = [f"the last picture was left out: {self._picture_error}"] if self._picture_error else []
        changes: dict[str, object] = {"n_behind": status.n_waiting, "notes": notes, "title": self.title}
        if refusals := self._refusals.copy():
            changes |= {"is_up": False} | dict.fromkeys(("error", "unserved_reason"), join_reasons(refusals))
        return status.model_copy(update=changes)

    # The interface of a destination of the outbox; these methods run in threads

    def send(self, parcel: OutboxMessage, _data: bytes, /) -> None:
        """Send the notification that `_prepare` has found, and those that follow it, such as the alert's resolution."""
        alert_id = self._attempts[parcel.key][0].alert.id
        while True:
            self._deliver(*self._attempts[parcel.key])
            del self._attempts[parcel.key]
            try:
                self._prepare(parcel.key)
            except StoreError:
                return  # the receiver is not at fault; `catch_up` records the delivery when the store is back
            following = self._attempts.get(parcel.key)
            if following is None or following[0].alert.id != alert_id or following[0].notification.is_reminder:
                self._attempts.pop(parcel.key, None)
                return

    def _prepare(self, key: str) -> bytes | None:
        """Compose the message that is due for a key. Return None if there is none any more."""
        self._attempts.pop(key, None)
        if (due := self._list_due().get(key)) is None:
            return None
        alert = due.alert
        problem = alert.problem
        if problem.limits:  # `AlertStore.deliveries` omits the readings, so load the full alert
            problem = problem.model_copy(update={"readings": self._store.get(self._camera, alert.id).problem.readings})
        if due.notification.is_reminder and (severity := read_severity(due.sent)):
            problem = problem.model_copy(update={"severity": severity})  # a silence may have held back a higher one
        alert = alert.model_copy(update={"problem": problem})
        message = self._composer.compose(alert, due.notification, receiver_key=self._receiver.key, sent=due.sent)
        self._attempts[key] = due, message
        return make_unique_content()

    def _deliver(self, due: _Due, message: Message) -> None:
        outcome = attempt_delivery(self._receiver, message, due.recipients)
        refused = outcome.refused_recipients
        self._refusals = drop_keys(self._refusals, due.recipients) | {**refused}
        delivered_to = tuple(recipient for recipient in due.recipients if recipient not in refused)
        if not delivered_to:
            raise DeferredError(join_reasons(dict(refused)))
        if outcome.picture_error and not self._picture_error:
            log.warning("alert is sent without its picture", receiver=self._receiver.name, error=outcome.picture_error)
        if outcome.picture_error or message.picture_url:
            self._picture_error = outcome.picture_error
        self._mark_delivered(replace(due, recipients=delivered_to, is_shared=due.is_shared and not refused))

    def _drop(self, key: str) -> None:
        """Record a notification that the receiver refuses as if it were sent, so that the following ones become due."""
        if attempt := self._attempts.pop(key, None):  # there is none if our own store has failed
            self._mark_delivered(attempt[0])
            self._wakeup.set()

    # The records in the alert store

    def _find_due(self, alert: Alert, sent: str | None, now: datetime) -> list[Notification]:
        return find_due(alert, sent, self._receiver, now=now) or find_reminder(
            alert, sent, self._receiver, sent_at=self._sent_at.get(alert.id), now=now
        )

    def _list_due(self) -> dict[str, _Due]:
        """Return the notifications that are due next, by the key of their outbox message."""
        with self._store_lock:
            self._record_deliveries()
            now = self.clock()
            deliveries = self._store.deliveries(self._camera, self._destination, now=now)
            alert_ids = [alert.id for alert, _ in deliveries]
            recipient_states = self._store.recipient_states(self._destination, alert_ids)
            for alert_id in self._sent_at.copy().keys() - alert_ids:
                del self._sent_at[alert_id]
        all_due: dict[str, _Due] = {}
        for alert, shared_state in deliveries:
            states = recipient_states.get(alert.id, {})
            subject = self._receiver.get_subject(alert)
            groups = [(name,) for name in self._receiver.recipients] if states else [self._receiver.recipients]
            for recipients in groups:
                sent = states.get(short_digest(recipients[0]), shared_state)
                for notification in self._find_due(alert, sent, now)[:1]:
                    key = f"{subject} to {recipients[0]}" if states else subject
                    all_due.setdefault(key, _Due(alert, notification, sent, recipients, is_shared=not states))
        if not all_due:
            self._refusals = {}
        return all_due

    def _mark_delivered(self, due: _Due) -> None:
        now = self._sent_at[due.alert.id] = self.clock()
        if due.notification.is_reminder:
            return
        own_destinations = [f"{self._destination} {short_digest(recipient)}" for recipient in due.recipients]
        self._unrecorded_deliveries += [
            partial(self._store.record_delivery, due.alert.id, destination, due.notification.state, now=now)
            for destination in ([self._destination] if due.is_shared else own_destinations)
        ]
