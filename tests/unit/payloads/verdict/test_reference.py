"""Without a reference catalogue, an earlier exposure of the same field takes its place."""

import numpy as np
import pytest

from payloads.verdict.features.rotated_field import align_rotated
from payloads.verdict.judge import judge
from payloads.verdict.verdict import Judgement
from rapid.gather.sweep import add_focus_sweep
from rapid.judging.verdicts import judge_summary
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from tests.support.settling import settle
from tests.support.verdict.reference import CAMERA, N_STARS, make_summary_and_result


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


def judge_after_clear_exposure(results, first=None, **exposure_fields):
    """Return the verdict on an exposure after a clear one of the same field, both through the store."""
    assert judge_series(results, make_summary_and_result(1, **(first or {}))).unchecked == ("clouds",)
    return judge_series(results, make_summary_and_result(2, **exposure_fields))


@pytest.mark.parametrize(
    "exposure_fields",
    [
        pytest.param({}, id="the same"),
        pytest.param({"shift_px": 300.0}, id="dithered"),
        pytest.param({"shift_px": 1000.0}, id="a mount that points badly"),
        pytest.param({"shift_px": 2000.0, "n_seen": 12}, id="few stars, shifted by half the field"),
        pytest.param({"is_flipped": True}, id="flipped at the meridian"),
        pytest.param({"airmass": 2.0, "loss_mag": 0.13}, id="lower in the sky"),
    ],
)
def test_an_exposure_like_the_previous_one_is_good_without_notes(results, exposure_fields):
    verdict = judge_after_clear_exposure(results, **exposure_fields)
    assert verdict.is_plain, verdict.text


@pytest.mark.parametrize(
    "exposure_fields",
    [
        pytest.param({"loss_mag": -1.0}, id="the first one was cloudy"),
        pytest.param({"field": 2, "object_name": "another"}, id="another target"),
        pytest.param({"field": 2, "exposure_time_s": 1.0}, id="a short exposure shows other stars"),
        pytest.param({"physical_filter": "SDSSg_65mm", "band": "g", "loss_mag": 0.4}, id="another filter"),
    ],
)
def test_an_earlier_exposure_that_is_no_standard_leaves_clouds_unchecked(results, exposure_fields):
    assert judge_after_clear_exposure(results, **exposure_fields).text == "Good (cloud not checked)."


def test_clouds_are_found_without_a_pointing_in_the_headers(results):
    nowhere = {"ra_deg": None, "dec_deg": None}
    assert judge_after_clear_exposure(results, first=nowhere, loss_mag=1.0, **nowhere).main_cause == "clouds"


def test_other_stars_at_the_same_coordinates_are_reported_but_not_rejected(results):
    verdict = judge_after_clear_exposure(results, field=2)
    assert (verdict.judgement, verdict.main_cause) == (Judgement.USABLE, "wrong_field")


def test_a_sparse_field_is_no_fault(results):
    assert judge_after_clear_exposure(results, field=2, ra_deg=80.0, n_seen=8).text == "Good (cloud not checked)."


@pytest.mark.parametrize(("n_before", "n_now"), [(4, 4), (6, 2), (5, 1), (1, 1)])
def test_cloud_is_measured_in_a_sparse_field(results, n_before, n_now):
    verdict = judge_after_clear_exposure(results, first={"n_seen": n_before}, n_seen=n_now, loss_mag=0.6, shift_px=5.0)
    assert verdict.main_cause == "clouds"


@pytest.mark.parametrize(
    ("exposure_fields", "cause"),
    [
        pytest.param({"loss_mag": 1.5, "n_seen": 30}, "clouds", id="a cloud"),
        pytest.param({"loss_mag": 3.2, "n_seen": 9}, "clouds", id="a cloud that takes 95 percent"),
        pytest.param({"hidden": tuple(range(12))}, "stars_missing", id="frost on three quarters"),
        pytest.param({"hidden": tuple(range(8)), "shift_px": 500.0}, "stars_missing", id="frost after a dither"),
        pytest.param({"physical_filter": "SDSSg_65mm", "band": "g"}, "wrong_filter", id="the filter did not change"),
    ],
)
def test_faults_are_found_with_one_ccd_from_the_second_exposure_on(results, exposure_fields, cause):
    verdict = judge_after_clear_exposure(results, **exposure_fields)
    assert verdict.judgement is Judgement.BAD
    assert verdict.main_cause == cause, verdict.text


@pytest.mark.parametrize(("focus_mm", "kind"), [(1.0, "blur"), (1.6, "focus")])
def test_wider_stars_are_blamed_on_the_focuser_only_if_it_has_moved(results, focus_mm, kind):
    camera = CAMERA.model_copy(update={"name": "Backyard"})
    causes = []
    for number, position_mm in enumerate((1.0, focus_mm, focus_mm), start=1):
        summary, result = make_summary_and_result(number, focus_z_mm=position_mm)
        if number > 1:
            summary.metrics["psf_fwhm_arcsec_median"] = 1.5 + 0.05 * number
        causes.append(judge_summary(summary, results, found=[result], camera=camera).main_cause)
    assert causes == [None, "blur", kind]


