"""Sasquatch's REST proxy: Avro as JSON, one schema per topic, errors of single records.

The mock's error codes are those of ``Errors.java``, ``KafkaRestExceptionMapper.java`` and ``openapi.yaml`` in
confluentinc/kafka-rest, 985d0e056f.
"""

import json

import pytest

from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.publish.metric_stores.destination import MetricDestination
from rapid.rubin.sasquatch.sink import SasquatchConfig, SasquatchSink, avro_name
from rapid.rubin.sasquatch.verify_job import to_verify_job, to_verify_text
from tests.support.publish.influx import make_document
from tests.support.records import make_result, make_summary


@pytest.fixture
def sink(recorder, caller, tmp_path) -> SasquatchSink:
    return SasquatchSink(SasquatchConfig(url=recorder.url, namespace="lsst.rapid", token="t"), tmp_path, caller=caller)


def read_fields(call) -> dict:
    schema = json.loads(call.json["value_schema"])
    return {field["name"]: field["type"] for field in schema["fields"]}


def test_a_record_is_avro_as_json(recorder, sink):
    sent = sink.send([make_document(values={"psf_fwhm_arcsec": 0.8, "mjd": 61365.123456789, "n_stars": None})])
    assert (sent.rejected, sent.retry) == ({}, ())
    (call,) = recorder.calls
    assert call.path == "/topics/lsst.rapid.quicklook_detector"
    assert call.headers["Content-Type"] == "application/vnd.kafka.avro.v2+json"
    assert call.headers["Authorization"] == "Bearer t"
    value = call.json["records"][0]["value"]
    assert value["exposure"] == "2026112000012"
    assert value["detector"] == "94"
    assert value["timestamp"] == 1795230000.0
    assert value["psf_fwhm_arcsec"] == {"double": 0.8}
    assert value["mjd"] == {"double": 61365.123456789}
    assert "n_stars" not in value  # never measured, so it has no type yet
    assert read_fields(call)["psf_fwhm_arcsec"] == ["null", "double"]
    schema = json.loads(call.json["value_schema"])
    assert (schema["namespace"], schema["name"]) == ("lsst.rapid", "quicklook_detector")
    assert set(value) == set(read_fields(call))


def test_the_schema_of_a_topic_stays_whatever_was_measured(recorder, sink, caller, tmp_path):
    sink.send([make_document(values={"a": 1.0})])
    sink.send([make_document(values={"b": 2.0, "a": None}, reasons={"a": "clouds"})])
    # After a restart, too.
    again = SasquatchSink(SasquatchConfig(url=recorder.url, namespace="lsst.rapid"), tmp_path, caller=caller)
    again.send([make_document(values={"c": 3.0})])
    names = [list(read_fields(call)) for call in recorder.calls]
    assert names[1][: len(names[0])] == names[0]
    assert names[2][: len(names[1])] == names[1]
    value = recorder.calls[2].json["records"][0]["value"]
    assert (value["a"], value["b"], value["c"]) == (None, None, {"double": 3.0})
    assert recorder.calls[1].json["records"][0]["value"]["a_reason"] == {"string": "clouds"}


def test_a_role_that_takes_over_keeps_the_fields_that_the_other_one_sent(recorder, caller, tmp_path):
    config = SasquatchConfig(url=recorder.url)
    standby, sending = (SasquatchSink(config, tmp_path, caller=caller) for _ in range(2))
    sending.send([make_document(values={"a": 1.0, "b": 2.0})])
    standby.send([make_document(values={"a": 3.0, "c": 4.0})])
    sending.send([make_document(values={"a": 5.0})])
    assert {"a", "b", "c"} <= read_fields(recorder.calls[1]).keys()
    assert read_fields(recorder.calls[2]) == read_fields(recorder.calls[1])


def test_the_schema_covers_all_records_and_not_only_the_first(recorder, sink):
    sink.send([make_document(values={"a": 1.0}), make_document(values={"b": 1.0}, detector=95)])
    first, second = recorder.calls[0].json["records"]
    assert {"a", "b"} <= set(first["value"])
    assert set(first["value"]) == set(second["value"])


def test_a_metric_that_becomes_a_string_is_refused_by_name(recorder, sink):
    sink.send([make_document(values={"a": 1.0})])
    sent = sink.send([make_document(values={"a": "word"}), make_document(values={"a": 2.0})])
    assert sent.rejected == {0: "a is a string, and lsst.rapid.quicklook_detector has it as double"}
    assert len(recorder.calls[1].json["records"]) == 1


def make_offset(code: int | None = None) -> dict:
    """Return the proxy's result for one record: its offset, or the code of the producer's exception."""
    if code is None:
        return {"partition": 0, "offset": 1, "error_code": None, "error": None}
    return {"partition": None, "offset": None, "error_code": code, "error": "no"}


def test_errors_of_single_records_in_a_successful_response_are_noticed(recorder, sink):
    # The proxy's codes: 40301 not authorised, 50002 any error of Kafka, 50003 a transient one, as when a broker restarts.
    offsets = [make_offset(code) for code in (None, 50002, 50003, 40301)]
    response = {"offsets": offsets, "key_schema_id": None, "value_schema_id": 1}
    recorder.answer = lambda _call: (200, json.dumps(response).encode(), {})
    sent = sink.send([make_document(detector=n) for n in range(4)])
    assert sent.rejected == {1: "50002: no"}
    assert (sent.retry, sent.deferred) == ((2,), (3,))


REGISTERING = "Error when registering schema. format = AVRO, subject = lsst.rapid.quicklook_exposure-value, schema = {}"
INCOMPATIBLE = "Schema being registered is incompatible with an earlier schema for subject; error code: 409"


