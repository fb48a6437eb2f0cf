"""A camera without a pixel scale gets its verdicts in pixels."""

from payloads.verdict.judge import NO_PIXEL_SCALE
from tests.support.features import judge_last, make_features

WITHOUT_SCALE = {"has_pixel_scale": False, "pixel_arcsec": 1.0}


def test_all_sizes_of_a_verdict_are_in_pixels():
    verdict = judge_last(
        [make_features(index, fwhm=fwhm, setup=WITHOUT_SCALE) for index, fwhm in enumerate((4, 4, 4, 8))]
    )
    assert "FWHM 8.0 px (usually 4.0 px on this telescope)." in verdict.reason
    assert "″" not in verdict.model_dump_json()
    assert (verdict.checks[0].unit, verdict.causes[0].unit) == ("px", "px")
    assert NO_PIXEL_SCALE in verdict.not_measured
