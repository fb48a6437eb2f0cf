"""Episodes: the periods during which a problem lasts, however often it crosses its limit.

A reading is *clear* if it meets the rule's condition for resolving the alert. An alert resolves after a rule's
``resolve_after`` clear readings. If the problem returns within ``episode_gap_s``, that is a *relapse*: the same alert
fires again, and then resolves only after ``episode_gap_s`` has passed without the problem.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from rapid.alerts.rules import AlertRule
from rapid.stores.alerts.models import AlertCondition, Reading


@dataclass
class Episode:
    """The last episode of a problem.

    Attributes
    ----------
    last_seen_at
        Time of its last reading that was not clear; None if the rule has no ``episode_gap_s``, and so no relapses.
    """

    problem: AlertCondition
    is_firing: bool
    last_seen_at: datetime | None

    def extend(self, rule: AlertRule, readings: Iterable[Reading]) -> None:
        """Extend the episode to include later readings that are not clear and are within ``episode_gap_s`` of it."""
        for reading in readings:
            if self.last_seen_at is None or reading.at <= self.last_seen_at or rule.is_clear(reading.value):
                continue
            if self.is_firing or rule.is_within_episode(self.last_seen_at, reading.at):
                self.last_seen_at = reading.at

    def includes(self, problem: AlertCondition) -> bool:
        """Return whether a problem belongs to this episode."""
        return bool(self.last_seen_at and problem.last_met_at and problem.last_met_at <= self.last_seen_at)

    def is_held(self, rule: AlertRule, now: datetime) -> bool:
        """Return whether the alert keeps firing although its readings are clear, because it has relapsed before."""
        return bool(self.problem.is_relapse and self.last_seen_at and rule.is_within_episode(self.last_seen_at, now))


def find_unresolved(rule: AlertRule, readings: Sequence[Reading]) -> list[Reading]:
    """Return the readings since the rule was last resolved or expired, starting with the first that is not clear."""
    unresolved: list[Reading] = []
    n_successive_clear = 0
    for reading in readings[_find_last_resolution(rule, readings) :]:
        if (
            unresolved
            and rule.formula is not None
            and (reading.at - unresolved[-1].at).total_seconds() > rule.max_age_s
        ):
            unresolved = []
        n_successive_clear = n_successive_clear + 1 if rule.is_clear(reading.value) else 0
        if n_successive_clear >= rule.resolve_after:
            unresolved = []
        elif unresolved or not n_successive_clear:
            unresolved.append(reading)
    return unresolved


def _find_last_resolution(rule: AlertRule, readings: Sequence[Reading]) -> int:
    """Return the index at which the last clear readings start that resolve the rule; 0 without any."""
    n_successive_clear = 0
    for index in reversed(range(len(readings))):
        n_successive_clear = n_successive_clear + 1 if rule.is_clear(readings[index].value) else 0
        if n_successive_clear >= rule.resolve_after:
            return index
    return 0
