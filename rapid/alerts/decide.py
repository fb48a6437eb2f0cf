"""The rule engine: decide which problems exist from the readings (the recent values) of all rules. No clock, no I/O.

A stored alert includes its readings and the state of its episode. After a restart, the head therefore continues the alert
and notifies nobody twice. Rules on exposure summaries use the times of the exposures and not the wall clock,
so a night gives the same episodes at any speed of processing.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from itertools import groupby, takewhile
from typing import Any, NamedTuple

from payloads.measured import as_finite_float
from payloads.verdict.verdict import recall_advice
from rapid.alerts.episodes import Episode, find_unresolved
from rapid.alerts.exposures import AlertExposure
from rapid.alerts.formula import evaluate
from rapid.alerts.rules import PLACEHOLDER, AlertRule, SystemValue, sort_by_dependency
from rapid.base.text.plain_text import one_line
from rapid.definitions.exposure.ids import exposure_id_to_seq_num
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.alerts.models import (
    MAX_READINGS,
    Alert,
    AlertCondition,
    Order,
    Reading,
    Resolution,
    Severity,
    join_actions,
)
from rapid.stores.alerts.night_state import NightState
from rapid.stores.results.models import Scalar

MAX_VALUE_LENGTH = 200
"""Maximum length of a text value."""

OLD_DATA_NOTE = "Nobody was notified, because the exposure is old."


class _ExposureReadings:
    """The readings of one exposure, which stay the same while it is among the recent ones."""

    def __init__(self, exposure: AlertExposure, rules: Iterable[AlertRule]) -> None:
        self.exposure = exposure
        self.rule_names = {rule.name for rule in rules if rule.formula and _applies_to_exposure(rule, exposure)}
        self.by_rule: dict[str, Reading | None] = {}
        self.by_group: dict[str, Reading | None] = {}

    def read_formula(self, rule: AlertRule) -> Reading | None:
        if rule.name not in self.by_rule:
            value = _to_scalar(evaluate(rule.formula or "", self.exposure.values))
            self.by_rule[rule.name] = _make_reading(self.exposure, value) if rule.is_usable_reading(value) else None
        return self.by_rule[rule.name]

    def read_grade(self, group: str) -> Reading | None:
        if group not in self.by_group:
            grade = self.exposure.find_grade(group)
            self.by_group[group] = None if grade is None else _make_reading(self.exposure, grade)
        return self.by_group[group]


class _Streaks(NamedTuple):
    """The readings of a subject, those since it was last resolved, and the runs among these that meet the rule."""

    readings: list[Reading]
    unresolved: list[Reading]
    streaks: list[list[Reading]]

    @classmethod
    def find(cls, rule: AlertRule, readings: list[Reading]) -> "_Streaks":
        unresolved = find_unresolved(rule, readings)
        groups = groupby(unresolved, lambda reading: rule.is_met(reading.value))
        return cls(readings.copy(), unresolved, [list(group) for is_met, group in groups if is_met])


class RuleEngine:
    """Holds the newest readings of the rules. Call `decide` after each new reading, and as time passes.

    A rule may watch several *subjects*, each with an alert of its own: disks, types of calibration, or groups of causes.

    Parameters
    ----------
    alerts
        The firing alerts, and those whose cooldown or episode may not be over.

    Attributes
    ----------
    resolutions
        The reason why each problem was resolved, by its key.
    """

    def __init__(self, rules: Sequence[AlertRule], alerts: Iterable[Alert] = ()) -> None:
        self.night_state = NightState.OBSERVING
        self.resolutions: dict[str, Resolution] = {}
        self._rules = {rule.name: rule for rule in sort_by_dependency(rules)}
        self._readings: dict[str, dict[str, list[Reading]]] = {rule.name: {} for rule in rules}
        self._exposures: dict[int | None, AlertExposure] = {}
        self._exposure_delay = timedelta(0)
        self._exposure_readings: dict[int, _ExposureReadings] = {}
        self._streaks: dict[tuple[str, str], _Streaks] = {}
        self._met_since: dict[tuple[str, str], datetime] = {}
        self._active_rule_subjects: set[tuple[str, str]] = set()
        self._started_at: dict[str, datetime] = {}
        self._episodes: dict[str, Episode] = {}
        for alert in sorted(alerts, key=lambda alert: alert.begun_at):
            problem = alert.problem
            self._started_at[problem.key] = alert.begun_at
            if problem.rule not in self._rules or alert.resolution is Resolution.CORRECTED:
                continue
            self._episodes[problem.key] = Episode(problem, is_firing=alert.is_open, last_seen_at=problem.last_met_at)
            if alert.is_open:
                self._readings[problem.rule][problem.subject] = list(problem.readings)
                self._active_rule_subjects.add((problem.rule, problem.subject))

    # Readings

    def newest(self, rule: AlertRule) -> Reading | None:
        """Return the newest reading of a rule."""
        newest_by_subject = (readings[-1] for readings in self._readings[rule.name].values() if readings)
        return max(newest_by_subject, key=lambda reading: reading.at, default=None)

    def add_value(self, rule: AlertRule, value: Any, *, at: datetime) -> None:
        """Add a value of a rule's telemetry or topic."""
        if rule.is_usable_reading(value := _to_scalar(value)):
            self._add_reading(rule, "", Reading(at=at, value=value))

    def set_system_value(self, name: SystemValue, readings: Mapping[str, Reading]) -> None:
        """Set a value that the head measures, such as the free disk space, by subject. Unchanged values add no reading."""
        for rule in (rule for rule in self._rules.values() if rule.system is name):
            history = {subject: self._readings[rule.name].get(subject, []) for subject in readings}
            self._readings[rule.name] = history
            for subject, reading in readings.items():
                if [(last.value, last.detail) for last in history[subject][-1:]] != [(reading.value, reading.detail)]:
                    self._add_reading(rule, subject, reading)

    def set_exposure_clock(self, newest: AlertExposure) -> None:
        """Store the delay between an exposure's end and its summary. Rules on summaries subtract it from the wall clock."""
        self._exposure_delay = newest.summarised_at - newest.taken_at

    def set_exposures(self, exposures: Sequence[AlertExposure]) -> None:
        """Replace the readings of the rules on summaries, because summaries change and arrive in any order."""
        self._exposures = {exposure.exposure_id: exposure for exposure in exposures}
        if exposures:
            self.set_exposure_clock(exposures[-1])
        known = self._exposure_readings
        recent = [
            known.get(id(exposure)) or _ExposureReadings(exposure, self._rules.values()) for exposure in exposures
        ]
        self._exposure_readings = {id(item.exposure): item for item in recent}
        for rule in self._rules.values():
            if rule.formula is None:
                continue
            name = rule.name
            self._readings[name], watched = {}, [item for item in recent if name in item.rule_names]
            if rule.by_cause:
                self._readings[name] = _list_grades_by_cause(rule, watched)
                continue
            for item in watched:
                if (reading := item.read_formula(rule)) is not None:
                    self._add_reading(rule, "" if item.exposure.is_sky else item.exposure.image_type, reading)

    def _add_reading(self, rule: AlertRule, subject: str, reading: Reading) -> None:
        readings = self._readings[rule.name].setdefault(subject, [])
        readings.append(reading)
        del readings[:-MAX_READINGS]

    def _rule_time(self, rule: AlertRule, now: datetime) -> datetime:
        """Return the present time for a rule: the wall clock, or for a rule on summaries, the time of the exposures."""
        return now if rule.formula is None else now - self._exposure_delay

    # Episodes

    def decide(self, now: datetime) -> list[AlertCondition]:
        """Return the present problems. If several rules detect the same problem, the most severe one describes it."""
        for episode in self._episodes.values():
            rule = self._rules[episode.problem.rule]
            episode.extend(rule, self._readings[rule.name].get(episode.problem.subject, ()))
        problems = self._evaluate(now)
        for key, episode in list(self._episodes.items()):
            if key not in problems and episode.is_firing:
                self._keep_firing_or_resolve(episode, now)
        for key, problem in problems.items():
            self._start_or_continue(key, problem, now)
        firing = [episode.problem for episode in self._episodes.values() if episode.is_firing]
        return sorted(firing, key=lambda problem: list(self._rules).index(problem.rule))

    def _start_or_continue(self, key: str, problem: AlertCondition, now: datetime) -> None:
        episode, rule = self._episodes.get(key), self._rules[problem.rule]
        if episode is not None and episode.is_firing:
            episode.problem = problem.model_copy(update={"is_relapse": episode.problem.is_relapse})
        elif episode is not None and rule.episode_gap_s and episode.includes(problem):
            if problem.last_met_at != episode.problem.last_met_at:  # a relapse needs a new reading
                episode.problem, episode.is_firing = problem.model_copy(update={"is_relapse": True}), True
        elif key not in self._started_at or not 0 <= (now - self._started_at[key]).total_seconds() < rule.cooldown_s:
            self._episodes[key] = Episode(problem, is_firing=True, last_seen_at=problem.last_met_at)
            self._started_at[key] = now

    def _keep_firing_or_resolve(self, episode: Episode, now: datetime) -> None:
        problem, rule = episode.problem, self._rules[episode.problem.rule]
        resolution = self._find_resolution(rule, problem, now)
        exposure = self._exposures.get(problem.exposure_id)
        may_relapse = resolution in {Resolution.RECOVERED, Resolution.CORRECTED} and not (
            exposure and exposure.is_revised
        )
        if may_relapse and episode.is_held(rule, self._rule_time(rule, now)):
            readings = self._readings[rule.name].get(problem.subject) or problem.readings
            episode.problem = problem.as_history().model_copy(
                update={"is_recovering": True, "readings": tuple(readings)}
            )
            return
        episode.is_firing, self.resolutions[problem.key] = False, resolution
        if resolution is Resolution.CORRECTED:
            del self._episodes[problem.key]

    def _find_resolution(self, rule: AlertRule, problem: AlertCondition, now: datetime) -> Resolution:
        if self.night_state not in rule.during:
            return Resolution.NOT_OBSERVING
        readings = self._readings[rule.name].get(problem.subject, [])
        if rule.formula is not None and problem.exposure_id in self._exposures:
            exposure_readings = (reading for reading in readings if reading.exposure_id == problem.exposure_id)
            if not any(rule.is_met(reading.value) for reading in exposure_readings):
                return Resolution.CORRECTED
        if not readings:
            return Resolution.EXPIRED if rule.system is None else Resolution.RECOVERED
        is_stale = (self._rule_time(rule, now) - readings[-1].at).total_seconds() > rule.max_age_s
        return Resolution.EXPIRED if is_stale else Resolution.RECOVERED

    # Rules

    def _evaluate(self, now: datetime) -> dict[str, AlertCondition]:
        """Return the problems of the rules that are true, by key."""
        problems: dict[str, AlertCondition] = {}
        active: set[tuple[str, str]] = set()
        for rule in self._rules.values():
            for subject, readings in self._readings[rule.name].items():
                unresolved_readings = self._find_firing_readings(rule, subject, self._rule_time(rule, now))
                if (
                    not unresolved_readings
                    or self.night_state not in rule.during
                    or not self._is_prerequisite_met(rule, subject, active)
                ):
                    continue
                active.add((rule.name, subject))
                problem = self._apply_exposure_flags(
                    rule, _make_problem(rule, subject, unresolved_readings, readings, self._exposures)
                )
                if problem.severity.rank >= problems.get(problem.key, problem).severity.rank:
                    problems[problem.key] = problem
        self._active_rule_subjects = active
        return problems

    def _is_prerequisite_met(self, rule: AlertRule, subject: str, active: set[tuple[str, str]]) -> bool:
        """Return whether the rule that ``only_while`` names is among the active pairs of rule name and subject."""
        if rule.only_while is None:
            return True
        if rule.by_cause and rule.only_while in self._rules and self._rules[rule.only_while].by_cause:
            return (rule.only_while, subject) in active
        return any(name == rule.only_while for name, _ in active)

    def _apply_exposure_flags(self, rule: AlertRule, problem: AlertCondition) -> AlertCondition:
        """Return a problem with the severity ``none`` if its exposure is old, or flagged if its verdict is provisional."""
        exposure = self._exposures.get(problem.exposure_id) if rule.formula is not None else None
        if exposure is None:
            return problem
        episode = self._episodes.get(problem.key)
        has_notified = episode is not None and episode.is_firing and episode.problem.severity is not Severity.NONE
        if not exposure.is_current and not has_notified:
            problem = problem.as_history()
            return problem.model_copy(update={"severity": Severity.NONE, "text": f"{problem.text} {OLD_DATA_NOTE}"})
        return problem.model_copy(update={"is_provisional": exposure.is_provisional})

    def _find_firing_readings(self, rule: AlertRule, subject: str, now: datetime) -> list[Reading]:
        """Return the readings since the rule was last resolved if it is firing; otherwise an empty list."""
        readings, key = self._readings[rule.name][subject], (rule.name, subject)
        since = self._met_since.pop(key, now)
        if not readings or (now - readings[-1].at).total_seconds() > rule.max_age_s:
            return []
        if key not in self._streaks or self._streaks[key].readings != readings:
            self._streaks[key] = _Streaks.find(rule, readings)
        _, unresolved_readings, streaks = self._streaks[key]
        if key in self._active_rule_subjects and (streaks or len(unresolved_readings) == MAX_READINGS):
            return unresolved_readings
        episode = self._episodes.get(rule.make_key(subject))
        if rule.is_clear(readings[-1].value) and not (episode and episode.is_firing):
            return []  # the problem was found late, and is already going away
        if not rule.for_s:
            return unresolved_readings if any(len(streak) >= rule.in_a_row for streak in streaks) else []
        if not rule.is_met(readings[-1].value):
            return []
        # Store when the condition was first met: only MAX_READINGS readings are kept, and a fast topic replaces all of
        # them within seconds.
        self._met_since[key] = since = min(since, streaks[-1][0].at)
        return (
            unresolved_readings
            if len(streaks[-1]) >= rule.in_a_row and (now - since).total_seconds() >= rule.for_s
            else []
        )


