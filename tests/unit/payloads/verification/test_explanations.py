"""The verdict on a calibration gives the test, its value, its limit and the action."""

from types import SimpleNamespace

import pytest

from payloads.verdict.calibrations import judge_verification
from payloads.verification.explanations import explain_test
from payloads.verification.exposure_report import report_exposure
from payloads.verification.measures import known_tests
from payloads.verification.models import (
    Interval,
    Limits,
    Outcome,
    Subject,
    Verification,
    VerificationScope,
    VerificationValue,
)
from payloads.verification.thresholds import load_thresholds
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.camera.store import load_camera

LIMITS = Limits(warn=Interval(low=-0.05, high=0.05), error=Interval(low=-0.2, high=0.1))


def make_verification(test: str, outcome: Outcome, *values: float | None) -> Verification:
    amps = {f"C0{n}": {test: VerificationValue(value=value, outcome=outcome)} for n, value in enumerate(values)}
    return Verification(
        camera="LSSTCam", kind="bias", subject=Subject.EXPOSURE, exposure=2026112000001, detector=94,
        detector_name="R22_S11", outcome=outcome, amps=amps, limits={test: LIMITS},
    )  # fmt: skip


@pytest.mark.parametrize(
    ("outcome", "values", "reason", "advice"),
    [
        (
            Outcome.FAIL,
            (0.15, 0.36),
            "The noise differs by +36 % from the expected noise (test NOISE, limit +10 %) in R22_S11 C01, and similarly in 1 more.",
            "Repeat the exposure. If it fails again, have the camera checked.",
        ),
        (
            Outcome.WARN,
            (-0.12,),
            "The noise differs by -12 % from the expected noise (test NOISE, limit -5 %) in R22_S11 C00.",
            "",
        ),
        (
            Outcome.NOT_MEASURED,
            (None,),
            "The verification is incomplete. The test NOISE has no value: it was not measured in R22_S11 C00.",
            "",
        ),
    ],
)
def test_the_verdict_gives_the_worst_value_and_its_limit(outcome, values, reason, advice):
    stored = make_verification("NOISE", outcome, *values).to_stored()
    result = SimpleNamespace(detector_name="R22_S11", metrics={}, verification=stored)
    report = report_exposure(
        [result], camera=load_camera("LSSTCam"), thresholds=load_thresholds(), unverified_detectors={}
    )
    verdict = judge_verification(report.metrics, image_type="bias")
    assert (verdict.reason, verdict.advice) == (reason, advice)


@pytest.mark.parametrize(("test", "judgement"), [("LEVEL", "cannot_tell"), ("READ_NOISE", "bad")])
def test_an_arc_whose_type_is_flat_is_not_faint_but_can_have_other_faults(test, judgement):
    metrics = {"verify_outcome": "fail", "verify_cause": test, "verify_finding": "A test has failed"}
    assert judge_verification(metrics, image_type="flat").judgement == "bad"
    assert judge_verification(metrics | {"shows_spectrum_median": 1}, image_type="flat").judgement == judgement


def test_a_test_exposure_gets_no_grade_but_says_what_it_has_failed():
    metrics = {"verify_outcome": "fail", "verify_finding": "The flat is faint"}
    verdict = judge_verification(metrics, image_type="flat", purpose=Purpose.TEST)
    assert verdict.text == "Cannot tell. Not graded, because its header marks it as a test. The flat is faint."


@pytest.mark.parametrize("kind", ["bias", "dark", "flat"])
def test_every_test_of_a_calibration_exposure_has_its_own_explanation(kind):
    for test in set().union(*(known_tests(kind, scope) for scope in VerificationScope)):
        (result,) = make_verification(test, Outcome.FAIL, 0.5).results()
        finding, action = explain_test(result, kind)
        assert not finding.startswith("The measured value"), test
        assert action.endswith(".")


def test_a_noisy_amplifier_is_named_although_more_amplifiers_fail_another_test():
    verification = make_verification("NOISE", Outcome.FAIL, -0.3, -0.25)
    verification.amps["C00"]["READ_NOISE"] = VerificationValue(value=8.12, outcome=Outcome.FAIL)
    verification.limits["READ_NOISE"] = Limits(error=Interval(high=2.0))
    result = SimpleNamespace(detector_name="R22_S11", metrics={}, verification=verification.to_stored())
    report = report_exposure(
        [result], camera=load_camera("LSSTCam"), thresholds=load_thresholds(), unverified_detectors={}
    )
    assert report.metrics["verify_finding"].startswith("Noisy amplifier. The read noise is 8.12 times")
