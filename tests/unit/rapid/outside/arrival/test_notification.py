"""Valid and invalid S3 event notifications."""

import json
import struct

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from structlog.testing import capture_logs

from rapid.outside.arrival.notification import (
    EventOrderFilter,
    NotificationReceipt,
    ObjectCreated,
    is_newer,
    parse_notification,
)


def make_s3_record(key="LSSTCam/x.fits", name="ObjectCreated:Put", **overrides):
    fields = {"key": key, "size": 10, "eTag": "abc", "sequencer": "0A", **overrides}
    return {
        "eventVersion": "2.1",
        "eventSource": "aws:s3",
        "eventTime": "2026-11-21T03:00:00.000Z",
        "eventName": name,
        "s3": {"s3SchemaVersion": "1.0", "bucket": {"name": "raws", "arn": "arn:aws:s3:::raws"}, "object": fields},
        "opaqueData": "hush",
    }


def make_notification_body(*records):
    return json.dumps({"Records": list(records)})


@pytest.mark.parametrize(
    "name", ["ObjectCreated:Put", "s3:ObjectCreated:Put", "ObjectCreated:CompleteMultipartUpload", "ObjectCreated:Copy"]
)
def test_every_kind_of_creation_is_taken(name):
    created, receipt = parse_notification(make_notification_body(make_s3_record(name=name)))
    assert created == [ObjectCreated("raws", "LSSTCam/x.fits", 10, "abc", "0A")]
    assert receipt == NotificationReceipt(n_taken=1)


@pytest.mark.parametrize("name", ["ObjectRemoved:Delete", "s3:ObjectAccessed:Get", "ObjectCreatedness", "", None])
def test_other_events_are_ignored(name):
    assert parse_notification(make_notification_body(make_s3_record(name=name))) == (
        [],
        NotificationReceipt(n_ignored=1),
    )


@pytest.mark.parametrize(
    ("written", "key"),
    [("a/b.fits", "a/b.fits"), ("a+b%2Bc%20d.fits", "a b+c d.fits"), ("%C3%A9.fits", "é.fits"), ("a%252Fb", "a%2Fb")],
)
def test_keys_are_unquoted(written, key):
    assert parse_notification(make_notification_body(make_s3_record(written)))[0][0].key == key


@pytest.mark.parametrize(
    "text",
    ['{"Service":"Amazon S3","Event":"s3:TestEvent"}', "{}", "[]", "null", "3", '{"Records": null}', '{"Records": {}}'],
)
def test_a_body_without_records_is_ignored(text):
    assert parse_notification(text) == ([], NotificationReceipt(n_ignored=1))


@pytest.mark.parametrize(
    "text", ["", "{", b"\xff\xfe", "[" * 100_000, " " * (5 << 20)], ids=["empty", "cut", "bytes", "deep", "long"]
)
def test_a_body_that_is_not_json_counts_as_one_bad_record(text):
    assert parse_notification(text) == ([], NotificationReceipt(n_bad=1))


@pytest.mark.parametrize(
    "bad",
    [
        7,
        {"eventName": "ObjectCreated:Put"},
        {"eventName": "ObjectCreated:Put", "s3": {"bucket": "raws", "object": {"key": "x"}}},
        {"eventName": "ObjectCreated:Put", "s3": {"bucket": {"name": "raws"}, "object": {"key": 5}}},
        {"eventName": "ObjectCreated:Put", "s3": {"bucket": {"name": ""}, "object": {"key": "x"}}},
        make_s3_record("LSSTCam/\ud800.fits"),
        make_s3_record("LSSTCam/%00.fits"),
        make_s3_record("LSSTCam/" + "x" * 1017),
        {"eventName": "ObjectCreated:Put", "s3": {"bucket": {"name": "r\udfff"}, "object": {"key": "x"}}},
    ],
)
def test_a_bad_record_is_counted_and_the_rest_is_taken(bad):
    created, receipt = parse_notification(make_notification_body(make_s3_record("a"), bad, make_s3_record("b")))
    assert [event.key for event in created] == ["a", "b"]
    assert receipt == NotificationReceipt(n_taken=2, n_bad=1)


@pytest.mark.parametrize("size", [None, "10", -1, True, 1.5])
def test_an_invalid_size_is_unknown(size):
    assert parse_notification(make_notification_body(make_s3_record(size=size)))[0][0].size_bytes is None


