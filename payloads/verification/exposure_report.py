"""The verification of a calibration exposure or new calib over all detectors, as metrics and documents."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from payloads.measured import MeasuredDetector, Metric
from payloads.verification.decide import MAX_FAILURES_LISTED, combine_detector_results, format_failures
from payloads.verification.explanations import explain_test
from payloads.verification.layout import as_json, as_yaml, detector_layout, exposure_layout
from payloads.verification.models import ExposureVerification, Outcome, TestResult, Verification
from payloads.verification.thresholds import Thresholds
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
    thresholds: Thresholds,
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
        },
        yaml_document=as_yaml(document),
        json_document=as_json({**document, "DETECTORS": detectors}),
    )


def _explain_main_test(
    verdict: ExposureVerification, verifications: Sequence[Verification], camera: Camera
) -> dict[str, Metric]:
    """Return the metrics that explain the test that most often has the exposure's outcome; none if it has passed."""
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
    test, count = Counter(result.test for result in results).most_common(1)[0]
    worst = max((result for result in results if result.test == test), key=_measure_excess)
    finding, action = explain_test(worst, verdict.kind)
    has_several_amps = len(camera.detectors[0].amps) > 1
    names = (worst.detector if len(camera.detectors) > 1 else None, worst.amp if has_several_amps else None)
    location = " ".join(filter(None, names))
    if location:
        finding += f" in {location}" + (f", and similarly in {count - 1} more" if count > 1 else "")
    return {"verify_finding": finding, "verify_action": action}


def _measure_excess(result: TestResult) -> float:
    interval = result.warn or result.error
    return interval.excess(result.value) if interval is not None and result.value is not None else 0.0
