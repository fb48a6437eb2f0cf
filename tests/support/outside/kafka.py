"""A Kafka broker for tests."""

import json
from typing import Any

from confluent_kafka import Producer

from rapid.outside.kafka.models import KafkaConfig
from tests.support.waiting import TIMEOUT_S

SHORT_TIMEOUTS = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500}


class Broker:
    """One broker, which stops when the object is deleted. Topics are created at their first write."""

    def __init__(self) -> None:
        self._mock_cluster_owner = Producer({"test.mock.num.brokers": 1, "bootstrap.servers": "none", "log_level": 0})
        [fields] = self._mock_cluster_owner.list_topics(timeout=TIMEOUT_S).brokers.values()
        self.servers = f"{fields.host}:{fields.port}"

    def put(self, topic: str, *values: Any, partition: int = 0) -> None:
        """Write records. Values other than bytes are written as JSON."""
        producer = Producer({"bootstrap.servers": self.servers, "log_level": 0})
        for value in values:
            data = value if isinstance(value, bytes | None) else json.dumps(value).encode()
            producer.produce(topic, data, partition=partition)
        assert producer.flush(TIMEOUT_S) == 0

    def config(self, **fields: Any) -> KafkaConfig:
        return KafkaConfig(servers=self.servers, options=SHORT_TIMEOUTS, **fields)
