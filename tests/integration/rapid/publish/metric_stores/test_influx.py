"""Line protocol, against a real InfluxDB and against a server that refuses."""

import math

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rapid.publish.messages import OutboxMessage
from rapid.publish.metric_stores.destination import MetricDestination
from rapid.publish.metric_stores.documents import make_documents
from rapid.publish.metric_stores.influx import InfluxConfig, InfluxSink, to_line
from rapid.rubin.sasquatch.sink import SasquatchConfig, SasquatchSink
from tests.support.publish.influx import make_document
from tests.support.records import make_result, make_summary


def test_a_line_follows_the_line_protocol():
    line = to_line(make_document(values={"psf_fwhm_arcsec": 0.8, "n_stars": 12, "is_ok": True, "zero_point_mag": None},
                                 reasons={"zero_point_mag": 'no "reference"'}))  # fmt: skip
    assert line == (
        "rapid_detector,camera=LSSTCam,detector=R22_S11,image_type=science,physical_filter=r_57,pipeline=quicklook,run=prompt "
        'psf_fwhm_arcsec=0.8,n_stars=12.0,is_ok=true,zero_point_mag_reason="no \\"reference\\"",'
        "exposure=2026112000012i,day_obs=20261120i,seq_num=12i,detector_number=94i 1795230000000000000"
    )


def test_a_document_without_any_value_gives_no_line():
    assert to_line(make_document(values={})) is None


def test_infinite_numbers_of_a_result_are_null_with_a_reason():
    result = make_result()
    result.metrics = {"psf_fwhm_arcsec": math.nan, "sky_level_e": math.inf, "n_stars": None, "n_stars_note": "clouds"}
    summary = make_summary()
    detector = next(document for document in make_documents(summary, [result]) if document.level == "detector")
    assert detector.values["psf_fwhm_arcsec"] is None
    assert detector.reasons == {
        "psf_fwhm_arcsec": "not a finite number",
        "sky_level_e": "not a finite number",
        "n_stars": "clouds",
    }
    assert detector.units["psf_fwhm_arcsec"] == "arcsec"
    assert "=nan" not in (to_line(detector) or "").lower()


@pytest.fixture
def database(influx, request):
    name = request.node.name.replace("[", "_").replace("]", "_")[:60]
    influx.query(f"CREATE DATABASE {name}")
    yield name
    influx.query(f"DROP DATABASE {name}")


def test_a_real_server_accepts_the_points_and_sending_is_idempotent(influx, database):
    sink = InfluxSink(InfluxConfig(url=influx.url, database=database))
    odd = make_document(
        detector_name="R22 S11,=x", values={"psf_fwhm_arcsec": 0.8, "odd name,=": 1.5, "word": 'a "b" \\ c\nd'}
    )
    documents = [make_document(), odd]
    for _ in range(2):
        sent = sink.send(documents)
        assert (sent.rejected, sent.retry) == ({}, ())
    rows = influx.query("SELECT * FROM rapid_detector", database)
    assert len(rows) == 2
    assert {row["detector"] for row in rows} == {"R22_S11", "R22 S11,=x"}
    match = next(row for row in rows if row["detector"] != "R22_S11")
    assert (match["odd name,="], match["word"]) == (1.5, 'a "b" \\ c d')
    assert all(row["exposure"] == 2026112000012 for row in rows)
    assert all(row["time"] == 1795230000000000000 for row in rows)


def test_outdated_points_are_deleted_even_if_the_start_time_has_changed(influx, database):
    destination = MetricDestination(InfluxSink(InfluxConfig(url=influx.url, database=database)))

    def send(seq_num: int, version: int, minute: int, amps=("C00", "C01"), **metrics) -> None:
        info = {"begin": f"2026-11-21T03:{minute:02d}:00", "physical_filter": f"filter {version}"}
        result = make_result(seq_num, metrics=metrics, amps={name: {"read_noise_e": 5.0} for name in amps})
        summary = make_summary(seq_num, version, info=info, metrics=metrics)
        destination.send(OutboxMessage(str(seq_num), lambda: None), destination.payload(summary, [result]))

    send(11, 1, 1, psf_fwhm_arcsec=0.8)
    send(12, 1, 2, psf_fwhm_arcsec=0.91, sky_level_e=500.0)
    send(12, 2, 2, amps=["C00"], psf_fwhm_arcsec=None, sky_level_e=510.0)
    send(12, 3, 3, amps=["C00"], psf_fwhm_arcsec=None, sky_level_e=520.0)

    for level, n_points in (("exposure", 2), ("detector", 2), ("amp", 3)):
        rows = influx.query(f"SELECT * FROM rapid_{level}", database)  # noqa: S608 - our own words
        assert len(rows) == n_points
        assert [row["exposure"] % 100 for row in rows][-1] == 12
        if level != "amp":
            assert [row["psf_fwhm_arcsec"] for row in rows] == [0.8, None]
            assert (rows[-1]["psf_fwhm_arcsec_reason"], rows[-1]["sky_level_e"]) == ("not measured", 520.0)


