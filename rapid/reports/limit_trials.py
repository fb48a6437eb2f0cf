"""Say how a limit would change the grades of a night, and suggest a limit that explains the observers' overrides."""

import math
import statistics
from collections.abc import Iterable, Mapping
from pathlib import Path

from pydantic import Field

from payloads.verdict.grades import Judgement, LimitedQuantity
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera
from rapid.documents import FrozenModel
from rapid.judging.hindsight import Hindsight
from rapid.judging.verdicts import revise_verdicts
from rapid.stores.nightlog.models import collect_grades
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.opinions import NO_OPINION, decide_grades, read_opinions
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.observer_limits import (
    OBSERVERS_QUANTITIES,
    TRIAL_SOURCE,
    ObserverLimitStore,
    make_requirement,
)
from rapid.stores.results.store import ResultsStore

MIN_OVERRIDES = 3
"""Number of overrides from which a limit is suggested. One or two are the worst in some quantity by chance."""
MIN_CONTRASTS = {
    LimitedQuantity.IMAGE_QUALITY: 1.1,
    LimitedQuantity.ELLIPTICITY: 1.5,
    LimitedQuantity.TRANSPARENCY: 1.1,
    LimitedQuantity.SKY: 1.5,
}
"""Factor by which rejects must be worse than the other exposures, for a quantity to be what the observer has seen.

Anything that drifts sets a night's last exposures apart, and so tight a limit would reject most of another night.
"""

ValuesByExposure = Mapping[int, float]
GradesByExposure = Mapping[int, Judgement]


class GradeChange(FrozenModel):
    """An exposure whose grade a limit would change."""

    exposure_id: int
    before: Judgement
    after: Judgement


class LimitTrial(FrozenModel):
    """What a limit would do to a night."""

    requirement: LimitedQuantity
    limit: float
    title: str = Field(description="Name of the quantity, for display.")
    unit: str
    is_upper: bool
    n_checked: int = Field(
        description="Number of exposures to which it would apply; a more specific limit precedes it."
    )
    rejected: list[int] = Field(description="The exposures beyond it, except those that an observer wants to keep.")
    n_kept: int = Field(description="Number of exposures beyond it that keep an observer's Good or Usable.")
    changes: list[GradeChange] = Field(default_factory=list, description="All changes of the grades that count.")
    n_bad: tuple[int, int] = Field(default=(0, 0), description="Number of Bad exposures of the sky, before and after.")
    n_judged: int = Field(
        default=0, description="Number of exposures of the sky with a grade, of which `n_bad` counts."
    )


def _list_beyond(quantity: LimitedQuantity, limit: float, values: ValuesByExposure) -> list[int]:
    return [one for one, value in values.items() if (value > limit if quantity.is_upper else value < limit)]


def try_limit(
    quantity: LimitedQuantity, limit: float, values: ValuesByExposure, grades: Mapping[int, Judgement]
) -> LimitTrial:
    """Return what a limit would do to exposures with these values of its quantity, and these grades by observers."""
    beyond = _list_beyond(quantity, limit, values)
    rejected = [exposure_id for exposure_id in beyond if grades.get(exposure_id, Judgement.BAD) is Judgement.BAD]
    return LimitTrial(
        requirement=quantity,
        limit=limit,
        title=quantity.label,
        unit=quantity.unit,
        is_upper=quantity.is_upper,
        n_checked=len(values),
        rejected=rejected,
        n_kept=len(beyond) - len(rejected),
    )


def suggest_limit(
    values: Mapping[LimitedQuantity, ValuesByExposure], grades: Mapping[int, Judgement], overridden: frozenset[int]
) -> LimitTrial | None:
    """Return the limit that rejects the exposures which were overridden to Bad, and the fewest others.

    A limit does not explain them if it rejects an exposure that an observer has kept, or the night's median exposure
    while most of its rejects have no grade by an observer. None is returned if no limit explains them.
    """
    unwanted = [exposure_id for exposure_id in overridden if grades.get(exposure_id) is Judgement.BAD]
    trials = []
    for quantity, of_quantity in values.items():
        # With this sign, a larger number is always the worse one.
        sign = 1.0 if quantity.is_upper else -1.0
        badness = {exposure_id: sign * value for exposure_id, value in of_quantity.items() if value}
        if len(unwanted) < MIN_OVERRIDES or not badness.keys() >= set(unwanted):
            continue
        mildest = min(badness[exposure_id] for exposure_id in unwanted)
        if (nearest := max((value for value in badness.values() if value < mildest), default=None)) is None:
            continue

        of_rejects = statistics.median(badness[exposure_id] for exposure_id in unwanted)
        of_others = statistics.median(value for value in badness.values() if value < mildest)
        if max(of_rejects / of_others, of_others / of_rejects) < MIN_CONTRASTS[quantity]:
            continue

        trial = try_limit(quantity, abs(_round_between(nearest, mildest)), of_quantity, grades)
        is_selective = mildest > statistics.median(badness.values()) or 2 * len(unwanted) > len(trial.rejected)
        if is_selective and not trial.n_kept and (trial.limit <= 1.0 or not quantity.is_fraction):
            trials.append(trial)
    return min(trials, key=lambda trial: len(trial.rejected), default=None)


def _round_between(low: float, high: float) -> float:
    """Return a number with few digits between two others.

    Examples
    --------
    >>> _round_between(2.31, 2.58), _round_between(2.31, 2.34)
    (2.4, 2.33)
    """
    return round((low + high) / 2, math.ceil(-math.log10(0.9 * (high - low))))


