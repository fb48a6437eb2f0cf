"""The ordinary sky has the statistics that its plan asks for, and the pipeline measures them again in the pixels."""

import numpy as np
import pytest
from astropy.time import Time

from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from replay.simulated.extended_sources import add_galaxies, diffuse_light
from replay.simulated.plan import PlannedExposure, make_plan
from replay.simulated.render import Renderer
from replay.simulated.scene import Target, TargetKind
from tests.support.ordinary_nights import FULL_MOON, NEW_MOON, ordinary_night
from tests.support.small_field import SmallField, small_lsstcam

CENTRAL_DETECTOR = 94


def plan_exposures(n: int, sky: dict | None, **plan) -> list[PlannedExposure]:
    blocks = [{"kind": "science", "n": n, "physical_filter": "r_03", "seeing_arcsec": 0.7, "sky_e_s": 20}]
    return make_plan({"camera": "LSSTComCam", "day_obs": NEW_MOON, "sky": sky, "blocks": blocks} | plan).exposures()


def test_the_same_seed_gives_the_same_night_and_another_seed_another():
    assert plan_exposures(7, {}) == plan_exposures(7, {})
    assert plan_exposures(7, {})[0].ra_deg != plan_exposures(7, {}, seed=2)[0].ra_deg


def test_only_an_ordinary_sky_is_written_to_the_truth_and_it_is_read_back():
    assert "scene" not in plan_exposures(1, None)[0].model_dump()
    (exposure,) = plan_exposures(1, {"target_fraction": 1})
    assert PlannedExposure.model_validate_json(exposure.model_dump_json()) == exposure


def test_the_seeing_wanders_with_the_planned_scatter_and_correlation():
    night = plan_exposures(700, {"seeing_scatter": 0.2, "seeing_correlation_s": 68, "exposures_per_field": 50})
    logarithm = np.log([exposure.scene.zenith_seeing_arcsec / 0.7 for exposure in night])
    assert logarithm.mean() == pytest.approx(0, abs=0.05)
    assert logarithm.std() == pytest.approx(0.2, rel=0.15)
    assert np.corrcoef(logarithm[1:], logarithm[:-1])[0, 1] == pytest.approx(np.exp(-34 / 68), abs=0.1)
    for exposure in night:
        expected = exposure.scene.zenith_seeing_arcsec * exposure.scene.airmass**0.6 * (619 / 500) ** -0.2
        assert exposure.seeing_arcsec == pytest.approx(expected)


def test_fields_and_filters_change_as_planned():
    night = plan_exposures(12, {"exposures_per_field": 3, "filters": ["g_01", "i_06"], "exposures_per_filter": 4})
    assert [exposure.object_name[-1] for exposure in night] == list("000111222333")
    assert len({(exposure.ra_deg, exposure.field_seed) for exposure in night}) == 4
    assert [exposure.physical_filter[0] for exposure in night] == list("ggggiiiigggg")


def test_the_altitude_agrees_with_time_site_and_pointing():
    camera = load_camera("LSSTComCam")
    for exposure in plan_exposures(40, {"min_altitude_deg": 50})[::7]:
        days = Time(exposure.begin, scale="tai").jd - 2451545.0
        hour_angle = np.radians(280.46062 + 360.98564737 * days + camera.longitude_deg - exposure.ra_deg)
        dec, latitude = np.radians([exposure.dec_deg, camera.latitude_deg])
        sine = np.sin(dec) * np.sin(latitude) + np.cos(dec) * np.cos(latitude) * np.cos(hour_angle)
        assert exposure.elevation_deg == pytest.approx(np.degrees(np.arcsin(sine)), abs=0.01)
        assert exposure.elevation_deg >= 50


