"""The outbox: a queue of messages for one destination, and the tasks that send them.

A message holds a function that builds its contents from the products and results stores, not the contents themselves.
The queue can therefore be lost and rebuilt at any time, and needs only a few MB even in an outage of hours. It
guarantees the following.

* **Order per key.** Only one message of a key is sent at a time. A message older than one offered before is dropped, so
  old data never overwrite new data.
* **The newest wins.** A newer message replaces a waiting one of the same key.
* **An outage loses nothing.** While the destination is unavailable, one message at a time probes it, with a bounded
  exponential backoff, and sending resumes by itself. The probes use different messages in turn, because a destination
  that refuses one message may give the same response as one that is down.
* **A bad message blocks no other.** If a message fails repeatedly while others succeed, it becomes a dead letter, which
  is counted, logged and listed in the status. If the destination asks for it later (`Retry.WAIT`), only that one waits.
"""

import asyncio
import contextlib
import heapq
import itertools
import math
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime

import structlog

from rapid.base.runtime.backoff import backoff_delay, wait_for_event
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.numbers import clamp
from rapid.base.runtime.tasks import cancel
from rapid.base.runtime.threads import in_thread
from rapid.coordination.publishing.status import DestinationStatus, UndeliveredMessage
from rapid.errors import RapidError, Retry
from rapid.publish.messages import Destination, OutboxMessage, checksum
from rapid.publish.metrics import PublishMetrics
from rapid.redaction import hide_known_secrets

log = structlog.get_logger()


GIVEN_UP_NOTICE_S = 12 * 3600.0
"""Time for which a message that was given up counts as waiting, unless another one is sent."""

MAX_DEAD_LETTERS = 20
"""Maximum number of dead letters that the status lists."""

DEFERRED_BACKOFF_FRACTION = 0.1
"""Minimum backoff of a message that the destination has deferred (`Retry.WAIT`), as a fraction of the message's age."""


class OutageBackoff:
    """Counts consecutive failures, and computes when the destination may be probed again.

    A message that fails repeatedly may be at fault itself, which does not show that the destination is down. Messages that
    were never tried therefore have a separate, usually shorter backoff, which counts only the first failure of each message.

    Attributes
    ----------
    n_failures
        Number of failures since the destination last responded.
    resume_at, resume_untried_at
        Earliest time to test the destination with a message that has failed before, and with one never tried [s].
    """

    def __init__(self, *, initial_s: float, max_s: float) -> None:
        self._initial_s, self._max_s = initial_s, max_s
        self._n_first_failures = 0
        self.n_failures = 0
        self.resume_at = self.resume_untried_at = 0.0

    def delay_s(self, n_failures: int) -> float:
        """Return the exponential backoff after a number of failures."""
        return backoff_delay(n_failures, self._initial_s, self._max_s)

    def record_failure(self, now: float, *, retry_after_s: float, is_first_failure: bool) -> None:
        """Extend the backoff, to at least the time that the destination has requested."""
        self.n_failures += 1
        self._n_first_failures += is_first_failure
        self.resume_at = now + max(self.delay_s(self.n_failures), retry_after_s)
        untried_s = self.delay_s(self._n_first_failures) if is_first_failure else 0.0
        self.resume_untried_at = now + max(untried_s, retry_after_s)

    def reset(self) -> None:
        """End the outage, because the destination has responded."""
        self.n_failures = self._n_first_failures = 0


@dataclass(order=True)
class _QueueEntry:
    """A queued message. Entries are ordered by ``rank``, then by the order in which they were queued."""

    rank: tuple[int, ...]
    sequence_number: int
    message: OutboxMessage = field(compare=False)
    queued_at_s: float = field(compare=False, default_factory=time.monotonic)
    failures: int = field(compare=False, default=0)
    n_sent_at_failure: int = field(compare=False, default=-1)
    """The outbox's count of sent messages when this message last failed; -1 if it has not failed."""

    retry_at_s: float = field(compare=False, default=0.0)
    """End of the backoff after a failure, on the monotonic clock."""

    @property
    def has_failed(self) -> bool:
        """Whether an attempt to send this key has failed, during an outage or otherwise."""
        return self.n_sent_at_failure >= 0

    def inherit_failures(self, earlier: "_QueueEntry") -> None:
        """Take over age and failures of a message with the same key."""
        self.queued_at_s, self.failures = earlier.queued_at_s, earlier.failures
        self.n_sent_at_failure = earlier.n_sent_at_failure


