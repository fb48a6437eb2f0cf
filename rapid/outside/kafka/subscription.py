"""Read topics and commit offsets: a thin layer over confluent-kafka, which blocks and therefore runs in a thread."""

import threading
from collections.abc import Iterable, Sequence
from typing import Any

import structlog

from rapid.errors import ConfigurationError, StoreError
from rapid.outside.kafka.models import KafkaConfig, Record

log = structlog.get_logger()

EXTRA = "pip install '.[kafka]'"


def confluent_kafka() -> Any:
    """Return the package ``confluent_kafka``.

    Raises
    ------
    ConfigurationError
        Raised if it is not installed; the message says what to install.
    """
    try:
        import confluent_kafka
    except ImportError as error:
        raise ConfigurationError("kafka", f"needs the package confluent-kafka ({EXTRA}): {error}") from error
    return confluent_kafka


class Subscription:
    """One member of a consumer group. Use it from one thread only.

    Parameters
    ----------
    group
        The consumer group. Its members share the partitions; each record goes to one member. A new group starts with the
        broker's oldest record.

    Raises
    ------
    ConfigurationError
        Raised if confluent-kafka is not installed, or refuses an option.
    """

    def __init__(self, config: KafkaConfig, topics: Sequence[str], *, group: str) -> None:
        self._lib = confluent_kafka()
        self._trouble: str | None = None
        self._lock = threading.Lock()
        facts = {
            **config.options,
            "bootstrap.servers": config.servers,
            "group.id": group,
            # We commit an offset only when the record's reader has stored the record safely (invariant I1).
            "enable.auto.commit": False,
            "auto.offset.reset": "earliest",
            "error_cb": self._record_error,
        }
        try:
            self._consumer = self._lib.Consumer(facts, logger=_Quiet())
            self._consumer.subscribe(list(topics))
        except (self._lib.KafkaException, ValueError, TypeError) as error:
            raise ConfigurationError("kafka.options", _reason(error)) from None

    def _record_error(self, error: Any) -> None:
        """Note an error; librdkafka tries again by itself."""
        with self._lock:
            self._trouble = error.str()

    def take(self, limit: int, *, timeout_s: float) -> list[Record]:
        """Return new records as soon as there is one; an empty list after the timeout.

        Raises
        ------
        StoreError
            Raised if the broker does not answer or a topic does not exist. The next call tries again.
        """
        records = []
        trouble = None
        # A call for many records would wait for all of them, so only the first is waited for.
        messages = self._consumer.consume(1, timeout=timeout_s)
        if messages and limit > 1:
            messages += self._consumer.consume(limit - 1, timeout=0)
        for message in messages:
            error = message.error()
            if error is None:
                has_time, at_ms = message.timestamp()
                records.append(
                    Record(
                        message.topic(),
                        message.partition(),
                        message.offset(),
                        message.value(),
                        at_ms if has_time else None,
                    )
                )
            else:
                trouble = error.str()
        if records:
            with self._lock:
                self._trouble = None
            return records
        with self._lock:
            trouble, self._trouble = trouble or self._trouble, None
        if trouble is not None:
            raise StoreError(f"kafka: {trouble}")
        return []

    def commit(self, records: Iterable[Record]) -> None:
        """Commit the offsets of records, and so of all before them.

        Raises
        ------
        StoreError
            Raised if the broker does not accept the commit; the records are then read again.
        """
        offsets = [
            self._lib.TopicPartition(topic, partition, offset + 1)
            for (topic, partition), offset in _last(records).items()
        ]
        try:
            answers = self._consumer.commit(offsets=offsets, asynchronous=False)
        except self._lib.KafkaException as error:
            raise StoreError(f"kafka: {_reason(error)}") from None
        refused = [one.error for one in answers or () if one.error is not None]
        if refused:
            raise StoreError(f"kafka: {refused[0].str()}")

    def put_back(self, records: Iterable[Record]) -> None:
        """Read records again, and all after them."""
        firsts: dict[tuple[str, int], int] = {}
        for record in records:
            place = (record.topic, record.partition)
            firsts[place] = min(record.offset, firsts.get(place, record.offset))
        for (topic, partition), offset in firsts.items():
            try:
                self._consumer.seek(self._lib.TopicPartition(topic, partition, offset))
            except self._lib.KafkaException as error:
                # Another member has the partition now; it starts at the last commit.
                log.info("partition is no longer ours", topic=topic, partition=partition, error=_reason(error))

    def close(self) -> None:
        """Leave the group."""
        self._consumer.close()


class _Quiet:
    """Discards librdkafka's own log lines; we log its errors ourselves."""

    def log(self, *_: Any, **__: Any) -> None:
        """Log nothing."""


def _last(records: Iterable[Record]) -> dict[tuple[str, int], int]:
    lasts: dict[tuple[str, int], int] = {}
    for record in records:
        place = (record.topic, record.partition)
        lasts[place] = max(record.offset, lasts.get(place, record.offset))
    return lasts


def _reason(error: Exception) -> str:
    first = error.args[0] if error.args else error
    return str(first.str() if hasattr(first, "str") else first)
