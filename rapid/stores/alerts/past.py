"""Try rules on a past night, to see when they would have fired."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial

from pydantic import Field

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import make_exposure_id
from rapid.definitions.telemetry import SeriesStatistic
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RapidError
from rapid.stores.alerts.exposures import AlertExposure, read_history
from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.monitor import Monitor
from rapid.stores.alerts.night_state import NightStateStore
from rapid.stores.alerts.rules import DAY_S, AlertRule
from rapid.stores.alerts.store import start_of_day
from rapid.stores.results.models import Scalar
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

STEP_S = 30.0
"""Time between two decisions without a new value [s]."""

ReadTelemetry = Callable[[SeriesStatistic, Sequence[datetime]], list[Scalar]]


class TrialAlert(NoExtraFieldsModel):
    """The start of an alert, or a rise of its severity."""

    at: datetime
    text: str
    exposure_id: int | None


class RuleTrial(NoExtraFieldsModel):
    """What a rule would have done in a night."""

    calls: list[TrialAlert] = Field(default_factory=list, description="The alerts that it would have raised.")
    rises: list[TrialAlert] = Field(
        default_factory=list, description="When it would have made a firing alert more severe."
    )
    warning: str = Field(default="", description="Set if the rule's telemetry mixes several sensors.")
    not_tried: str = Field(default="", description="The reason, if the rule had no values.")


def try_rules(
    rules: Sequence[AlertRule], results: ResultsStore, camera: Camera, day_obs: int, *, telemetry: ReadTelemetry
) -> dict[str, RuleTrial]:
    """Return the trial of each rule by name, for the stored summaries and the telemetry of an observing day."""
    start = start_of_day(camera, day_obs)
    history = read_history(results, camera.name, before=make_exposure_id(day_obs, 0))
    monitor = Monitor(camera, rules, now=start, history=(replace(past, is_current=False) for past in history))
    monitor.recent.tonight.clear()  # the night before only tells which amplifiers were already dead
    monitor.update_readings()
    engine = monitor.engine
    steps: defaultdict[datetime, list[Callable[[], None]]] = defaultdict(list)
    trials = {rule.name: RuleTrial(not_tried=_explain_missing_values(rule)) for rule in rules}

    exposures = map(AlertExposure.from_summary, iter_summaries(results, camera.name, day_obs=day_obs))
    for exposure in sorted(exposures, key=lambda exposure: (exposure.is_master, exposure.exposure_id)):
        at = exposure.taken_at
        steps[at] += [partial(monitor.add_exposure, replace(exposure, known_at=at), now=at), monitor.update_readings]
    for moment in _list_times(start, STEP_S) if steps else ():
        steps[moment].append(partial(monitor.update_missed_cadences, moment))
    for change in NightStateStore(results.engine).between(camera.name, start, start + timedelta(days=1)):
        steps[change.at or start].append(partial(monitor.set_night, change))
    for rule, series in ((rule, rule.telemetry) for rule in rules if rule.telemetry):
        moments = _list_times(start, series.every_s)
        try:
            for moment, value in zip(moments, telemetry(series, moments), strict=True):
                steps[moment].append(partial(engine.add_value, rule, value, at=moment))
        except RapidError as error:
            trials[rule.name].not_tried = error.message

    ranks: dict[str, int] = {}
    firing: set[str] = set()
    for moment, step in ((at, step) for at in sorted(steps) for step in steps[at]):
        step()
        now_firing = set()
        for problem in monitor.decide(moment):
            _record(trials[problem.rule], problem, moment, ranks, was_firing=problem.key in firing)
            now_firing.add(problem.key)
        firing = now_firing
        for rule in rules:
            if trials[rule.name].not_tried and engine.newest(rule) is not None:
                trials[rule.name].not_tried = ""
    for rule in rules:
        if rule.only_while and trials[rule.only_while].not_tried:
            trials[rule.name].not_tried = f"it depends on {rule.only_while}"
    return trials


def _record(
    trial: RuleTrial, problem: AlertCondition, at: datetime, ranks: dict[str, int], *, was_firing: bool
) -> None:
    """Record the start of an alert or a rise of its severity. ``ranks`` keeps the highest severity of each episode."""
    is_new = not was_firing and not problem.is_relapse
    if is_new or problem.severity.rank > ranks[problem.key]:
        ranks[problem.key] = problem.severity.rank
        (trial.calls if is_new else trial.rises).append(
            TrialAlert(at=at, text=problem.text, exposure_id=problem.exposure_id)
        )


def _list_times(start: datetime, step_s: float) -> list[datetime]:
    """Return evenly spaced times of a day, up to the present."""
    elapsed_s = min(DAY_S, (datetime.now(start.tzinfo) - start).total_seconds())
    return [start + timedelta(seconds=n * step_s) for n in range(1, int(elapsed_s / step_s) + 1)]


def _explain_missing_values(rule: AlertRule) -> str:
    if rule.summary is not None:
        return f"no exposure of its image types has a value for {rule.summary}"
    if rule.telemetry is not None:
        return f"{rule.telemetry.measurement} has no sample of {rule.telemetry.field}"
    return "its past values are not stored"
