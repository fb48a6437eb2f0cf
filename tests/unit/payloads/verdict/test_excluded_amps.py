"""Amplifiers that an observer has excluded are no fault of the readout."""

import pytest

from payloads.quality.area_grid import N_AREAS
from tests.support.verdict.lsstcam_rows import judge_after, make_rows


@pytest.mark.parametrize(("n_excluded", "expected"), [(0, {"read_out_failed"}), (2, {"read_out_failed"}), (8, set())])
def test_an_empty_half_of_many_ccds_is_a_fault_unless_it_is_excluded(n_excluded, expected):
    rows = make_rows(9)
    for row in rows[:60]:
        row.areas["usable"] = [0.0] * (N_AREAS // 2) + [1.0] * (N_AREAS // 2)
        row.metrics["n_excluded_amps"] = n_excluded
    causes, area = judge_after(rows, 0)
    assert causes.keys() == expected
    assert (area == pytest.approx(1.0)) == (not expected)
