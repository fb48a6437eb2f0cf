"""Laws that hold for any faults of any strength, tested on seeded random nights of feature records."""

import math
from dataclasses import dataclass, field, replace
from itertools import combinations

import numpy as np
import pytest

from payloads.verdict.causes import SHAPE_GROUPS
from payloads.verdict.features.groups.regions import Region
from payloads.verdict.grades import SEVERITY
from payloads.verdict.judge import judge_features
from payloads.verdict.requirements import load_requirements
from tests.support.features import make_features
from tests.support.judged_series import StoredSeries, judge_records
from tests.support.verdict.series import load_site_requirements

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
        area = max(0.0, 1.0 - sum(region.loss.value for region in self.regions.values()))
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
    "frost": lambda scene, s: add_region(replace(scene, stars_left=1 - s), "starless", s, unusable=s),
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


GRADUAL_FAULTS = ("blur", "drift", "cloud", "obstruction", "lamp", "noise", "tails", "shadow", "short readout")


def make_random_scenes(seed, n):
    """Return scenes with two moderate faults each."""
    rng, scenes = np.random.default_rng(seed), []
    for _ in range(n):
        first, second = rng.choice(GRADUAL_FAULTS, 2, replace=False)
        scenes.append(FAULTS[second](FAULTS[first](Scene(), rng.uniform(0.0, 0.45)), rng.uniform(0.0, 0.45)))
    return scenes


@pytest.mark.parametrize("seed", range(3))
def test_the_loss_that_is_shown_is_the_loss_that_is_graded(seed):
    limit = next(entry.limit for entry in load_requirements().requirements if entry.require == "effective_time")
    for verdict in map(make_judge(seed), make_random_scenes(seed, 30)):
        shown = math.prod(1.0 - (cause.cost or 0.0) for cause in verdict.causes)
        graded = next((check.value for check in verdict.checks if check.requirement == "effective_time"), None)
        if verdict.judgement == "good":
            assert shown >= limit - 0.01, verdict.text
        if graded is not None and not any(cause.grade == "bad" for cause in verdict.causes):
            # A loss that is too small to have a cause is graded all the same.
            assert graded - 0.01 <= shown <= (graded + 0.1 if verdict.judgement.is_miss else 1.0), verdict.text


@pytest.mark.parametrize("seed", range(3))
def test_the_leading_cause_is_the_reason_for_the_grade(seed):
    verdicts = [verdict for verdict in map(make_judge(seed), make_random_scenes(seed, 30)) if verdict.judgement.is_miss]
    for verdict in verdicts:
        leading, decisive = (
            verdict.causes[0],
            [check for check in verdict.checks if check.judgement is verdict.judgement],
        )
        assert leading.grade is verdict.judgement or any(leading.explains(one.requirement) for one in decisive)
        assert (verdict.main_cause, verdict.reason.startswith(leading.text)) == (leading.kind, True)
    assert len(verdicts) > 10


@pytest.mark.parametrize("seed", range(3))
def test_a_limit_of_the_user_is_named_when_it_decides(seed, tmp_path):
    limit = round(np.random.default_rng(seed).uniform(1.5, 2.0), 1)
    requirements = load_site_requirements(
        tmp_path, f"requirements: [{{require: image_quality, limit: {limit}, reason: r, source: s}}]"
    )
    verdict = list(judge_records(make_night(seed, [Scene()] * 8), requirements))[-1]
    assert (verdict.judgement, f"your limit {limit}" in verdict.reason) == ("bad", True), verdict.text


@pytest.mark.slow("judges many series of exposures")
@pytest.mark.parametrize("strength", [0.3, 0.6])
@pytest.mark.parametrize("name", ["blur", "cloud", "obstruction", "tails"])
def test_a_slow_drift_ends_with_the_grade_of_a_sudden_change(name, strength):
    seed, start, end = list(FAULTS).index(name), [Scene()] * 8, FAULTS[name](Scene(), strength)
    drift = [FAULTS[name](Scene(), step) for step in np.linspace(0.0, strength, 60)]
    grades = []
    for scenes in ([*start, *drift], [*start, *[Scene()] * 59, end]):
        *earlier, last = make_night(seed, scenes)
        grades.append(StoredSeries(earlier).judge(last).judgement)
    assert grades[0] == grades[1] != "good"


@pytest.mark.slow("judges many series of exposures")
@pytest.mark.parametrize("seed", range(6))
def test_an_exposure_without_light_is_bad_blames_no_shape_and_changes_no_other_grade(seed):
    rng = np.random.default_rng(seed)
    records = make_night(seed, [*[Scene()] * 5, *make_random_scenes(seed, 9)])
    # Dust and hot pixels can have any shape, and start a photometric system of their own.
    shapes = [
        {"double_fraction": 0.9, "double_distance_arcsec": 12.0},
        {"displaced_fraction": 0.5, "displaced_distance_arcsec": 9.0},
        {},
    ]
    index = int(rng.integers(len(records)))
    remains = make_features(
        index,
        system=records[index].exposure_id,
        fwhm=rng.uniform(0.8, 3.0),
        sources={"n_sources": 6, "n_star_like": 2, "n_stars": 2, "is_recognised": None} | shapes[seed % 3],
    )
    others = records[:index] + records[index + 1 :]
    verdicts = list(judge_records([*others[:index], remains, *others[index:]], with_hindsight=True))
    verdict = verdicts.pop(index)
    assert verdict.judgement == "bad"
    assert not any(cause.kind.spec.group in SHAPE_GROUPS for cause in verdict.causes), verdict.text
    assert list(map(rank, verdicts)) == list(map(rank, judge_records(others, with_hindsight=True)))
