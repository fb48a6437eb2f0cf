"""Records are read once they are written, and are redelivered unless they were committed."""

import sys
from contextlib import closing

import pytest

from rapid.errors import ConfigurationError, PayloadError, StoreError
from rapid.outside.kafka.models import KafkaConfig, KafkaMessage, parse_kafka
from rapid.outside.kafka.subscription import Subscription
from rapid.outside.kafka.values import ValueDecoder


def wait_for_records(subscription: Subscription, n: int) -> list[KafkaMessage]:
    """Wait for a number of records and return them."""
    records: list[KafkaMessage] = []
    for _ in range(120):
        try:
            records += subscription.take(100, timeout_s=1.0)
        except StoreError:
            continue  # the broker has only just created the topic
        if len(records) >= n:
            return records
    pytest.fail(f"{len(records)} records came, not {n}")


def test_only_uncommitted_records_are_redelivered(broker) -> None:
    broker.put("one", *range(5))
    config = broker.config()
    with closing(Subscription(config, ["one"], group="g1")) as first:
        records = wait_for_records(first, 5)
        assert [record.value for record in records] == [b"0", b"1", b"2", b"3", b"4"]
        first.put_back(records[3:])
        assert [record.value for record in wait_for_records(first, 2)] == [b"3", b"4"]
        first.commit(records[:3])
    with closing(Subscription(config, ["one"], group="g1")) as second:
        assert [record.value for record in wait_for_records(second, 2)] == [b"3", b"4"]


def test_a_single_record_is_returned_without_waiting_for_a_full_batch(broker) -> None:
    broker.put("single", 0)
    with closing(Subscription(broker.config(), ["single"], group="g2")) as subscription:
        wait_for_records(subscription, 1)
        broker.put("single", 1)
        # Waiting for a full batch would take the whole hour, and the test would time out.
        assert [record.value for record in subscription.take(500, timeout_s=3600.0)] == [b"1"]


def test_an_unreachable_broker_is_reported() -> None:
    config = KafkaConfig(servers="127.0.0.1:1", options={"socket.connection.setup.timeout.ms": 1000})
    with closing(Subscription(config, ["one"], group="g")) as subscription:

        def poll_until_error() -> None:
            for _ in range(120):
                subscription.take(1, timeout_s=1.0)

        with pytest.raises(StoreError, match="kafka: "):
            poll_until_error()


@pytest.mark.parametrize(
    ("setting", "field"),
    [
        ({"topics": ["x"]}, "kafka.servers"),
        ({"servers": ""}, "kafka.servers"),
        ({"servers": "h:1", "topics": ["x"]}, "kafka.topics"),
        ({"servers": "h:1", "visits": "x"}, "kafka.visits"),
        ({"servers": "h:1", "options": {"enable.auto.commit": True}}, "kafka.options"),
    ],
    ids=["no server", "an empty one", "an unknown name", "no list", "an option that loses records"],
)
def test_a_setting_that_is_not_valid_is_refused_by_its_name(setting, field) -> None:
    with pytest.raises(ConfigurationError) as caught:
        parse_kafka(setting)
    assert caught.value.facts["field"] == field


def test_an_option_that_librdkafka_does_not_know_is_refused() -> None:
    config = KafkaConfig(servers="127.0.0.1:1", options={"sasl.user": "me"})
    with pytest.raises(ConfigurationError, match=r"sasl\.user"):
        Subscription(config, ["one"], group="g")


def test_without_the_library_the_error_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "confluent_kafka", None)
    with pytest.raises(ConfigurationError, match=r"\.\[kafka\]"):
        Subscription(KafkaConfig(servers="h:1"), ["one"], group="g")


@pytest.mark.parametrize("value", [b"", b"{", b"\x00\x00\x00\x00\x01x", b"\xff\xfe"])
def test_a_value_that_cannot_be_decoded_is_invalid(value) -> None:
    with pytest.raises(PayloadError):
        ValueDecoder().decode(value)
