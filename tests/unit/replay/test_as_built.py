"""The simulated LSSTCam resembles the real one. The real values are those of Rubin's visits of February to July 2026."""

from functools import cache
from itertools import pairwise
from pathlib import Path

import numpy as np
import pytest

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quality.zero_point import load_reference_values
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from replay.simulated.as_built import AsBuilt
from replay.simulated.plan import PlannedExposure, load_plan, make_plan
from replay.simulated.telescope import trace_star_rays
from tests.support.faulty_exposures import true_star

CAMERA = load_camera("LSSTCam")
SAMPLED_DETECTORS = [CAMERA.by_id[number] for number in sorted(CAMERA.science_ids)[2::8]]
SCIENCE_BLOCK = {"kind": "science", "n": 1, "physical_filter": "r_57"}


@cache
def plan_night(seed: int) -> list[PlannedExposure]:
    """Return two hours of the packaged survey at new moon, with the whole camera."""
    document = load_plan(Path("survey")).model_dump()
    return make_plan(
        document | {"seed": seed, "detectors": (), "blocks": [document["blocks"][0] | {"n": 160}]}
    ).exposures()


def measure_field(exposure: PlannedExposure) -> tuple[float, float, float, float]:
    """Return the median FWHM, the median ellipticity and its 95th percentile, and the spread of the FWHM."""
    stars = [true_star(exposure, CAMERA, detector) for detector in SAMPLED_DETECTORS]
    fwhm = [SIGMA_TO_FWHM * CAMERA.pixel_scale_arcsec * star.sigma_px[0] for star in stars]
    ellipticity = [np.hypot(star.e1[0], star.e2[0]) for star in stars]
    narrow, median, wide = np.percentile(fwhm, (5, 50, 95))
    return median, *np.percentile(ellipticity, (50, 95)), wide / narrow


@pytest.mark.slow("renders a thousand stars")
def test_the_shapes_of_stars_are_those_of_the_real_survey():
    fields = [measure_field(exposure) for seed in range(4) for exposure in plan_night(seed)[::16]]
    fwhm, ellipticity, high_ellipticity, spread = np.median(fields, axis=0)
    print(np.percentile(fields, (5, 25, 50, 75, 95), axis=0).round(3))
    assert (fwhm, ellipticity, high_ellipticity, spread - 1) == pytest.approx((1.0, 0.084, 0.19, 0.17), rel=0.2)


def test_the_static_coma_is_that_measured_on_the_sky():
    positions = [(d.x_mm / 180, d.y_mm / 180) for d in CAMERA.detectors if np.hypot(d.x_mm, d.y_mm) < 315]
    wavefronts = [AsBuilt(zero_point_mag=28.5).wavefront_um(*position) for position in positions]
    assert all(0.11 <= np.std([wavefront[j] for wavefront in wavefronts]) <= 0.15 for j in (7, 8))


@pytest.mark.slow("plans four nights")
def test_sky_throughput_and_seeing_are_those_of_the_real_survey():
    nights = [plan_night(seed) for seed in range(4)]
    in_r = [exposure for night in nights for exposure in night if exposure.physical_filter == "r_57"]
    assert np.median([exposure.level_e / exposure.exposure_time_s for exposure in in_r]) == pytest.approx(44, rel=0.2)
    seeing = np.log([[exposure.seeing_arcsec for exposure in night] for night in nights])
    assert 0.17 <= np.median(seeing.std(axis=1)) <= 0.29
    assert 0.09 <= np.diff(seeing).std() <= 0.12
    for exposure in nights[0][::20]:
        scene = exposure.scene
        zero_point = exposure.as_built.zero_point_mag + scene.band_offset_mag + 2.5 * np.log10(scene.throughput)
        real = load_reference_values().lookup("LSSTCam", exposure.physical_filter[0], exposure.day_obs)
        assert zero_point == pytest.approx(real.zero_point_mag, abs=0.06)


def test_a_survey_goes_on_to_a_new_field_every_forty_seconds_and_pauses_for_filters():
    night = plan_night(0)
    assert len({(exposure.ra_deg, exposure.dec_deg) for exposure in night}) == len(night)
    intervals = {
        ((later.begin - earlier.begin).total_seconds(), later.physical_filter != earlier.physical_filter)
        for earlier, later in pairwise(night)
    }
    assert intervals == {(40.0, False), (210.0, True)}
    assert {len(exposure.detectors) for exposure in night} == {188}


def test_a_residual_focus_term_moves_each_ray_as_a_traced_defocus_does():
    (ideal,) = make_plan({"camera": "LSSTCam", "day_obs": 20261120, "blocks": [SCIENCE_BLOCK]}).exposures()
    static = ideal.model_copy(update={"as_built": AsBuilt(zero_point_mag=28.5)})
    residual = ideal.model_copy(update={"as_built": AsBuilt(zero_point_mag=28.5, residuals_um={4: -0.0159 * 100})})
    defocused = static.model_copy(update={"focus_z_mm": ideal.focus_z_mm + 0.1})
    rays, traced = (trace_star_rays(exposure, CAMERA, CAMERA.by_id[94]) for exposure in (residual, defocused))
    assert np.abs(rays - traced).max() < 0.05 * np.abs(traced).max()


def test_only_rubins_telescope_can_be_simulated_as_built():
    plan = {"camera": "LATISS", "telescope": "as_built", "day_obs": 20261120, "blocks": [{"kind": "bias", "n": 1}]}
    with pytest.raises(ConfigurationError, match="only for LSSTCam and LSSTComCam"):
        make_plan(plan).exposures()
