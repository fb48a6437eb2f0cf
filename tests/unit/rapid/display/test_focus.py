"""The Focus page's data from a night's summaries: sweeps, donut pairs, wavefronts and history."""

import pytest

from rapid.display.api.focus.assemble import make_focus_night, make_wavefront_detail
from tests.support.records import make_summary

BEST_MM, FWHM0, SLOPE = 0.02, 0.7, 12.0


def make_sweep_summaries(positions, *, group="g1", first=1, best=True, **changes):
    made = []
    for at, z in enumerate(positions):
        metrics = {
            "psf_fwhm_arcsec_median": (FWHM0**2 + (SLOPE * (z - BEST_MM)) ** 2) ** 0.5,
            "psf_fwhm_arcsec_scatter": 0.02,
            "psf_e1_median": 0.5 * (z - BEST_MM),
            "psf_e2_median": 0.0,
        }
        if best and at >= 3:
            metrics |= {"best_focus_mm": BEST_MM, "best_focus_error_mm": 0.001, "best_fwhm_arcsec": FWHM0}
        info = {"group_id": group, "focus_z_mm": z, "physical_filter": "r_57", "begin": "2026-11-21T02:00:00"}
        made.append(make_summary(first + at, image_type="focus", metrics=metrics, info=info, **changes))
    return made


def test_a_sweep_has_its_points_its_best_focus_and_a_curve_through_it():
    (actual,) = make_focus_night(20261120, make_sweep_summaries([-0.06, -0.02, 0.02, 0.06, 0.10])).sweeps
    assert (actual.best_focus_mm, actual.best_focus_error_mm, actual.group_id) == (BEST_MM, 0.001, "g1")
    assert [point.z_mm for point in actual.points] == [-0.06, -0.02, 0.02, 0.06, 0.10]
    assert all(point.is_used for point in actual.points)
    z, fwhm = min(actual.curve, key=lambda point: point[1])
    assert z == pytest.approx(BEST_MM, abs=0.004)
    assert fwhm == pytest.approx(FWHM0, abs=0.02)
    assert actual.astigmatism.zero_mm[0] == pytest.approx(BEST_MM, abs=0.003)
    assert actual.astigmatism.zero_mm[1] is None


def test_an_outlier_is_shown_as_unused():
    summaries = make_sweep_summaries([-0.06, -0.04, -0.02, 0.0, 0.02, 0.06, 0.10])
    summaries[1].metrics["psf_fwhm_arcsec_median"] = 4.0
    (actual,) = make_focus_night(20261120, summaries).sweeps
    assert [point.is_used for point in actual.points] == [True, False, *[True] * 5]


def test_a_sweep_of_too_few_points_says_why_it_has_no_best_focus():
    (actual,) = make_focus_night(20261120, make_sweep_summaries([-0.02, 0.02], best=False)).sweeps
    assert actual.best_focus_mm is None
    assert actual.note == "2 of at least 3 points measured"
    assert actual.curve == []


def test_the_note_of_a_failed_fit_is_shown():
    summaries = make_sweep_summaries([0.1, 0.2, 0.3, 0.4], best=False)
    summaries[-1].metrics["focus_note"] = "the image size does not pass through a minimum"
    (actual,) = make_focus_night(20261120, summaries).sweeps
    assert actual.note == "the image size does not pass through a minimum"


def test_an_unmeasured_exposure_stays_in_the_sweep():
    summaries = make_sweep_summaries([-0.06, -0.02, 0.02, 0.06, 0.10])
    del summaries[2].metrics["psf_fwhm_arcsec_median"]
    (actual,) = make_focus_night(20261120, summaries).sweeps
    assert actual.points[2].fwhm_arcsec is None
    assert actual.best_focus_mm == BEST_MM


def make_donut_summary(seq_num, z_mm, *, group="p1", pipeline="donut", **metrics):
    info = {"group_id": group, "focus_z_mm": z_mm, "begin": "2026-11-21T03:00:00"}
    return make_summary(seq_num, image_type="cwfs", pipeline=pipeline, metrics=metrics, info=info)


def test_a_pair_is_complete_when_both_sides_are_measured():
    item = make_donut_summary(7, -1.5, donut_diameter_px_median=132.0)
    two = make_donut_summary(8, 1.5, donut_diameter_px_median=133.0, focus_offset_um=2.5)
    (half,) = make_focus_night(20261120, [item]).pairs
    (whole,) = make_focus_night(20261120, [item, two]).pairs
    assert (half.is_complete, half.focus_offset_um) == (False, None)
    assert (whole.is_complete, whole.focus_offset_um) == (True, 2.5)


def test_an_exposure_with_two_pipelines_counts_once_in_a_pair():
    fields = {
        "wavefront_n_pairs": 9,
        "wavefront_z4_um": 0.1,
        "wavefront_z4_error_um": 0.01,
        "wavefront_focus_offset_um": 5.0,
    }
    summaries = [
        make_donut_summary(8, 1.5, donut_diameter_px_median=133.0),
        make_donut_summary(8, 1.5, pipeline="wavefront_fam", donut_diameter_px_median=133.0, **fields),
    ]
    night = make_focus_night(20261120, summaries)
    assert len(night.pairs[0].sides) == 1
    (actual,) = night.wavefronts
    assert (actual.noll, actual.zernikes_um, actual.errors_um) == ([4], [0.1], [0.01])
    assert [(point.kind, point.focus_offset_um) for point in night.history] == [("wavefront", 5.0)]


def test_field_positions_come_from_the_report():
    summary = make_donut_summary(8, 1.5, wavefront_n_pairs=1, wavefront_z4_um=0.1, wavefront_z4_error_um=0.01)
    site = {"name": "R00", "thx_deg": 1.2, "thy_deg": -1.2, "n_pairs": 3, "zernikes_um": [0.2], "errors_um": [0.02]}
    report = {"noll": [4], "sites": [site], "field": {"coefficients_um": [[0.1]], "errors_um": [[0.01]]}}
    actual = make_wavefront_detail(summary, report)
    assert actual.sites[0].name == "R00"
    assert actual.field_terms_um == [[0.1]]
    assert make_wavefront_detail(summary, {}).sites == []


def test_an_empty_night_is_empty():
    night = make_focus_night(20261120, [])
    assert (night.sweeps, night.pairs, night.wavefronts, night.history) == ([], [], [], [])
