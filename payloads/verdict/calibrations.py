"""Grade a bias, dark or flat from the outcome of the verification tests that its pipeline ran."""

from collections.abc import Mapping
from typing import Any

from payloads.measured import get_number
from payloads.verdict.actions import Advice
from payloads.verdict.header_claims import judge_experiment
from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Judgement, NotMeasured, Verdict
from payloads.verification.explanations import blames_electronics
from rapid.base.runtime.mappings import get_text
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.purposes import Purpose

MIN_LIT_LEVEL_E = 200.0
"""Median level below which a failed flat counts as unlit [electron]. The verification test ``LEVEL`` has the same limit."""
AMPS_PER_TOLERATED_WARNING = 200
"""A large camera always has a few unsteady amplifiers, so one warning in this many is a note on a Good exposure."""
GRADE_BY_OUTCOME = {"pass": Judgement.GOOD, "warn": Judgement.USABLE, "fail": Judgement.BAD}
ACTION_BY_VARIANT = {
    "electronics": Advice.IF_CAMERA_FAILS.value,
    "unlit": "Check the lamp, the shutter and the covers, then repeat the exposure.",
    "saturated": "Repeat the flat with a shorter exposure time.",
    "warning": "",
    "unconfirmed": "Each exposure of the sky compares it with the earlier calib. "
    "If the camera has not changed, look for the cause and repeat the series.",
}


def judge_unverified() -> Verdict:
    """Return the verdict on a calibration exposure that no pipeline has verified."""
    not_measured = NotMeasured(code="verification", what="Verification", why="no pipeline has verified it")
    return Verdict(
        judgement=Judgement.CANNOT_TELL, reason="The exposure was not verified.", not_measured=(not_measured,)
    )


def judge_verification(
    metrics: Mapping[str, Any], *, image_type: str = "", purpose: Purpose = Purpose.CALIBRATION
) -> Verdict:
    """Return the verdict on a calibration exposure from its verification."""
    judgement = GRADE_BY_OUTCOME.get(str(metrics["verify_outcome"]), Judgement.CANNOT_TELL)
    if judgement is not Judgement.BAD and (change := get_text(metrics, "calib_change")):
        advice = ACTION_BY_VARIANT["unconfirmed"]
        count = Evidence(what="CCDs whose master is unconfirmed", value=metrics.get("n_unconfirmed_calibs") or 1)
        cause = Cause(
            kind=CauseKind.CALIBRATION,
            variant="unconfirmed",
            text=change.removesuffix("."),
            advice=advice,
            evidence=(count,),
        )
        return Verdict(judgement=Judgement.USABLE, reason=change, advice=advice, causes=(cause,))
    if judgement is Judgement.GOOD:
        return Verdict(judgement=judgement)
    # A stored summary may have none of these.
    finding, action, test = (get_text(metrics, f"verify_{name}") for name in ("finding", "action", "cause"))
    if purpose.is_experiment:
        return judge_experiment(f"a {purpose.value.replace('_', ' ')}", finding)
    if test.partition(" ")[0] == "LEVEL" and metrics.get(
        "shows_spectrum_median"
    ):  # Most pixels of an arc are meant to be dark.
        not_measured = NotMeasured(code="verification", what="Verification", why="its tests are for evenly lit flats")
        reason = "This is an arc or a spectrum, although its type is flat."
        return Verdict(judgement=Judgement.CANNOT_TELL, reason=reason, not_measured=(not_measured,))
    if judgement is Judgement.CANNOT_TELL:
        not_measured = NotMeasured(code="verification", what="Verification", why="a required test had no value")
        reason = "The verification is incomplete." + (f" {finding}." if finding else "")
        return Verdict(judgement=judgement, reason=reason, not_measured=(not_measured,))
    failures, warnings = (get_text(metrics, name) for name in ("verify_failures", "verify_warnings"))
    n_failed, n_amps = metrics.get("verify_n_failed_amps") or 0, metrics.get("verify_n_amps") or 0
    variant = "warning"
    if judgement is Judgement.BAD:
        is_electronic = blames_electronics(test, image_type) if test else not action
        variant = "electronics" if is_electronic else "failed"
    text = finding or (
        f"{n_failed} of {pluralize(n_amps, 'amplifier')} failed verification"
        if n_failed
        else _describe_test(failures, warnings)
    )
    median_level_e = get_number(metrics, "image_median_electron_median")
    if judgement is Judgement.BAD and image_type == "flat" and 2 * n_failed > n_amps:
        if median_level_e is not None and median_level_e < MIN_LIT_LEVEL_E:
            variant, text = "unlit", "The flat has almost no light"
        elif "SATURATED" in failures:
            variant, text = "saturated", "The flat is overexposed"
    details = {
        "Failed amplifiers": f"{n_failed} of {n_amps}",
        "Failed tests": failures,
        "Tests with warnings, and their number": warnings,
    }
    evidence = tuple(Evidence(what=what, value=value) for what, value in details.items() if value)
    advice = ACTION_BY_VARIANT.get(variant, action)
    cause = Cause(kind=CauseKind.CALIBRATION, variant=variant, text=text, advice=advice, evidence=evidence)
    has_few_warnings = 0 < (metrics.get("verify_n_warnings") or 0) * AMPS_PER_TOLERATED_WARNING <= n_amps
    if judgement is Judgement.USABLE and has_few_warnings:
        judgement = Judgement.GOOD
    return Verdict(judgement=judgement, reason=f"{text}.", advice=cause.advice, causes=(cause,))


def _describe_test(failures: str, warnings: str) -> str:
    """Return a sentence on the first failed test, or else on the test with the most warnings.

    ``warnings`` lists each test with its number of warnings, most frequent first: ``BIAS_SHIFTS 3, NOISE 1``.
    """
    if failures:
        return f"The test “{failures.partition(',')[0].split()[-1].replace('_', ' ').lower()}” failed"
    test, _, count = warnings.partition(",")[0].rpartition(" ")
    if not test:
        return "A test gave a warning"
    return f"The test “{test.replace('_', ' ').lower()}” gave {'a warning' if count == '1' else f'{count} warnings'}"
