"""Summarise the verification or the gains of a calib that a request has built.

The job that built the calib has verified it (`rapid.worker.verify`). This module combines the outcomes, without I/O.
"""

from collections.abc import Iterable, Mapping

from payloads.measured import get_number
from payloads.verification.models import Outcome, TestResult, Verification, worst_outcome
from rapid.coordination.requests.answers import AmpTest, CalibAnswer
from rapid.stores.results.models import DetectorResult

MAX_REPORTED_FAILURES = 200


def make_calib_answer(
    kind: str,
    *,
    inputs: tuple[int, ...],
    built: Iterable[DetectorResult],
    not_built: Mapping[str, str],
    unusable: Mapping[str, str] | None = None,
) -> CalibAnswer:
    """Return whether a calib passes, and the amps that fail.

    Parameters
    ----------
    not_built
        Detectors that should have got a calib but have none, with the reason.
    unusable
        Detectors that are excluded or known to be dead; they do not count as failures.
    """
    failures: list[AmpTest] = []
    failing_amps: dict[str, dict[str, None]] = {}
    not_tested = dict(not_built)
    calib_ids, states = {}, {}
    outcomes: list[Outcome] = [Outcome.NOT_MEASURED] * len(not_tested)
    n_amps = 0
    for result in built:
        name = result.detector_name
        if calib_id := result.metrics.get("calib_id"):
            calib_ids[name] = str(calib_id)
            states[name] = str(result.metrics.get("calib_state") or "certified")
        if result.verification is None:
            not_tested[name] = "its build was not verified"
            outcomes.append(Outcome.NOT_MEASURED)
            continue
        verification = Verification.from_stored(result.verification)
        outcomes.append(verification.outcome)
        n_amps += len(verification.amps)
        if verification.outcome is Outcome.NOT_MEASURED:
            not_tested[name] = f"not measured: {', '.join(verification.not_measured[:10]) or 'it has no tests'}"
        if change := result.metrics.get("calib_change"):
            not_tested[name] = f"not confirmed yet: {change}"
            outcomes.append(Outcome.NOT_MEASURED)
        for test in verification.results():
            if test.outcome is Outcome.FAIL:
                # "DET" stands for a test of the whole detector.
                failing_amps.setdefault(name, {})[test.amp or "DET"] = None
                failures.append(_as_failure(test))
    outcome = worst_outcome(outcomes)
    return CalibAnswer(
        kind=kind,
        inputs=inputs,
        calib_ids=calib_ids,
        passed=outcome.is_success,
        outcome=outcome.value,
        states=states,
        n_amps=n_amps,
        failing_amps={detector: tuple(amps) for detector, amps in failing_amps.items()},
        failures=tuple(failures[:MAX_REPORTED_FAILURES]),
        not_tested={**not_tested, **(unusable or {})},
    )


def extract_gains(built: Iterable[DetectorResult]) -> dict[str, dict[str, float]]:
    """Return the gains that pairs of flats gave [electron/ADU], by detector and amp; amps without any are left out."""
    by_detector = {
        result.detector_name: {
            amp: gain for amp, row in result.amps.items() if (gain := get_number(row, "gain_pair_electron_per_adu"))
        }
        for result in built
    }
    return {name: gains for name, gains in sorted(by_detector.items()) if gains}


def _as_failure(test: TestResult) -> AmpTest:
    allowed_range, value = test.error, test.value
    limit = None
    if allowed_range is not None and value is not None:
        limit = allowed_range.low if allowed_range.low is not None and value < allowed_range.low else allowed_range.high
    return AmpTest(
        detector=test.detector, amp=test.amp or "", test=test.test, value=value, limit=limit, message=test.reason
    )
