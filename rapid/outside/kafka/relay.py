"""Pass each Kafka record to a handler at least once, and commit it after it is stored. Invalid records are skipped."""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor

import structlog
from prometheus_client import Counter, Gauge

from rapid.base.runtime.outage import Outage
from rapid.errors import RapidError, StoreError
from rapid.outside.kafka.models import KafkaMessage, RecordOutcome
from rapid.outside.kafka.subscription import Subscription

log = structlog.get_logger()

MAX_RECORDS = 500
"""Maximum number of records in one poll. If the process is killed before the commit, up to this many are read again."""

POLL_TIMEOUT_S = 1.0
"""Timeout for the first record of a poll, and so the maximum delay of a stop."""

INITIAL_BACKOFF_S = 0.5
MAX_BACKOFF_S = 30.0
"""Maximum backoff. It is well below the five minutes after which the broker removes a silent member from its group."""

RECORD_COUNTER = Counter("rapid_kafka_records", "Records of topics, by outcome", ["topic", "outcome"])
IS_CONSUMING_GAUGE = Gauge("rapid_kafka_up", "Whether topics are read and their records are stored", ["role"])

RecordHandler = Callable[[KafkaMessage], Awaitable[RecordOutcome]]
"""A function that stores a record safely. It raises `StoreError` for a transient error, `PayloadError` for others."""


class RecordRelay:
    """Passes the records of a subscription to a handler until it is stopped.

    Parameters
    ----------
    open_subscription
        Called in the thread that reads.
    role
        The name of the process type that reads, such as ``ingest``, for metrics and logs.
    """

    def __init__(self, open_subscription: Callable[[], Subscription], handle: RecordHandler, *, role: str) -> None:
        self._open = open_subscription
        self._handle = handle
        self._role = role
        self._last_error_time_and_message: tuple[float, str] | None = None

    @property
    def recent_error(self) -> str | None:
        """The message of the last error; None once records are delivered again, or if it has not recurred for a while."""
        return (
            self._last_error_time_and_message[1]
            if self._last_error_time_and_message
            and time.monotonic() - self._last_error_time_and_message[0] < 3 * MAX_BACKOFF_S
            else None
        )

    async def run(self, stop: asyncio.Event) -> None:
        """Pass records on until ``stop`` is set.

        Raises
        ------
        ConfigurationError
            Raised if the subscription fails.
        """
        loop = asyncio.get_running_loop()
        outage = Outage(
            "Kafka consumption paused: a store is unavailable",
            stop=stop,
            first_s=INITIAL_BACKOFF_S,
            longest_s=MAX_BACKOFF_S,
        )
        thread = ThreadPoolExecutor(1, thread_name_prefix="kafka")
        subscription = await loop.run_in_executor(thread, self._open)
        try:
            while not stop.is_set():
                records: list[KafkaMessage] = []
                delivered: list[KafkaMessage] = []
                try:
                    records = await loop.run_in_executor(
                        thread, lambda: subscription.take(MAX_RECORDS, timeout_s=POLL_TIMEOUT_S)
                    )
                    for record in records:
                        await self._deliver(record)
                        delivered.append(record)
                    if delivered:
                        await loop.run_in_executor(thread, subscription.commit, delivered)
                        self._last_error_time_and_message = None
                    outage.record_success()
                    IS_CONSUMING_GAUGE.labels(role=self._role).set(1)
                except StoreError as error:
                    self._last_error_time_and_message = time.monotonic(), error.message
                    remaining = records[len(delivered) :]
                    await loop.run_in_executor(thread, subscription.put_back, remaining)
                    with contextlib.suppress(StoreError):  # the records are then read again, which does no harm
                        if remaining and delivered:
                            await loop.run_in_executor(thread, subscription.commit, delivered)
                    IS_CONSUMING_GAUGE.labels(role=self._role).set(0)
                    await outage.back_off(error)
        finally:
            await loop.run_in_executor(thread, subscription.close)
            thread.shutdown(wait=False)

    async def _deliver(self, record: KafkaMessage) -> None:
        try:
            outcome = RecordOutcome.IGNORED if record.value is None else await self._handle(record)
        except StoreError:
            raise
        except Exception as error:  # noqa: BLE001 - one bad record must not stop the following ones
            outcome = RecordOutcome.BAD
            log.warning(
                "bad record of a topic",
                topic=record.topic,
                partition=record.partition,
                offset=record.offset,
                reason=error.message if isinstance(error, RapidError) else f"{type(error).__name__}: {error}",
            )
        RECORD_COUNTER.labels(topic=record.topic, outcome=outcome.value).inc()
