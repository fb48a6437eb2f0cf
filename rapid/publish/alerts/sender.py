"""Send each receiver the notifications that it has not received yet.

Deliveries are recorded in the alert store, so they continue after an outage or a restart. Each receiver (a chat, pager
or mailing list) has its own task, so an unavailable one delays no other. Nor does a refused address delay the others.
"""

import asyncio
import hashlib
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.tasks import cancel
from rapid.board.publishing.status import DestinationStatus
from rapid.errors import RefusedError, StoreError
from rapid.publish.alerts.compose import AlertMessageComposer
from rapid.publish.alerts.decide import Notification, find_due, read_severity
from rapid.publish.threads import in_thread
from rapid.stores.alerts.messages import Message, Status
from rapid.stores.alerts.models import Alert
from rapid.stores.alerts.receivers import Receiver
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.models import ExposureSummary

log = structlog.get_logger()

POLL_INTERVAL_S = 15.0
"""Polling interval when no event arrives, and maximum backoff in an outage [s]."""

SHUTDOWN_WAIT_S = 5.0
"""Time for which a shutdown waits for a delivery in progress [s]. An unconfirmed message is sent again after the restart."""

INITIAL_BACKOFF, MAX_BACKOFF = timedelta(seconds=30), timedelta(minutes=15)
"""Initial and maximum backoff for a refused recipient. A mail server's greylisting usually ends within five minutes."""


@dataclass
class _DueNotification:
    """A notification, and the recipients that need it next."""

    alert: Alert
    notification: Notification
    sent: str | None
    """The state that these recipients were last sent; see `rapid.publish.alerts.decide`."""
    has_per_recipient_states: bool
    """Whether this alert's delivery state is recorded for each recipient, instead of once for the whole receiver."""
    recipients: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class _Refusal:
    """Why a recipient did not get a message, and when to try again."""

    reason: str
    backoff: timedelta
    retry_at: datetime


