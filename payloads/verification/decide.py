"""Decide which calibrations pass: compare measured values with the limits, and combine the outcomes.

These functions are pure. A missing value is *not measured*: it counts neither as good nor as 0. If the test is
required, the calib is then not certified.
"""

import math
import statistics
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from payloads.measured import MeasuredDetector, Metric, get_number
from payloads.verification.measures import (
    AMP_MEASURES,
    DETECTOR_MEASURES,
    ELECTRONICS_TESTS,
    EXPOSURE_MEASURES,
    AmpInputs,
    DetectorInputs,
    Statistic,
    is_applicable,
)
from payloads.verification.models import (
    DetectorOutcome,
    ExposureVerification,
    Limits,
    Outcome,
    Subject,
    Verification,
    VerificationScope,
    VerificationValue,
    is_metric_test,
    worst_outcome,
)
from payloads.verification.thresholds import Threshold, ThresholdEntries, to_date
from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.name_lists import join_first
from rapid.definitions.camera.geometry import corners_mm
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.ids import exposure_id_to_day_obs

SIGNIFICANT_DIGITS = 6
"""Number of significant digits of a stored value."""

MIN_AMPS_FOR_SCATTER = 2
"""Minimum number of amplifiers for the scatter test, because a single one cannot differ from the others."""

MAX_NEGLIGIBLE_HARM = 1 / 3
"""Fraction of a harmful deviation that is worth no warning."""

MAX_FAILURES_LISTED = 20
"""Maximum number of failures listed in a metric. The verification itself lists them all."""


@dataclass(frozen=True)
class VerificationTarget:
    """The detector, and the exposure or new calib, that a verification is for.

    Attributes
    ----------
    detector
        The detector as it was read out. On a test stand, its CCD type may differ from the camera's default.
    subject
        Whether a single calibration exposure or a new calib is verified.
    inputs
        For a calib: the ids of its exposures, including the one that it is checked with.
    faulty_amps
        The amplifiers with a known fault, each with its description. They are not tested.
    n_detectors
        Number of the camera's science CCDs, each of which can fail a test by chance.
    """

    camera: str
    kind: str
    subject: Subject
    exposure: int
    day_obs: int
    detector: Detector
    physical_filter: str | None = None
    dark_time_s: float | None = None
    inputs: tuple[int, ...] = ()
    faulty_amps: Mapping[str, str] = field(default_factory=dict)
    n_detectors: int = 1
    lacks_bias: bool = False

    @property
    def n_inputs(self) -> int:
        """Number of exposures in the calib."""
        return len(self.inputs)


def compare_with_limits(value: Statistic, threshold: Threshold, *, n_trials: int = 1) -> VerificationValue:
    """Compare one value with its limits.

    If a test is made ``n_trials`` times, the allowance for chance grows so that a false alarm stays about as rare.

    Examples
    --------
    >>> from payloads.verification.models import Interval
    >>> limit = Threshold(test="NOISE", kinds=["bias"], error=Interval(low=-0.05, high=0.05), reason="x", valid_from="2026-01-01")
    >>> compare_with_limits(Statistic(0.06, 0.001), limit).outcome.value
    'fail'
    >>> compare_with_limits(Statistic(0.06, 0.01), limit).outcome.value
    'pass'
    """
    if value.value is None or not math.isfinite(value.value):
        return VerificationValue(outcome=Outcome.NOT_MEASURED, note=value.note or "not a finite number")
    statistic, error = value.value, value.error
    if value.is_in_standard_errors:
        total_error = math.hypot(error or 0.0, threshold.floor)
        if total_error <= 0:
            return VerificationValue(outcome=Outcome.NOT_MEASURED, note="its error is not known")
        statistic, error = statistic / total_error, None
    chance_sigma = (
        math.sqrt(threshold.chance_sigma**2 + 2.0 * math.log(max(n_trials, 1))) if threshold.chance_sigma else 0.0
    )
    allowance = chance_sigma * error if error is not None and math.isfinite(error) else 0.0
    outcome = Outcome.PASS
    if threshold.error is not None and threshold.error.excess(statistic) > allowance:
        outcome = Outcome.FAIL
    elif threshold.warn is not None and threshold.warn.excess(statistic) > allowance:
        outcome = Outcome.WARN
    measured = VerificationValue(value=_round_value(statistic), uncertainty=_round_value(error), outcome=outcome)
    return _allow_harmless(measured, value.harm) if threshold.only_if_harmful else measured


def _allow_harmless(measured: VerificationValue, harm: float | None) -> VerificationValue:
    if harm is None or harm >= 1.0 or measured.outcome is Outcome.PASS:
        return measured
    outcome = Outcome.PASS if harm <= MAX_NEGLIGIBLE_HARM else Outcome.WARN
    if outcome is measured.outcome:
        return measured
    return measured.model_copy(
        update={"outcome": outcome, "note": "beyond its limit, but neither harmful nor a new fault"}
    )


