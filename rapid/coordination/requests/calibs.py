"""Verify, certify, reject and withdraw calibs. Each change has an author and a reason.

A calib that did not pass its verification needs an override with a reason, which stays in the history.
"""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

from payloads.verification.decide import VerificationTarget, combine_detector_results, verify_detector
from payloads.verification.layout import detector_layout, exposure_layout
from payloads.verification.models import ExposureVerification, Outcome, Subject, Verification
from payloads.verification.thresholds import load_thresholds
from rapid.base.runtime.iterables import drop_repeats
from rapid.coordination.requests.calib_actions import CalibAction, CalibStatus
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.errors import NotFoundError, RapidError
from rapid.stores.calibs.replace import withdraw
from rapid.stores.results.models import POLICY, CalibRecord, CalibState, DetectorResult
from rapid.stores.results.store import ResultsStore


class CalibRefusedError(RapidError):
    """A calib cannot be certified, verified, rejected or withdrawn as requested."""

    code = "calib_refused"

    def __init__(self, calib_id: str, message: str) -> None:
        super().__init__(message, calib_id=calib_id)


def certify_calibs(
    results: ResultsStore,
    camera: str,
    calib_ids: Iterable[str],
    *,
    author: str,
    reason: str = "",
    override: bool = False,
) -> list[CalibRecord]:
    """Certify calibs: all of them, or none if one is refused.

    Parameters
    ----------
    override
        Also certify calibs that did not pass; needs a reason.

    Raises
    ------
    NotFoundError
        Raised if there is no such calib.
    CalibRefusedError
        Raised if a calib did not pass and there is no override with a reason, or if a user had rejected or withdrawn it
        and no reason is given for reversing that. The message names the calib and what failed.
    """
    records = [results.calib(camera, calib_id) for calib_id in dict.fromkeys(calib_ids)]
    for record in records:
        if record.state is CalibState.CERTIFIED:
            continue
        if _has_passed(record):
            if not reason.strip() and results.calib_events(camera, record.calib_id)[-1].author != POLICY:
                # A user marked it as bad, so a wildcard must not certify it by accident.
                raise CalibRefusedError(
                    record.calib_id,
                    f"{record.calib_id} was {record.state.value} ({record.state_reason or 'no reason given'}): "
                    "give a reason to certify it again",
                )
            continue
        failures = ", ".join(record.failures[:10]) or (record.outcome or "it was never verified").replace("_", " ")
        if not override:
            raise CalibRefusedError(
                record.calib_id,
                f"{record.calib_id} did not pass its verification ({failures}); use an override with a reason",
            )
        if not reason.strip():
            raise CalibRefusedError(record.calib_id, f"{record.calib_id}: an override needs a reason")
    return [
        results.set_calib_state(
            camera,
            record.calib_id,
            CalibState.CERTIFIED,
            author=author,
            reason=reason,
            is_override=not _has_passed(record),
        )
        for record in records
    ]


def _has_passed(record: CalibRecord) -> bool:
    # A calib that predates verification has no outcome, and counts as passed.
    return record.outcome is None or Outcome(record.outcome).is_success


def reject_calibs(
    results: ResultsStore, camera: str, calib_ids: Iterable[str], *, author: str, reason: str
) -> list[CalibRecord]:
    """Reject calibs: all of them, or none if one does not exist.

    Raises
    ------
    NotFoundError
        Raised if there is no such calib.
    CalibRefusedError
        Raised if there is no reason.
    """
    unique_ids = _check_ids_and_reason(results, camera, calib_ids, reason=reason, state=CalibState.REJECTED)
    return [
        results.set_calib_state(camera, calib_id, CalibState.REJECTED, author=author, reason=reason)
        for calib_id in unique_ids
    ]


def _check_ids_and_reason(
    results: ResultsStore, camera: str, calib_ids: Iterable[str], *, reason: str, state: CalibState
) -> list[str]:
    unique_ids = drop_repeats(calib_ids)
    for calib_id in unique_ids:
        results.calib(camera, calib_id)
        if not reason.strip():
            raise CalibRefusedError(calib_id, f"{calib_id}: give a reason to mark it as {state.value}")
    return unique_ids