def fail_schema_lookup(code: int, message: str, recorder) -> None:
    """Make the proxy fail to get the schema of one topic, with its real error message."""
    answer = json.dumps({"error_code": code, "message": message}).encode()
    status = {40801: 408, 42207: 422}[code]
    recorder.answer = lambda call: (status, answer, {}) if call.path.endswith("_exposure") else (200, b"{}", {})


LEVELS = ("exposure", "detector", "exposure", "amp")


def test_a_refused_schema_is_the_fault_of_its_topic_alone(recorder, sink):
    fail_schema_lookup(42207, f"Error serializing message. {REGISTERING}\n{INCOMPATIBLE}", recorder)
    sent = sink.send([make_document().model_copy(update={"level": level}) for level in LEVELS])
    assert sorted(sent.rejected) == [0, 2]
    assert sent.rejected[0] == f"42207: {INCOMPATIBLE}"
    assert (sent.retry, sent.deferred) == ((), ())
    assert len(recorder.calls) == 3


@pytest.mark.parametrize(
    ("code", "message"),
    [
        pytest.param(42207, f"Error serializing message. {REGISTERING}\nConnection refused", id="no registry answers"),
        pytest.param(
            42207,
            f"Error serializing message. {REGISTERING}\nRegister operation timed out; error code: 50002",
            id="the registry has no leader",
        ),
        pytest.param(40801, REGISTERING, id="an older proxy, which does not say why"),
    ],
)
def test_records_wait_during_a_registry_outage_and_other_topics_continue(recorder, sink, code, message):
    fail_schema_lookup(code, message, recorder)
    sent = sink.send([make_document().model_copy(update={"level": level}) for level in LEVELS])
    assert (sent.rejected, sent.retry, sent.deferred) == ({}, (), (0, 2))
    assert str(code) in sent.error_message


@pytest.mark.parametrize(
    ("status", "body"),
    [(404, b'{"error_code": 40401, "message": "Topic not found"}'), (500, b"the broker has no such topic")],
    ids=["said by its code", "not said"],
)
def test_records_of_a_missing_topic_wait_and_others_continue(recorder, sink, status, body):
    there: set[str] = set()
    recorder.answer = lambda call: (status, body, {}) if call.path.endswith("_amp") and not there else (200, b"{}", {})
    destination = MetricDestination(sink)
    summary, result = make_summary(), make_result()
    parcel = OutboxMessage("x", lambda: None)
    with pytest.raises(DeferredError):
        destination.send(parcel, destination.payload(summary, [result]))
    assert destination.notes == (["create the topic lsst.rapid.quicklook_amp"] if status == 404 else [])
    there.add("amp")
    destination.send(parcel, destination.payload(summary, [result]))
    assert destination.notes == []
    assert [call.path.rpartition("_")[2] for call in recorder.calls] == ["exposure", "detector", "amp", "amp"]


def test_a_record_that_cannot_be_serialised_is_refused_alone(recorder, sink):
    refused = b'{"error_code": 42207, "message": "Error serializing message. Bad value"}'

    def answer(call):
        bad = any(record["value"]["detector"] == "1" for record in call.json["records"])
        return (422, refused, {}) if bad else (200, b"{}", {})

    recorder.answer = answer
    sent = sink.send([make_document(detector=n) for n in range(3)])
    assert (list(sent.rejected), sent.deferred) == ([1], ())


def test_the_invalid_record_of_a_refused_body_is_found(recorder, sink):
    def answer(call):
        bad = any(record["value"]["detector"] == "3" for record in call.json["records"])
        return (422, b'{"error_code": 42203, "message": "conversion"}', {}) if bad else (200, b"{}", {})

    recorder.answer = answer
    sent = sink.send([make_document(detector=n) for n in range(6)])
    assert list(sent.rejected) == [3]
    assert "42203" in sent.rejected[3]
    taken = [r["value"]["detector"] for c in recorder.calls if answer(c)[0] == 200 for r in c.json["records"]]
    assert sorted(taken) == ["0", "1", "2", "4", "5"]


@pytest.mark.parametrize("status", [401, 408, 429, 500])
def test_transient_errors_are_returned_for_a_retry(recorder, sink, status):
    recorder.answer = lambda _call: (status, b"", {"Retry-After": "3"})
    sent = sink.send([make_document()])
    assert (sent.retry, sent.wait_s) == ((0,), 3.0)


@pytest.mark.parametrize(("name", "plain"), [("psf.fwhm", "psf_fwhm"), ("1a", "_1a"), ("µ", "_")])
def test_names_are_valid_in_avro(name, plain):
    assert avro_name(name) == plain


def test_a_job_of_lsst_verify_has_units_and_null_with_a_reason():
    document = make_document(
        values={"psf_fwhm_arcsec": 0.8, "zero_point_mag": None, "n_stars": 3, "catalogue": "monster"},
        units={"psf_fwhm_arcsec": "arcsec", "zero_point_mag": "mag"},
        reasons={"zero_point_mag": "no reference"},
    )
    job = to_verify_job(document)
    assert set(job) == {"measurements", "blobs", "metrics", "specs", "meta"}
    by_metric = {measurement["metric"]: measurement for measurement in job["measurements"]}
    fwhm = by_metric["rapid.psf_fwhm_arcsec"]
    assert (fwhm["value"], fwhm["unit"], fwhm["blob_refs"]) == (0.8, "arcsec", [])
    assert len(fwhm["identifier"]) == 32
    assert by_metric["rapid.zero_point_mag"]["value"] is None
    assert job["meta"]["not_measured"] == {"zero_point_mag": "no reference"}
    assert job["meta"]["notes"] == {"catalogue": "monster"}
    assert to_verify_job(document) == job
    assert json.loads(to_verify_text([document])) == [job]