def _as_warning(measured: VerificationValue) -> VerificationValue:
    if measured.outcome is not Outcome.FAIL:
        return measured
    return measured.model_copy(update={"outcome": Outcome.WARN, "note": "the camera's definition has only a guess"})


def _read_metric(metrics: Mapping[str, Metric], test: str) -> Statistic | None:
    """Return the value of a test that is a site's limit on a metric; None for a built-in test."""
    if not is_metric_test(test):
        return None
    value = get_number(metrics, test)
    return Statistic(value, note="" if value is not None else f"the metric {test} has no value")


def _round_value(value: float | None) -> float | None:
    return None if value is None or not math.isfinite(value) else float(f"{value:.{SIGNIFICANT_DIGITS}g}")


def verify_detector(
    target: VerificationTarget,
    metrics: Mapping[str, Metric],
    amps: Mapping[str, Mapping[str, Metric]],
    thresholds: ThresholdEntries,
) -> Verification:
    """Verify one detector of a calibration exposure, or one new calib.

    Parameters
    ----------
    metrics, amps
        Metrics of the detector and its amplifiers. For a new calib, these are the metrics of its build, and of its
        newest exposure after correction with it.
    """
    observing_day = to_date(target.day_obs)

    def limits_for(scope: VerificationScope, **selection: object) -> dict[str, Threshold]:
        entries = thresholds.applicable(
            kind=target.kind, subject=target.subject, scope=scope, camera=target.camera, at=observing_day, detector=target.detector, **selection,  # type: ignore[arg-type] # amp, or nothing
        )  # fmt: skip
        return {test: entry for test, entry in entries.items() if is_applicable(test, target.kind, metrics)}

    excluded = dict(target.faulty_amps)
    excluded |= {name: str(row["excluded"]) for name, row in amps.items() if row.get("excluded")}
    levels = [
        level for name, row in amps.items() if name not in excluded and (level := get_number(row, "residual_mean_e"))
    ]
    measured_values: dict[str, dict[str, VerificationValue]] = {}
    limits: dict[str, Limits] = {}
    amp_limits: dict[str, Limits] = {}
    # Few tests apply to a master of another program, and it passes unless one of them objects.
    outcomes = [Outcome.PASS] if metrics.get("is_imported") else []

    def record(place: str, test: str, measurement: VerificationValue, test_limits: Limits) -> None:
        if limits.setdefault(test, test_limits) != test_limits:
            amp_limits[f"{place} {test}"] = test_limits
        if measurement.outcome is not Outcome.NOT_MEASURED or test_limits.required:
            outcomes.append(measurement.outcome)

    for amp in target.detector.amps:
        if amp.name in excluded:
            continue
        amp_inputs = AmpInputs(
            metrics=amps.get(amp.name, {}),
            amp=amp,
            subject=target.subject,
            kind=target.kind,
            dark_time_s=target.dark_time_s,
            level_e=statistics.median(levels) if levels else None,
            n_inputs=target.n_inputs,
            lacks_bias=target.lacks_bias,
        )
        row = measured_values[amp.name] = {}
        for test, threshold in limits_for(VerificationScope.AMP, amp=amp).items():
            value = _read_metric(amp_inputs.metrics, test) or AMP_MEASURES[target.kind][test](amp_inputs)
            measurement = compare_with_limits(value, threshold, n_trials=target.n_detectors)
            test_limits = threshold.limits(target.subject)
            if amp.is_guess and test in ELECTRONICS_TESTS.get(target.kind, ()):
                measurement, test_limits = _as_warning(measurement), test_limits.model_copy(update={"required": False})
            row[test] = measurement
            record(amp.name, test, measurement, test_limits)
    tests: dict[str, VerificationValue] = {}
    included_amp_metrics = drop_keys(amps, excluded)
    detector_inputs = DetectorInputs(metrics=metrics, metrics_by_amp=included_amp_metrics, kind=target.kind)
    detector_thresholds = limits_for(VerificationScope.DETECTOR)
    if len(measured_values) < MIN_AMPS_FOR_SCATTER:
        detector_thresholds.pop("SCATTER", None)  # this test compares amplifiers
    for test, threshold in detector_thresholds.items():
        value = _read_metric(metrics, test) or DETECTOR_MEASURES[target.kind][test](detector_inputs)
        tests[test] = compare_with_limits(value, threshold)
        record("DET", test, tests[test], threshold.limits(target.subject))
    return Verification(
        camera=target.camera,
        kind=target.kind,
        subject=target.subject,
        exposure=target.exposure,
        detector=target.detector.id,
        detector_name=target.detector.name,
        physical_filter=target.physical_filter,
        inputs=target.inputs,
        outcome=worst_outcome(outcomes),
        thresholds=thresholds.digest,
        amps=measured_values,
        tests=tests,
        limits=limits,
        amp_limits=amp_limits,
        excluded=excluded,
    )


