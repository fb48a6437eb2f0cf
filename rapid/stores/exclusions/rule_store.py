"""Exclusion rules in the results store, and the exposures that they exclude.

A rule checks the exposures from which master calibs are built. When it is added, it checks all stored exposures in its
range of nights. Later, it checks the input exposures before each build. Each match is stored as a separate exclusion, so
the inputs of a build can be explained years later, and each exclusion can be undone separately.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from difflib import get_close_matches
from typing import Any, NamedTuple

import sqlalchemy as sa
from pydantic import Field

from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.metrics import check_metric, metric_catalogue
from rapid.documents import FrozenModel
from rapid.stores.changes.journal import CHANGE_LOCK, ChangeRecorder, select_changes_in_force
from rapid.stores.changes.soft_delete import SoftDeleteStore
from rapid.stores.exclusions.bad_exposures import BadExposureStore, ExcludedExposure
from rapid.stores.exclusions.decide import check_reason
from rapid.stores.exclusions.models import EndedAlreadyError, ExclusionError
from rapid.stores.exclusions.rules import MetricRule, RuleMatch, parse_rule
from rapid.stores.results import schema
from rapid.stores.results.journal_schema import changed_row
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.sql import cast_to_text, row_to_record

INPUT_PIPELINES = ("bias", "dark", "flat")
"""Pipelines of exposures from which calibs are built."""

CHUNK_SIZE = 500
"""Number of results that are read at a time."""
N_RECENT_RESULTS = 50
"""Number of recent results from which the existing metric names are taken."""

MIN_TYPO_SIMILARITY = 0.8
"""Minimum similarity of two names at which one is taken to be a misspelling of the other."""

_COLUMNS = schema.exclusion_rule.c


class ExclusionRule(FrozenModel):
    """A rule on metrics, with its author."""

    id: int
    camera: str
    expression: str
    reason: str
    author: str
    created_at: datetime = Field(description="UTC.")
    first_day: int = Field(description="First observing day that it checks.")
    last_day: int | None = Field(default=None, description="Last observing day that it checks; None means no end.")
    ended_by: str | None = None
    ended_at: datetime | None = Field(default=None, description="UTC.")
    end_reason: str | None = None


class MatchedResult(NamedTuple):
    """A result that matches a rule. Its metrics are left out to save memory: a season has 100 000 results of flats."""

    exposure: int
    detector: int
    detector_name: str
    image_type: str


class RuleStore(SoftDeleteStore):
    """Rules of all cameras."""

    table = schema.exclusion_rule

    def add(
        self,
        camera: str,
        expression: str,
        *,
        reason: str,
        author: str,
        first_day: int,
        last_day: int | None = None,
        now: datetime,
    ) -> tuple[ExclusionRule, list[ExcludedExposure]]:
        """Make a rule and exclude the exposures that it finds.

        Returns
        -------
        rule : ExclusionRule
        exclusions : list of ExcludedExposure

        Raises
        ------
        ExclusionError
            Raised, naming the field, for an expression that cannot be read, no reason, or days in the wrong order.
        """
        rule = parse_rule(expression)
        self._check_metrics(camera, rule)
        reason = check_reason(reason)
        if last_day is not None and last_day < first_day:
            raise ExclusionError("last_day", "must not be before first_day")
        values = {"expression": rule.text, "reason": reason, "first_day": first_day, "last_day": last_day}
        matches = _describe_matches(reason, self._find_matches(camera, rule, first_day, last_day))
        exposures = BadExposureStore(self.engine)
        with self._record(camera, author, now) as change:
            rule_id = self._add_entry(change, camera, author, now, **values)
            new_ids = exposures.add_matches(change, camera, rule_id, matches, author=author, now=now)
            change.description = f"Added the rule {rule.text}, which excludes {pluralize(new_ids, 'raw')} from builds."
        return self.get(camera, rule_id), exposures.list_by_id(camera, new_ids)

    def end(
        self, camera: str, rule_id: int, *, by: str, now: datetime, reason: str = "", undo: bool = False
    ) -> ExclusionRule:
        """End a rule. With ``undo``, the exposures that it excluded are included in builds again.

        Raises
        ------
        NotFoundError
            Raised if the camera has no rule with that id.
        EndedAlreadyError
            Raised if the rule was ended already.
        """
        with self._record(camera, by, now) as change:
            end: dict[str, Any] = {"by": by, "now": now, "reason": reason}
            if ended := self.end_rows(change, _COLUMNS.camera == camera, _COLUMNS.id == rule_id, **end):
                change.description = f"Ended the rule {ended[0].expression}."
            if ended and undo:
                exposures = BadExposureStore(self.engine)
                included = exposures.end_rows(change, exposures.table.c.rule == rule_id, **end)
                change.description += f" Builds may use {pluralize(included, 'raw')} again."
        rule = self.get(camera, rule_id)
        if not ended:
            raise EndedAlreadyError(f"rule {rule_id} was ended by {rule.ended_by}", rule=rule_id)
        return rule

    def get(self, camera: str, rule_id: int) -> ExclusionRule:
        """Return a rule; raises `NotFoundError` if the camera has none with that id."""
        return row_to_record(ExclusionRule, self._find(schema.exclusion_rule, camera, rule_id, what="exclusion rule"))

    def list_rules(self, camera: str, *, with_history: bool = False) -> list[ExclusionRule]:
        """Return the rules, newest first; optionally with ended ones."""
        conditions = [_COLUMNS.camera == camera, *(() if with_history else (_COLUMNS.ended_at.is_(None),))]
        statement = sa.select(schema.exclusion_rule).where(*conditions).order_by(_COLUMNS.id.desc()).limit(1000)
        return self._fetch_records(ExclusionRule, statement)

    def preview(
        self, camera: str, expression: str, *, first_day: int, last_day: int | None = None
    ) -> Iterator[tuple[MatchedResult, RuleMatch]]:
        """Return the exposures that a rule would exclude, one at a time, and change nothing."""
        rule = parse_rule(expression)
        self._check_metrics(camera, rule)
        return self._find_matches(camera, rule, first_day, last_day)

    def apply(self, camera: str, exposures: Sequence[int], *, now: datetime) -> list[ExcludedExposure]:
        """Apply every rule to some exposures before a build, and exclude the matches."""
        new_records: list[ExcludedExposure] = []
        for rule in self.list_rules(camera):
            day_obs = {exposure_id_to_day_obs(exposure) for exposure in exposures}
            if any(rule.first_day <= day and (rule.last_day is None or day <= rule.last_day) for day in day_obs):
                matches = self._find_matches(
                    camera, parse_rule(rule.expression), rule.first_day, rule.last_day, exposures=exposures
                )
                new_records += self._store_matches(rule, matches, now=now)
        return new_records

    def _check_metrics(self, camera: str, rule: MetricRule) -> None:
        """Refuse a misspelt metric name: one that is close, but not equal, to a listed or recently measured metric."""
        for name in rule.metrics:
            with attribute_to_field("expression", ExclusionError):
                check_metric(name)
        columns = schema.detector_result.c
        statement = sa.select(cast_to_text(columns.document)).where(
            columns.camera == camera, columns.pipeline.in_(INPUT_PIPELINES)
        )
        recent_results = [
            DetectorResult.model_validate_json(row.document)
            for row in self._fetch(statement.order_by(columns.id.desc()).limit(N_RECENT_RESULTS))
        ]
        measured_metrics = {
            name for result in recent_results for values in (result.metrics, *result.amps.values()) for name in values
        }
        if not measured_metrics:
            return
        for name in sorted(set(rule.metrics) - measured_metrics - set(metric_catalogue())):
            suggestions = get_close_matches(name, sorted(measured_metrics), n=1, cutoff=MIN_TYPO_SIMILARITY)
            if suggestions:
                raise ExclusionError("expression", f"no result has the metric {name}; did you mean {suggestions[0]}?")

    def _find_matches(
        self,
        camera: str,
        rule: MetricRule,
        first_day: int,
        last_day: int | None,
        *,
        exposures: Sequence[int] | None = None,
    ) -> Iterator[tuple[MatchedResult, RuleMatch]]:
        columns = schema.detector_result.c
        conditions = [columns.camera == camera, columns.run == "prompt", columns.pipeline.in_(INPUT_PIPELINES)]
        conditions.append(
            columns.day_obs >= first_day if last_day is None else columns.day_obs.between(first_day, last_day)
        )
        if exposures is not None:
            conditions.append(columns.exposure.in_(list(exposures)))
        for result in self._iter_results(conditions):
            if (rule_match := rule.find(result)) is not None:
                yield (
                    MatchedResult(result.exposure, result.detector, result.detector_name, result.image_type),
                    rule_match,
                )

    def _iter_results(self, conditions: Sequence[sa.ColumnElement[bool]]) -> Iterator[DetectorResult]:
        columns, last_id = schema.detector_result.c, 0
        while True:  # in chunks, because a season of flats would need too much memory
            statement = sa.select(columns.id, cast_to_text(columns.document)).where(*conditions, columns.id > last_id)
            rows = self._fetch(statement.order_by(columns.id).limit(CHUNK_SIZE))
            for row in rows:
                yield DetectorResult.model_validate_json(row.document)
            if len(rows) < CHUNK_SIZE:
                return
            last_id = rows[-1].id

    def _store_matches(
        self, rule: ExclusionRule, matches: Iterable[tuple[MatchedResult, RuleMatch]], *, now: datetime
    ) -> list[ExcludedExposure]:
        """Exclude the later matches of a rule. They join the change that has added it, and are undone with that."""
        if not (described := _describe_matches(rule.reason, matches)):
            return []
        exposures = BadExposureStore(self.engine)
        with self._begin("cannot write exclusion") as connection:
            self._lock(connection, CHANGE_LOCK)
            if connection.scalar(sa.select(_COLUMNS.ended_at).filter_by(id=rule.id)) is not None:
                return []
            change = ChangeRecorder(connection)
            new_ids = exposures.add_matches(change, rule.camera, rule.id, described, author=rule.author, now=now)
            of_rule = select_changes_in_force(self.table.name).where(changed_row.c.row_id == rule.id)
            if addition := connection.execute(of_rule).first():
                change.store_rows(addition.id)
        return exposures.list_by_id(rule.camera, new_ids)


def _describe_matches(
    reason: str, matches: Iterable[tuple[MatchedResult, RuleMatch]]
) -> list[tuple[int, int, str, str]]:
    return [
        (result.exposure, result.detector, result.detector_name, f"{reason}: {rule_match}")
        for result, rule_match in matches
    ]
