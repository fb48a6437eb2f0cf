"""The verification of a calibration exposure or new calib over all detectors, as metrics and documents."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from payloads.measured import MeasuredDetector, Metric
from payloads.verification.decide import MAX_FAILURES_LISTED, combine_detector_results
from payloads.verification.layout import as_json, as_yaml, detector_layout, exposure_layout
from payloads.verification.models import Outcome, Verification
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
    failures = verdict.failures
    omitted_suffix = f" and {len(failures) - MAX_FAILURES_LISTED} more" if len(failures) > MAX_FAILURES_LISTED else ""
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
            "verify_failures": ", ".join(failures[:MAX_FAILURES_LISTED]) + omitted_suffix,
            "verify_warnings": ", ".join(f"{test} {n}" for test, n in warning_counts.most_common(MAX_FAILURES_LISTED)),
        },
        yaml_document=as_yaml(document),
        json_document=as_json({**document, "DETECTORS": detectors}),
    )
