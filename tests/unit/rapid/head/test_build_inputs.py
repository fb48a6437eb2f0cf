"""Which detectors a calib is built for. The others are reported with a reason, and do not stop the build."""

from datetime import UTC, datetime

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.head.calibs.build_inputs import find_build_inputs, used_current_calibs
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.exclusions.decide import parse_targets
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary

CAMERA = load_camera("LSSTCam")
NOW = datetime(2026, 11, 21, tzinfo=UTC)
INPUT_EXPOSURES = tuple(2026112000001 + index for index in range(4))
FINISHED = DetectorStatus(state=DetectorState.FINISHED)


@pytest.fixture
def results(tmp_path):
    """Four biases of detectors 93, 94 and 95."""
    store = open_results(str(tmp_path / "results.sqlite"))
    for seq_num in range(1, 5):
        store_results(store, seq_num, {93: FINISHED, 94: FINISHED, 95: FINISHED})
    yield store
    store.close()


def store_results(store, seq_num, detectors, version=1):
    for detector, status in detectors.items():
        if status is FINISHED:
            store.put_result(make_result(seq_num, detector, pipeline="bias", image_type="bias"))
    info = {"begin": f"2026-11-20T20:0{seq_num}:00"}
    store.put_summary(
        make_summary(seq_num, version, pipeline="bias", image_type="bias", info=info, detectors=detectors)
    )


def exclude(store, exposures, *names):
    targets = parse_targets(names, CAMERA) if names else []
    BadExposureStore(store.engine).exclude("LSSTCam", exposures, targets=targets, reason="light", author="ann", now=NOW)


def test_every_detector_of_good_exposures_is_built(results):
    build_inputs = find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES)
    assert build_inputs.raws == {detector: f"/raws/4_{detector}.fits" for detector in (93, 94, 95)}
    assert build_inputs.unusable_reasons == {}


def test_a_calib_built_before_an_input_was_excluded_is_not_reused(results):
    built = make_result(4, 94, pipeline="build_bias")
    built.provenance.inputs = list(INPUT_EXPOSURES)
    assert find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES).has_same_inputs(built)
    exclude(results, INPUT_EXPOSURES[:1], "R22_S11")
    assert not find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES).has_same_inputs(built)
    exclude(results, INPUT_EXPOSURES[1:], "R22_S11")
    assert not find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES).has_same_inputs(built)


def test_a_build_with_a_withdrawn_calib_is_still_returned_if_there_is_no_other(results):
    built = make_result(4, 94, pipeline="build_dark")
    built.provenance.calibs = {"bias": "withdrawn"}
    assert used_current_calibs(results, built)


def test_a_detector_excluded_in_all_exposures_is_reported_with_the_reason(results):
    off = parse_targets(["R22_S11"], CAMERA)
    begin = datetime(2026, 11, 20, tzinfo=UTC)
    ExclusionStore(results.engine).exclude("LSSTCam", off, reason="noisy", author="ann", valid_from=begin, now=begin)
    build_inputs = find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES)
    assert sorted(build_inputs.raws) == [93, 95]
    assert list(build_inputs.unusable_reasons) == [94]
    assert build_inputs.unusable_reasons[94].startswith("no usable input: noisy (ann")


def test_too_few_inputs_are_reported_with_the_remaining_exposures(results):
    exclude(results, INPUT_EXPOSURES[:3], "R22_S11")
    build_inputs = find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES)
    assert build_inputs.unusable_reasons[94].startswith(
        "no usable input: 1 of 4 exposures is left, 2 are needed; 2026112000001, "
    )
    assert sorted(find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES, min_inputs=1).raws) == [93, 94, 95]


def test_exposures_that_are_bad_as_a_whole_leave_out_those_that_were_read_out_alone(results):
    exclude(results, INPUT_EXPOSURES)
    build_inputs = find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES)
    assert build_inputs.raws == {}
    assert sorted(build_inputs.unusable_reasons) == [93, 94, 95]


@pytest.mark.parametrize("state", ["quarantined", "waiting"])
def test_a_raw_that_could_not_be_read_is_no_reason_to_build_nothing(results, state):
    bad = DetectorStatus(state=DetectorState(state), reason="truncated")
    store_results(results, 5, {93: FINISHED, 94: FINISHED, 95: bad})
    early = find_build_inputs(results, CAMERA, "bias", (2026112000005, *INPUT_EXPOSURES))
    assert sorted(early.raws) == [93, 94, 95], "the others are enough"
    late = find_build_inputs(results, CAMERA, "bias", (*INPUT_EXPOSURES, 2026112000005))
    assert (sorted(late.raws), late.unusable_reasons) == ([93, 94, 95], {})
    assert late.usable_exposures[95] == INPUT_EXPOSURES


def test_only_requested_detectors_are_reported(results):
    exclude(results, INPUT_EXPOSURES, "R22_S11")
    build_inputs = find_build_inputs(results, CAMERA, "bias", INPUT_EXPOSURES, detectors={93})
    assert (sorted(build_inputs.raws), build_inputs.unusable_reasons) == ([93], {})