def read_verification(
    results: ResultsStore,
    camera: Camera,
    exposure: int,
    *,
    run: str,
    pipeline: str | None = None,
    thresholds: Path | None = None,
) -> tuple[ExposureVerification, list[DetectorResult], dict[str, Any]]:
    """Return the verdict on a calibration exposure or master, its results, and both in the layout of Rubin's cp_verify.

    Parameters
    ----------
    pipeline
        The pipeline that verified it. By default, the exposure's own pipeline is preferred to those that build masters.

    Raises
    ------
    NotFoundError
        Raised if the exposure has no verification.
    """
    verified_results = [
        result
        for result in results.results(exposure, camera=camera.name, run=run, pipeline=pipeline)
        if result.verification is not None
    ]
    pipelines = sorted({result.pipeline for result in verified_results})
    chosen_pipeline = min(pipelines, key=is_calib_build_pipeline, default="")
    verified_results = [result for result in verified_results if result.pipeline == chosen_pipeline]
    verdict = combine_detector_results(verified_results, camera=camera, thresholds=load_thresholds(thresholds))
    if verdict is None:
        raise NotFoundError("verification of exposure", exposure, owner=camera.name)
    document = exposure_layout(verdict)
    document["DETECTORS"] = {
        detector_result.detector_name: detector_layout(Verification.from_stored(detector_result.verification))
        for detector_result in verified_results
    }
    return verdict, verified_results, document


def read_build_result(results: ResultsStore, record: CalibRecord) -> DetectorResult:
    """Return the result of the job that built a calib.

    Raises
    ------
    NotFoundError
        Raised if there is none, for example for an imported calib.
    """
    for exposure in [record.build_exposure] if record.build_exposure else sorted(record.inputs, reverse=True):
        for result in results.results(
            exposure, camera=record.camera, pipeline=f"build_{record.kind}", detector=record.detector
        ):
            if result.metrics.get("calib_id", record.calib_id) == record.calib_id:
                return result
    raise NotFoundError("build of calib", record.calib_id, owner=record.camera)


def verify_calibs(
    results: ResultsStore, camera: Camera, calib_ids: Iterable[str], *, thresholds: Path | None = None
) -> list[Verification]:
    """Verify calibs again: compare the measurements of their build with the current thresholds, and store the outcome.

    The thresholds are those for the calib's own day. The state of the calib does not change.

    Raises
    ------
    NotFoundError
        Raised if there is no such calib, or no result of its build.
    """
    loaded_thresholds = load_thresholds(thresholds)
    verifications = []
    for calib_id in dict.fromkeys(calib_ids):
        record = results.calib(camera.name, calib_id)
        build_result = read_build_result(results, record)
        previous = Verification.from_stored(record.verification) if record.verification else None
        excluded_amps = previous.excluded if previous else {}
        job = VerificationTarget(
            camera=camera.name,
            kind=record.kind,
            subject=Subject.MASTER,
            exposure=build_result.exposure,
            day_obs=build_result.day_obs,
            detector=camera.by_id[record.detector],
            physical_filter=record.physical_filter,
            inputs=tuple(record.inputs),
        )
        amps = {
            **build_result.amps,
            **{amp: {**build_result.amps.get(amp, {}), "excluded": reason} for amp, reason in excluded_amps.items()},
        }
        verification = verify_detector(job, build_result.metrics, amps, loaded_thresholds)
        results.set_calib_verification(
            camera.name,
            calib_id,
            outcome=verification.outcome.value,
            failures=verification.failures,
            document=verification.to_stored(),
        )
        verifications.append(verification)
    return verifications


def act_on_calibs(
    results: ResultsStore,
    camera: Camera,
    calib_ids: Iterable[str],
    action: CalibAction,
    *,
    author: str,
    reason: str = "",
    override: bool = False,
    thresholds: Path | None = None,
) -> list[CalibStatus]:
    """Apply an action to calibs, and return their new status."""
    unique_ids = drop_repeats(calib_ids)
    if action == "verify":
        verify_calibs(results, camera, unique_ids, thresholds=thresholds)
    elif action == "certify":
        certify_calibs(results, camera.name, unique_ids, author=author, reason=reason, override=override)
    elif action == "reject":
        reject_calibs(results, camera.name, unique_ids, author=author, reason=reason)
    else:
        _check_ids_and_reason(results, camera.name, unique_ids, reason=reason, state=CalibState.WITHDRAWN)
        withdraw(results, camera.name, unique_ids, author=author, reason=reason)
    return [CalibStatus.of(results.calib(camera.name, calib_id)) for calib_id in unique_ids]