class AlertSender:
    """Sends a camera's alerts to one receiver.

    Parameters
    ----------
    name
        Its name among the destinations.
    may_send
        Returns whether this process is the leader among the publishers.
    """

    def __init__(
        self,
        name: str,
        receiver: Receiver,
        store: AlertStore,
        composer: AlertMessageComposer,
        *,
        camera: str,
        may_send: Callable[[], bool],
    ) -> None:
        self.name = name
        self.status = DestinationStatus(name=name)
        self._receiver = receiver
        self._composer = composer
        self._destination = f"{camera} {receiver.key}"
        self._store = store
        self._camera = camera
        self._may_send = may_send
        self._wakeup = asyncio.Event()
        self._send_lock = threading.Lock()
        self._unrecorded_deliveries: list[Callable[[], None]] = []
        self._refusals: dict[tuple[int, str], _Refusal] = {}
        self._sent_at: dict[int, datetime] = {}

    def put(self, summary: ExposureSummary) -> None:
        """Ignore a new summary. Alerts are raised by the head, and read from the alert store."""

    def search_now(self) -> None:
        """Look for new messages."""
        self._wakeup.set()

    async def run(self, stop: asyncio.Event) -> None:
        """Wait until ``stop`` is set. The messages are sent by `catch_up`."""
        await stop.wait()

    async def catch_up(self) -> None:
        """Send until cancelled."""
        outage = Outage(f"alerts cannot be sent to {self._receiver.name}", longest_s=POLL_INTERVAL_S)
        while True:
            self._wakeup.clear()
            sending = asyncio.create_task(in_thread(partial(self.send_next, datetime.now(UTC))))
            try:
                has_sent = await asyncio.shield(sending)
            except asyncio.CancelledError:
                await asyncio.wait([sending], timeout=SHUTDOWN_WAIT_S)
                await cancel(sending)
                raise
            except StoreError as error:
                self._mark_unavailable(error.message)
                await outage.back_off(error)
                await asyncio.sleep(error.facts.get("wait_s") or 0.0)
                continue
            outage.record_success()
            if not self._refusals:
                self._update_status(is_up=True, down_since=None)
            if not has_sent:
                await wait_for_event(self._wakeup, POLL_INTERVAL_S)

    def send_next(self, now: datetime) -> bool:
        """Send the oldest message that is due; return whether there was one. Raises `StoreError` in an outage."""
        with self._send_lock:  # a thread from an earlier term as leader may still be sending
            self._flush_deliveries()
            deliveries = self._store.deliveries(self._camera, self._destination, now=now)
            due = self._list_due(deliveries, now)
            self._update_status(n_waiting=len(due) + len(self._refusals), n_behind=len(due) + len(self._refusals))
            if not self._may_send():
                return False
            if not due:
                return self._repeat_firing_alert(deliveries, now)
            self._deliver(due[0], now)
            self._flush_deliveries()
            return True

    def _find_due(self, alert: Alert, sent: str | None, now: datetime) -> list[Notification]:
        return find_due(alert, sent, self._receiver, now=now)

    def _list_due(self, deliveries: Sequence[tuple[Alert, str | None]], now: datetime) -> list[_DueNotification]:
        """Return the next notification of each alert and recipient, except those that wait after a refusal."""
        recipients = self._receiver.recipients
        recipient_states = self._store.recipient_states(self._destination, [alert.id for alert, _ in deliveries])
        due: dict[tuple[int, Notification], _DueNotification] = {}
        refusals = {}
        for alert, shared_state in deliveries:
            states = recipient_states.get(alert.id, {})
            for recipient in recipients:
                sent = states.get(_digest(recipient), shared_state)
                for notification in self._find_due(alert, sent, now)[:1]:
                    if refusal := self._refusals.get((alert.id, recipient)):
                        refusals[alert.id, recipient] = refusal
                    if refusal is None or refusal.retry_at <= now:
                        entry = _DueNotification(alert, notification, sent, has_per_recipient_states=bool(states))
                        due.setdefault((alert.id, notification), entry).recipients.append(recipient)
        self._refusals = refusals
        return list(due.values())

    def _compose(self, alert: Alert, notification: Notification, sent: str | None) -> Message:
        if alert.problem.limits:  # `AlertStore.deliveries` omits the readings, so load the full alert
            readings = self._store.get(self._camera, alert.id).problem.readings
            alert = alert.model_copy(update={"trouble": alert.problem.model_copy(update={"readings": readings})})
        return self._composer.compose(alert, notification, receiver_key=self._receiver.key, sent=sent)

    def _deliver(self, due: _DueNotification, now: datetime) -> None:
        alert, message = due.alert, self._compose(due.alert, due.notification, due.sent)
        try:
            refused = send_safely(self._receiver, message, due.recipients)
        except RefusedError as error:
            refused = {}
            log.error("alert refused", receiver=self._receiver.name, alert=alert.id, error=error.message)
            self._update_status(error=error.message, n_dead=self.status.n_dead + 1)
        else:
            self._record_refusals(alert.id, due.recipients, refused, now)
            if not self._refusals:
                self._update_status(error=None, n_sent=self.status.n_sent + 1, last_sent=now)
        self._sent_at[alert.id] = now
        delivered_to = [recipient for recipient in due.recipients if recipient not in refused]
        is_shared = not due.has_per_recipient_states and len(delivered_to) == len(self._receiver.recipients)
        destinations = (
            [self._destination] if is_shared else [f"{self._destination} {_digest(name)}" for name in delivered_to]
        )
        record, state = self._store.record_delivery, due.notification.state
        self._unrecorded_deliveries += [
            partial(record, alert.id, destination, state, now=now) for destination in destinations
        ]

    def _record_refusals(
        self, alert_id: int, attempted_recipients: Sequence[str], refused: dict[str, str], now: datetime
    ) -> None:
        for recipient in attempted_recipients:
            previous_refusal = self._refusals.pop((alert_id, recipient), None)
            if recipient in refused:
                backoff = min(2 * previous_refusal.backoff, MAX_BACKOFF) if previous_refusal else INITIAL_BACKOFF
                self._refusals[alert_id, recipient] = _Refusal(refused[recipient], backoff, now + backoff)
                log.error("alert not delivered", alert=alert_id, recipient=recipient, error=refused[recipient])
                self._mark_unavailable(f"{recipient}: {refused[recipient]}")

    def _repeat_firing_alert(self, deliveries: Sequence[tuple[Alert, str | None]], now: datetime) -> bool:
        """Repeat one firing alert to a service that would otherwise forget it; return whether there was one."""
        self._sent_at = {alert.id: self._sent_at[alert.id] for alert, _ in deliveries if alert.id in self._sent_at}
        for alert, sent in deliveries if (repeat_s := self._receiver.repeat_s) else ():
            last_sent_at, severity = self._sent_at.get(alert.id), read_severity(sent)
            if (
                severity
                and alert.is_open
                and (last_sent_at is None or (now - last_sent_at).total_seconds() >= (repeat_s or 0.0))
            ):
                alert_as_notified = alert.model_copy(
                    update={"trouble": alert.problem.model_copy(update={"severity": severity})}
                )
                self._sent_at[alert.id] = now
                message = self._compose(alert_as_notified, Notification(Status.TRIGGER, severity), sent)
                try:
                    send_safely(self._receiver, message, self._receiver.recipients)
                except RefusedError as error:
                    self._update_status(error=error.message)
                return True
        return False

    def _flush_deliveries(self) -> None:
        """Record finished deliveries in the store. During an outage they stay in memory, so that they are not sent again."""
        while self._unrecorded_deliveries:
            self._unrecorded_deliveries[0]()
            del self._unrecorded_deliveries[0]

    def _mark_unavailable(self, error: str) -> None:
        self._update_status(is_up=False, error=error, down_since=self.status.down_since or datetime.now(UTC))

    def _update_status(self, **changes: object) -> None:
        self.status = self.status.model_copy(update=changes)


def send_safely(receiver: Receiver, message: Message, recipients: Sequence[str]) -> dict[str, str]:
    """Call `Receiver.send_to`. Any unexpected error becomes a `StoreError`, so that a plugin cannot stop the publisher."""
    try:
        return dict(receiver.send_to(message, recipients))
    except (StoreError, RefusedError):
        raise
    except Exception as error:
        raise StoreError(f"the channel {receiver.kind} has failed: {type(error).__name__}: {error}") from error


def _digest(recipient: str) -> str:
    return hashlib.sha256(recipient.encode()).hexdigest()[:16]
