"""Run alert rules on the stored data of a past night (a *trial*), to see when they would have fired."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial

from pydantic import Field

from rapid.alerts.exposures import AlertExposure, read_history
from rapid.alerts.monitor import AlertMonitor
from rapid.alerts.rules import DAY_S, AlertRule
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import make_exposure_id
from rapid.definitions.exposure.simulated_clock import list_clock_readings, to_night_time
from rapid.definitions.telemetry import SeriesStatistic
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RapidError
from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.night_state import NightStateStore
from rapid.stores.alerts.store import start_of_observing_day
from rapid.stores.results.models import ExposureSummary, Scalar
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

EVALUATION_INTERVAL_S = 30.0
"""Interval in seconds at which the rules are evaluated between exposures."""

ReadTelemetry = Callable[[SeriesStatistic, Sequence[datetime]], list[Scalar]]


class TrialAlert(NoExtraFieldsModel):
    """The start of an alert, or a rise of its severity."""

    at: datetime
    text: str
    exposure_id: int | None
    resolved_at: datetime | None = Field(
        default=None,
        description="When a new alert was resolved, after any relapses; null if it outlasts the trial, and for a rise.",
    )


class RuleTrial(NoExtraFieldsModel):
    """What a rule would have done in a night."""

    calls: list[TrialAlert] = Field(default_factory=list, description="The alerts that it would have raised.")
    rises: list[TrialAlert] = Field(
        default_factory=list, description="When it would have made a firing alert more severe."
    )
    warning: str = Field(default="", description="Set if the rule's telemetry mixes several sensors.")
    not_tried: str = Field(default="", description="The reason, if the rule had no values.")


def try_rules(
    rules: Sequence[AlertRule],
    results: ResultsStore,
    camera: Camera,
    day_obs: int,
    *,
    telemetry: ReadTelemetry,
    summaries: Iterable[ExposureSummary] | None = None,
) -> dict[str, RuleTrial]:
    """Return the trial of each rule by name, for the stored summaries and the telemetry of an observing day.

    ``summaries`` take the place of the stored ones of that day. The trial then ends with the last of them.
    """
    start = start_of_observing_day(camera, day_obs)
    history = read_history(results, camera.name, before=make_exposure_id(day_obs, 0))
    monitor = AlertMonitor(
        camera, rules, now=start, history=(replace(old_exposure, is_current=False) for old_exposure in history)
    )
    monitor.recent.tonight.clear()  # the previous night is used only to learn which amplifiers were already dead
    monitor.update_readings()
    engine = monitor.engine
    updates_by_time: defaultdict[datetime, list[Callable[[], None]]] = defaultdict(list)
    trials = {rule.name: RuleTrial(not_tried=_explain_missing_values(rule)) for rule in rules}

    stored = iter_summaries(results, camera.name, day_obs=day_obs)
    exposures = list(map(AlertExposure.from_summary, stored if summaries is None else summaries))
    for exposure in sorted(exposures, key=lambda exposure: (exposure.is_master, exposure.exposure_id)):
        at = exposure.taken_at
        updates_by_time[at] += [
            partial(monitor.add_exposure, replace(exposure, summarised_at=at), now=at),
            monitor.update_readings,
        ]
    if updates_by_time:
        first, last = min(updates_by_time), max(updates_by_time)
        for moment in _list_times(start, EVALUATION_INTERVAL_S):
            if summaries is None or first <= moment <= last:
                updates_by_time[moment].append(partial(monitor.update_cadences_since_last_image, moment))
    readings = list_clock_readings(exposure.values for exposure in exposures)
    for change in NightStateStore(results.engine).of_night(camera.name, start, readings):
        at = to_night_time(change.at or start, readings)
        updates_by_time[at].append(partial(monitor.set_night, change.model_copy(update={"at": at})))
    for rule, series in ((rule, rule.telemetry) for rule in rules if rule.telemetry):
        moments = _list_times(start, series.every_s)
        try:
            for moment, value in zip(moments, telemetry(series, moments), strict=True):
                updates_by_time[moment].append(partial(engine.add_value, rule, value, at=moment))
        except RapidError as error:
            trials[rule.name].not_tried = error.message

    severity_ranks: dict[str, int] = {}
    firing_keys: set[str] = set()
    last_alerts: dict[str, TrialAlert] = {}
    for moment, apply_update in (
        (at, apply_update) for at in sorted(updates_by_time) for apply_update in updates_by_time[at]
    ):
        apply_update()
        new_firing_keys = set()
        for problem in monitor.decide(moment):
            trial, is_new = trials[problem.rule], problem.key not in firing_keys and not problem.is_relapse
            _record_alert(trial, problem, moment, severity_ranks, is_new=is_new)
            if is_new:
                last_alerts[problem.key] = trial.calls[-1]
            new_firing_keys.add(problem.key)
        for key in (firing_keys ^ new_firing_keys) & last_alerts.keys():
            last_alerts[key].resolved_at = None if key in new_firing_keys else moment
        firing_keys = new_firing_keys
        for rule in rules:
            if trials[rule.name].not_tried and engine.newest(rule) is not None:
                trials[rule.name].not_tried = ""
    for rule in rules:
        if rule.only_while and trials[rule.only_while].not_tried:
            trials[rule.name].not_tried = f"it depends on {rule.only_while}"
    return trials


def _record_alert(
    trial: RuleTrial, problem: AlertCondition, at: datetime, severity_ranks: dict[str, int], *, is_new: bool
) -> None:
    """Record the start of an alert or a rise of its severity. ``severity_ranks`` has the maxima by key."""
    if is_new or problem.severity.rank > severity_ranks[problem.key]:
        severity_ranks[problem.key] = problem.severity.rank
        # The field `calls` lists the new alerts, and `rises` the increases of severity.
        (trial.calls if is_new else trial.rises).append(
            TrialAlert(at=at, text=problem.text, exposure_id=problem.exposure_id)
        )


def _list_times(start: datetime, step_s: float) -> list[datetime]:
    """Return evenly spaced times of a day, up to the present."""
    elapsed_s = min(DAY_S, (datetime.now(start.tzinfo) - start).total_seconds())
    return [start + timedelta(seconds=n * step_s) for n in range(1, int(elapsed_s / step_s) + 1)]


def _explain_missing_values(rule: AlertRule) -> str:
    if rule.formula is not None:
        return f"no exposure of its image types has a value for {rule.formula}"
    if rule.telemetry is not None:
        return f"{rule.telemetry.measurement} has no sample of {rule.telemetry.field}"
    return "its past values are not stored"
