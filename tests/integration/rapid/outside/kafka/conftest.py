"""A Kafka broker on TCP, which is the mock cluster that librdkafka includes."""

import pytest

from tests.support.outside.kafka import Broker


@pytest.fixture(scope="module")
def broker() -> Broker:
    return Broker()