def summarise_newest_first(exposures, results, products):
    """Summarise exposures as after a start with raws waiting; return their final summaries."""
    for summary, result in reversed(exposures):
        results.put_result(result)
        add_focus_sweep(summary, results, products)
        summary.verdict = judge_summary(summary, results)
        results.put_summary(summary)
        settle(results, products)
    return [results.same_summary(summary) for summary, _ in exposures]


def test_clouds_are_found_though_the_clear_exposure_ends_last(results, tmp_path):
    night = [
        make_summary_and_result(1),
        make_summary_and_result(2, loss_mag=1.5, n_seen=30),
        make_summary_and_result(3, loss_mag=1.5, n_seen=30),
    ]
    final_summaries = summarise_newest_first(night, results, open_products(str(tmp_path / "products")))
    assert [final_summary.verdict.main_cause for final_summary in final_summaries] == [None, "clouds", "clouds"]


def test_the_last_exposure_of_a_sweep_gets_the_result_even_if_it_finishes_first(results, tmp_path):
    night = [make_summary_and_result(n, focus_z_mm=0.1 * n) for n in range(1, 6)]
    for summary, _ in night:
        summary.image_type = "focus"
        summary.metrics["psf_fwhm_arcsec_median"] = float(np.hypot(1.0, summary.seq_num - 3))
    last = summarise_newest_first(night, results, open_products(str(tmp_path / "products")))[-1].metrics
    assert (last["n_sweep_points"], last["best_focus_mm"], last.get("focus_note")) == (5, pytest.approx(0.3), None)


def test_areas_are_kept_outside_the_document(results):
    _, result = make_summary_and_result(1)
    results.put_result(result)
    (stored,) = results.results(result.exposure)
    assert stored.areas == result.areas
    assert judge(make_summary_and_result(1)[0], CAMERA, [stored]).judgement is Judgement.GOOD


def test_a_field_that_has_lost_its_stars_is_bad_even_if_the_rest_cannot_be_matched(results):
    verdict = judge_after_clear_exposure(results, field=2, n_seen=7)
    assert (verdict.judgement, verdict.main_cause) == (Judgement.BAD, "stars_missing"), verdict.text


@pytest.mark.parametrize(("noise_e", "word"), [(25.123, "Bad"), (25.124, "Good")])
def test_an_image_that_the_camera_sends_twice_is_noticed(results, noise_e, word):
    for (summary, result), noise in zip(
        (make_summary_and_result(1), make_summary_and_result(2)), (25.123, noise_e), strict=True
    ):
        summary.metrics["sky_noise_e_median"] = noise
        results.put_result(result)
        summary.verdict = judge_summary(summary, results)
        results.put_summary(summary)
    assert summary.verdict.judgement.word == word
    assert ("sent an earlier image again" in summary.verdict.reason) is (word == "Bad")


def test_a_field_is_recognised_if_only_the_angle_in_the_header_has_changed(results):
    assert judge_after_clear_exposure(results, rotator_angle_deg=37.0, loss_mag=1.0).main_cause == "clouds"


def judge_series(results, *exposures):
    """Return the verdict on the last of some exposures, which all go through the store."""
    for summary, result in exposures:
        results.put_result(result)
        summary.verdict = judge_summary(summary, results)
        results.put_summary(summary)
    return summary.verdict


@pytest.mark.parametrize(("faded", "causes"), [((1,), []), ((1, 4, 7), ["faded_stars"])], ids=["a variable", "three"])
def test_a_few_faded_stars_are_reported_in_a_field_too_sparse_for_regions(results, faded, causes):
    summary, result = make_summary_and_result(6, n_seen=10)
    for index in faded:
        result.areas["star_core_mag"][index] += 0.8
    result.areas["star_range_mag"] = [None, -20.0]
    verdict = judge_series(
        results, *(make_summary_and_result(seq_num, n_seen=10) for seq_num in range(1, 6)), (summary, result)
    )
    assert [cause.kind for cause in verdict.causes_to_correct] == causes


def test_an_exposure_with_doubled_stars_does_not_become_the_reference(results):
    """It has the most sources, and half of them would be missing ever after."""
    summary, doubled = make_summary_and_result(2)
    for name in ("star_x", "star_y", "star_mag", "star_core_mag"):
        doubled.areas[name] += [value + 40.0 * (name == "star_x") for value in doubled.areas[name]]
    doubled.metrics |= {
        "n_stars": 2 * N_STARS,
        "n_sources": 2 * N_STARS,
        "double_part": 0.9,
        "double_distance_arcsec": 4,
    }
    verdict = judge_series(results, make_summary_and_result(1), (summary, doubled), make_summary_and_result(3))
    assert verdict.is_plain, verdict.text


