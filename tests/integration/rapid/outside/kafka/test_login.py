"""A subscription logs in with SASL and SCRAM-SHA-512. The server's side is a stand-in, not Apache Kafka."""

from contextlib import closing

import pytest

from rapid.errors import StoreError
from rapid.outside.kafka.models import KafkaConfig
from rapid.outside.kafka.subscription import Subscription
from tests.integration.rapid.outside.kafka.conftest import SHORT_TIMEOUTS
from tests.support.kafka_login import make_login_options, serve_login
from tests.support.waiting import wait_until

PASSWORD = 'with "quotes", = and \\'


def read_with_login(broker, topic: str, options: dict) -> list:
    broker.put(topic, b"a record")
    records = []
    with serve_login(broker.servers, "rapid", PASSWORD) as servers:
        config = KafkaConfig(servers=servers, options=SHORT_TIMEOUTS | options)
        with closing(Subscription(config, [topic], group=topic)) as subscription:
            wait_until(lambda: records.extend(subscription.take(10, timeout_s=0.1)) or records)
            subscription.commit(records)
    return [record.value for record in records]


def test_records_are_read_and_committed_after_the_login(broker):
    assert read_with_login(broker, "right", make_login_options("rapid", PASSWORD)) == [b"a record"]


@pytest.mark.parametrize(
    ("changes", "reason"),
    [({"sasl.password": "another"}, "invalid credentials"), ({"sasl.mechanism": "SCRAM-SHA-256"}, "SCRAM-SHA-512")],
)
def test_a_refused_login_is_reported_with_its_reason(broker, changes, reason):
    with pytest.raises(StoreError, match=reason):
        read_with_login(broker, "wrong", make_login_options("rapid", PASSWORD) | changes)
