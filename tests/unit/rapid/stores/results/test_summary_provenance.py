"""A summary records the provenance of its results, and older summaries without one stay readable."""

import json
from datetime import UTC, datetime

from rapid.stores.results.models import AfterburnerProvenance, ExposureSummary
from rapid.stores.results.provenance import compute_checksum, summarise_provenance
from tests.support.records import make_result, make_summary


def make_detector_result(detector: int, **origin):
    result = make_result(1, detector)
    fields = {"raw_sha256": f"{detector:064x}", "payloads": {"isr": "3"}, "calibs": {}} | origin
    result.provenance = result.provenance.model_copy(update=fields)
    return result


def make_bias_provenance(detector: int, version: int = 1) -> dict[str, str]:
    return {"bias": f"LSSTCam-{detector:03d}-bias-20261120T200000-v{version}"}


def test_shared_provenance_is_stored_once_and_every_raw_has_its_checksum():
    results = [make_detector_result(d, calibs=make_bias_provenance(d, 2 if d == 4 else 1)) for d in (3, 1, 2, 4)]
    provenance = summarise_provenance("quicklook", results, software_version="9.9", host="gather-0")
    assert (provenance.software_version, provenance.pipeline, provenance.host) == ("9.9", "quicklook", "gather-0")
    assert (provenance.results, provenance.pipeline_versions) == ({"0.1.0": "1-4"}, {"1": "1-4"})
    assert provenance.config_hashes == {"0" * 64: "1-4"}
    assert provenance.payloads == {"isr": ["3"]}
    assert provenance.calibs == {
        "bias": {"LSSTCam-*-bias-20261120T200000-v1": "1-3", "LSSTCam-*-bias-20261120T200000-v2": "4"}
    }
    assert provenance.raw_sha256 == {d: f"{d:064x}" for d in (1, 2, 3, 4)}
    assert provenance.raws_sha256 == compute_checksum(provenance.raw_sha256)
    other = summarise_provenance("quicklook", results[:3], software_version="9.9", host="gather-0")
    assert other.raws_sha256 != provenance.raws_sha256


def test_two_configurations_are_both_recorded():
    results = [
        make_detector_result(1),
        make_detector_result(2, config_hash="f" * 64),
        make_detector_result(3, payloads={"isr": "4"}),
    ]
    provenance = summarise_provenance("quicklook", results, software_version="9.9", host="")
    assert provenance.config_hashes == {"0" * 64: "1,3", "f" * 64: "2"}
    assert provenance.payloads == {"isr": ["3", "4"]}


def test_a_build_records_its_exposures_and_an_afterburner_its_settings():
    added = AfterburnerProvenance(
        software_version="1", pipeline="quicklook+", pipeline_version="1", config_hash="a" * 64, payloads={},
        finished_at=datetime.now(UTC),
    )  # fmt: skip
    provenance = summarise_provenance(
        "build_bias", [make_detector_result(1, inputs=[5, 4]), make_detector_result(2, inputs=[4], afterburner=added)],
        software_version="9.9", host="",
    )  # fmt: skip
    assert provenance.inputs == [4, 5]
    assert provenance.afterburners == {"a" * 64: "2"}


def test_an_empty_summary_has_an_empty_provenance():
    provenance = summarise_provenance("quicklook", [], software_version="9.9", host="")
    assert (provenance.calibs, provenance.raw_sha256, provenance.raws_sha256) == ({}, {}, "")


def test_a_row_without_provenance_is_readable():
    summary = make_summary()
    assert summary.provenance is None
    document = json.loads(summary.model_dump_json())
    del document["provenance"]
    assert ExposureSummary.model_validate(document) == summary
    summary.provenance = summarise_provenance("quicklook", [make_detector_result(94)], software_version="9.9", host="")
    assert ExposureSummary.model_validate_json(summary.model_dump_json()) == summary