def _list_grades_by_cause(rule: AlertRule, watched: Sequence[_ExposureReadings]) -> dict[str, list[Reading]]:
    """Return the readings of each group of causes, in the order of the groups' first readings."""
    groups = {group for item in watched if (group := item.exposure.cause_group) is not None}
    if rule.causes:
        groups = {*rule.causes, *(group for group in groups if group.partition(".")[0] in rule.causes)}
    if any(item.exposure.is_provisional for item in watched):
        watched = list(_drop_provisional_in_episode(rule, watched))
    columns = {group: [item.read_grade(group) for item in watched] for group in sorted(groups)}
    firsts = {
        group: first
        for group, column in columns.items()
        if (first := next((index for index, reading in enumerate(column) if reading), None)) is not None
    }
    return {
        group: list(filter(None, columns[group]))[-MAX_READINGS:] for group in sorted(firsts, key=firsts.__getitem__)
    }


def _drop_provisional_in_episode(rule: AlertRule, watched: Iterable[_ExposureReadings]) -> Iterator[_ExposureReadings]:
    """Leave out provisional verdicts during an episode. They may lack the cause, and would start a second alert."""
    last_met_at = None
    for item in watched:
        exposure = item.exposure
        if exposure.is_provisional and last_met_at and rule.is_within_episode(last_met_at, exposure.taken_at):
            continue
        if not exposure.is_provisional and rule.is_met(exposure.values["verdict"]):
            last_met_at = exposure.taken_at
        yield item


