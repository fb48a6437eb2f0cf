"""Convert stored verification results and calib records to the response models of the Calibrations page."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

from payloads.verification.models import Outcome, Verification, worst_outcome
from rapid.definitions.calib_admission import Standing
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.names import short_name_exposure
from rapid.definitions.pipeline.store import name_built_calib
from rapid.display.api.calibrations.models import (
    AmpTestView,
    DetectorMasterCalib,
    DetectorTests,
    DetectorVerification,
    MasterCalibSet,
    VerificationMatrix,
    VerifiedItemView,
)
from rapid.documents import from_attributes
from rapid.stores.calibs.decide import find_in_use
from rapid.stores.results.models import CalibRecord, DetectorResult, DetectorState, ExposureSummary


def make_verified_item_view(summary: ExposureSummary) -> VerifiedItemView | None:
    """Describe the calibration exposure or calib build of a summary. Return None for any other summary."""
    is_calib_build = summary.is_build
    if not is_calib_build and summary.image_type != summary.pipeline and "verify_outcome" not in summary.metrics:
        return None
    kind = name_built_calib(summary.pipeline) if is_calib_build else summary.image_type
    outcome = summary.metrics.get("verify_outcome")
    n_failed_amps = summary.metrics.get("verify_n_failed_amps")
    failure_list = str(summary.metrics.get("verify_failures") or "")
    return VerifiedItemView(
        exposure_id=summary.exposure,
        seq_num=summary.seq_num,
        short_name=short_name_exposure(summary.exposure, summary.info),
        pipeline=summary.pipeline,
        kind=kind,
        is_master=is_calib_build,
        physical_filter=summary.metadata.physical_filter or None,
        begin=summary.metadata.begin_text,
        n_finished=summary.n_finished,
        n_expected=summary.n_expected,
        outcome=str(outcome) if outcome else None,
        n_failed_amps=int(n_failed_amps) if isinstance(n_failed_amps, int | float) else None,
        failures=[failure.strip() for failure in failure_list.split(",") if failure.strip()],
        warnings=str(summary.metrics.get("verify_warnings") or ""),
    )


def add_detector_outcomes(verified_item: VerifiedItemView, results: Iterable[DetectorResult]) -> VerifiedItemView:
    """Fill in the outcome of an exposure or calib build from its detectors' results, if its summary has none."""
    verifications = [verification for result in results if (verification := _read_verification(result)) is not None]
    if verified_item.outcome is not None or not verifications:
        return verified_item
    failures = [
        f"{verification.detector_name} {failure}" for verification in verifications for failure in verification.failures
    ]
    return verified_item.model_copy(
        update={
            "outcome": worst_outcome([verification.outcome for verification in verifications]).value,
            "n_failed_amps": sum(
                1
                for verification in verifications
                for outcome in compute_amp_outcomes(verification).values()
                if outcome == "fail"
            ),
            "failures": failures[:20],
        }
    )


def _read_verification(result: DetectorResult) -> Verification | None:
    """Return the verification in a result; None if there is none."""
    document = result.verification
    return None if not document else Verification.from_stored(document)


def compute_amp_outcomes(verification: Verification) -> dict[str, str]:
    """Return the worst outcome of each amplifier, or ``excluded`` for an excluded one.

    An optional test without a value is ignored, as it is for the outcome of the whole detector.
    """
    outcomes = {}
    for amp, measurements_by_test in verification.amps.items():
        test_outcomes = [
            measurement.outcome
            for test, measurement in measurements_by_test.items()
            if measurement.outcome is not Outcome.NOT_MEASURED or _is_required(verification, amp, test)
        ]
        outcomes[amp] = worst_outcome(test_outcomes).value
    return outcomes | dict.fromkeys(verification.excluded, "excluded")


def _is_required(verification: Verification, amp: str, test: str) -> bool:
    limits = verification.amp_limits.get(f"{amp} {test}") or verification.limits.get(test)
    return limits is not None and limits.required


