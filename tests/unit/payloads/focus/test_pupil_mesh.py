"""The pupil's mesh is danish's own, made faster."""

import danish
import numpy as np
import pytest

from payloads.focus.optics import donut_factory
from payloads.focus.pupil_mesh import join_triangles

SQUARE_TRIANGLES = [[[0, 0], [1, 0], [1, 1]], [[0, 0], [1, 1], [0, 1]]]
DEGENERATE_TRIANGLE = [[2, 2], [2, 2], [3, 3]]


@pytest.mark.parametrize(
    "triangles",
    [
        SQUARE_TRIANGLES,
        [DEGENERATE_TRIANGLE, *SQUARE_TRIANGLES],
        [DEGENERATE_TRIANGLE],
        [SQUARE_TRIANGLES[1], [[1 + 1e-13, 1], [5, 5], [0, 1]]],
        [],
    ],
    ids=["two that touch", "one without area", "nothing but a line", "corners equal but for rounding", "none"],
)
def test_triangles_become_the_mesh_that_danish_makes(triangles):
    triangles = np.array(triangles, dtype=float).reshape(-1, 3, 2)
    ours, theirs = join_triangles(triangles), danish.DonutTriangleFactory._mesh_from_triangles(triangles)
    assert ours.keys() == theirs.keys()
    assert ours["triangle_area_sum"] == theirs["triangle_area_sum"]
    for name in ("vertices", "triangles"):
        np.testing.assert_array_equal(ours[name].reshape(-1), theirs[name].reshape(-1))
        assert ours[name].dtype == theirs[name].dtype


def test_the_mesh_of_a_real_pupil_is_the_same():
    factory = donut_factory("LSSTCam", pixel_m=10e-6)
    angles = np.deg2rad([1.1, 0.9])
    ours = factory._get_mesh(*angles)
    corners = ours["vertices"][ours["triangles"]]
    theirs = danish.DonutTriangleFactory._mesh_from_triangles(corners)
    np.testing.assert_array_equal(ours["triangles"], theirs["triangles"])
    np.testing.assert_array_equal(ours["vertices"], theirs["vertices"])
    assert ours["triangle_area_sum"] == pytest.approx(theirs["triangle_area_sum"], rel=1e-12)
