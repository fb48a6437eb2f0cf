"""Every document that is sent has its provenance: software, configuration, calibs, raws and afterburners."""

from datetime import UTC, datetime

from rapid.publish.metric_stores.documents import make_documents
from rapid.publish.metric_stores.influx import to_line
from rapid.rubin.sasquatch.sink import avro_name
from rapid.rubin.sasquatch.verify_job import to_verify_job
from rapid.stores.results.afterburner import join_results
from rapid.stores.results.provenance import summarise_provenance
from tests.support.records import make_result, make_summary

BIAS = "LSSTCam-094-bias-20261120T200000-v1"


def make_result_with_provenance(**origin):
    result = make_result(1, 94)
    fields = {"payloads": {"isr": "3", "quality": "5"}, "applied": ["overscan", "bias"], "calibs": {"bias": BIAS}}
    result.provenance = result.provenance.model_copy(update=fields | origin)
    return result


def with_afterburner():
    after = make_result_with_provenance().model_copy(
        update={"metrics": {"ee50_arcsec": 0.4}, "amps": {}, "finished_at": datetime.now(UTC), "timings": {}}
    )
    after.provenance = after.provenance.model_copy(
        update={"pipeline": "quicklook+", "config_hash": "b" * 64, "payloads": {"encircled_energy": "2"}}
    )
    return join_results(make_result_with_provenance(), after)


def documents(result, *, is_new: bool = True):
    summary = make_summary()
    if is_new:
        summary.provenance = summarise_provenance("quicklook", [result], software_version="9.9", host="gather-0")
    return {item.level: item for item in make_documents(summary, [result])}


def test_detectors_and_amps_have_software_configuration_calibs_and_raw():
    by_level = documents(make_result_with_provenance())
    assert by_level["detector"].provenance == by_level["amp"].provenance
    assert by_level["detector"].provenance == {
        "software_version": "0.1.0",
        "pipeline_version": "1",
        "config_hash": "0" * 64,
        "payloads": "isr=3 quality=5",
        "applied": "overscan bias",
        "raw_sha256": "1" * 64,
        "calibs": BIAS,
    }


def test_an_exposure_has_the_provenance_of_its_detectors():
    origin = documents(make_result_with_provenance())["exposure"].provenance
    assert origin["software_version"] == "9.9"
    assert (origin["config_hash"], origin["payloads"]) == ("0" * 64, "isr=3 quality=5")
    assert origin["calibs"] == "LSSTCam-*-bias-20261120T200000-v1"
    assert len(origin["raws_sha256"]) == 64
    assert documents(make_result_with_provenance(), is_new=False)["exposure"].provenance == {}, (
        "of before it was written down"
    )


def test_a_build_lists_its_exposures_with_their_checksums_and_no_sink_truncates_them():
    inputs = list(range(2026112000001, 2026112000101))
    checksums = {str(item): f"{item:064x}" for item in inputs}
    detector = documents(make_result_with_provenance(inputs=inputs, input_sha256=checksums))["detector"]
    assert detector.provenance["inputs"].split() == [str(item) for item in inputs]
    assert detector.provenance["input_sha256"].split() == list(checksums.values())
    assert list(checksums.values())[-1] in to_line(detector)


def test_afterburner_metrics_have_their_own_provenance():
    by_level = documents(with_afterburner())
    origin = by_level["detector"].provenance
    assert origin["afterburner_config_hash"] == "b" * 64
    assert origin["afterburner_payloads"] == "encircled_energy=2"
    assert origin["afterburner_metrics"] == "ee50_arcsec"
    assert origin["config_hash"] == "0" * 64
    assert by_level["exposure"].provenance["afterburner_config_hash"] == "b" * 64
    assert to_verify_job(by_level["detector"])["meta"]["afterburner_config_hash"] == "b" * 64


def test_no_provenance_field_replaces_a_metric():
    by_level = documents(with_afterburner())
    for document in by_level.values():
        assert not {avro_name(name) for name in document.values} & {avro_name(name) for name in document.provenance}
