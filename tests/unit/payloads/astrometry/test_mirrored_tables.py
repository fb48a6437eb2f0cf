"""Tables whose positions were measured with the wrong parity get the right ones."""

import numpy as np
import pytest

from payloads.astrometry.mirrored_tables import correct_positions
from payloads.astrometry.projections import Pointing, pixels_to_field_angle, unproject
from rapid.definitions.camera.store import load_camera


def make_table(camera, number, *, parity, n=40, angle=213.5, scale=1.0):
    """Return stars with the positions that a release assuming a parity has measured."""
    detector = camera.by_id[number]
    rng = np.random.default_rng(number)
    x, y = rng.uniform(0, detector.width, n), rng.uniform(0, detector.height, n)
    points = scale * Pointing(359.9, -72.5, angle, parity).to_plane(*pixels_to_field_angle(camera, detector, x, y))
    ra, dec = unproject(points, centre_ra_deg=359.9, centre_dec_deg=-72.5)
    return {"x": x.tolist(), "y": y.tolist(), "ra_deg": ra.tolist(), "dec_deg": dec.tolist(), "snr": [9.0] * n}


@pytest.mark.parametrize(
    ("name", "number", "n"),
    [("LSSTCam", 0, 40), ("LSSTCam", 94, 3), ("LSSTCam", 191, 40), ("LSSTComCam", 5, 40), ("TestCam205", 168, 5)],
)
def test_mirrored_positions_become_the_true_ones(name, number, n):
    camera = load_camera(name)
    truth = make_table(camera, number, parity=-1, n=n)
    corrected_table = correct_positions(make_table(camera, number, parity=1, n=n), camera, camera.by_id[number])
    for column in ("ra_deg", "dec_deg"):
        np.testing.assert_allclose(corrected_table[column], truth[column], atol=0.001 / 3600)
    assert corrected_table["snr"] == truth["snr"]
    assert correct_positions(corrected_table, camera, camera.by_id[number]) is corrected_table


@pytest.mark.parametrize(("name", "parity"), [("LSSTCam", -1), ("LATISS", 1)])
def test_correct_positions_are_unchanged(name, parity):
    camera = load_camera(name)
    # As large a change of scale as a match to a catalogue finds.
    table = make_table(camera, 0, parity=parity, scale=1.0003)
    assert correct_positions(table, camera, camera.by_id[0]) is table


def test_missing_positions_stay_missing_and_few_stars_are_not_corrected():
    camera = load_camera("LSSTCam")
    table = make_table(camera, 94, parity=1)
    table["ra_deg"][7] = table["dec_deg"][7] = None
    corrected_table = correct_positions(table, camera, camera.by_id[94])
    assert [at for at, value in enumerate(corrected_table["ra_deg"]) if value is None] == [7]
    for few in (make_table(camera, 94, parity=1, n=2), {"x": [], "y": []}):
        assert correct_positions(few, camera, camera.by_id[94]) is few
