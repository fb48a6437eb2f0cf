"""A hexapod moves with the elevation, and the telescope stays in focus."""

import pytest

from tests.support.features import judge_last, make_features


@pytest.mark.parametrize(("step_mm", "is_sweep"), [(0.004, False), (0.05, True)])
def test_worsening_seeing_is_no_sweep_while_the_hexapod_only_follows_the_elevation(step_mm, is_sweep):
    records = [
        make_features(index, fwhm=fwhm, setup={"has_hexapod": True, "focus_position_mm": -3.2 + index * step_mm})
        for index, fwhm in enumerate((2.0, 2.6, 3.4, 4.4, 5.6))
    ]
    assert judge_last(records).is_in_sweep is is_sweep
