"""Read the values for alert rules from the telemetry archive and from Kafka.

If one of them fails, the error is recorded for the affected rules and reading continues.
"""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from datetime import datetime, timedelta
from functools import partial
from typing import Any

from rapid.alerts.rules import AlertRule
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.threads import in_thread
from rapid.definitions.pipeline.models import is_met
from rapid.definitions.telemetry import SeriesStatistic, describe_mixed_sensors
from rapid.errors import ConfigurationError, RapidError
from rapid.outside.kafka.models import KafkaConfig, KafkaMessage, RecordOutcome
from rapid.outside.kafka.relay import RecordRelay
from rapid.outside.kafka.subscription import Subscription
from rapid.outside.kafka.values import ValueDecoder
from rapid.stores.alerts.models import Reading
from rapid.stores.results.models import Scalar

MAX_RECORD_AGE_S = 600.0
"""Maximum age of a Kafka record. It is needed because a new consumer group starts with a topic's oldest record."""

SENSOR_CHECK_INTERVAL_S = 600.0
"""Time between two checks of whether a rule's telemetry series contains samples of several sensors [s]."""


class ExternalValueReader:
    """Reads telemetry and Kafka, and passes each new value, with its alert rule, to the callback ``on_value``.

    Parameters
    ----------
    telemetry, kafka
        The settings ``RAPID_TELEMETRY`` and ``RAPID_KAFKA``.
    """

    def __init__(
        self,
        camera: str,
        rules: Sequence[AlertRule],
        on_value: Callable[[AlertRule, Any], Awaitable[None]],
        *,
        telemetry: Mapping[str, Any],
        kafka: KafkaConfig | None,
    ) -> None:
        self._camera = camera
        self._telemetry_rules = [(rule, rule.telemetry) for rule in rules if rule.telemetry]
        self._kafka_rules = [(rule, rule.kafka) for rule in rules if rule.kafka]
        self._on_value = on_value
        self._telemetry_config = telemetry
        self._kafka_config = kafka
        self._relay: RecordRelay | None = None
        self._errors_by_rule: dict[str, str] = {}
        self._mixed_sensors_by_rule: dict[str, dict[str, list[str]]] = {}

    def read_mixed_sensors(self, now: datetime) -> dict[str, Reading]:
        """Return, by rule name, the sensor count of each rule whose telemetry series mixes samples of several sensors."""
        return {
            name: Reading(at=now, value=max(map(len, sensors.values())), detail=describe_mixed_sensors(sensors)[:400])
            for name, sensors in self._mixed_sensors_by_rule.items()
            if sensors
        }

    @property
    def errors_by_rule(self) -> dict[str, str]:
        """The reason why a rule receives no values, by rule name."""
        error = self._relay.recent_error if self._relay else None
        return self._errors_by_rule | {rule.name: error for rule, _ in self._kafka_rules if error}

    def readers(self) -> list[Coroutine[Any, Any, None]]:
        """Return coroutines that read until they are cancelled."""
        return [
            *(self._poll_telemetry(*pair) for pair in self._telemetry_rules),
            *([self._consume_kafka()] if self._kafka_rules else []),
        ]

    async def _poll_telemetry(self, rule: AlertRule, series: SeriesStatistic) -> None:
        next_sensor_check_s = time.monotonic()
        while True:
            if time.monotonic() >= next_sensor_check_s:
                next_sensor_check_s = time.monotonic() + SENSOR_CHECK_INTERVAL_S
                with contextlib.suppress(RapidError):  # an outage is reported by the next query
                    self._mixed_sensors_by_rule[rule.name] = await in_thread(self._list_sensors, series)
            try:
                value = await in_thread(self._query, series)
            except RapidError as error:
                self._errors_by_rule[rule.name] = error.message
            else:
                await self._forward(
                    rule, value, error_if_missing=f"{series.measurement} has no new sample of {series.field}"
                )
            await asyncio.sleep(series.every_s)

    def _list_sensors(self, series: SeriesStatistic) -> dict[str, list[str]]:
        from rapid.outside.telemetry.reader import open_telemetry  # deferred, because it loads numpy

        now = utc_now()
        span = timedelta(seconds=max(series.last_s, SENSOR_CHECK_INTERVAL_S))
        return open_telemetry(self._telemetry_config).list_sensors(series, now - span, now)

    def _query(self, series: SeriesStatistic) -> Scalar:
        from rapid.outside.telemetry.reader import open_telemetry  # deferred, because it loads numpy

        return open_telemetry(self._telemetry_config).statistics(series, [utc_now()])[0]

    async def _consume_kafka(self) -> None:
        reason = "no Kafka broker is configured: set RAPID_KAFKA"
        if (config := self._kafka_config) is not None:
            topics = sorted({kafka_field.topic for _, kafka_field in self._kafka_rules})
            subscribe = partial(Subscription, config, topics, group=f"{config.group}.{self._camera}.alerts")
            try:
                self._relay = RecordRelay(
                    subscribe, partial(self._read_record, ValueDecoder(config.schemas)), role="alerts"
                )
                await self._relay.run(asyncio.Event())
            except ConfigurationError as error:
                reason = error.message
        self._errors_by_rule |= {rule.name: reason for rule, _ in self._kafka_rules}
        await asyncio.Event().wait()

    async def _read_record(self, decoder: ValueDecoder, record: KafkaMessage) -> RecordOutcome:
        if record.at_ms is not None and utc_now().timestamp() - record.at_ms / 1000 > MAX_RECORD_AGE_S:
            return RecordOutcome.IGNORED
        topic_rules = [
            (rule, kafka_field) for rule, kafka_field in self._kafka_rules if kafka_field.topic == record.topic
        ]
        try:
            message = await in_thread(decoder.decode, record.value or b"")
        except RapidError as error:
            self._errors_by_rule |= {rule.name: error.message for rule, _ in topic_rules}
            raise
        for rule, kafka_field in topic_rules:
            if all(is_met(condition, _get_field(message, name)) for name, condition in kafka_field.where.items()):
                value = message if kafka_field.field is None else _get_field(message, kafka_field.field)
                await self._forward(
                    rule, value, error_if_missing=f"the last message of {kafka_field.topic} has no {kafka_field.field}"
                )
        return RecordOutcome.TAKEN

    async def _forward(self, rule: AlertRule, value: Any, *, error_if_missing: str) -> None:
        if rule.is_usable_reading(value):
            self._errors_by_rule.pop(rule.name, None)
            await self._on_value(rule, value)
        else:
            self._errors_by_rule[rule.name] = error_if_missing


def _get_field(message: Any, path: str) -> Any:
    """Return a nested field, or None.

    Examples
    --------
    >>> _get_field({"air": {"speed": [3, 4]}}, "air.speed.1"), _get_field(7, "air")
    (4, None)
    """
    for name in path.split("."):
        if isinstance(message, list):
            message = {str(index): item for index, item in enumerate(message)}
        message = message.get(name) if isinstance(message, dict) else None
    return message
