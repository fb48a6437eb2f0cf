"""Say what a limit would reject in a night, and suggest a limit that explains the observers' overrides."""

import math
import statistics
import threading
from collections.abc import Mapping
from pathlib import Path

from pydantic import Field

from payloads.verdict.grades import Judgement, LimitedQuantity
from payloads.verdict.limits import make_check
from payloads.verdict.verdict import Check
from rapid.documents import FrozenModel
from rapid.judging.verdicts import revise_verdicts
from rapid.stores.nightlog.models import collect_overrides
from rapid.stores.nightlog.night import load_compact_exposure_summaries, select_main_pipeline_summaries
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_input import read_observer_input
from rapid.stores.results.observer_limits import ObserverLimitStore, make_requirement
from rapid.stores.results.store import ResultsStore

GENEROUS_LIMITS = {
    LimitedQuantity.IMAGE_QUALITY: 1e4,
    LimitedQuantity.ELLIPTICITY: 1.0,
    LimitedQuantity.TRANSPARENCY: 1e-4,
    LimitedQuantity.SKY: 1e6,
}
"""The quantities that an observer can limit. Judging with these limits shows which value each exposure is checked by."""
TRIAL_SOURCE = "a trial"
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

ChecksByExposure = Mapping[int, Check]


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


def try_limit(
    quantity: LimitedQuantity, limit: float, checks: ChecksByExposure, grades: Mapping[int, Judgement]
) -> LimitTrial:
    """Return what a limit would do to exposures with these checks of its quantity, and these grades by observers."""
    beyond = [
        exposure_id
        for exposure_id, check in checks.items()
        if make_check(quantity, check.value, limit, TRIAL_SOURCE).judgement.is_miss
    ]
    rejected = [exposure_id for exposure_id in beyond if grades.get(exposure_id, Judgement.BAD) is Judgement.BAD]
    return LimitTrial(
        requirement=quantity,
        limit=limit,
        title=quantity.label,
        unit=next((check.unit for check in checks.values()), quantity.unit),
        is_upper=quantity.is_upper,
        n_checked=len(checks),
        rejected=rejected,
        n_kept=len(beyond) - len(rejected),
    )


def suggest_limit(
    checks: Mapping[LimitedQuantity, ChecksByExposure], grades: Mapping[int, Judgement], overridden: frozenset[int]
) -> LimitTrial | None:
    """Return the limit that rejects the exposures which were overridden to Bad, and the fewest others.

    A limit does not explain them if it rejects an exposure that an observer has kept, or the night's median exposure
    while most of its rejects have no grade by an observer. None is returned if no limit explains them.
    """
    unwanted = [exposure_id for exposure_id in overridden if grades.get(exposure_id) is Judgement.BAD]
    trials = []
    for quantity, of_quantity in checks.items():
        # With this sign, a larger number is always the worse one.
        sign = 1.0 if quantity.is_upper else -1.0
        badness = {exposure_id: sign * check.value for exposure_id, check in of_quantity.items() if check.value}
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


class LimitTrials:
    """Tries limits on a camera's nights. The night is judged once for many trials. Threads may share it."""

    def __init__(self, results: ResultsStore, camera: str, *, run: str, requirements: Path | None) -> None:
        self._results, self._camera, self._run, self._requirements = results, camera, run, requirements
        self._limits = ObserverLimitStore(results.engine)
        self._checks: dict[LimitedQuantity, dict[int, Check]] = {}
        self._checked: object = None
        self._judging = threading.Lock()

    def try_limit(self, day_obs: int, quantity: LimitedQuantity, limit: float) -> LimitTrial:
        """Return what a limit on one of the `GENEROUS_LIMITS` would do."""
        grades = collect_overrides(NightLog(self._results.engine).entries(self._camera, day_obs=day_obs))
        return try_limit(quantity, limit, self._read_checks(day_obs)[quantity], grades)

    def suggest(self, day_obs: int) -> LimitTrial | None:
        """Return a limit that explains the overrides which were made since a limit was last accepted."""
        entries = NightLog(self._results.engine).entries(self._camera, day_obs=day_obs)
        accepted = [limit.created_at for limit in self._limits.list_in_force(self._camera, day_obs)]
        overridden = frozenset(
            entry.exposure_id
            for entry in entries
            if entry.exposure_id and entry.is_override and all(entry.created_at > time for time in accepted)
        )
        if len(overridden) < MIN_OVERRIDES:
            return None
        return suggest_limit(self._read_checks(day_obs), collect_overrides(entries), overridden)

    def _read_checks(self, day_obs: int) -> Mapping[LimitedQuantity, ChecksByExposure]:
        results, camera = self._results, self._camera
        in_force = self._limits.read_requirements(camera, day_obs, self._requirements)
        state = day_obs, results.nights(camera), in_force, read_observer_input(results.engine, camera)
        with self._judging:
            if state != self._checked:
                self._checks, self._checked = self._judge(day_obs), state
            return self._checks

    def _judge(self, day_obs: int) -> dict[LimitedQuantity, dict[int, Check]]:
        summaries = load_compact_exposure_summaries(self._results, self._camera, day_obs, run=self._run)
        trial = [make_requirement(self._camera, *item, source=TRIAL_SOURCE) for item in GENEROUS_LIMITS.items()]
        checks: dict[LimitedQuantity, dict[int, Check]] = {quantity: {} for quantity in GENEROUS_LIMITS}
        for summary, verdict in revise_verdicts(
            select_main_pipeline_summaries(summaries), self._results, requirements=self._requirements, trial=trial
        ):
            for check in verdict.checks:
                if check.value is not None and (check.requirement, check.limit) in GENEROUS_LIMITS.items():
                    checks[LimitedQuantity(check.requirement)][summary.exposure] = check
        return checks