def format_failures(failures: Sequence[str]) -> str:
    """Return the first failures, and the number of the others."""
    return join_first(failures, MAX_FAILURES_LISTED)


def verification_metrics(verification: Verification) -> dict[str, Metric]:
    """Return the metrics of a verification."""
    return {
        "verify_outcome": verification.outcome.value,
        "verify_n_amps": len(verification.amps),
        "verify_n_failed_amps": len(verification.failing_amps),
        "verify_failures": format_failures(verification.failures),
    }


def combine_verifications(
    verifications: Iterable[Verification],
    *,
    camera: Camera,
    levels_e: Mapping[str, float] | None = None,
    unverified_detectors: Mapping[str, str] | None = None,
    thresholds: ThresholdEntries,
    calib_ids: Mapping[str, str] | None = None,
) -> ExposureVerification | None:
    """Return the verdict on an exposure or build over all its detectors, or None if there is no verification.

    Parameters
    ----------
    levels_e
        Mean level of each detector [electron] by name, for the tests that compare detectors.
    unverified_detectors
        The reason for each detector that has no verification. If there are any, the exposure does not pass.
    """
    by_detector = sorted(verifications, key=lambda verification: verification.detector)
    if not by_detector:
        return None
    first = by_detector[0]
    limits: dict[str, Limits] = {}
    tests: dict[str, VerificationValue] = {}
    exposure_thresholds = thresholds.applicable(
        kind=first.kind,
        subject=first.subject,
        scope=VerificationScope.EXPOSURE,
        camera=camera.name,
        at=to_date(exposure_id_to_day_obs(first.exposure)),
    )
    outcomes = [verification.outcome for verification in by_detector]
    for test, threshold in exposure_thresholds.items():
        tests[test] = compare_with_limits(EXPOSURE_MEASURES[first.kind][test](levels_e or {}), threshold)
        limits[test] = threshold.limits(first.subject)
        if tests[test].outcome is not Outcome.NOT_MEASURED or limits[test].required:
            outcomes.append(tests[test].outcome)
    if unverified_detectors:
        outcomes.append(Outcome.NOT_MEASURED)
    return ExposureVerification(
        camera=camera.name,
        exposure=first.exposure,
        kind=first.kind,
        subject=first.subject,
        physical_filter=first.physical_filter,
        outcome=worst_outcome(outcomes),
        n_amps=sum(len(verification.amps) for verification in by_detector),
        n_failed_amps=sum(len(verification.failing_amps) for verification in by_detector),
        detectors={
            verification.detector_name: DetectorOutcome(
                outcome=verification.outcome,
                failures=verification.failures,
                warnings=verification.warnings,
                calib_id=(calib_ids or {}).get(verification.detector_name),
            )
            for verification in by_detector
        },
        tests=tests,
        limits=limits,
        without=dict(unverified_detectors or {}),
    )


def _is_vignetted(camera: Camera, detector_name: str) -> bool:
    """Return whether a CCD reaches beyond the evenly lit field, so that its level cannot be compared with the others."""
    if camera.unvignetted_radius_deg is None or detector_name not in camera.by_name:
        return False
    radius_mm = max(math.hypot(*corner) for corner in corners_mm(camera.by_name[detector_name]))
    return radius_mm * camera.plate_scale_arcsec_per_mm / 3600.0 > camera.unvignetted_radius_deg


def combine_detector_results(
    results: Iterable[MeasuredDetector],
    *,
    camera: Camera,
    thresholds: ThresholdEntries,
    unverified_detectors: Mapping[str, str] | None = None,
    calib_ids: Mapping[str, str] | None = None,
) -> ExposureVerification | None:
    """Return the verification of a whole exposure, or of a new calib for all detectors, from the detectors' results."""
    verifications, levels, unverified = [], {}, dict(unverified_detectors or {})
    for result in results:
        if result.verification is None:
            unverified[result.detector_name] = "its result has no verification"
            continue
        verifications.append(Verification.from_stored(result.verification))
        level = get_number(result.metrics, "mean_e")
        if level is not None and not _is_vignetted(camera, result.detector_name):
            levels[result.detector_name] = level
    return combine_verifications(
        verifications,
        camera=camera,
        levels_e=levels,
        unverified_detectors=unverified,
        thresholds=thresholds,
        calib_ids=calib_ids,
    )
