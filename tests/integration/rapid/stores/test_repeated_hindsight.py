"""A pass that reuses the last one gives the verdicts of a full pass, and repeats only those that a change affects."""

import contextlib
import random
import statistics
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from payloads.verdict.grades import Judgement, LimitedQuantity
from rapid.definitions.camera.store import load_camera
from rapid.gather.settling.last_pass import LastPass
from rapid.gather.settling.night_pass import store_hindsight
from rapid.judging import series
from rapid.judging.hindsight import judge_whole_night, read_stored_hindsight
from rapid.judging.verdicts import judge_summary
from rapid.reports.keepers import SettledNights, graded_exposures
from rapid.reports.limit_trials import LimitTrials
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results import night_sample
from rapid.stores.results.due import NightKey
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.store import open_results
from tests.support.features import make_features
from tests.support.judged_series import make_summary_of

CAMERA, NOW = "LATISS", datetime(2026, 12, 1, tzinfo=UTC)
DAY_OBS = make_features(0, night=1).day_obs


class Night:
    """A night whose passes follow each other, as in a gather."""

    def __init__(self, results):
        self.results, self.camera, self.key = results, load_camera(CAMERA), NightKey(CAMERA, "prompt", DAY_OBS)
        self._last_pass, self._lease = LastPass(self.key), SettlingLease(results.engine, CAMERA)
        self._lease.acquire()

    def expose(self, index, *, night=1, **values):
        record = make_features(index, night=night, setup={"camera": CAMERA}, **values)
        summary = make_summary_of(record)
        summary.verdict = judge_summary(summary, self.results, features=record, camera=self.camera)
        self.results.put_summary(summary)

    def grade(self, index):
        grades = {"verdict": Judgement.BAD, "judged": Judgement.GOOD}
        exposure_id = DAY_OBS * 100_000 + index + 1
        NightLog(self.results.engine).write(CAMERA, DAY_OBS, author="Ann", now=NOW, exposure_id=exposure_id, **grades)

    def limit(self, quantity, value):
        ObserverLimitStore(self.results.engine).accept(CAMERA, DAY_OBS, quantity, value, author="Ann", now=NOW)

    def settle(self):
        options = {"camera": self.camera, "requirements": None, "last_pass": self._last_pass}
        list(store_hindsight(self.key, self.results, self._lease, **options))
        return read_stored_hindsight(self.results, self.key)

    def try_limit(self, quantity, value):
        hindsight, summaries = self.settle(), self.results.summaries(CAMERA, day_obs=DAY_OBS, limit=None)
        trials = LimitTrials(self.results, self.camera, DAY_OBS, summaries, hindsight, requirements=None)
        return trials.try_limit(quantity, value)

    def read_grades(self):
        self.settle()
        return SettledNights(self.results, self.camera).read_grades(DAY_OBS).exposures


@pytest.fixture
def night():
    with contextlib.closing(open_results(":memory:")) as results:
        yield Night(results)


@pytest.fixture
def small_samples(monkeypatch):
    """Make a night of twenty exposures a long one."""
    monkeypatch.setattr(night_sample, "N_NEWEST", 4)
    monkeypatch.setattr(night_sample, "N_SAMPLED", 4)
    monkeypatch.setattr(night_sample, "N_ADDED_AT_ONCE", 4)
    monkeypatch.setattr("rapid.stores.results.features.MAX_SAME_FIELD_EXPOSURES", 4)


@pytest.fixture
def assess(monkeypatch):
    mock = Mock(wraps=series.assess_features)
    monkeypatch.setattr(series, "assess_features", mock)
    return mock


def draw_conditions(rng):
    return {
        "fwhm": rng.choice([2.5, 2.5, 2.5, 1.8, 3.6, 6.0]) * rng.uniform(0.95, 1.05),
        "dimming": rng.choice([0.0, 0.0, 0.0, 0.3, 1.0]) + rng.gauss(0.0, 0.02),
        "ellipticity": rng.choice([0.08, 0.08, 0.08, 0.2, 0.4]),
        "sky": rng.choice([900.0, 900.0, 900.0, 4000.0]),
    }


@pytest.mark.usefixtures("small_samples")
@pytest.mark.parametrize("seed", range(3))
def test_after_any_changes_the_stored_hindsight_is_that_of_a_full_pass(night, seed):
    rng, n_exposed = random.Random(seed), 12
    for index in range(n_exposed):
        night.expose(index, **draw_conditions(rng))

    for change in rng.choices(["new", "again", "grade", "limit", "other night"], [6, 2, 3, 1, 1], k=20):
        if change == "new":
            night.expose(n_exposed, **draw_conditions(rng))
            n_exposed += 1
        elif change == "again":
            night.expose(rng.randrange(n_exposed), **draw_conditions(rng))
        elif change == "grade":
            night.grade(rng.randrange(n_exposed))
        elif change == "limit":
            night.limit(LimitedQuantity.IMAGE_QUALITY, rng.uniform(2.0, 4.0))
        else:
            night.expose(rng.randrange(5), night=rng.choice([0, 2]), **draw_conditions(rng))

        assert night.settle() == judge_whole_night(night.results, CAMERA, DAY_OBS), change
    assert night.read_grades() == graded_exposures(night.results, CAMERA, DAY_OBS)


@pytest.mark.usefixtures("small_samples")
def test_in_a_long_night_most_exposures_and_grades_affect_only_their_neighbours(night, assess):
    def count_verdicts():
        assess.reset_mock()
        night.settle()
        return assess.call_count

    for index in range(40):
        night.expose(index, dimming=1e-4 * index)
    assert [count_verdicts(), count_verdicts()] == [40, 0]

    after_exposures, after_grades = [], []
    for index in range(40, 47):
        night.expose(index, dimming=-1e-4 * index)
        after_exposures.append(count_verdicts())
        night.grade(4 * (index - 40) + 7)
        after_grades.append(count_verdicts())
    assert 0 < statistics.median(after_exposures) <= 5
    assert 0 < statistics.median(after_grades) <= 5


@pytest.mark.usefixtures("small_samples")
@pytest.mark.parametrize("fault", [("fwhm", 6.0), ("dimming", 1.0)])
def test_the_good_end_of_a_long_night_shows_the_fault_of_all_before_it(night, fault):
    for index in range(39):
        night.expose(index, **({fault[0]: fault[1] + 0.2 * (index % 5)} if index < 33 else {}))
    assert {exposure.grade for exposure in night.read_grades()[:33]} == {Judgement.BAD}


@pytest.mark.parametrize(
    ("quantity", "value"),
    [("image_quality", 2.2), ("image_quality", 4.0), ("ellipticity", 0.15), ("ellipticity", 0.5), ("transparency", 0.3), ("transparency", 0.9)],
)  # fmt: skip
def test_a_trial_foretells_the_grades_and_judges_no_good_exposure(night, assess, quantity, value):
    rng = random.Random(1)
    for index in range(20):
        night.expose(index, **draw_conditions(rng))
    before = {exposure.exposure_id: exposure.grade for exposure in night.read_grades()}

    assess.reset_mock()
    trial = night.try_limit(LimitedQuantity(quantity), value)
    assert Judgement.GOOD not in {before[call.args[0].exposure_id] for call in assess.call_args_list}

    night.limit(LimitedQuantity(quantity), value)
    changed = {one.exposure_id: one.grade for one in night.read_grades() if one.grade is not before[one.exposure_id]}
    assert changed
    assert {change.exposure_id: change.after for change in trial.changes} == changed
