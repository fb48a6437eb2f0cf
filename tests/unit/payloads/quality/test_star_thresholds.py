"""Each threshold of the test for stars has an image that is judged rightly with it, and otherwise without it."""

from math import inf
from types import SimpleNamespace

import numpy as np
import pytest

from payloads.quality import star_evidence
from tests.support.quality.star_evidence import HITS, draw_spot, measure_light, read_fwhm, scatter

SOURCES = HITS | {
    "weak hits": lambda rng: rng.lognormal(7.3, 0.7) * draw_spot(rng, 1.4),
    "strong hits": lambda rng: rng.lognormal(9.2, 0.2) * draw_spot(rng, 1.4),
    "heavy hit": lambda rng: 40_000 * draw_spot(rng, 1.5),
    "alpha": lambda rng: 40_000 * draw_spot(rng, 4.0),
    "wide track": lambda rng: 40_000 * draw_spot(rng, 2.2, 12.0),
    "wide hits": lambda rng: 5000 * draw_spot(rng, rng.normal(1.6, 0.15)),
    "stars": lambda rng: 7000 * draw_spot(rng, 2.8),
}

# The threshold, the value that disables it, the sources, the pixel scale [arcsec], the seed, and the right answer.
IMAGES = [
    ("MAX_SINGLE_HIT_CHARGE_E", 0, {"alpha": 1}, 3.0, 0, "unconfirmed"),
    ("MAX_GROUP_FWHM_PX", 0, {"alpha": 1}, 3.0, 0, "unconfirmed"),
    ("MIN_LOCUS_STARS", 1, {"alpha": 1}, 3.0, 0, "unconfirmed"),
    ("MAX_HIT_FWHM_PX", 0, {"heavy hit": 1}, 3.0, 0, "no stars"),
    ("MAX_HIT_CHARGE_E", 0, {"round": 8}, 3.0, 0, "unconfirmed"),
    ("MIN_FAINT_NARROW_ARCSEC", 0, {"round": 8}, 0.6, 0, "no stars"),
    ("MIN_BRIGHTNESS_RANGE", 0, {"strong hits": 20}, 3.0, 0, "unconfirmed"),
    ("CORE_LEVEL", 1, {"hot": 12}, 3.0, 0, "no stars"),
    ("MIN_SKIRT", -inf, {"hot": 12}, 3.0, 0, "no stars"),
    ("MIN_RESOLVED_SKIRT", -inf, {"hot": 12}, 3.0, 0, "no stars"),
    ("MIN_BRIGHT_FLUX_SIGMA", 0, {"weak hits": 20}, 3.0, 0, "unconfirmed"),
    ("MIN_LOCUS_FRACTION", 0, {"tracks": 150}, 3.0, 1, "no stars"),
    ("MAX_ROUND_AXIS_RATIO", inf, {"tracks": 5}, 3.0, 3, "no stars"),
    ("MAX_BLEND_FWHM_PX", 0, {"tracks": 150}, 3.0, 6, "no stars"),
    ("MAX_SEPARATE_HITS", inf, {"tracks": 150}, 3.0, 6, "no stars"),
    ("SINGLE_STAR_MAX_AXIS_RATIO", inf, {"wide track": 1}, 3.0, 7, "no stars"),
    ("MIN_SMOOTH_FRACTION", 0, {"tracks": 150}, 3.0, 7, "no stars"),
    ("MAX_ROUGH_STAR_PX", inf, {"stars": 4, "tracks": 60}, 0.6, 0, "stars of 3 px"),
    ("MIN_WIDTH_RATIO", 0, {"wide hits": 20}, 0.4, 0, "no stars"),
]

# The same, with the widths of round footprints [px], and whether the narrow ones are hits.
FOOTPRINTS = [
    ("MAX_SHAPE_DISTANCE", inf, [5.0, 5.0, 0.5, 0.7, 1.0, 1.4], True),
    ("MAX_WIDE_HIT_PX", 0.0, [5.0, 5.0, 0.5, 0.7, 1.0, 1.4], True),
    ("MAX_WIDE_HIT_RATIO", inf, [2.0, 2.0, 1.4], False),
]


def judge_image(sources, scale_arcsec, seed):
    rng = np.random.default_rng(seed)
    stamps = [SOURCES[kind](rng) for kind, n in sources.items() for _ in range(n)]
    quality = measure_light(scatter(rng, stamps, side_px=256), scale_arcsec)
    if not quality.has_psf:
        return "no stars"
    return "unconfirmed" if quality.may_be_hits else f"stars of {read_fwhm(quality):.0f} px"


@pytest.mark.parametrize(("name", "disabled", "sources", "scale_arcsec", "seed", "answer"), IMAGES)
def test_an_image_needs_a_threshold(name, disabled, sources, scale_arcsec, seed, answer, monkeypatch):
    assert judge_image(sources, scale_arcsec, seed) == answer
    monkeypatch.setattr(star_evidence, name, disabled)
    assert judge_image(sources, scale_arcsec, seed) != answer


@pytest.mark.parametrize(("name", "disabled", "widths_px", "are_hits"), FOOTPRINTS)
def test_the_width_of_hits_needs_a_threshold(name, disabled, widths_px, are_hits, monkeypatch):
    footprints = [SimpleNamespace(major_px=px, minor_px=px, angle_rad=0.0, is_truncated=False) for px in widths_px]
    assert (star_evidence.find_hit_width_limit(footprints) > widths_px[-1]) is are_hits
    monkeypatch.setattr(star_evidence, name, disabled)
    assert (star_evidence.find_hit_width_limit(footprints) > widths_px[-1]) is not are_hits


def test_every_threshold_is_tested():
    constants = {name for name in vars(star_evidence) if name.isupper() and not name.startswith("N_")}
    imported = {"MIN_CONTRAST", "NEIGHBOURS", "SIGMA_TO_FWHM"}
    assert constants - imported == {row[0] for row in IMAGES + FOOTPRINTS}
