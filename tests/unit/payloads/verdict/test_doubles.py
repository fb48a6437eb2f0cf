"""The distance of double stars, as the verdict names it."""

import numpy as np
import pytest

from payloads.quality.sky import Sources
from payloads.quality.telescope_motion import measure_telescope_motion


@pytest.mark.parametrize("jump_px", [(9.0, -5.0), (0.0, 7.0), (-31.3, 12.6)])
def test_the_distance_of_doubles_is_that_of_the_jump(jump_px):
    rng = np.random.default_rng(1)
    stars = rng.uniform(0, 1000, (80, 2))
    x, y = np.concatenate((stars, stars + jump_px + rng.normal(0, 0.1, stars.shape))).T
    ones = np.ones_like(x)
    sources = Sources(x=x, y=y, flux=ones, sigma_px=ones, major_px=ones, is_blended=ones < 0)
    distance = measure_telescope_motion(sources, scale_arcsec=0.25)["double_distance_arcsec"]
    assert distance == pytest.approx(0.25 * np.hypot(*jump_px), abs=0.02)
