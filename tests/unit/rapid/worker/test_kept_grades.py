"""A changed pipeline does not take the grade from an exposure that is processed again."""

from contextlib import nullcontext

import pytest

from rapid.worker.kept_grades import PipelineChangedError, check_grade_is_kept
from tests.support.records import make_result

STARS = {"quality_mode": "photo", "psf_fwhm_arcsec": 0.8}
NO_STARS = {"quality_mode": "photo", "psf_fwhm_arcsec": None}


@pytest.mark.parametrize(
    ("before", "after", "has_changed", "is_refused"),
    [
        pytest.param(STARS, {}, True, True, id="the step is removed"),
        pytest.param(NO_STARS, {}, True, True, id="the step that has found no stars is removed"),
        pytest.param(STARS, NO_STARS, True, True, id="a new setting finds no stars"),
        pytest.param(STARS | {"own": 1}, STARS, True, False, id="another step is removed"),
        pytest.param(NO_STARS, NO_STARS, True, False, id="there never were stars"),
        pytest.param(STARS, NO_STARS, False, False, id="a dark removes what seemed to be stars"),
    ],
)
def test_only_a_change_that_loses_the_grade_is_refused(before, after, has_changed, is_refused):
    stored, result = make_result(metrics=before), make_result(metrics=after)
    if has_changed:
        result.provenance.config_hash = "new"
    with pytest.raises(PipelineChangedError) if is_refused else nullcontext():
        check_grade_is_kept(result, lambda: [stored])
