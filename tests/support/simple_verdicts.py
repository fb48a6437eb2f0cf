"""Judge a single good exposure of one CCD in which some metrics are replaced."""

from typing import Any

from payloads.verdict.judge import judge
from payloads.verdict.requirements import Requirements
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import make_result, make_summary

GOOD_METRICS = {
    "psf_fwhm_arcsec": 0.9,
    "psf_kurtosis": 2.13,
    "psf_e": 0.01,
    "psf_e1": 0.01,
    "psf_e2": 0.0,
    "n_psf_stars": 150,
    "sky_level_e": 600.0,
}


def judge_metrics(requirements: Requirements | None = None, **metrics: Any) -> Verdict:
    """Return the verdict on an exposure of LATISS, which has 16 million pixels, without earlier exposures."""
    metrics = GOOD_METRICS | metrics
    summary = make_summary(1, camera="LATISS").model_copy(
        update={
            "metrics": {f"{name}_median": value for name, value in metrics.items()},
            "info": {"band": "r", "physical_filter": "r", "airmass": 1.0, "exposure_time_s": 30.0},
            "control": {},
            "detectors": {0: DetectorStatus(state=DetectorState.FINISHED)},
        }
    )
    results = [make_result(1, 0, camera="LATISS", metrics=metrics)]
    return judge(summary, load_camera("LATISS"), results, requirements=requirements)
