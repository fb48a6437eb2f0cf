"""The surface of best focus, from the sizes of stars that follow it exactly but for noise."""

import numpy as np
import pytest

from payloads.focus.surface import fit_focus_surface
from payloads.quality.psf_regions import PsfSample
from rapid.errors import PayloadError

POSITIONS = np.linspace(-200.0, 200.0, 9)
SITES = [(x, y) for y in (-8.0, 0.0, 8.0) for x in (-12.0, 0.0, 12.0)]


def make_sweep(rng, tilt=(0.0, 0.0), curvature=0.0, seeing_scatter=0.0, sites=SITES, positions=POSITIONS):
    def measure(z, seeing, index, x, y):
        defocus = z - (20.0 + tilt[0] * x + tilt[1] * y + curvature * (x**2 + y**2))
        size = np.hypot(seeing, 0.02 * defocus) * rng.normal(1.0, 0.004)
        return PsfSample(0, index, 12, x, y, size, 0j, 0.008)

    seeings = 2.0 * np.exp(rng.normal(0.0, seeing_scatter, len(positions)))
    return [
        [measure(z, seeing, index, *site) for index, site in enumerate(sites)]
        for z, seeing in zip(positions, seeings, strict=True)
    ]


def test_tilt_and_curvature_have_the_right_signs_and_sizes():
    fit = fit_focus_surface(POSITIONS, make_sweep(np.random.default_rng(1), (3.0, -1.5), 0.1))
    assert fit.terms[1:] == pytest.approx([3.0, -1.5, 0.1], rel=0.05)


def test_the_errors_of_a_level_plane_cover_the_truth_in_changing_seeing():
    rng = np.random.default_rng(2)
    fits = [fit_focus_surface(POSITIONS, make_sweep(rng, seeing_scatter=0.1)) for _ in range(60)]
    pulls = np.array([fit.terms[1:3] / np.sqrt(np.diag(fit.covariance))[1:3] for fit in fits])
    assert 0.5 < pulls.std() < 1.2


def test_a_blend_in_one_exposure_makes_no_tilt():
    sweep = make_sweep(np.random.default_rng(3))
    sweep[7][2] = sweep[7][2]._replace(size_arcsec=8.0)
    assert fit_focus_surface(POSITIONS, sweep).terms[1:3] == pytest.approx([0.0, 0.0], abs=0.1)


@pytest.mark.parametrize("sites", [SITES[:1], SITES[:3]], ids=["one star", "one row"])
def test_stars_that_do_not_span_the_field_give_no_surface(sites):
    with pytest.raises(PayloadError):
        fit_focus_surface(POSITIONS, make_sweep(np.random.default_rng(4), sites=sites))


def test_a_sweep_on_one_side_of_focus_gives_no_surface():
    positions = POSITIONS + 400.0
    with pytest.raises(PayloadError):
        fit_focus_surface(positions, make_sweep(np.random.default_rng(5), positions=positions))
