"""The summary numbers of a night."""

from rapid.reports.rollup import roll_up
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import make_summary

FAILED = {
    94: DetectorStatus(state=DetectorState.FAILED, reason="broken amp"),
    95: DetectorStatus(state=DetectorState.EXCLUDED),
}


def test_the_rollup_summarizes_a_night():
    night = [
        make_summary(1, image_type="bias", metrics={}, info={"begin": "2026-11-20T20:00:00"}),
        make_summary(
            2,
            metrics={"psf_fwhm_arcsec_median": 0.7},
            info={"begin": "2026-11-21T01:00:00", "exposure_time_s": 30.0, "physical_filter": "r_57"},
        ),
        make_summary(
            3,
            metrics={"psf_fwhm_arcsec_median": 0.9},
            info={"exposure_time_s": 15.0, "physical_filter": "i_39"},
            is_complete=False,
        ),
        make_summary(4, metrics={}, n_finished=0, is_complete=False, detectors=FAILED),
    ]
    rollup = roll_up("LSSTCam", 20261120, night)
    assert (rollup.n_exposures, rollup.n_complete, rollup.n_partial, rollup.n_failed) == (4, 2, 1, 1)
    assert rollup.n_by_type == {"bias": 1, "science": 3}
    assert rollup.n_by_filter == {"i_39": 1, "none": 1, "r_57": 1}
    assert rollup.open_shutter_s == 45.0
    assert (rollup.first_begin, rollup.last_begin) == ("2026-11-20T20:00:00", "2026-11-21T01:00:00")
    assert rollup.missing_by_reason == {"broken amp": 1}, "what was excluded is not missing"
    fwhm = rollup.metrics["psf_fwhm_arcsec_median"]
    assert (fwhm.n, fwhm.least, fwhm.median, fwhm.most) == (2, 0.7, 0.8, 0.9)


def test_an_exposure_with_several_pipelines_counts_once():
    night = [
        make_summary(1, n_expected=189),
        make_summary(1, pipeline="wavefront", n_expected=8),
        make_summary(1, pipeline="build_bias"),
    ]
    assert roll_up("LSSTCam", 20261120, night).n_exposures == 1


def test_the_rollup_of_an_empty_night_has_zero_counts():
    rollup = roll_up("LSSTCam", 20261120, [])
    assert (rollup.n_exposures, rollup.metrics, rollup.first_begin) == (0, {}, None)
    single = roll_up("LSSTCam", 20261120, [make_summary(1, metrics={"psf_fwhm_arcsec_median": float("nan")})])
    assert single.metrics == {}
