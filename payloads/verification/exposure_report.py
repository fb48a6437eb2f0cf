"""The verification of a calibration exposure or new calib over all detectors, as metrics and documents."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from payloads.measured import MeasuredDetector, Metric
from payloads.verification.decide import MAX_FAILURES_LISTED, combine_detector_results, format_failures
from payloads.verification.explanations import TESTS_BY_PRECEDENCE, explain_test, name_fault
from payloads.verification.layout import as_json, as_yaml, detector_layout, exposure_layout
from payloads.verification.models import ExposureVerification, Outcome, TestResult, Verification
from payloads.verification.thresholds import ThresholdEntries
from rapid.definitions.camera.models import Camera


@dataclass(frozen=True)
class ExposureReport:
    """The metrics and documents that report the verification of an exposure.

    Attributes
    ----------
    yaml_document
        The outcome in the layout of the LSST package cp_verify. It omits the amplifiers, which would take seconds to
        write as YAML.
    json_document
        The exposure's verdict as JSON, with every amplifier's values under ``DETECTORS``.
    """

    metrics: dict[str, Metric]
    yaml_document: bytes
    json_document: bytes


def report_exposure(
    detector_results: Sequence[MeasuredDetector],
    *,
    camera: Camera,
    thresholds: ThresholdEntries,
    unverified_detectors: Mapping[str, str],
) -> ExposureReport | None:
    """Return the verdict on the results of an exposure, or None if none of them has a verification.

    Parameters
    ----------
    unverified_detectors
        Reasons for missing results, by detector name.
    """
    calib_ids = {
        result.detector_name: str(result.metrics["calib_id"])
        for result in detector_results
        if result.metrics.get("calib_id")
    }
    verdict = combine_detector_results(
        detector_results,
        camera=camera,
        thresholds=thresholds,
        unverified_detectors=unverified_detectors,
        calib_ids=calib_ids,
    )
    if verdict is None:
        return None
    verifications = {
        result.detector_name: Verification.from_stored(result.verification)
        for result in detector_results
        if result.verification is not None
    }
    warning_counts = Counter(
        result.test
        for verification in verifications.values()
        for result in verification.results()
        if result.outcome is Outcome.WARN
    )
    document = exposure_layout(verdict)
    detectors = {
        name: detector_layout(verification, calib_id=calib_ids.get(name))
        for name, verification in verifications.items()
    }
    return ExposureReport(
        metrics={
            "verify_outcome": verdict.outcome.value,
            "verify_n_amps": verdict.n_amps,
            "verify_n_failed_amps": verdict.n_failed_amps,
            "verify_n_warnings": warning_counts.total(),
            "verify_failures": format_failures(verdict.failures),
            "verify_warnings": ", ".join(f"{test} {n}" for test, n in warning_counts.most_common(MAX_FAILURES_LISTED)),
            **_explain_main_test(verdict, list(verifications.values()), camera),
            **_describe_change(detector_results),
        },
        yaml_document=as_yaml(document),
        json_document=as_json({**document, "DETECTORS": detectors}),
    )


def _explain_main_test(
    verdict: ExposureVerification, verifications: Sequence[Verification], camera: Camera
) -> dict[str, Metric]:
    """Return the metrics that explain the exposure's outcome by its most telling test; none if it has passed."""
    if verdict.outcome is Outcome.PASS:
        return {}
    # The tests over all detectors are listed like those of a detector without a name.
    whole = verifications[0].model_copy(
        update={"detector_name": "", "amps": {}, "tests": verdict.tests, "limits": verdict.limits, "amp_limits": {}}
    )
    results = [
        result
        for verification in (*verifications, whole)
        for result in verification.results()
        if result.outcome is verdict.outcome
        and (result.value is not None or verification.limits_of(result.amp, result.test).required)
    ]
    if not results:
        return {}
    counts = Counter(result.test for result in results)
    telling_tests = TESTS_BY_PRECEDENCE if verdict.outcome is Outcome.FAIL else ()
    test = next((name for name in telling_tests if name in counts), counts.most_common(1)[0][0])
    count = counts[test]
    worst = max((result for result in results if result.test == test), key=_measure_excess)

    finding, action = explain_test(worst, verdict.kind)
    cause = test
    if fault := name_fault(worst, verdict.kind, is_widespread=_is_widespread(worst, verifications)):
        finding, action = f"{fault.name}. {finding}", fault.action
        cause = f"{test} {fault.code}"
    has_several_amps = len(camera.detectors[0].amps) > 1
    names = (worst.detector if len(camera.detectors) > 1 else None, worst.amp if has_several_amps else None)
    location = " ".join(filter(None, names))
    if location:
        finding += f" in {location}" + (f", and similarly in {count - 1} more" if count > 1 else "")
    return {"verify_finding": finding, "verify_cause": cause, "verify_action": action}


def _is_widespread(result: TestResult, verifications: Sequence[Verification]) -> bool:
    """Return whether a test objects to over a quarter of the amplifiers of the result's CCD."""
    rows = [row for one in verifications if one.detector_name == result.detector for row in one.amps.values()]
    outcomes = [row[result.test].outcome for row in rows if result.test in row]
    return not outcomes or 4 * (outcomes.count(Outcome.FAIL) + outcomes.count(Outcome.WARN)) > len(outcomes)


def _describe_change(detector_results: Sequence[MeasuredDetector]) -> dict[str, Metric]:
    """Return the metrics of the new masters that await a confirmation; none if there are none."""
    changed = [result for result in detector_results if result.metrics.get("calib_change")]
    if not changed:
        return {}
    sentence = str(changed[0].metrics["calib_change"])
    if len(detector_results) > 1:
        sentence += f" That is in {changed[0].detector_name}; {len(changed)} of {len(detector_results)} CCDs differ."
    return {"calib_change": sentence, "n_unconfirmed_calibs": len(changed)}


def _measure_excess(result: TestResult) -> float:
    interval = result.warn or result.error
    return interval.excess(result.value) if interval is not None and result.value is not None else 0.0