def test_a_full_moon_brightens_the_sky_most_in_the_blue():
    def ratios(day_obs: int, name: str) -> list[float]:
        night = ordinary_night(20, day_obs=day_obs, filters=[name], hours_after_dusk=3, exposures_per_field=1)
        assert all(taken.sun_and_moon["moon_separation_deg"] >= 30 for taken in night)
        assert all(taken.sun_and_moon["sun_altitude_deg"] < -18 for taken in night)
        return [taken.exposure.scene.moon_sky_ratio for taken in night]

    assert set(ratios(NEW_MOON, "g_6")) == {1.0}
    assert 10 < np.median(ratios(FULL_MOON, "g_6")) < 40
    assert 2 < np.median(ratios(FULL_MOON, "i_39")) < 8


@pytest.mark.parametrize(
    ("n", "sky", "field"),
    [
        (1, {"filters": ["r_57"]}, "sky.filters"),
        (1, {"targets": ["comet"]}, "sky.targets"),
        (200, {"hours_after_dusk": 7}, "dawn"),
        (400, {"exposures_per_field": 400, "min_altitude_deg": 80}, "sky.exposures_per_field"),
    ],
)
def test_an_impossible_sky_is_refused_with_its_reason(n, sky, field):
    with pytest.raises(ConfigurationError, match=field):
        plan_exposures(n, sky)


@pytest.mark.parametrize("name", ["g_6", "z_20"])
def test_throughput_pointing_error_and_sky_are_measured_again(name, tmp_path):
    (taken,) = ordinary_night(
        1, seed=5, detectors=[CENTRAL_DETECTOR], filters=[name], throughput=0.8, target_fraction=0
    )
    exposure, scene = taken.exposure, taken.exposure.scene
    metrics = SmallField(tmp_path).measure(exposure)[0].metrics
    assert metrics["transparency"] == pytest.approx(scene.throughput, abs=0.04)
    assert metrics["sky_level_e"] == pytest.approx(exposure.level_e, rel=0.05)
    offset_arcsec = np.hypot(metrics["pointing_offset_ra_arcsec"], metrics["pointing_offset_dec_arcsec"])
    assert offset_arcsec == pytest.approx(np.hypot(*scene.pointing_error_arcsec), abs=0.1)


@pytest.mark.parametrize("kind", TargetKind)
def test_an_extended_target_adds_light_and_only_a_cluster_adds_stars(kind):
    camera = small_lsstcam()

    def render(**sky):
        (taken,) = ordinary_night(1, day_obs=NEW_MOON, detectors=[CENTRAL_DETECTOR], targets=[kind], **sky)
        return Renderer(camera, 1).render(taken.exposure, camera.by_id[CENTRAL_DETECTOR])

    (plain, field_stars), (with_target, stars) = render(target_fraction=0), render(target_fraction=1)
    assert np.mean(with_target - plain > 100) > 0.02
    assert (len(stars.x) > len(field_stars.x)) == (kind is TargetKind.GLOBULAR_CLUSTER)


def test_a_nebula_continues_from_one_detector_to_the_next():
    left, right = (load_camera("TestCam205").by_id[number] for number in (CENTRAL_DETECTOR, CENTRAL_DETECTOR + 1))
    target = Target(kind="nebula", x_mm=left.x_mm, y_mm=left.y_mm, radius_mm=300.0, peak_e_s=100.0)
    images = [diffuse_light(target, detector, field_seed=1) for detector in (left, right)]
    np.testing.assert_allclose(images[0][:, -1], images[1][:, 0], rtol=0.05)
    assert images[0][:, 0] != pytest.approx(images[1][:, 0], rel=0.05)


def test_a_galaxy_keeps_its_flux_and_is_wider_than_a_star():
    offsets = np.arange(-12, 13)
    psf = np.exp(-(offsets[:, None] ** 2 + offsets**2) / (2 * 1.5**2)).astype(np.float32)
    psf /= psf.sum()
    image, centre = np.zeros((201, 201), dtype=np.float32), np.array([100.0])
    add_galaxies(image, centre, centre, np.array([1e4]), psf=psf, pixel_scale_arcsec=0.2, rng=np.random.default_rng(1))
    assert image.sum() == pytest.approx(1e4, rel=1e-3)
    assert image[100, 100] == image.max() < 0.6 * 1e4 * psf.max()
