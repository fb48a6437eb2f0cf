"""A star that is as sharp as a hot pixel in one exposure is not missing from it."""

import json

import numpy as np
import pytest
from scipy.special import ndtr

from tests.support.fork_server import run_rapid
from tests.support.traced_stars import Rig

SIDE_PX = 500
N_EXPOSURES = 5


def write_dithered_series(folder, *, hidden_fraction):
    """Write stars of 1.4 pixels. In the last exposure, a quarter of them are sharper, and the left part shows none."""
    rng, edges = np.random.default_rng(4), np.arange(SIDE_PX + 1) - 0.5
    stars = np.column_stack((rng.uniform(20, SIDE_PX - 20, (60, 2)), 10 ** rng.uniform(3.7, 4.6, 60)))
    for number in range(N_EXPOSURES):
        image, shift = np.full((SIDE_PX, SIDE_PX), 300.0), rng.uniform(-3, 3, 2)
        for index, (x, y, flux) in enumerate(stars):
            if number < N_EXPOSURES - 1 or x > hidden_fraction * SIDE_PX:
                sigma_px = 0.35 if number == N_EXPOSURES - 1 and index % 4 == 0 else 0.52
                along_x, along_y = (np.diff(ndtr((edges - centre) / sigma_px)) for centre in np.add((x, y), shift))
                image += flux * np.outer(along_y, along_x)
        Rig((0.0, 0.0)).write(folder / f"sharp_{number}.fits", number, image, rng)


@pytest.mark.parametrize("hidden_fraction", [0.0, 0.35])
def test_only_stars_that_are_really_hidden_are_missing(tmp_path, hidden_fraction):
    write_dithered_series(tmp_path, hidden_fraction=hidden_fraction)
    rows = json.loads(run_rapid("judge", tmp_path, "--json", "--workers", "1", cwd=tmp_path).stdout)
    causes = [[cause["kind"] for cause in row["verdict"]["causes"] if cause["is_significant"]] for row in rows]
    assert causes == [[]] * (N_EXPOSURES - 1) + [["dark_part"] if hidden_fraction else []]