def test_the_field_is_recognised_again_after_an_exposure_whose_sources_match_nothing(results):
    summary, faulty = make_summary_and_result(4, field=2)
    faulty.metrics["n_stars"] = 2 * N_STARS
    before = [make_summary_and_result(seq_num) for seq_num in (1, 2, 3)]
    assert judge_series(results, *before, (summary, faulty), make_summary_and_result(5)).is_plain


@pytest.mark.parametrize(("calibs", "is_reported"), [({}, False), ({"flat": "a flat"}, True)], ids=["no flat", "flat"])
def test_after_a_large_shift_fainter_stars_at_the_edge_are_vignetting_unless_a_flat_is_applied(
    results, calibs, is_reported
):
    exposures = [make_summary_and_result(1), make_summary_and_result(2, shift_px=1000.0)]
    for _, result in exposures:
        is_at_edge = np.array(result.areas["star_x"]) > 0.75 * CAMERA.detectors[0].width
        for name in ("star_mag", "star_core_mag"):
            result.areas[name] = (np.array(result.areas[name]) + 0.4 * is_at_edge).tolist()
        result.provenance = result.provenance.model_copy(update={"calibs": calibs})
    assert bool(judge_series(results, *exposures).reason) is is_reported


@pytest.mark.parametrize("turn_deg", [4.0, 37.0, -120.0])
@pytest.mark.parametrize(("loss_mag", "cause"), [(0.0, None), (1.0, "clouds")])
def test_a_field_that_has_rotated_without_a_trace_in_the_header_is_recognised(results, turn_deg, loss_mag, cause):
    verdict = judge_after_clear_exposure(results, turn_deg=turn_deg, shift_px=150.0, loss_mag=loss_mag)
    assert (verdict.main_cause, verdict.unchecked) == (cause, ())


def test_unrelated_fields_match_at_no_angle():
    fields = np.random.default_rng(8).uniform(0, 300, (100, 2, 18, 2)) @ np.array([1, 1j])
    assert all(align_rotated(stars, reference, reference, tolerance=2.0) is None for stars, reference in fields)


@pytest.mark.parametrize("exposure_time_s", [None, 0.0])
def test_an_exposure_without_an_exposure_time_neither_gets_nor_sets_a_transparency(results, exposure_time_s):
    """Its magnitudes are those of the collected flux, not of the flux per second."""
    verdict = judge_after_clear_exposure(results, exposure_time_s=exposure_time_s, loss_mag=-3.7)
    assert (verdict.main_cause, verdict.unchecked) == (None, ("clouds",))
    verdict = judge_series(results, make_summary_and_result(3))
    assert (verdict.main_cause, verdict.unchecked) == (None, ())


def test_two_sources_are_not_matched_to_faint_stars_of_another_field(results):
    summary, result = make_summary_and_result(1, n_seen=14, loss_mag=-1.0, ra_deg=None, dec_deg=None)
    for name in ("star_x", "star_y", "star_mag", "star_core_mag"):
        result.areas[name] = result.areas[name][-2:]
    field = make_summary_and_result(2, n_seen=14, shift_px=100.0, ra_deg=None, dec_deg=None)
    assert judge_series(results, (summary, result), field).text == "Good (cloud not checked)."


def test_the_last_star_under_a_cloud_is_recognised_after_a_drift_and_an_unmatched_exposure(results):
    nowhere = {"ra_deg": None, "dec_deg": None}
    series = [make_summary_and_result(n, n_seen=8 - n, shift_px=15.0 * n, **nowhere) for n in (1, 2, 3, 4)]
    series.append(make_summary_and_result(5, field=2, n_seen=1, **nowhere))
    series.append(make_summary_and_result(6, n_seen=1, loss_mag=3.0, shift_px=65.0, **nowhere))
    verdict = judge_series(results, *series)
    assert (verdict.judgement, verdict.main_cause) == (Judgement.BAD, "clouds")


def exchange_parts(exposure):
    summary, result = exposure
    height = CAMERA.detectors[0].height
    star_y = [(y + 0.3 * height) % height for y in result.areas["star_y"]]
    return summary, result.model_copy(update={"areas": result.areas | {"star_y": star_y}})


@pytest.mark.parametrize("faulty", [1, 2, 3, 4])
def test_exchanged_parts_are_found_with_two_earlier_exposures_and_spoil_no_later_one(results, faulty):
    for seq_num in range(1, 7):
        exposure = make_summary_and_result(seq_num)
        verdict = judge_series(results, exchange_parts(exposure) if seq_num == faulty else exposure)
        assert (verdict.main_cause == "read_out_failed") is (seq_num == faulty > 2), verdict.text
