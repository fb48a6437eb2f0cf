"""A camera without a pixel scale gets its verdicts in pixels."""

import contextlib

import numpy as np
import pytest

from payloads.verdict.features.inputs import PlainDetector, read_gain
from payloads.verdict.features.units import find_factors, find_present_units, with_gain_of_camera
from payloads.verdict.judge import NO_PIXEL_SCALE
from rapid.definitions.camera.store import load_camera
from rapid.judging.hindsight import judge_whole_night
from rapid.judging.verdicts import judge_summary
from rapid.stores.results.store import open_results
from tests.support.features import judge_last, make_features
from tests.support.judged_series import make_summary_of

WITHOUT_SCALE = {"has_pixel_scale": False, "pixel_arcsec": 1.0}


def test_all_sizes_of_a_verdict_are_in_pixels():
    verdict = judge_last(
        [make_features(index, fwhm=fwhm, setup=WITHOUT_SCALE) for index, fwhm in enumerate((4, 4, 4, 8))]
    )
    assert "FWHM 8.0 px (usually 4.0 px on this telescope)." in verdict.reason
    assert "″" not in verdict.model_dump_json()
    assert (verdict.checks[0].unit, verdict.causes[0].unit) == ("px", "px")
    assert NO_PIXEL_SCALE in verdict.not_measured


@pytest.mark.parametrize("seed", range(3))
def test_setting_the_scale_and_the_gain_afterwards_equals_having_had_them(seed, tmp_path):
    camera, rng = load_camera("LATISS"), np.random.default_rng(seed)
    present = find_present_units(make_features(0, setup={"gain": 99.0}).setup, camera)
    fwhms_px, levels_adu = rng.uniform(7.0, 12.0, 12), rng.uniform(800.0, 1000.0, 12)
    limits = tmp_path / "limits.yaml"
    limits.write_text("requirements: [{require: image_quality, limit: 0.9, reason: r, source: s}]", encoding="utf-8")

    def judge(scale, gain, **setup):
        setup |= {"camera": "LATISS", "pixel_arcsec": scale, "field_arcsec": 4000 * scale, "gain": gain}
        with contextlib.closing(open_results(":memory:")) as results:
            for index, (fwhm_px, level) in enumerate(zip(fwhms_px, levels_adu, strict=True)):
                sky = {"sky": gain * level, "noise": gain * 35.0}
                record = make_features(index, fwhm=scale * fwhm_px, psf={"fwhm_px": fwhm_px}, setup=setup, **sky)
                summary = make_summary_of(record)
                summary.metrics = {"psf_fwhm_arcsec_median": scale * fwhm_px, "sky_level_e_median": gain * level}
                summary.verdict = judge_summary(summary, results, features=record)
                results.put_summary(summary)
            hindsight = judge_whole_night(results, "LATISS", record.day_obs, requirements=limits)
            return hindsight.revise(results.summaries("LATISS", limit=None))

    afterwards, from_start = judge(1.0, 2.5, has_pixel_scale=False), judge(present.pixel_arcsec, present.gain)
    assert [one.verdict.text for one in afterwards] == [one.verdict.text for one in from_start]
    assert [one.metrics for one in afterwards] == [pytest.approx(one.metrics) for one in from_start]
    assert {"good", "bad"} <= {one.verdict.judgement for one in afterwards}


def test_a_fwhm_that_misses_a_limit_narrowly_is_not_shown_as_equal_to_it():
    verdict = judge_last([make_features(0, fwhm=3.02, setup={"limits": {"image_quality": 3.0}})])
    assert "FWHM 3.02″ (your limit 3.00″)" in verdict.reason


@pytest.mark.parametrize("detectors", [(0, 1, 2), (93, 94, 95)])
@pytest.mark.parametrize("correction", [1.0, 1.25])
def test_only_a_corrected_gain_converts_charges_whichever_ccds_were_processed(detectors, correction):
    camera = load_camera("LSSTCam")
    gains = {number: {amp.name: amp.gain / correction for amp in camera.by_id[number].amps} for number in detectors}
    rows = [
        PlainDetector(number, {}, {name: {"gain_electron_per_adu": gain} for name, gain in amps.items()})
        for number, amps in gains.items()
    ]
    new = make_features(0, setup={"gain": read_gain(rows, camera), "is_gain_of_camera": True})
    old = make_features(0, setup={"gain": np.median([list(amps.values()) for amps in gains.values()])})

    for record in (new, old):
        setup = with_gain_of_camera(record, camera, detectors).setup
        assert find_factors(setup.units, find_present_units(setup, camera))[1] == pytest.approx(correction)
