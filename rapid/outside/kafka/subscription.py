"""Read topics and commit offsets: a thin layer over confluent-kafka, which blocks and therefore runs in a thread."""

import threading
from collections.abc import Iterable, Sequence
from typing import Any

import structlog

from rapid.errors import ConfigurationError, StoreError
from rapid.outside.kafka.models import KafkaConfig, KafkaMessage

log = structlog.get_logger()

INSTALL_COMMAND = "pip install '.[kafka]'"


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
        raise ConfigurationError("kafka", f"needs the package confluent-kafka ({INSTALL_COMMAND}): {error}") from error
    return confluent_kafka


class Subscription:
    """One member of a consumer group. Use it from one thread only.

    Parameters
    ----------
    group
        The consumer group. Its members share the partitions; each record goes to one member. A new group starts with the
        broker's oldest record.
    starts_at_end
        Whether a new group starts with the next record instead.

    Raises
    ------
    ConfigurationError
        Raised if confluent-kafka is not installed, or refuses an option.
    """

    def __init__(self, config: KafkaConfig, topics: Sequence[str], *, group: str, starts_at_end: bool = False) -> None:
        self._confluent_kafka = confluent_kafka()
        self._last_error: str | None = None
        self._lock = threading.Lock()
        options = {
            **config.options,
            "bootstrap.servers": config.servers,
            "group.id": group,
            # Commit an offset only after the record is stored safely, so that a crash cannot lose a record.
            "enable.auto.commit": False,
            "auto.offset.reset": "latest" if starts_at_end else "earliest",
            "error_cb": self._record_error,
        }
        try:
            self._consumer = self._confluent_kafka.Consumer(options, logger=_NullLogger())
            self._consumer.subscribe(list(topics))
        except (self._confluent_kafka.KafkaException, ValueError, TypeError) as error:
            raise ConfigurationError("kafka.options", _describe_error(error)) from None

    def _record_error(self, error: Any) -> None:
        """Record an error. librdkafka retries by itself."""
        # This one follows every failure, and would hide its reason, such as a refused login.
        is_consequence = error.code() == self._confluent_kafka.KafkaError._ALL_BROKERS_DOWN
        with self._lock:
            if not (is_consequence and self._last_error):
                self._last_error = error.str()

    def take(self, limit: int, *, timeout_s: float) -> list[KafkaMessage]:
        """Return new records as soon as there is one; an empty list after the timeout.

        Raises
        ------
        StoreError
            Raised if the broker is unavailable or a topic does not exist. The next call tries again.
        """
        records = []
        failure = None
        # `consume(n)` blocks until n records or the timeout. So wait for one, then fetch the rest without waiting.
        messages = self._consumer.consume(1, timeout=timeout_s)
        if messages and limit > 1:
            messages += self._consumer.consume(limit - 1, timeout=0)
        for message in messages:
            error = message.error()
            if error is None:
                has_time, at_ms = message.timestamp()
                records.append(
                    KafkaMessage(
                        message.topic(),
                        message.partition(),
                        message.offset(),
                        message.value(),
                        at_ms if has_time else None,
                    )
                )
            else:
                failure = error.str()
        if records:
            with self._lock:
                self._last_error = None
            return records
        with self._lock:
            failure, self._last_error = failure or self._last_error, None
        if failure is not None:
            raise StoreError(f"kafka: {failure}")
        return []

    def commit(self, records: Iterable[KafkaMessage]) -> None:
        """Commit the offsets of records, and so of all before them.

        Raises
        ------
        StoreError
            Raised if the broker does not accept the commit; the records are then read again.
        """
        offsets = [
            self._confluent_kafka.TopicPartition(topic, partition, offset + 1)
            for (topic, partition), offset in _find_last_offsets(records).items()
        ]
        try:
            committed = self._consumer.commit(offsets=offsets, asynchronous=False)
        except self._confluent_kafka.KafkaException as error:
            raise StoreError(f"kafka: {_describe_error(error)}") from None
        commit_errors = [entry.error for entry in committed or () if entry.error is not None]
        if commit_errors:
            raise StoreError(f"kafka: {commit_errors[0].str()}")

    def put_back(self, records: Iterable[KafkaMessage]) -> None:
        """Seek back, so that these records and all later ones are read again."""
        first_offsets: dict[tuple[str, int], int] = {}
        for record in records:
            key = (record.topic, record.partition)
            first_offsets[key] = min(record.offset, first_offsets.get(key, record.offset))
        for (topic, partition), offset in first_offsets.items():
            try:
                self._consumer.seek(self._confluent_kafka.TopicPartition(topic, partition, offset))
            except self._confluent_kafka.KafkaException as error:
                # Another member has the partition now; it starts at the last commit.
                log.info(
                    "partition was assigned to another consumer",
                    topic=topic,
                    partition=partition,
                    error=_describe_error(error),
                )

    def close(self) -> None:
        """Leave the group."""
        self._consumer.close()


class _NullLogger:
    """Discards librdkafka's own log lines; we log its errors ourselves."""

    def log(self, *_: Any, **__: Any) -> None:
        """Log nothing."""


def _find_last_offsets(records: Iterable[KafkaMessage]) -> dict[tuple[str, int], int]:
    last_offsets: dict[tuple[str, int], int] = {}
    for record in records:
        key = (record.topic, record.partition)
        last_offsets[key] = max(record.offset, last_offsets.get(key, record.offset))
    return last_offsets


def _describe_error(error: Exception) -> str:
    cause = error.args[0] if error.args else error
    return str(cause.str() if hasattr(cause, "str") else cause)