def _applies_to_exposure(rule: AlertRule, exposure: AlertExposure) -> bool:
    if exposure.purpose.is_experiment:
        return False
    if rule.image_types:
        return exposure.image_type in rule.image_types
    return exposure.is_sky and not (exposure.is_defocused and rule.depends_on_focus)


def _make_reading(exposure: AlertExposure, value: Scalar) -> Reading:
    return Reading(at=exposure.taken_at, value=value, exposure_id=exposure.exposure_id, detail=exposure.verdict_text)


def _to_scalar(value: Any) -> Scalar:
    if isinstance(value, float):
        return as_finite_float(value)
    if value is None or isinstance(value, int):
        return value
    return one_line(str(value)[:MAX_VALUE_LENGTH].encode(errors="replace").decode())


def _make_problem(
    rule: AlertRule,
    subject: str,
    unresolved_readings: Sequence[Reading],
    readings: Sequence[Reading],
    exposures: Mapping[int | None, AlertExposure],
) -> AlertCondition:
    newest = next(
        (reading for reading in reversed(unresolved_readings) if rule.is_met(reading.value)), unresolved_readings[-1]
    )
    problem_readings = [reading for reading in unresolved_readings if not rule.is_clear(reading.value)]
    value = f"{float(f'{newest.value:.4g}'):g}" if isinstance(newest.value, float) else newest.value
    seq_num = f"{exposure_id_to_seq_num(newest.exposure_id):06d}" if newest.exposure_id else ""
    exposure = exposures.get(newest.exposure_id)
    file_name = StoredMetadata(exposure.values).single_file_name if exposure else None
    placeholders = {
        "value": "missing" if value is None else value,
        "n": len(problem_readings) if len(unresolved_readings) < MAX_READINGS else f"{len(problem_readings)} or more",
        "seq_num": seq_num,
        "exposure": one_line(file_name) if file_name else seq_num,
        "subject": subject,
        "detail": newest.detail,
    }
    sentence = PLACEHOLDER.sub(lambda match: str(placeholders[match[1]]), rule.message)
    if not sentence:
        state = "has a new message" if rule.kafka and not rule.kafka.field else f"is {placeholders['value']}"
        exposure_phrase = f" in {placeholders['exposure']}" if newest.exposure_id else ""
        sentence = f"{rule.name.replace('_', ' ').capitalize()}: {rule.quantity} {state}{exposure_phrase}."

    is_recovering = rule.is_clear(unresolved_readings[-1].value)
    advice = exposure.orders if exposure and rule.with_actions else []
    if advice and exposure and not is_recovering and _is_superseded(exposure, exposures):
        sentence = recall_advice(sentence, join_actions(advice))
        advice = []

    orders = list(advice)
    if rule.action:
        orders.append(Order(code=rule.name, text=rule.action))
    action = join_actions(orders)

    problem = AlertCondition(
        key=rule.make_key(subject),
        rule=rule.name,
        subject=subject,
        title=exposure.cause_groups.get(subject, "") if exposure else "",
        severity=rule.severity,
        text=f"{sentence} Action: {action}" if advice else f"{sentence} {action}".strip(),
        exposure_id=newest.exposure_id,
        exposures=tuple(reading.exposure_id for reading in problem_readings if reading.exposure_id),
        quantity=rule.quantity,
        limits=rule.limits,
        readings=tuple(readings),
        action=action,
        orders=orders,
        last_met_at=newest.at if rule.episode_gap_s else None,
        is_recovering=is_recovering,
    )
    return problem.as_history() if is_recovering else problem


def _is_superseded(exposure: AlertExposure, exposures: Mapping[int | None, AlertExposure]) -> bool:
    """Return whether the advice on an exposure of the sky is outdated, because a later one has its final verdict."""
    later = takewhile(lambda other: other is not exposure, reversed(list(exposures.values())))
    return exposure.is_sky and any(other.is_sky and other.verdict_text and not other.is_provisional for other in later)