def list_unexplained_overrides(results: ResultsStore, camera: str, day_obs: int) -> frozenset[int]:
    """Return the exposures that were overridden since a limit was last accepted; none if too few suggest a limit."""
    accepted = [limit.created_at for limit in ObserverLimitStore(results.engine).list_in_force(camera, day_obs)]
    overridden = frozenset(
        entry.exposure_id
        for entry in NightLog(results.engine).entries(camera, day_obs=day_obs)
        if entry.exposure_id and entry.is_override and all(entry.created_at > time for time in accepted)
    )
    return overridden if len(overridden) >= MIN_OVERRIDES else frozenset()


class LimitTrials:
    """Tries limits on the stored values of one night. Only an exposure whose grade a limit may raise is judged again.

    Parameters
    ----------
    summaries
        The stored summaries of the night.
    """

    def __init__(
        self,
        results: ResultsStore,
        camera: Camera,
        day_obs: int,
        summaries: Iterable[ExposureSummary],
        hindsight: Hindsight,
        *,
        requirements: Path | None,
    ) -> None:
        self._results, self._camera, self._day_obs = results, camera, day_obs
        self._summaries = [summary for summary in select_main_pipeline_summaries(summaries) if summary.is_sky]
        self._hindsight, self._requirements = hindsight, requirements

    def try_limit(self, quantity: LimitedQuantity, limit: float) -> LimitTrial:
        """Return what a limit on one of the `OBSERVERS_QUANTITIES` would do."""
        opinions, values = read_opinions(self._results, self._camera.name, self._day_obs), self._list_values(quantity)
        before, after = self._grade(quantity, limit)
        changes = _compare_grades(before, after)
        n_bad = tuple(list(grades.values()).count(Judgement.BAD) for grades in (before, after))
        overrides, _ = decide_grades(opinions, dict.fromkeys(opinions, Judgement.BAD))
        outcome = {"changes": changes, "n_bad": n_bad, "n_judged": len(before)}
        if quantity is LimitedQuantity.IMAGE_QUALITY and not self._camera.has_pixel_scale:
            return try_limit(quantity, limit, values, overrides).model_copy(update=outcome | {"unit": "px"})
        return try_limit(quantity, limit, values, overrides).model_copy(update=outcome)

    def list_changes(self, quantity: LimitedQuantity, limit: float | None) -> list[GradeChange]:
        """Return how the grades that count would change with another limit, or without the observer's."""
        return _compare_grades(*self._grade(quantity, limit))

    def _grade(self, quantity: LimitedQuantity, limit: float | None) -> tuple[GradesByExposure, GradesByExposure]:
        """Return the grades that count now, and those that would."""
        verdicts = {one.exposure: verdict for one in self._summaries if (verdict := self._hindsight.get_verdict(one))}
        computed = {exposure_id: verdict.counted_grade for exposure_id, verdict in verdicts.items()}
        if limit is None:  # The site's limit may be stricter or milder, so any grade may change.
            tried, uncertain, trial = {}, set(verdicts), []
        else:
            tried = dict.fromkeys(_list_beyond(quantity, limit, self._list_values(quantity)), Judgement.BAD)
            uncertain = {one for one, verdict in verdicts.items() if one not in tried and _may_rise(verdict, quantity)}
            trial = [make_requirement(self._camera.name, quantity, limit, source=TRIAL_SOURCE)]
        summaries = [summary for summary in self._summaries if summary.exposure in uncertain]
        for summary, revised in revise_verdicts(
            summaries, self._results, requirements=self._requirements, trial=trial, without=quantity
        ):
            tried[summary.exposure] = revised.verdict.counted_grade

        opinions = read_opinions(self._results, self._camera.name, self._day_obs)
        before, after = (
            {one: opinions.get(one, NO_OPINION).apply(grade) or grade for one, grade in grades.items()}
            for grades in (computed, computed | tried)
        )
        return before, after

    def suggest(self, overridden: frozenset[int]) -> LimitTrial | None:
        """Return a limit that explains some overrides."""
        entries = NightLog(self._results.engine).entries(self._camera.name, day_obs=self._day_obs)
        values = {quantity: self._list_values(quantity) for quantity in OBSERVERS_QUANTITIES}
        found = suggest_limit(values, collect_grades(entries), overridden)
        return self.try_limit(found.requirement, found.limit) if found else None

    def _list_values(self, quantity: LimitedQuantity) -> ValuesByExposure:
        values = ((summary.exposure, self._hindsight.get_values(summary).get(quantity)) for summary in self._summaries)
        return {exposure_id: value for exposure_id, value in values if value is not None}


def _compare_grades(before: GradesByExposure, after: GradesByExposure) -> list[GradeChange]:
    return [
        GradeChange(exposure_id=exposure_id, before=grade, after=after[exposure_id])
        for exposure_id, grade in before.items()
        if after[exposure_id] is not grade
    ]


def _may_rise(verdict: Verdict, quantity: LimitedQuantity) -> bool:
    """Return whether a limit that an exposure meets may excuse something that lowers its grade."""
    if verdict.judgement is Judgement.GOOD:
        return False
    missed = {check.requirement for check in verdict.checks if check.judgement.is_miss}
    is_explained = any(cause.explains(quantity) for cause in verdict.causes_to_correct)
    return is_explained or not missed.isdisjoint({quantity, LimitedQuantity.EFFECTIVE_TIME})