@pytest.mark.parametrize("given_", ["wrong", "", None, "Hush", 5, "\ud800"])
def test_a_record_without_the_secret_is_refused_and_the_others_are_taken(given_):
    wrong = {**make_s3_record("a"), "opaqueData": given_}
    created, receipt = parse_notification(make_notification_body(wrong, make_s3_record("b")), secret="hush")
    assert [event.key for event in created] == ["b"]
    assert receipt == NotificationReceipt(n_taken=1, n_refused=1)


def test_the_secret_in_the_requests_header_counts_for_all_records():
    plain = {**make_s3_record("a"), "opaqueData": ""}  # MinIO sends a bearer token
    assert parse_notification(make_notification_body(plain, plain), secret="hush", presented_secret="hush")[
        1
    ] == NotificationReceipt(n_taken=2)
    assert parse_notification(make_notification_body(plain), secret="hush", presented_secret="guessed")[
        1
    ] == NotificationReceipt(n_refused=1)


def test_sns_and_event_bridge_events_are_read_and_a_subscription_request_is_logged():
    through_sns = {
        "Type": "Notification",
        "TopicArn": "arn:aws:sns:x",
        "Message": make_notification_body(make_s3_record("a%2Bb")),
    }
    assert parse_notification(json.dumps(through_sns))[0] == [ObjectCreated("raws", "a+b", 10, "abc", "0A")]
    detail = {"bucket": {"name": "raws"}, "object": {"key": "a+b", "size": 10, "etag": "abc", "sequencer": "0A"}}
    event = {"version": "0", "source": "aws.s3", "detail-type": "Object Created", "detail": detail}
    assert parse_notification(json.dumps(event))[0] == [ObjectCreated("raws", "a+b", 10, "abc", "0A")]
    assert parse_notification(json.dumps(through_sns | {"Message": json.dumps(event)}))[1].n_taken == 1
    ignored = ([], NotificationReceipt(n_ignored=1))
    assert parse_notification(json.dumps(event | {"detail-type": "Object Deleted"})) == ignored
    confirm = {"Type": "SubscriptionConfirmation", "SubscribeURL": "https://sns.example/?Token=7"}
    with capture_logs() as lines:
        assert parse_notification(json.dumps(confirm)) == ignored
    assert lines[0]["address"] == "https://sns.example/?Token=7"


def test_ceph_keys_are_not_decoded_and_every_event_counts_as_new():
    # Ceph writes the clock's memory as hex: seconds, then nanoseconds, each lowest byte first.
    times = [(1795230207, 900_000_000), (1795230208, 100_000_000), (1795230464, 0)]
    written = [struct.pack("<II", *time).hex().upper() for time in times]
    assert written != sorted(written)
    key = "LSSTCam/a+b%2Bc.fits"
    records = [{**make_s3_record(key, sequencer=event), "eventSource": "ceph:s3"} for event in written]
    created, receipt = parse_notification(make_notification_body(*records))
    assert receipt == NotificationReceipt(n_taken=3)
    assert {event.key for event in created} == {key}
    sequencers = EventOrderFilter()
    assert [sequencers.admit(event) for event in created] == [True, True, True]


def test_sequencers_order_the_events_of_one_key_only():
    sequencers = EventOrderFilter()
    events = [("a", "0B"), ("b", "0A"), ("a", "0A"), ("a", "0B"), ("a", "0B1"), ("a", ""), ("a", "01")]
    taken = [sequencers.admit(ObjectCreated("raws", key, sequencer=s)) for key, s in events]
    assert taken == [True, True, False, False, True, True, True]


@given(st.text("0123456789abcdefABCDEF", min_size=1), st.text("0123456789abcdefABCDEF", min_size=1))
def test_of_two_sequencers_of_equal_length_at_most_one_is_newer(one, other):
    assert len(one) != len(other) or not (is_newer(one, other) and is_newer(other, one))


def test_a_longer_sequencer_is_not_dropped_by_either_rule_of_padding():
    assert is_newer("100", "FF")
    assert is_newer("FF", "100")


@settings(max_examples=40)
@given(
    st.recursive(
        st.none() | st.booleans() | st.integers() | st.text(),
        lambda x: (
            st.lists(x)
            | st.dictionaries(st.sampled_from(["Records", "s3", "bucket", "object", "eventName", "key", "name"]), x)
        ),
    )
)
def test_no_document_breaks_the_reader(document):
    created, receipt = parse_notification(json.dumps(document))
    assert len(created) == receipt.n_taken
