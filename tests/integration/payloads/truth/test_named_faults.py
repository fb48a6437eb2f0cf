"""Well-known faults of telescope, sky and dome get the right grade and cause, from the pixels to the verdict."""

from dataclasses import replace

import numpy as np
import pytest

from tests.support.changed_exposures import judge_changed_exposure, make_untouched, name_first_cause
from tests.support.changed_pixels import Change


def everywhere(u, v):
    return np.ones_like(u + v)


def left(u, v):
    return u + 0 * v < -0.4


def line(u, v):
    return np.abs(u - 0.6 * v - 0.1) < 0.02


def disc(u, v):
    return np.clip(1.3 - np.hypot(u - 0.9, v - 0.9), 0.0, 1.0)


FAULTS = {
    "dome": (Change("dim", left, 0.17), "bad", "on the left", "dark_part.edge"),
    "ice": (Change("dim", lambda u, v: np.hypot(u, v) < 0.6, 0.3), "bad", "in the centre", "dark_part.centre"),
    "sticking shutter": (Change("dim", lambda u, v: (u + 1) / 2 + 0 * v, 0.3), "bad", "on the right", "dark_part.edge"),
    "frost": (Change("veil", everywhere, 0.65), "bad", "are not found", "stars_missing.region"),
    "satellite": (Change("glow", line, 3.0), "good", "satellite", "streaks.streak"),
    "ghost": (Change("glow", disc, 0.8), "good", "at the top right", "stray_light.new"),
    "cloud": (Change("cloud", everywhere, 0.3), "bad", "1.3 mag", "clouds.thick"),
    "thin cloud": (Change("cloud", everywhere, 0.71), "usable", "Thin cloud: 0.3", "clouds.thin"),
    "dew": (Change("dew", everywhere, 0.45, (45.0, 0.0)), "bad", "halos", "light_missing.dew"),
    "soft shadow": (Change("dim", lambda u, v: np.abs(u + v) < 0.35, 0.8), "good", "Shadow", "dark_part.background"),
    "lamp": (Change("glow", everywhere, 16.0), "bad", "Bright sky", "bright_sky.unexplained"),
    "saturated": (Change("saturated", everywhere, 0.0), "bad", "saturated", "overexposed.field"),
    "half a readout": (
        Change("unread", lambda u, v: np.abs(v + 0 * u) < 0.5, 0.0),
        "bad",
        "empty",
        "read_out_failed.region",
    ),
    "bump": (Change("double", everywhere, 0.5, (17.0, 0.0)), "bad", "jumped by 3.4″", "double_stars.jump"),
    "no tracking": (Change("trail", everywhere, 0.0, (50.0, 20.0)), "bad", "trails of", "tracking.trails"),
}


@pytest.mark.parametrize("has_catalogue", [True, False], ids=["catalogue", "earlier exposure"])
@pytest.mark.parametrize("name", FAULTS)
def test_one_ccd_is_enough_to_name_the_fault(telescope, name, has_catalogue):
    change, judgement, phrase, remedy = FAULTS[name]
    if name == "frost" and has_catalogue:  # Too few stars are left to match the catalogue, and so to look for each one.
        remedy = "stars_missing.field"
    what = replace(make_untouched(1), changes=(change,), has_catalogue=has_catalogue)
    verdict = judge_changed_exposure(what, telescope.take(what)).verdict
    assert (verdict.judgement, phrase in verdict.reason, name_first_cause(verdict)) == (judgement, True, remedy), (
        verdict.text
    )


@pytest.mark.parametrize(("count", "remedy"), [(0, "read_out_failed.empty"), (2**18 - 1, "overexposed.field")])
def test_a_constant_raw_is_not_blamed_on_amplifiers_or_covers(telescope, count, remedy):
    what = make_untouched(1)
    rows = telescope.sky.measure(what.exposure, change=lambda stack, *_: np.full_like(stack, count))
    verdict = judge_changed_exposure(what, replace(telescope.take(what), rows=rows)).verdict
    assert (verdict.judgement, name_first_cause(verdict), verdict.further_causes) == ("bad", remedy, ()), verdict.text


@pytest.mark.parametrize(
    ("conditions", "causes", "also"),
    [
        pytest.param({"seeing_arcsec": 1.5}, {"focus_offset_um": 100.0}, ["atmosphere"], id="bad seeing"),
        pytest.param({"transparency": 0.5}, {"focus_offset_um": -60.0}, ["clouds"], id="cloud"),
        pytest.param({}, {"focus_offset_um": 70.0, "drift_arcsec": (1.3, 0.0)}, ["motion"], id="drift"),
    ],
)
def test_defocus_is_reported_beside_another_fault(telescope, conditions, causes, also):
    what = make_untouched(9)
    causes = what.exposure.causes.model_copy(update=causes)
    rows = telescope.sky.measure(what.exposure.model_copy(update=conditions | {"causes": causes}))
    verdict = judge_changed_exposure(what, replace(telescope.take(what), rows=rows)).verdict
    assert {cause.kind for cause in verdict.causes_to_correct} == {"focus", *also}, verdict.text
    assert next(cause.advice for cause in verdict.causes if cause.kind == "focus") in verdict.text