def make_verification_matrix(
    verified_item: VerifiedItemView,
    summary: ExposureSummary | None,
    results: Iterable[DetectorResult],
    detector_names: Mapping[int, str],
) -> VerificationMatrix:
    """Return the verification outcomes of every detector. A detector without a result has only its processing state."""
    verifications_by_detector: dict[int, DetectorVerification] = {}
    test_names: dict[str, None] = {}
    for result in results:
        verification = _read_verification(result)
        detector_verification = DetectorVerification(
            detector=result.detector, name=result.detector_name, state=DetectorState.FINISHED.value
        )
        if verification is not None:
            outcomes_by_test: dict[str, list[Outcome]] = {}
            for measurements_by_test in (*verification.amps.values(), verification.tests):
                for test, measurement in measurements_by_test.items():
                    outcomes_by_test.setdefault(test, []).append(measurement.outcome)
            test_names.update(dict.fromkeys(outcomes_by_test))
            detector_verification.outcome = verification.outcome.value
            detector_verification.failures = list(verification.failures)
            detector_verification.amps = compute_amp_outcomes(verification)
            detector_verification.tests = {
                test: worst_outcome(outcomes).value for test, outcomes in outcomes_by_test.items()
            }
        verifications_by_detector[result.detector] = detector_verification
    for detector, status in (summary.detectors if summary is not None else {}).items():
        if detector not in verifications_by_detector:
            name = detector_names.get(detector, f"detector {detector}")
            verifications_by_detector[detector] = DetectorVerification(
                detector=detector, name=name, state=status.state.value
            )
    return VerificationMatrix(
        subject=verified_item,
        tests=list(test_names),
        detectors=[verifications_by_detector[detector_id] for detector_id in sorted(verifications_by_detector)],
    )


def make_detector_tests(verified_item: VerifiedItemView, result: DetectorResult) -> DetectorTests:
    """Return every test of a detector, with its limits."""
    verification = _read_verification(result)
    return DetectorTests(
        subject=verified_item,
        detector=result.detector,
        name=result.detector_name,
        outcome=None if verification is None else verification.outcome.value,
        excluded={} if verification is None else verification.excluded,
        tests=[]
        if verification is None
        else [
            from_attributes(
                AmpTestView,
                test,
                outcome=test.outcome.value,
                warn=None if test.warn is None else str(test.warn),
                error=None if test.error is None else str(test.error),
                note=test.note or test.within_uncertainty_note,
            )
            for test in verification.results()
        ],
    )


def make_master_views(
    calibs: Sequence[CalibRecord], detector_names: Mapping[int, str], *, camera: Camera, now: datetime
) -> list[MasterCalibSet]:
    """Return masters grouped by build, newest first.

    Parameters
    ----------
    now
        The current time in UTC, used to find the masters that are in use.
    """
    calibs_by_build: dict[tuple[Any, ...], list[CalibRecord]] = {}
    for calib in calibs:
        key = (calib.kind, calib.physical_filter or "", calib.valid_from, calib.version)
        calibs_by_build.setdefault(key, []).append(calib)
    in_use_ids = {calib.calib_id for calib in find_in_use(calibs, now.replace(tzinfo=None), camera)}
    views = [_make_master_view(build_calibs, detector_names, in_use_ids) for build_calibs in calibs_by_build.values()]
    return sorted(views, key=lambda view: (view.created_at, view.kind), reverse=True)


def _make_master_view(
    build_calibs: list[CalibRecord], detector_names: Mapping[int, str], in_use_ids: set[str]
) -> MasterCalibSet:
    first_calib = build_calibs[0]
    build_calibs = sorted(build_calibs, key=lambda calib: calib.detector)
    return from_attributes(
        MasterCalibSet,
        first_calib,
        physical_filter=first_calib.physical_filter or None,
        valid_to=None if first_calib.standing is Standing.SPARE else first_calib.valid_to,
        created_at=max(calib.created_at for calib in build_calibs),
        n_inputs=max(len(calib.inputs) for calib in build_calibs),
        states=dict(Counter(calib.state.value for calib in build_calibs)),
        statuses=dict(Counter(calib.status for calib in build_calibs)),
        outcomes=dict(Counter(calib.outcome or "not verified" for calib in build_calibs)),
        is_in_force=any(calib.calib_id in in_use_ids for calib in build_calibs),
        detectors=[
            from_attributes(
                DetectorMasterCalib,
                calib,
                name=detector_names.get(calib.detector, f"detector {calib.detector}"),
                comparison=_describe_admission(calib),
            )
            for calib in build_calibs
        ],
    )


def _describe_admission(calib: CalibRecord) -> str:
    if calib.admission is None:
        return ""
    decision = calib.admission.reason
    if calib.state_reason != decision:
        decision = f"It was {calib.status}: {calib.state_reason or 'no reason was given'}."
    return f"{calib.admission.comparison} {decision}".strip()
