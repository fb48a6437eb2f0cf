"""Laws that hold for any faults of any strength, tested on seeded random nights of feature records."""

import math
from dataclasses import dataclass, field, replace
from itertools import combinations

import numpy as np
import pytest

from payloads.verdict.features.models import Region
from payloads.verdict.grades import SEVERITY
from payloads.verdict.judge import judge_features
from tests.support.features import make_features
from tests.support.judged_series import StoredSeries, judge_records

SKY_E, READ_VARIANCE, N_STARS = 900.0, 100.0, 150


@dataclass(frozen=True)
class Scene:
    """The physical state of an exposure, from which its features follow."""

    fwhm: float = 2.5
    ellipticity: float = 0.08
    light: float = 1.0
    sky: float = 1.0
    extra_variance: float = 0.0
    in_tails: float = 0.0
    stars_left: float = 1.0
    sources: dict = field(default_factory=dict)
    regions: dict = field(default_factory=dict)
    electronics: dict = field(default_factory=dict)

    @property
    def variance(self):
        return SKY_E * self.sky + READ_VARIANCE + self.extra_variance

    @property
    def effective_time(self):
        """The true effective exposure time, relative to a faultless exposure."""
        area = 1.0 - sum(region.loss.value for region in self.regions.values())
        return (self.light * (1.0 - self.in_tails) * 2.5 / self.fwhm) ** 2 * area * Scene().variance / self.variance

    def measure(self, index, rng, *, is_survey=False):
        n_stars = round(N_STARS * self.stars_left * self.effective_time**0.4)
        sources = {"n_sources": n_stars + 20, "n_star_like": n_stars, "n_stars": n_stars // 2, "is_recognised": True}
        tails = {"displaced_fraction": self.in_tails, "displaced_distance_arcsec": 60.0} if self.in_tails else {}
        has_stars = n_stars >= 2
        return make_features(
            index,
            system=0 if is_survey else 1,
            setup={"ra_deg": 5.0 * index} if is_survey else {},
            fwhm=self.fwhm * math.exp(rng.normal(0, 0.03)) if has_stars else None,
            ellipticity=self.ellipticity,
            dimming=-2.5 * math.log10(self.light * (1.0 - self.in_tails)) + rng.normal(0, 0.01) if has_stars else None,
            sky=SKY_E * self.sky,
            noise=math.sqrt(self.variance) * rng.normal(1, 0.005),
            sources=sources | tails | self.sources,
            regions=self.regions,
            electronics={"n_amplifiers": 32} | self.electronics,
        )


def add_region(scene, kind, loss, *, unusable=0.0):
    region = Region(loss={"value": loss}, extent=loss, unusable=unusable)
    return replace(scene, regions=scene.regions | {kind: region})


def add_sources(scene, **fields):
    return replace(scene, sources=scene.sources | fields)


# Each fault takes a strength from 0 to 1.
FAULTS = {
    "blur": lambda scene, s: replace(scene, fwhm=scene.fwhm * (1 + 2 * s)),
    "drift": lambda scene, s: replace(scene, ellipticity=0.08 + 0.7 * s, fwhm=scene.fwhm * (1 + 0.6 * s)),
    "cloud": lambda scene, s: replace(scene, light=scene.light * 10 ** (-3 * s**2)),
    "obstruction": lambda scene, s: replace(
        scene, light=scene.light * (1 - 0.999 * s), sky=scene.sky * (1 - 0.999 * s)
    ),
    "lamp": lambda scene, s: replace(scene, sky=scene.sky + 15 * s**2),
    "noise": lambda scene, s: replace(scene, extra_variance=30_000 * s**2),
    "tails": lambda scene, s: replace(scene, in_tails=0.6 * s),
    "frost": lambda scene, s: replace(scene, stars_left=1 - s),
    "pointing": lambda scene, s: add_sources(scene, pointing_offset_arcsec=700 * s),
    "jump": lambda scene, s: add_sources(scene, double_fraction=s, double_distance_arcsec=9.0),
    "trails": lambda scene, s: add_sources(scene, trail_fraction=s, trail_length_arcsec=20.0),
    "satellite": lambda scene, s: add_region(scene, "streak", 0.03 * s, unusable=0.03 * s),
    "shadow": lambda scene, s: add_region(scene, "shadow", 0.4 * s, unusable=0.3 * s**2),
    "short readout": lambda scene, s: add_region(scene, "empty", 0.5 * s, unusable=0.5 * s),
    "dead amplifiers": lambda scene, s: replace(
        scene, electronics={"dead": [f"C{n}" for n in range(1 + int(20 * s**3))]}
    ),
}


def make_night(seed, scenes, **options):
    """Return the records of some scenes. The seed gives each position in the night the same errors for any scene."""
    return [scene.measure(index, np.random.default_rng([seed, index]), **options) for index, scene in enumerate(scenes)]


def make_judge(seed, **options):
    """Return a function that gives the verdict on a scene after a few faultless exposures."""
    clean = make_night(seed, [Scene()] * (5 + seed % 8), **options)
    series = StoredSeries(clean)

    def judge(scene):
        features = scene.measure(len(clean), np.random.default_rng(seed), **options)
        return judge_features(features, series.read_history(features))

    return judge


def rank(verdict):
    return SEVERITY.index(verdict.judgement)


@pytest.mark.slow("judges many exposures")
@pytest.mark.parametrize("is_survey", [False, True], ids=["one field", "new fields"])
@pytest.mark.parametrize("seed", range(4))
def test_a_second_fault_never_improves_the_grade(seed, is_survey):
    rng, judge = np.random.default_rng(seed), make_judge(seed, is_survey=is_survey)
    strengths = dict(zip(FAULTS, rng.uniform(0.0, 1.0, len(FAULTS)), strict=True))
    alone = {name: judge(fault(Scene(), strengths[name])) for name, fault in FAULTS.items()}
    for first, second in combinations(FAULTS, 2):
        both = judge(FAULTS[second](FAULTS[first](Scene(), strengths[first]), strengths[second]))
        assert rank(both) >= max(rank(alone[first]), rank(alone[second])), (first, second, both.text)


@pytest.mark.parametrize("name", FAULTS)
def test_a_stronger_fault_never_improves_the_grade(name):
    seed = list(FAULTS).index(name)
    judge, strengths = make_judge(seed), sorted([*np.random.default_rng(seed).uniform(0.0, 1.0, 20), 1.0])
    verdicts = [judge(FAULTS[name](Scene(), strength)) for strength in strengths]
    assert list(map(rank, verdicts)) == sorted(map(rank, verdicts)), [verdict.text for verdict in verdicts]
    assert name == "satellite" or verdicts[-1].judgement == "bad"


@pytest.mark.slow("judges many exposures")
@pytest.mark.parametrize("seed", range(4))
def test_an_exposure_that_has_lost_half_of_its_effective_time_is_not_good_and_has_a_cause(seed):
    rng, judge, n_tested = np.random.default_rng(seed), make_judge(seed), 0
    for _ in range(60):
        scene = Scene()
        for name in rng.choice(list(FAULTS), 3, replace=False):
            scene = FAULTS[name](scene, rng.uniform(0.0, 0.45))
        if scene.effective_time < 0.47:  # The FWHM is measured to 3 %.
            n_tested += 1
            assert judge(scene).main_cause is not None, (scene, judge(scene).text)
    assert n_tested > 10


@pytest.mark.slow("judges many series of exposures")
@pytest.mark.parametrize("name", FAULTS)
def test_a_lasting_fault_keeps_its_grade_and_does_not_spoil_the_clean_exposures(name):
    seed = list(FAULTS).index(name)
    scenes = [*[Scene()] * 6, *[FAULTS[name](Scene(), 0.8)] * 20, *[Scene()] * 4]
    for with_hindsight in (False, True):
        grades = [
            verdict.judgement for verdict in judge_records(make_night(seed, scenes), with_hindsight=with_hindsight)
        ]
        assert {*grades[:6], *grades[26:]} == {"good"}
        assert set(grades[6:26]) == {"good" if name == "satellite" else "bad"}


@pytest.mark.parametrize("name", ["blur", "cloud", "lamp", "noise"])
def test_hindsight_finds_a_fault_with_which_the_night_began(name):
    records = make_night(0, [*[FAULTS[name](Scene(), 0.8 if name == "lamp" else 0.55)] * 15, *[Scene()] * 6])
    assert {verdict.judgement for verdict in list(judge_records(records))[:15]} == {"good"}
    assert [verdict.judgement for verdict in judge_records(records, with_hindsight=True)] == ["bad"] * 15 + ["good"] * 6


@pytest.mark.parametrize("n_bright", [1, 2, 4])
def test_a_few_bright_exposures_do_not_make_the_others_cloudy(n_bright):
    records = make_night(n_bright, [*[Scene()] * 6, *[Scene(light=2.0)] * n_bright, *[Scene()] * 3])
    for with_hindsight in (False, True):
        assert not any(verdict.reason for verdict in judge_records(records, with_hindsight=with_hindsight))


@pytest.mark.parametrize("name", ["lamp", "noise"])
def test_in_a_new_field_a_stronger_background_or_a_glow_never_improves_the_grade(name):
    judge, scenes = make_judge(0, is_survey=True), [FAULTS[name](Scene(), s) for s in np.linspace(0.0, 1.0, 8)]
    ranks = [rank(judge(scene)) for scene in scenes]
    assert ranks == sorted(ranks)
    assert ranks[-1] > ranks[0]
    assert all(rank(judge(add_region(scene, "glow", 0.1))) >= alone for scene, alone in zip(scenes, ranks, strict=True))


def test_in_a_new_field_a_lamp_does_not_turn_a_starless_exposure_into_a_flat():
    judge = make_judge(0, is_survey=True)
    assert {judge(Scene(stars_left=0.0, sky=sky)).judgement for sky in (1.0, 5.0, 30.0)} == {"bad"}


def test_thin_cloud_does_not_hide_a_pointing_error():
    verdict = make_judge(0)(FAULTS["pointing"](Scene(light=0.8), 0.8))
    assert (verdict.judgement, verdict.main_cause) == ("bad", "wrong_field")


def test_light_in_tails_is_not_also_counted_as_cloud():
    verdict = make_judge(0)(Scene(in_tails=0.5))
    assert [cause.kind for cause in verdict.causes] == ["tracking"]
    assert next(check.value for check in verdict.checks if check.requirement == "transparency") > 0.95


@pytest.mark.parametrize("system", [0, 1], ids=["catalogue", "earlier exposure"])
@pytest.mark.parametrize("night", [0, 1], ids=["same night", "next night"])
def test_a_corrected_pixel_scale_and_gain_are_no_fault(system, night):
    guessed = [make_features(index, system=system, setup={"gain": 1.0}) for index in range(8)]
    corrected = make_features(
        8,
        night=night,
        system=system,
        fwhm=2.5 * 2.1,
        dimming=0.0 if system else -2.5 * math.log10(1.2),
        sky=1.2 * SKY_E,
        noise=1.2 * math.sqrt(SKY_E + READ_VARIANCE),
        psf={"fwhm_px": 2.5 / 0.6},
        setup={"gain": 1.2, "pixel_arcsec": 0.6 * 2.1},
    )
    assert list(judge_records([*guessed, corrected]))[-1].is_plain
