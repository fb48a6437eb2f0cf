"""A subscription logs in with SASL and SCRAM-SHA-512.

The server is a stand-in that follows Kafka's protocol. If ``KAFKA_SERVERS``, ``KAFKA_USER`` and ``KAFKA_PASSWORD`` name a
real broker with a listener SASL_PLAINTEXT, the tests run against that too. Its user must be allowed to write and read the
topic ``rapid.test``, and to use the groups whose names begin with ``rapid.``.
"""

import os
import uuid
from collections.abc import Iterator
from contextlib import closing

import pytest
from confluent_kafka import Producer

from rapid.errors import StoreError
from rapid.outside.kafka.models import KafkaConfig
from rapid.outside.kafka.subscription import Subscription
from tests.support.kafka_login import make_login_options, serve_login
from tests.support.neighbours import needs
from tests.support.outside.kafka import SHORT_TIMEOUTS
from tests.support.waiting import TIMEOUT_S, wait_until

PASSWORD = 'with "quotes", = and \\'
TOPIC = "rapid.test"
VARIABLES = ("KAFKA_SERVERS", "KAFKA_USER", "KAFKA_PASSWORD")
REFUSAL = "Authentication failed due to invalid credentials with SASL mechanism SCRAM-SHA-512"


@pytest.fixture(params=["stand-in", pytest.param("real", marks=needs(*VARIABLES))])
def login(request, broker) -> Iterator[tuple[str, dict[str, str]]]:
    """The address of a broker, and the options of a login that it accepts."""
    if request.param == "real":
        servers, user, password = (os.environ[name] for name in VARIABLES)
        yield servers, make_login_options(user, password)
    else:
        with serve_login(broker.servers, "rapid", PASSWORD, refusal=REFUSAL) as servers:
            yield servers, make_login_options("rapid", PASSWORD)


def read_and_commit(servers: str, options: dict[str, str], value: bytes) -> None:
    """Read the topic as a new group, up to a record."""
    config, records = KafkaConfig(servers=servers, options=SHORT_TIMEOUTS | options), []
    with closing(Subscription(config, [TOPIC], group=f"rapid.{uuid.uuid4()}")) as subscription:

        def has_arrived() -> bool:
            records.extend(subscription.take(100, timeout_s=0.1))
            return any(record.value == value for record in records)

        wait_until(has_arrived, "our record")
        subscription.commit(records)


def test_records_are_read_and_committed_after_the_login(login):
    (servers, options), value = login, uuid.uuid4().bytes
    producer = Producer({"bootstrap.servers": servers, "log_level": 0, **options})
    producer.produce(TOPIC, value)
    assert producer.flush(TIMEOUT_S) == 0
    read_and_commit(servers, options, value)


@pytest.mark.parametrize(
    ("changes", "reason"),
    [({"sasl.password": "another"}, "invalid credentials"), ({"sasl.mechanism": "SCRAM-SHA-256"}, "SCRAM-SHA-")],
)
def test_a_refused_login_is_reported_with_its_reason(login, changes, reason):
    servers, options = login
    with pytest.raises(StoreError, match=reason):
        read_and_commit(servers, options | changes, b"")
