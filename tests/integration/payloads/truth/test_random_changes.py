"""Random changes of pixels and headers, for which no rule was written. `bench/bench_verdict.py` draws hundreds."""

from dataclasses import replace

import numpy as np
import pytest

from payloads.verdict.verdict import Judgement
from tests.support.changed_exposures import (
    draw_changed_exposure,
    judge_changed_exposure,
    make_untouched,
    name_first_cause,
    with_causes,
)
from tests.support.changed_pixels import Change
from tests.support.followed_advice import FollowedAdvice, follow_advice

SEEDS = [seed for seed in range(60) if len(draw_changed_exposure(seed).exposure.detectors) == 1]

MAX_UNHELPFUL_FRACTION = 0.07
"""Fraction of actions that may fail by chance, with sixty stars on one CCD. The benchmark measures the rate."""


@pytest.fixture(scope="module")
def observe(telescope):
    return lambda what: judge_changed_exposure(what, telescope.take(what))


@pytest.fixture(scope="module")
def outcomes(observe):
    return [observe(draw_changed_exposure(seed)) for seed in SEEDS]


@pytest.mark.slow("its fixture simulates and judges the exposures of the whole file")
def test_every_loss_above_a_tenth_is_reported(outcomes):
    poor = [outcome for outcome in outcomes if outcome.lost > 0.1]
    assert len(poor) > 5
    hidden = [(outcome.what.seed, outcome.what.name, outcome.verdict.text) for outcome in poor if outcome.is_hidden]
    assert not hidden


def test_untouched_exposures_are_good(outcomes):
    assert sum(outcome.what.name == "untouched" for outcome in outcomes) > 5
    assert not [(outcome.what.seed, outcome.verdict.text) for outcome in outcomes if outcome.is_false_alarm]


def test_the_next_exposure_is_better_after_the_first_remedy(outcomes, observe):
    followed = [
        FollowedAdvice(outcome, observe(follow_advice(outcome))) for outcome in outcomes if outcome.verdict.advice
    ]
    assert len(followed) > 5
    assert not [outcome.first.what.seed for outcome in followed if outcome.is_worse]
    wrong = [
        (outcome.first.what.seed, outcome.first.verdict.text, outcome.next.verdict.text)
        for outcome in followed
        if not outcome.is_better
    ]
    assert len(wrong) <= MAX_UNHELPFUL_FRACTION * len(outcomes), wrong


@pytest.mark.parametrize("seed", [102447, 103661], ids=["a shadow between the stars", "defocus"])
def test_a_loss_of_just_over_a_tenth_is_reported_with_few_stars_too(observe, seed):
    outcome = observe(draw_changed_exposure(seed))
    assert 0.1 < outcome.lost < 0.15
    assert not outcome.verdict.is_plain


LOOK_ALIKES = {
    "faint trails": (20184, "tracking.trails"),
    "round blur": (20228, "blur.field"),
    "blur that hides faint stars": (40136, "blur.region"),
    "thick cloud with noisy halos": (40148, "clouds.thick"),
    "a glow whose edges hide all stars": (40291, "stray_light.new"),
}


@pytest.mark.parametrize("case", LOOK_ALIKES)
def test_look_alikes_get_a_remedy_that_helps(observe, case):
    seed, remedy = LOOK_ALIKES[case]
    assert name_first_cause(observe(draw_changed_exposure(seed)).verdict) == remedy


@pytest.mark.parametrize(
    "seed", [7124, 7235, 50067, 40138, 50546], ids=["doubles", "trails", "some CCDs", "close doubles", "most CCDs"]
)
def test_optics_are_not_blamed_for_motion_in_a_part_of_the_field(observe, seed):
    verdict = observe(draw_changed_exposure(seed)).verdict
    assert name_first_cause(verdict) == ("tracking.trails" if seed == 50546 else "blur.region")  # most stars are trails
    assert not {cause.kind for cause in verdict.causes} & {"focus", "tilt", "aberrations"}


def test_a_sudden_blur_is_not_only_seeing(observe):
    blur = Change("blur", lambda u, v: np.ones_like(u + v), 2.5)
    verdict = observe(replace(make_untouched(1), changes=(blur,))).verdict
    assert {cause.kind for cause in verdict.causes_to_correct} & {"blur", "focus"}, verdict.text


def test_close_double_images_without_a_measurable_shape_are_not_blamed_on_cloud(observe):
    close = Change("double", lambda u, v: np.ones_like(u + v), 0.5, (6.0, 0.0))
    verdict = observe(replace(make_untouched(1), changes=(close,))).verdict
    assert verdict.judgement is Judgement.BAD
    assert "telescope" in verdict.reason
    assert "cloud" not in verdict.text


def test_a_small_blur_does_not_hide_that_most_stars_are_gone(observe):
    assert observe(draw_changed_exposure(50003)).verdict.judgement is Judgement.BAD


@pytest.mark.parametrize("drift_arcsec", [(1.6, 0.5), (2.2, 1.0)])
def test_long_trails_have_no_second_cause(observe, drift_arcsec):
    what = make_untouched(9)
    verdict = observe(replace(what, exposure=with_causes(what.exposure, drift_arcsec=drift_arcsec))).verdict
    assert name_first_cause(verdict) == "motion.once"
    assert not verdict.further_causes, verdict.text