class Outbox:
    """Queues and sends the messages for one destination.

    Parameters
    ----------
    n_parallel
        Number of messages sent in parallel.
    max_waiting
        Maximum number of waiting messages. Beyond it, the least urgent are dropped and `is_incomplete` is set. The caller
        then queues them again from the stores.
    max_failures
        Number of failures, while others succeed, after which a message becomes a dead letter.
    counts_outages
        Whether failures during an outage count too. This suits messages that are soon out of date.
    max_age_s
        Waiting time after which a message becomes a dead letter for any reason.
    pause_s, pause_max_s
        Initial and maximum backoff after a failure.
    remember
        Number of keys whose versions and checksums are remembered.
    stop_s
        Time for which `run` waits at a stop for messages that are being sent. Calls that still hang are abandoned.
    may_send
        Called before each message. Returns False while another process is the leader.
    """

    def __init__(
        self,
        destination: Destination,
        *,
        n_parallel: int = 4,
        max_waiting: int = 20_000,
        max_failures: int = 6,
        counts_outages: bool = False,
        max_age_s: float = 86_400.0,
        pause_s: float = 0.5,
        pause_max_s: float = 30.0,
        remember: int = 100_000,
        stop_s: float = 10.0,
        may_send: Callable[[], bool] = lambda: True,
        metrics: PublishMetrics | None = None,
    ) -> None:
        self._destination = destination
        self._n_parallel = n_parallel
        self._max_waiting = max_waiting
        self._max_failures = max_failures
        self._counts_outages = counts_outages
        self._max_age_s = max_age_s
        self._backoff = OutageBackoff(initial_s=pause_s, max_s=pause_max_s)
        self._stop_timeout_s = stop_s
        self._may_send = may_send
        self._metrics = metrics or PublishMetrics()
        self._waiting: dict[str, _QueueEntry] = {}
        self._heap: list[_QueueEntry] = []
        self._sequence_numbers = itertools.count()
        self._in_flight: dict[str, _QueueEntry] = {}
        self._versions: LruCache[str, int] = LruCache(remember)
        self._checksums: LruCache[str, str] = LruCache(remember)
        self._changed = asyncio.Event()
        self._n_untried_probes = 0
        self._n_sent = 0
        self._served_s = -math.inf
        self._given_up: list[float] = []
        """The times of the first and the last dead letter since the last success."""
        self._last_reason = ""
        self._n_dead_letters = 0
        self._is_probing = False
        self._down_since: datetime | None = None
        self._last_error: str | None = None
        self._last_sent: datetime | None = None
        self._dead_letters: LruCache[str, UndeliveredMessage] = LruCache(MAX_DEAD_LETTERS)
        self.is_incomplete = False
        """Whether messages were dropped because the queue was full."""

        self.on_change: Callable[[], None] = lambda: None
        """Called when the destination goes down or comes back, and for every dead letter."""

        self.on_delivered: Callable[[OutboxMessage], None] = lambda _message: None
        """Called with each message once the destination has it, even if it already had it."""

    # Queueing

    def record_checksums(self, checksums: dict[str, str]) -> None:
        """Record the checksums of objects that the destination has, so that they are not sent again."""
        for key, md5 in checksums.items():
            self._checksums[key] = md5

    def enqueue(self, message: OutboxMessage) -> bool:
        """Queue a message; return False if a newer one of its key was offered before."""
        if message.version < self._versions.get(message.key, message.version):
            return False
        self._versions[message.key] = message.version
        entry = _QueueEntry(message.rank, next(self._sequence_numbers), message)
        if previous := self._waiting.get(message.key):
            entry.inherit_failures(previous)
            obsolete = dict.fromkeys((*previous.message.obsolete, *message.obsolete))
            entry.message = replace(message, obsolete=tuple(obsolete))
        self._waiting[message.key] = entry
        heapq.heappush(self._heap, entry)
        if len(self._waiting) > self._max_waiting:
            self._drop_least_urgent()
        if len(self._heap) > 2 * len(self._waiting) + 64:
            self._heap = list(self._waiting.values())
            heapq.heapify(self._heap)
        self._dead_letters.pop(message.key, None)
        self._metrics.waiting.labels(destination=self._destination.name).set(len(self._waiting))
        self._changed.set()
        return True

    def _drop_least_urgent(self) -> None:
        least_urgent = max(self._waiting.values())
        del self._waiting[least_urgent.message.key]
        # This version was not sent, so it may be offered again.
        self._versions.pop(least_urgent.message.key, None)
        self.is_incomplete = True
        self._metrics.left_out.labels(destination=self._destination.name).inc()

    def holds(self, key: str) -> bool:
        """Return whether a message with this key is waiting or being sent."""
        return key in self._waiting or key in self._in_flight

    def clear(self) -> None:
        """Drop all waiting messages, because another publisher may have sent them meanwhile."""
        self._waiting.clear()

    def wake(self) -> None:
        """Wake the sending tasks, so that they call ``may_send`` again."""
        self._changed.set()

    # Sending

    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set, then finish messages being sent, for at most ``stop_s``."""
        senders = [asyncio.create_task(self._send_all(stop)) for _ in range(self._n_parallel)]
        stopped = asyncio.create_task(stop.wait())
        try:
            await asyncio.wait({*senders, stopped}, return_when=asyncio.FIRST_COMPLETED)
            self._changed.set()
            ended, hanging = await asyncio.wait(senders, timeout=self._stop_timeout_s)
            for sender in ended:
                sender.result()
            if hanging:
                log.warning(
                    "abandoned send calls that did not return",
                    destination=self._destination.name,
                    keys=sorted(self._in_flight),
                )
        finally:
            await cancel(*senders, stopped)

    async def drain(self, timeout_s: float) -> bool:
        """Wait until nothing is left to send; return whether that succeeded."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while self._waiting or self._in_flight:
                    await self._wait_for_change()
        return not (self._waiting or self._in_flight)

    async def _wait_for_change(self, timeout_s: float = 5.0) -> None:
        # Clearing loses no change, because no other task can run between the caller's check of the queue and this wait.
        self._changed.clear()
        await wait_for_event(self._changed, timeout_s)

    async def _send_all(self, stop: asyncio.Event) -> None:
        while not stop.is_set():
            now = time.monotonic()
            entry = self._take_next(now)
            if entry is None:
                await self._wait_for_change(self._seconds_until_due(now))
                continue
            key = entry.message.key
            self._in_flight[key] = entry
            is_probe = self._backoff.n_failures > 0
            self._is_probing = self._is_probing or is_probe
            try:
                await self._send(entry)
            finally:
                self._in_flight.pop(key, None)
                if is_probe:
                    self._is_probing = False
                self._changed.set()

    def _seconds_until_due(self, now: float) -> float:
        """Return the time until the next message can be sent [s], unless something changes."""
        due = [entry.retry_at_s for entry in self._waiting.values() if entry.retry_at_s > now]
        if self._backoff.n_failures and not self._is_probing and self._waiting:
            due.extend(end for end in (self._backoff.resume_at, self._backoff.resume_untried_at) if end > now)
        return clamp(min(due) - now, 0.01, 5.0) if due else 5.0

    def _take_next(self, now: float) -> _QueueEntry | None:
        """Take the next message that may be sent now."""
        if not self._may_send():
            return None
        return self._take_probe(now) if self._backoff.n_failures else self._take_most_urgent(now)

    def _take_probe(self, now: float) -> _QueueEntry | None:
        """Take the message that tests whether the destination is down or only refuses some messages.

        Untried messages come first. They are taken alternately from the front and the back of the queue, because messages
        that are refused for the same reason are often adjacent. After them comes the message whose last failure is oldest.
        """
        if self._is_probing or now < self._backoff.resume_untried_at:
            return None
        ready = [
            entry for key, entry in self._waiting.items() if key not in self._in_flight and entry.retry_at_s <= now
        ]
        if untried := [entry for entry in ready if not entry.has_failed]:
            self._n_untried_probes += 1
            probe = min(untried) if self._n_untried_probes % 2 else max(untried)
        elif ready and now >= self._backoff.resume_at:
            probe = min(ready, key=lambda entry: entry.sequence_number)
        else:
            return None
        return self._waiting.pop(probe.message.key)

    def _take_most_urgent(self, now: float) -> _QueueEntry | None:
        """Take the most urgent message that is due and whose key is not being sent."""
        not_ready = []
        chosen = None
        while self._heap and chosen is None:
            entry = heapq.heappop(self._heap)
            key = entry.message.key
            if self._waiting.get(key) is not entry:
                continue  # replaced, sent or dropped
            if key in self._in_flight or entry.retry_at_s > now:
                not_ready.append(entry)
            else:
                chosen = self._waiting.pop(key)
        for entry in not_ready:
            heapq.heappush(self._heap, entry)
        return chosen

    async def _send(self, entry: _QueueEntry) -> None:
        message = entry.message
        begin, is_built = time.monotonic(), False
        try:
            data = await in_thread(message.make)
            is_built = True
            if data is not None:
                md5 = checksum(data)
                if self._checksums.get(message.key) != md5:
                    await in_thread(self._destination.send, message, data)
                    self._n_sent += 1
                    self._checksums[message.key] = md5
                    self._metrics.sent(self._destination.name, len(data), time.monotonic() - begin)
                    self._last_sent, self._last_error = utc_now(), None
                    self._given_up, self._last_reason = [], ""
                    self._record_available()
            for key in message.obsolete:
                await in_thread(self._destination.remove, key)
            message.on_sent()
            self.on_delivered(message)
            self._served_s = time.monotonic()
        except Exception as error:  # noqa: BLE001 - any error concerns only this message, which is retried or fails
            self._record_failure(entry, error, is_destination_error=is_built)
            return
        self._metrics.waiting.labels(destination=self._destination.name).set(len(self._waiting))

    def _record_available(self) -> None:
        """Record that the destination is available, even if it did not accept the message."""
        self._backoff.reset()
        if self._down_since is not None:
            log.info("destination is available again", destination=self._destination.name)
            self._down_since = None
            self.on_change()
        self._metrics.is_up(self._destination.name, up=True)

    def _record_failure(self, entry: _QueueEntry, error: Exception, *, is_destination_error: bool) -> None:
        """Schedule a retry of a failed message, or make it a dead letter."""
        message = entry.message
        is_deliberate = isinstance(error, RapidError)
        reason = str(error) if is_deliberate else hide_known_secrets(f"{type(error).__name__}: {error}")[:300]
        self._last_reason = reason
        self._metrics.failures.labels(destination=self._destination.name).inc()
        self._checksums.pop(message.key, None)  # it may have arrived nevertheless, or in part
        retry = error.retry if isinstance(error, RapidError) else None if is_destination_error else Retry.NEVER
        self._last_error = reason if is_destination_error else self._last_error
        # If nothing was sent since this message last failed, the destination is presumably down.
        is_outage = is_destination_error and retry is Retry.LATER and self._n_sent <= entry.n_sent_at_failure
        if is_destination_error and retry is Retry.LATER:
            retry_after_s = getattr(error, "facts", {}).get("wait_s") or 0.0
            # A message that fails again after others were accepted is itself at fault, and must not delay them.
            if is_outage or retry_after_s or not entry.has_failed:
                self._record_outage(retry_after_s, is_first_failure=not entry.has_failed)
        elif is_destination_error and retry is not None:
            self._record_available()
        if self._counts_outages or not is_outage:
            entry.failures += 1
        entry.n_sent_at_failure = self._n_sent
        age_s = time.monotonic() - entry.queued_at_s
        if newer := self._waiting.get(message.key):
            newer.inherit_failures(entry)
            return
        # Allow more attempts if building the message failed: an outage of our own stores looks like a broken product.
        limit = self._max_failures if is_destination_error else 5 * self._max_failures
        is_exhausted = retry is not Retry.WAIT and entry.failures >= limit
        if retry is Retry.NEVER or is_exhausted or age_s > self._max_age_s:
            self._make_dead_letter(entry, reason)
            return
        requeued = _QueueEntry(entry.rank, next(self._sequence_numbers), message)
        requeued.inherit_failures(entry)
        self._waiting[message.key] = requeued
        # The message has a backoff of its own, so that it does not use up its attempts while others are sent.
        backoff_s = max(
            self._backoff.delay_s(entry.failures), DEFERRED_BACKOFF_FRACTION * age_s if retry is Retry.WAIT else 0.0
        )
        requeued.retry_at_s = time.monotonic() + backoff_s
        heapq.heappush(self._heap, requeued)

    def _record_outage(self, retry_after_s: float, *, is_first_failure: bool) -> None:
        """Back off, because the destination is unavailable or has requested it."""
        self._backoff.record_failure(time.monotonic(), retry_after_s=retry_after_s, is_first_failure=is_first_failure)
        if self._down_since is None and self._backoff.n_failures >= 2:
            self._down_since = utc_now()
            log.warning("destination is unavailable", destination=self._destination.name, error=self._last_error)
            self._metrics.is_up(self._destination.name, up=False)
            self.on_change()

    def _make_dead_letter(self, entry: _QueueEntry, reason: str) -> None:
        key = entry.message.key
        self._n_dead_letters += 1
        self._given_up = [*self._recent_given_up[:1], time.monotonic()]
        failed_message = UndeliveredMessage(key=key, error=reason, failures=max(entry.failures, 1), at=utc_now())
        self._dead_letters[key] = failed_message
        self._versions.pop(key, None)  # if offered again, it gets new attempts
        self._metrics.dead.labels(destination=self._destination.name).inc()
        log.error("not published", destination=self._destination.name, key=key, error=reason)
        entry.message.on_given_up()
        self.on_change()

    @property
    def _recent_given_up(self) -> list[float]:
        return self._given_up if self._given_up and time.monotonic() - self._given_up[-1] < GIVEN_UP_NOTICE_S else []

    def _measure_unserved_s(self) -> float:
        """Return the time for which messages have waited, or were given up, without a success."""
        queued_s = [entry.queued_at_s for entry in (*self._waiting.values(), *self._in_flight.values())]
        waits_begin_s = max(min(queued_s, default=math.inf), self._served_s)
        return max(time.monotonic() - min([waits_begin_s, *self._recent_given_up]), 0.0)

    @property
    def status(self) -> DestinationStatus:
        """The current state of the destination."""
        oldest = min((entry.queued_at_s for entry in self._waiting.values()), default=None)
        return DestinationStatus(
            name=self._destination.name,
            is_up=self._down_since is None,
            down_since=self._down_since,
            error=self._last_error,
            n_waiting=len(self._waiting) + len(self._in_flight),
            oldest_s=round(time.monotonic() - oldest, 1) if oldest is not None else 0.0,
            unserved_s=round(self._measure_unserved_s(), 1),
            unserved_reason=self._last_reason,
            n_sent=self._n_sent,
            n_dead=self._n_dead_letters,
            last_sent=self._last_sent,
            is_incomplete=self.is_incomplete,
            dead=list(self._dead_letters.values()),
        )
