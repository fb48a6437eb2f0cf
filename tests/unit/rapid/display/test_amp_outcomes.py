"""The outcome that colours an amplifier on the verification map."""

import pytest

from payloads.verification.models import Limits, Outcome, Subject, Verification, VerificationValue
from rapid.display.api.calibrations.verification_views import compute_amp_outcomes


def make_verification(outcome: Outcome, *, required: bool) -> Verification:
    fields = {"camera": "LSSTCam", "kind": "bias", "subject": Subject.MASTER, "exposure": 1, "detector": 94}
    return Verification.model_validate(
        fields
        | {
            "detector_name": "R22_S11",
            "outcome": Outcome.PASS,
            "amps": {"C00": {"NOISE": VerificationValue(value=0.0, outcome=outcome), "INPUT_SCATTER": VerificationValue(outcome=Outcome.NOT_MEASURED)}},
            "limits": {"INPUT_SCATTER": Limits(required=required, reason="a test", valid_from="2020-01-01")},
            "excluded": {"C01": "noisy"},
        }
    )  # fmt: skip


@pytest.mark.parametrize(
    ("outcome", "required", "shown"),
    [
        pytest.param(Outcome.PASS, False, "pass", id="an optional test without a value is ignored"),
        pytest.param(Outcome.PASS, True, "not_measured", id="a required test without a value counts"),
        pytest.param(Outcome.FAIL, True, "fail", id="a failure is a failure"),
        pytest.param(Outcome.NOT_MEASURED, False, "not_measured", id="nothing was measured"),
    ],
)
def test_an_amplifier_gets_the_worst_outcome_of_its_tests(outcome, required, shown):
    assert compute_amp_outcomes(make_verification(outcome, required=required)) == {"C00": shown, "C01": "excluded"}
