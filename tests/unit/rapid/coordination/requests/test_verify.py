"""The answer about a built calib says whether it passed, and which amps failed which test."""

import pytest

from rapid.coordination.requests.verify import make_calib_answer
from tests.support.coordination.verify import CAMERA, INPUTS, make_build_result
from tests.support.records import make_result

DETECTOR = CAMERA.by_name["R22_S11"]


def make_bias_response(*results, **not_built):
    return make_calib_answer("bias", inputs=INPUTS, built=results, not_built=not_built)


def test_a_calib_that_leaves_noise_and_nothing_else_passes():
    calib = make_bias_response(make_build_result())
    assert calib.passed, calib.failures
    assert (calib.n_amps, calib.outcome, calib.states) == (16, "pass", {"R22_S11": "certified"})
    assert calib.calib_ids == {"R22_S11": "bias-94"}


@pytest.mark.parametrize(
    ("change", "test"),
    [
        ({"residual_mean_e": 30.0}, "MEAN"),
        ({"residual_stdev_e": 9.0, "cr_noise_e": 9.0}, "NOISE"),
        ({"residual_stdev_e": 0.0, "cr_noise_e": 0.001}, "NOISE"),
        ({"n_pixels_without_input": 50_000}, "PIXELS"),
        ({"calib_mean_electron": 500.0}, "LEVEL"),
    ],
    ids=["a rest", "too much noise", "a dead amp", "holes", "light"],
)
def test_an_amp_that_fails_is_named_with_its_test(change, test):
    calib = make_bias_response(make_build_result(**change))
    assert not calib.passed
    assert calib.failing_amps == {"R22_S11": ("C10",)}
    assert test in {failure.test for failure in calib.failures}
    assert all(failure.limit is not None and failure.message for failure in calib.failures)
    assert calib.states == {"R22_S11": "rejected"}


def test_a_value_that_is_missing_is_not_zero_and_does_not_pass():
    calib = make_bias_response(make_build_result(residual_mean_e=None))
    assert (calib.passed, calib.outcome, calib.failures) == (False, "not_measured", ())
    assert "C10 MEAN" in calib.not_tested["R22_S11"]


def test_one_bad_detector_does_not_hide_behind_a_good_one():
    calib = make_bias_response(make_build_result(), make_build_result(95, residual_mean_e=40.0))
    assert (calib.passed, calib.n_amps, set(calib.failing_amps)) == (False, 32, {"R22_S12"})


def test_a_detector_without_a_calib_does_not_pass():
    calib = make_bias_response(make_build_result(), R22_S12="failed: no raw")
    assert not calib.passed
    assert calib.not_tested == {"R22_S12": "failed: no raw"}


def test_a_build_without_a_verification_is_reported_as_not_tested():
    calib = make_bias_response(make_result(pipeline="build_bias"))
    assert not calib.passed
    assert set(calib.not_tested) == {"R22_S11"}


def test_an_empty_build_does_not_pass():
    assert not make_bias_response().passed
