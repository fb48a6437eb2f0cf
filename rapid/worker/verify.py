"""Verify calibration exposures as they arrive, and new master calibrations (calibs) before they are certified for use.

The job that builds a master calibrates its newest input again with the new calib, and checks the resulting image before
it registers the calib. So no job ever uses an unverified master. The limits are in `payloads.verification.thresholds`.
"""

from collections.abc import Callable, Mapping
from pathlib import Path

import structlog

from payloads.calib_packing import PackedCalib
from payloads.calib_stats.residuals import describe_usual_noise
from payloads.isr.gains import list_applied_gains
from payloads.plugin import CalibPlane, Calibs, CalibsWithReplacement
from payloads.verification.decide import VerificationTarget, verification_metrics, verify_detector
from payloads.verification.models import Subject, Verification
from payloads.verification.thresholds import load_thresholds
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.models import Detector
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline.store import load_pipeline
from rapid.stores.calibs.store import VerificationOutcome
from rapid.stores.results.models import Scalar
from rapid.worker.run import ExcludedAmpsLookup, PipelineRun, PipelineRunner, RawInput

log = structlog.get_logger()

COPIED_METRICS = ("mean_e", "stdev_e", "n_bias_shifts")
"""Metrics of the test exposure that are copied to the new master's result, in addition to those named ``residual_*``."""


class CalibVerifier:
    """Verifies the results of one worker's jobs.

    Parameters
    ----------
    runner
        Runs the test of a new master. The worker's jobs use the same runner, so that its buffers are shared.
    thresholds
        Path of an observatory's thresholds file; None to use the packaged thresholds.
    """

    def __init__(
        self, runner: PipelineRunner, calibs_for: Callable[[ExposureInfo], Calibs], thresholds: Path | None = None
    ) -> None:
        self._runner = runner
        self._calibs_for = calibs_for
        self._thresholds_path = thresholds

    def verify_exposure(self, run: PipelineRun, pipeline: Pipeline) -> Verification | None:
        """Verify a calibration exposure and record the verdict in its result; None if its pipeline has no verification.

        Raises
        ------
        ConfigurationError
            Raised if the site's thresholds cannot be read.
        """
        kind = pipeline.verifies
        if kind is None or run.info.image_type.value != kind or run.info.is_guider:
            return None
        if run.info.purpose.is_experiment:
            run.result.metrics["purpose"] = run.info.purpose.value  # This keeps it out of the trends.
        target = self._describe_verification_target(run, kind, Subject.EXPOSURE, ())
        return self._record_verification(
            run, verify_detector(target, run.result.metrics, run.result.amps, load_thresholds(self._thresholds_path))
        )

    def verify_master(
        self,
        run: PipelineRun,
        kind: str,
        calib: PackedCalib,
        newest_raw: RawInput,
        inputs: tuple[int, ...],
        excluded_amps: Mapping[str, str],
        get_excluded_amps: ExcludedAmpsLookup | None = None,
    ) -> VerificationOutcome:
        """Verify a new master and record the verdict in the result of its build.

        Parameters
        ----------
        calib
            The master as it will be stored and applied.
        newest_raw
            The raw of the newest exposure from which the master was built.
        excluded_amps
            Excluded amplifiers, with the reason. They are not tested.
        get_excluded_amps
            Returns the amplifiers that are excluded in the newest exposure.
        """
        frame, result = run.frame, run.result
        metrics: dict[str, Scalar] = dict(result.metrics)
        amps = {name: dict(amp_metrics) for name, amp_metrics in result.amps.items()}
        # A master bias, dark or flat is tested by calibrating one of its inputs. Other calibs are judged by their build's metrics.
        # A master of another program is its own only input, so it cannot be tested with one.
        if kind in calib_kind(kind).image_types and not run.info.is_master:
            plane = CalibPlane("candidate", calib.image, calib.variance, list_applied_gains(frame))
            test_run = self._runner.run(
                newest_raw,
                pipeline=load_pipeline(kind),
                camera=frame.camera,
                calibs=CalibsWithReplacement(self._calibs_for(run.info), kind, plane),
                get_excluded_amps=get_excluded_amps,
            )
            for amp in frame.detector.amps:  # A new bias is compared with the one in use, and not with itself.
                test_run.result.amps[amp.name].update(describe_usual_noise(frame.calibs.get("bias"), amp))
            for name, amp_metrics in test_run.result.amps.items():
                if name in excluded_amps:
                    continue
                copied_metrics = {
                    key: value
                    for key, value in amp_metrics.items()
                    if key.startswith(("residual_", "read_noise_"))
                    or key in {*COPIED_METRICS, "cr_noise_e", "amp_corner_e"}
                }
                result.amps.setdefault(name, {}).update(copied_metrics)
                amps[name] = {**amp_metrics, **amps.get(name, {}), **copied_metrics}
            metrics = {**test_run.result.metrics, **metrics}
        for name, reason in excluded_amps.items():
            amps[name] = {**amps.get(name, {}), "excluded": reason}
        target = self._describe_verification_target(run, kind, Subject.MASTER, inputs)
        verification = self._record_verification(
            run, verify_detector(target, metrics, amps, load_thresholds(self._thresholds_path))
        )
        if not verification.outcome.is_success:
            log.warning(
                "new calib rejected",
                kind=kind,
                detector=result.detector_name,
                outcome=verification.outcome.value,
                failures=list(verification.failures[:10]),
                not_measured=list(verification.not_measured[:10]),
            )
        no_threshold_reason = "no threshold is valid on the date of its exposures"
        reasons = verification.failures or tuple(f"{test} not measured" for test in verification.not_measured)
        return VerificationOutcome(
            outcome=verification.outcome.value,
            is_success=verification.outcome.is_success,
            failures=verification.failures,
            document=verification.to_stored(),
            reason=""
            if verification.outcome.is_success
            else f"verification: {', '.join(reasons[:10]) or no_threshold_reason}",
        )

    @staticmethod
    def _describe_verification_target(
        run: PipelineRun, kind: str, subject: Subject, inputs: tuple[int, ...]
    ) -> VerificationTarget:
        info = run.info
        detector: Detector = run.frame.detector
        return VerificationTarget(
            camera=info.camera,
            kind=kind,
            subject=subject,
            exposure=run.result.exposure,
            day_obs=info.day_obs,
            detector=detector,
            physical_filter=info.physical_filter if calib_kind(kind).is_per_filter else None,
            dark_time_s=info.dark_time_s or info.exposure_time_s,
            inputs=inputs,
            faulty_amps=run.frame.camera.list_faulty_amps(detector.name),
            lacks_bias="bias" not in run.result.provenance.calibs,
            n_detectors=len(run.frame.camera.science_ids),
        )

    @staticmethod
    def _record_verification(run: PipelineRun, verification: Verification) -> Verification:
        run.result.verification = verification.to_stored()
        run.result.metrics.update(verification_metrics(verification))
        return verification
