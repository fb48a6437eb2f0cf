"""Combine the detectors' verification results into a verdict on a calibration exposure or a master calib."""

from pathlib import Path

from payloads.verification.exposure_report import report_exposure
from payloads.verification.thresholds import load_thresholds
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.expected_detectors import detectors_not_read_out
from rapid.gather.additions import add_product
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

COUNT_METRICS = ("verify_n_amps", "verify_n_failed_amps")
"""Metrics whose median and scatter over the detectors are meaningless."""


class VerificationStep:
    """The summary step that adds the verification result.

    It adds the metrics ``verify_outcome``, ``verify_n_amps``, ``verify_n_failed_amps``, ``verify_failures`` and
    ``verify_warnings``; unless all tests pass, also ``verify_finding``, ``verify_cause`` and ``verify_action``. It adds the products
    ``verification`` (JSON) and ``verification_yaml`` (as Rubin's cp_verify writes it).
    Both products contain the exposure's verdict. The JSON also has the values of every amplifier, under ``DETECTORS``.

    Parameters
    ----------
    thresholds
        Path of the site's thresholds file, or None for the default thresholds.
    """

    def __init__(self, thresholds: Path | None = None) -> None:
        self._thresholds = thresholds

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
        """Add the verification result if the exposure's pipeline has a verification step."""
        if "verify_n_amps_median" not in summary.metrics:
            return  # This check avoids reading the results of a whole focal plane.
        detector_results = results.results_of(summary)
        verified = [result for result in detector_results if result.verification is not None]
        if not verified:
            return
        camera = load_camera(summary.camera)
        detectors_with_result = {result.detector_name for result in detector_results}
        unverified_reasons = {
            camera.by_id[detector].name: status.reason or status.state.value
            for detector, status in summary.detectors.items()
            if status.state in {DetectorState.FAILED, DetectorState.QUARANTINED, DetectorState.WAITING}
            and detector in camera.by_id
            and camera.by_id[detector].name not in detectors_with_result
        }
        for detector in detectors_not_read_out(camera, summary.control, summary.detectors):
            unverified_reasons[camera.by_id[detector].name] = "it was not read out"
        report = report_exposure(
            verified,
            camera=camera,
            thresholds=load_thresholds(self._thresholds),
            unverified_detectors=unverified_reasons,
        )
        if report is None:
            return
        for name in COUNT_METRICS:
            for suffix in ("_median", "_scatter"):
                summary.metrics.pop(f"{name}{suffix}", None)
        summary.metrics |= report.metrics
        add_product(summary, products, "verification_yaml", "yaml", report.yaml_document)
        add_product(summary, products, "verification", "json", report.json_document)
