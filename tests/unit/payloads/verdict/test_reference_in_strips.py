"""A field is recognised when load shedding begins or ends, so that one exposure is whole and the other has strips."""

import numpy as np
import pytest

from payloads.verdict.features.inputs import PlainDetector, ReferenceExposure
from payloads.verdict.features.reference import StarComparison
from rapid.definitions.camera.store import load_camera
from tests.support.features import make_features

CAMERA = load_camera("LSSTCam")
INFO = {"ra_deg": 150.0, "dec_deg": 2.0, "rotator_angle_deg": 0.0, "exposure_time_s": 30.0, "object_name": "field"}


def list_stars(seed, *, has_strips):
    """Return the 200 brightest stars of a CCD, or of its strips, whose edges leave an eighth of the rows."""
    x, y = np.random.default_rng(seed).uniform(20, 3980, (2, 3000))
    mag = np.linspace(-12.0, -7.0, len(x))
    seen = np.flatnonzero(y % 500 < (62 if has_strips else 500))[:200]
    columns = {"star_x": x, "star_y": y, "star_mag": mag, "star_core_mag": mag}
    areas = {name: values[seen].tolist() for name, values in columns.items()}
    areas["star_range_mag"] = [None, mag[seen[-1]]]
    if not has_strips:
        return PlainDetector(94, {"n_psf_stars": 200}, areas=areas)
    strips = [row for first in range(0, 4000, 500) for row in (first - 10, first + 72)]
    return PlainDetector(94, {"n_psf_stars": 50, "measured_fraction": 0.25}, areas=areas | {"measured_rows": strips})


@pytest.mark.parametrize("has_strips", [False, True], ids=["shedding ends", "shedding begins"])
def test_the_same_field_is_matched_and_another_is_not(has_strips):
    reference = ReferenceExposure(make_features(0), [list_stars(1, has_strips=not has_strips)], INFO)
    same, other = (
        StarComparison([list_stars(seed, has_strips=has_strips)], INFO, reference, CAMERA) for seed in (1, 2)
    )
    assert same.measure_dimming().value == pytest.approx(0.0)
    assert other.measure_dimming() is None
