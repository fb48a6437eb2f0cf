"""What changes the measurement or the set-up is not blamed on the sky, and what changes the sky is still found."""

from datetime import UTC, datetime

import numpy as np
import pytest
from astropy.coordinates import AltAz, EarthLocation, SkyCoord
from astropy.time import Time
from scipy.ndimage import gaussian_filter

from tests.support.garden_camera import EVENING, SHAPE, draw_stars

DAY_MINUTES = 1440


def list_grades(judged, prefix=""):
    return [exposure.verdict.judgement.value for name, exposure in sorted(judged.items()) if name.startswith(prefix)]


def list_causes(exposure):
    return [cause.kind.value for cause in exposure.verdict.causes if cause.is_significant]


def test_sharp_stars_that_recur_are_good_beside_a_majority_of_soft_ones(camera):
    for n, fwhm_px in enumerate([5.0] * 6 + [1.8] * 3):
        camera.take(f"light_{n}", 2 * n, draw_stars(fwhm_px=fwhm_px) + 300)

    assert list_grades(camera.judge())[6:] == ["good"] * 3


def test_a_few_stars_are_measured_on_a_bright_and_knotty_nebula(camera):
    rows, columns = np.indices(SHAPE)
    knots = gaussian_filter(np.random.default_rng(3).normal(size=SHAPE), 15)
    nebula = 2500 * np.exp(0.6 * knots / knots.std() - (np.hypot(rows - 250, columns - 300) / 250) ** 2)
    for n in range(3):
        camera.take(f"light_{n}", 2 * n, draw_stars(n=14) + nebula + 300)

    judged = camera.judge()
    assert list_grades(judged) == ["good"] * 3
    sigmas_px = [exposure.summary.metrics["psf_sigma_px_median"] for exposure in judged.values()]
    assert sigmas_px == pytest.approx([1.44] * 3, abs=0.15)  # as without the nebula


def test_cloud_is_found_among_the_trails_of_a_followed_comet(camera):
    trails = draw_stars(path=[(10 * part, 6 * part) for part in np.linspace(-0.5, 0.5, 13)])
    for n in range(6):
        camera.take(f"light_{n}", 2 * n, trails * (0.25 if n == 4 else 1.0) + 300, NONSIDER=True)

    judged = camera.judge()
    assert list_grades(judged) == ["good"] * 4 + ["bad", "good"]
    assert list_causes(judged["light_4"])[0] == "clouds"


@pytest.mark.parametrize(
    ("lights", "sky", "grade", "cause"),
    [([0.125] * 4, 0.125, "good", "unnamed_filter"), ([0.3, 0.12, 0.2, 0.4], 1.0, "bad", "clouds")],
    ids=["filter", "cloud"],
)
def test_only_a_steady_new_level_is_taken_for_an_unnamed_filter(camera, lights, sky, grade, cause):
    for n, light in enumerate(lights):
        camera.take(f"first_{n}", 20 * n, draw_stars() + 2000)
        camera.take(f"second_{n}", 3 * DAY_MINUTES + 20 * n, light * draw_stars() + 2000 * sky)

    judged = camera.judge()
    assert list_grades(judged) == ["good"] * 4 + [grade] * 4
    assert {list_causes(judged[f"second_{n}"])[0] for n in range(4)} == {cause}


def test_a_lamp_stays_a_fault_until_it_is_switched_off(camera):
    is_lit = [False] * 4 + [True] * 8 + [False] * 2
    for n, has_lamp in enumerate(is_lit):
        camera.take(f"light_{n:02}", 15 * n, draw_stars() + (1800 if has_lamp else 300), FILTER="L")

    assert [grade != "good" for grade in list_grades(camera.judge())] == is_lit


def test_a_clock_in_local_time_does_not_excuse_cloud_as_airmass(camera):
    site, target = EarthLocation(lat=40.0, lon=-75.0), SkyCoord(132.8, 11.8, unit="deg")
    first_minute = (datetime(2026, 12, 10, 7, tzinfo=UTC) - EVENING).total_seconds() / 60
    for n in range(12):
        time = Time(datetime(2026, 12, 10, 7 + n // 3, 20 * (n % 3), tzinfo=UTC))
        airmass = float(target.transform_to(AltAz(obstime=time, location=site)).secz)
        light = 10 ** (-0.06 * airmass) * (0.5 if n in {6, 7} else 1.0) * draw_stars()
        minute = first_minute + 20 * n - 300
        camera.take(f"light_{n:02}", minute, light + 300 * airmass, FILTER="L", SITELAT=40.0, SITELONG=-75.0)

    judged = camera.judge()
    assert [n for n in range(12) if "clouds" in list_causes(judged[f"light_{n:02}"])] == [6, 7]
