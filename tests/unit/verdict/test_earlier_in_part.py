"""A field is recognised when load shedding begins or ends: one exposure is whole, the other has strips."""

import numpy as np
import pytest

from payloads.verdict.earlier import Earlier, Row, compare_with_earlier
from rapid.definitions.camera.store import load_camera

CAMERA = load_camera("LSSTCam")
INFO = {"ra_deg": 150.0, "dec_deg": 2.0, "rotator_angle_deg": 0.0, "exposure_time_s": 30.0, "object_name": "field"}


def listed(seed, *, is_in_part):
    """Return the 200 brightest stars of a CCD, or of its strips, whose edges leave an eighth of the rows."""
    x, y = np.random.default_rng(seed).uniform(20, 3980, (2, 3000))
    mag = np.linspace(-12.0, -7.0, len(x))
    seen = np.flatnonzero(y % 500 < (62 if is_in_part else 500))[:200]
    columns = {"star_x": x, "star_y": y, "star_mag": mag, "star_core_mag": mag}
    areas = {name: values[seen].tolist() for name, values in columns.items()} | {
        "star_range_mag": [None, mag[seen[-1]]]
    }
    if not is_in_part:
        return Row(94, {"n_psf_stars": 200}, areas=areas)
    strips = [row for first in range(0, 4000, 500) for row in (first - 10, first + 72)]
    return Row(94, {"n_psf_stars": 50, "measured_fraction": 0.25}, areas=areas | {"measured_rows": strips})


@pytest.mark.parametrize("is_in_part", [False, True], ids=["shedding ends", "shedding begins"])
def test_the_same_field_has_its_light_and_another_has_none(is_in_part):
    earlier = Earlier([listed(1, is_in_part=not is_in_part)], {}, INFO)
    same, other = (compare_with_earlier([listed(n, is_in_part=is_in_part)], INFO, earlier, CAMERA) for n in (1, 2))
    assert (same.why_not, same.rows[0].metrics["transparency"]) == ("", pytest.approx(1.0))
    assert other.why_not == "its stars are not those of the earlier exposure"
