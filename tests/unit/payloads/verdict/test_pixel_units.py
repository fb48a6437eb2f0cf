"""A camera without a pixel scale gets its verdicts in pixels."""

from payloads.verdict.decide import decide_verdict
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.limits import make_check
from payloads.verdict.pixel_units import NO_PIXEL_SCALE, express_in_pixels


def test_the_sizes_of_a_verdict_are_relabelled_and_its_grade_is_kept():
    verdict = decide_verdict([make_check(LimitedQuantity.IMAGE_QUALITY, 8.0, 4.0, "A test.")], [], fwhm_arcsec=8.0)
    in_pixels = express_in_pixels(verdict)
    assert in_pixels.reason == "FWHM 8.0 px (limit 4.0 px)."
    assert (in_pixels.judgement, in_pixels.checks[0].unit) == (verdict.judgement, "px")
    assert in_pixels.not_measured == (NO_PIXEL_SCALE,)