def test_influxdb_2_deletes_by_tags_and_new_points_are_sent_without_permission_to_delete(recorder):
    recorder.answer = lambda call: (403 if "delete" in call.path else 204, b"{}", {})
    sink = InfluxSink(InfluxConfig(url=recorder.url, bucket="b", org="o", token="secret"))
    destination = MetricDestination(sink)
    summary = make_summary(12, 2, info={"begin": "2026-11-21T03:00:37"})
    destination.send(OutboxMessage("x", lambda: None), destination.payload(summary, []))
    *deletions, write = recorder.calls
    assert [call.path for call in deletions] == ["/api/v2/delete?org=o&bucket=b"] * 3
    assert deletions[0].json == {
        "start": "2026-11-21T03:00:00+00:00",
        "stop": "2026-11-21T03:00:00.000001+00:00",
        "predicate": '_measurement="rapid_exposure" AND camera="LSSTCam" AND run="prompt" AND pipeline="quicklook"',
    }
    assert write.path.startswith("/api/v2/write?")


def test_a_real_server_accepts_all_points_but_the_invalid_one(influx, database):
    sink = InfluxSink(InfluxConfig(url=influx.url, database=database))
    assert not sink.send([make_document()]).rejected
    documents = [make_document(seq_num=n, detector_name=f"R{n:02d}_S00") for n in range(20, 31)]
    documents[4] = documents[4].model_copy(update={"values": {"psf_fwhm_arcsec": "a word where a number was"}})
    sent = sink.send(documents)
    assert list(sent.rejected) == [4]
    assert "field type conflict" in sent.rejected[4]
    assert len(influx.query("SELECT psf_fwhm_arcsec FROM rapid_detector", database)) == 11


def test_a_missing_database_is_a_transient_error(influx):
    sent = InfluxSink(InfluxConfig(url=influx.url, database="not_there")).send([make_document()])
    assert sent.retry == (0,)
    assert "404" in sent.error_message


@given(text=st.text(max_size=40), number=st.floats(allow_nan=False, allow_infinity=False))
def test_special_characters_in_names_and_strings_stay_on_one_line(text, number):
    line = to_line(make_document(detector_name=text, values={"x": number, "word": text, f"k{text}": 1.0}))
    assert line is not None
    assert "\n" not in line
    assert line.endswith(" 1795230000000000000")


@pytest.mark.parametrize("status", [429, 500, 503])
def test_a_busy_server_is_retried_after_the_time_that_it_requests(recorder, caller, status):
    recorder.answer = lambda _call: (status, b"busy", {"Retry-After": "7"})
    sink = InfluxSink(InfluxConfig(url=recorder.url, bucket="b", org="o", token="secret"), caller=caller)
    sent = sink.send([make_document(), make_document(seq_num=13)])
    assert (sent.retry, sent.wait_s) == ((0, 1), 7.0)
    assert recorder.calls[0].path == "/api/v2/write?org=o&bucket=b&precision=ns"
    assert recorder.calls[0].headers["Authorization"] == "Token secret"
    assert len(recorder.calls) == 1


@pytest.mark.parametrize("status", [200, 302, 400])
def test_a_response_from_another_service_counts_as_an_outage(recorder, caller, tmp_path, status):
    recorder.answer = lambda _call: (status, b"<html>Log in", {"Location": "/login"})
    documents = [make_document(), make_document(seq_num=13)]
    for sink in (
        InfluxSink(InfluxConfig(url=recorder.url, database="x"), caller=caller),
        SasquatchSink(SasquatchConfig(url=recorder.url), tmp_path, caller=caller),
    ):
        sent = sink.send(documents)
        assert (sent.retry, sent.rejected) == ((0, 1), {})
        assert "Log in" in sent.error_message or "redirects to another path" in sent.error_message
    assert len(recorder.calls) == 2


def test_an_unreachable_server_is_retried(caller):
    sent = InfluxSink(InfluxConfig(url="http://127.0.0.1:1", database="x"), caller=caller).send([make_document()])
    assert sent.retry == (0,)
    assert "refused" in sent.error_message
