"""Store an exposure that is to be judged."""

from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import make_result, make_summary

SCIENCE = sorted(load_camera("LSSTCam").science_ids)[::8]
SHAPE = {
    "psf_kurtosis": 2.13,
    "psf_coma1": 0.0,
    "psf_coma2": 0.0,
    "n_psf_stars": 150,
    "psf_e": 0.01,
    "psf_e1": 0.01,
    "psf_e2": 0.0,
}
SEQ_NUM = 12
INFO = {"band": "r", "physical_filter": "r_57", "airmass": 1.0, "exposure_time_s": 30.0}


def store_exposure(results, *, fwhm=0.9, pipeline="quicklook", **metrics):
    """Store an exposure of round stars of one width; return its summary, not yet judged, and its detectors' results."""
    numbers = SHAPE | {"psf_fwhm_arcsec": fwhm, "sky_level_e": 1000.0} | metrics
    rows = [make_result(SEQ_NUM, detector, metrics=dict(numbers)) for detector in SCIENCE]
    summary = make_summary(SEQ_NUM, pipeline=pipeline)
    summary = summary.model_copy(
        update={
            "metrics": {f"{name}_median": value for name, value in numbers.items()},
            "info": dict(INFO),
            "control": {},
            "detectors": {number: DetectorStatus(state=DetectorState.FINISHED) for number in SCIENCE},
        }
    )
    return summary, rows
