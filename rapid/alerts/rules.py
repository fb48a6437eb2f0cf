"""Alert rules: where the values come from, when they are a problem, and which alert follows."""

import math
import re
from collections.abc import Callable, Sequence
from datetime import datetime
from enum import StrEnum
from fnmatch import fnmatchcase
from functools import lru_cache
from typing import Any, Self

from pydantic import Field, ValidationInfo, field_validator, model_validator

from payloads.analyses import analysis_names
from payloads.verdict.identity_cache import cache_by_identity
from rapid.alerts.cause_groups import group_names
from rapid.alerts.conditions import GRADES, ValueDomain, list_alternatives
from rapid.alerts.formula import list_names_in_formula
from rapid.base.text.known_names import find_misspelled, resolve_name
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.metrics import (
    check_metric,
    find_unit,
    metric_catalogue,
    metric_name_in_summary,
    split_metric_name,
)
from rapid.definitions.pipeline.declarations import NAME
from rapid.definitions.pipeline.models import Condition, ValueCondition, is_met
from rapid.definitions.telemetry import InfluxName, SampleFilter, SeriesStatistic
from rapid.documents import FrozenModel
from rapid.stores.alerts.models import MAX_READINGS, Severity
from rapid.stores.alerts.night_state import NightState

VALUE_SOURCE_FIELDS = ("formula", "telemetry", "kafka", "system")
PLACEHOLDER = re.compile(r"\{(\w+)\}")
NON_METRIC_NAMES = frozenset({"verdict", *ExposureInfo.model_fields})
DAY_S = 86_400.0

DEFAULT_EPISODE_GAP_S = 600.0
"""Default `AlertRule.episode_gap_s` of a rule with a numeric limit but without ``until`` or a cooldown [s].

Without it, a value that fluctuates around the limit would raise a new alert at every crossing.
"""

FOCUS_DEPENDENT_PREFIXES = ("verdict", "psf_", "n_stars", "hfr", "half_flux")
"""Prefixes of the values that are meaningless in an exposure that is defocused on purpose."""


class SystemValue(StrEnum):
    """The values that the head measures itself."""

    CADENCES_SINCE_LAST_IMAGE = "missed_cadences"
    CLOCK_ERROR_MINUTES = "clock_error_minutes"
    N_WORKERS = "n_workers"
    N_OVERDUE_SUMMARIES = "n_overdue_summaries"
    N_UNREADABLE_RAWS = "n_unreadable"
    N_SKIPPED_FILES = "n_skipped_files"
    N_FAILED_EXPOSURES = "n_failed_exposures"
    N_UNGRADED_EXPOSURES = "n_ungraded_exposures"
    N_EXPOSURES_WITHOUT_STEP = "n_exposures_without_step"
    N_MISSING_EXPOSURES = "n_missing_exposures"
    N_ABSENT_DETECTOR_KINDS = "n_absent_detector_kinds"
    N_UNANNOUNCED_EXPOSURES = "n_unannounced_exposures"
    N_NEW_DEAD_AMPS = "n_new_dead_amps"
    DISK_FREE_PERCENT = "disk_free_percent"
    NIGHTS_UNTIL_FULL = "nights_until_full"
    N_TREND_ALARMS = "n_trend_alarms"
    EVICTION_POLICY = "eviction_policy"
    N_RECENT_DATA_LOSSES = "n_recent_data_losses"
    N_SYSTEM_FAULTS = "n_system_faults"
    N_STOPPED_STAGES = "n_stopped_stages"
    N_FAILING_SERVICES = "n_failing_services"
    N_STUCK_JOBS = "n_stuck_jobs"
    N_STUCK_NIGHTS = "n_stuck_nights"
    N_ODD_PROCESSES = "n_odd_processes"
    N_SENSORS_IN_ONE_SERIES = "n_mixed_sensors"
    N_RULES_WITHOUT_DATA = "n_rules_without_data"


class TopicField(FrozenModel):
    """A field of the messages of a Kafka topic."""

    topic: str = Field(pattern=r"^[A-Za-z0-9._-]{1,249}$", description="Name of the topic.")
    field: InfluxName | None = Field(
        default=None, description="Name of the field. Use dots to select a nested field, as in `mount.azimuth`."
    )
    where: SampleFilter = Field(
        default_factory=dict, description="Use only the messages whose fields have these values."
    )


class AlertRule(FrozenModel):
    """One alert rule. Exactly one of the fields in `VALUE_SOURCE_FIELDS` says where its values come from."""

    name: str = Field(pattern=NAME, max_length=64, description="Lower-case letters, digits and underscores.")
    description: str = Field(default="", max_length=1000, description="When the rule fires, for people who read it.")
    formula: str | None = Field(
        default=None,
        max_length=250,
        description="`verdict`, or a formula of the metrics and header values in an exposure's summary.",
    )
    telemetry: SeriesStatistic | None = None
    kafka: TopicField | None = None
    system: SystemValue | None = None
    image_types: tuple[ImageType, ...] = Field(
        default=(), description="Only these image types; by default all on-sky image types."
    )
    by_cause: bool = Field(default=False, description="With `formula: verdict`, one alert for each group of causes.")
    causes: tuple[str, ...] = Field(default=(), description="With `by_cause`, only these groups.")

    when: Condition | None = Field(
        default=None, description="The firing condition, such as {min: 12}; by default any Kafka message fires."
    )
    until: Condition | None = Field(
        default=None, description="The condition that resolves the alert; by default any value outside `when`."
    )
    in_a_row: int = Field(
        default=1, ge=1, le=MAX_READINGS, description="Number of successive values that must meet `when`."
    )
    for_s: float = Field(default=0.0, ge=0, le=DAY_S, description="Minimum time for which `when` must be met [s].")
    only_while: str | None = Field(
        default=None, description="Name of another rule whose condition must be met at the same time."
    )
    cooldown_s: float = Field(
        default=0.0,
        ge=0,
        le=7 * DAY_S,
        description="Minimum time between the starts of two alerts [s].",
    )
    during: tuple[NightState, ...] = Field(
        default=tuple(NightState), min_length=1, description="The states of the night in which the rule can fire."
    )
    resolve_after: int = Field(
        default=1, ge=1, le=MAX_READINGS, description="Number of successive values meeting `until` that resolve it."
    )
    episode_gap_s: float | None = Field(
        default=None,
        ge=0,
        le=DAY_S,
        validate_default=True,
        description="A problem that returns within this time reopens its alert [s].",
    )
    expire_after_s: float | None = Field(
        default=None,
        gt=0,
        description="The alert expires after this time without a new value [s].",
    )

    severity: Severity = Field(
        default=Severity.WARNING,
        description="The severity of its alerts.",
    )
    group: str | None = Field(
        default=None,
        pattern=NAME,
        max_length=64,
        description="Rules with the same group share one alert.",
    )
    message: str = Field(
        default="",
        max_length=500,
        description="Text that says what is wrong. If empty, it is made from the name of the rule and the value.",
    )
    action: str = Field(
        default="",
        max_length=500,
        description="Text that tells the observer what to do.",
    )
    with_actions: bool | None = Field(
        default=None,
        validate_default=True,
        description="Whether the alert has the actions of the exposure's verdict; by default if a formula's message has `{detail}`.",
    )
    analysis: str | None = Field(default=None, description="Analysis to run at the start of each alert.")
    last_minutes: float = Field(default=30.0, ge=0.01, le=7 * 1440, description="Time span of the analysis.")
    settings: dict[str, Any] = Field(default_factory=dict, description="Settings of the analysis.")

    @field_validator("formula")
    @classmethod
    def _check_formula(cls, formula: str | None) -> str | None:
        for name in set() if formula is None else set(list_names_in_formula(formula)) - NON_METRIC_NAMES:
            if name.isupper():
                raise ValueError(
                    f"summaries have no FITS keywords like {name}; use a metric or one of {', '.join(sorted(NON_METRIC_NAMES))}"
                )
            if suggestion := find_misspelled(
                name, NON_METRIC_NAMES | {metric_name_in_summary(metric) for metric in metric_catalogue()}
            ):
                raise ValueError(f"no value {name}; did you mean {suggestion}?")
            check_metric(name)
        return formula

    @field_validator("analysis")
    @classmethod
    def _check_analysis(cls, name: str | None) -> str | None:
        return None if name is None else resolve_name(name, analysis_names(), what="analysis")

    @field_validator("message")
    @classmethod
    def _check_placeholders(cls, message: str) -> str:
        placeholders = ("value", "n", "seq_num", "exposure", "subject", "detail")
        return PLACEHOLDER.sub(
            lambda match: "{" + resolve_name(match[1], placeholders, what="placeholder") + "}", message
        )

    @field_validator("causes")
    @classmethod
    def _check_cause_groups(cls, groups: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(resolve_name(group, group_names(), what="group of causes") for group in groups)

    @field_validator("when", "until")
    @classmethod
    def _check_condition(cls, condition: Any, info: ValidationInfo) -> Any:
        if condition is None:
            return None
        domain = _find_domain(info.data)
        condition = domain.check(condition)
        _refuse_exact_measurement(condition, (info.data.get("formula") or "").strip())
        if info.field_name == "until" and (when := info.data.get("when")) is not None:
            values = [value for value in domain.list_test_values(when, condition) if value is not None]
            values += [None] * any(
                isinstance(alternative, ValueCondition) and alternative.present
                for alternative in list_alternatives(when)
            )
            if not any(is_met(condition, value) and not is_met(when, value) for value in values):
                raise ValueError("never resolves the alert: it needs a value that `when` does not include")
        return condition

    @field_validator("episode_gap_s")
    @classmethod
    def _default_episode_gap(cls, gap_s: float | None, info: ValidationInfo) -> float:
        if gap_s is not None:
            return gap_s
        has_limit = bool(_list_limits(info.data.get("when")))
        is_exempt = any(info.data.get(name) for name in ("until", "cooldown_s", "system", "image_types"))
        return DEFAULT_EPISODE_GAP_S if has_limit and not is_exempt else 0.0

    @field_validator("with_actions")
    @classmethod
    def _default_actions(cls, with_actions: bool | None, info: ValidationInfo) -> bool:
        has_formula = info.data.get("formula") is not None
        if with_actions is None:
            return has_formula and "{detail}" in info.data.get("message", "")
        if with_actions and not has_formula:
            raise ValueError("needs `formula`")
        return with_actions

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        if sum(getattr(self, source) is not None for source in VALUE_SOURCE_FIELDS) != 1:
            raise ValueError(f"needs exactly one of {', '.join(VALUE_SOURCE_FIELDS)}; `only_while` combines two rules")
        if self.when is None and self.kafka is None:
            raise ValueError("needs `when`, for example {min: 12}")
        if self.when is not None and self.kafka is not None and self.kafka.field is None:
            raise ValueError("`when` needs the `field` of the topic")
        if self.image_types and self.formula is None:
            raise ValueError("`image_types` needs `formula`")
        if (self.by_cause and self.formula != "verdict") or (self.causes and not self.by_cause):
            raise ValueError("`causes` needs `by_cause: true`, which needs `formula: verdict`")
        if self.analysis is None and self.model_fields_set & {"last_minutes", "settings"}:
            raise ValueError("`last_minutes` and `settings` need `analysis`")
        return self

    def is_met(self, value: Any) -> bool:
        """Whether a value is a problem."""
        return _test_text(self)(value)[0] if isinstance(value, str) else self._test(value)[0]

    def is_clear(self, value: Any) -> bool:
        """Whether a value is *clear*: it does not meet ``when``, and meets ``until`` if there is one."""
        return _test_text(self)(value)[1] if isinstance(value, str) else self._test(value)[1]

    def _test(self, value: Any) -> tuple[bool, bool]:
        """Return whether a value is a problem, and whether it is clear."""
        is_problem = self.when is None or is_met(self.when, value)
        return is_problem, not is_problem and (self.until is None or is_met(self.until, value))

    def is_usable_reading(self, value: Any) -> bool:
        """Whether a value is recorded as a reading of this rule.

        A missing value neither fires nor resolves an alert, unless `when` tests for the presence of a value.
        """
        return (
            value is not None
            or self.when is None
            or any(alternative.present is not None for alternative in self._value_conditions)
        )

    def is_within_episode(self, last_seen_at: datetime, moment: datetime) -> bool:
        """Whether a moment follows the last sign of a problem closely enough to belong to its episode."""
        return (moment - last_seen_at).total_seconds() <= (self.episode_gap_s or 0.0)

    def make_key(self, subject: str) -> str:
        """Return the key that identifies this rule's problem for one subject, such as a disk or an image type."""
        return f"{self.group or self.name}: {subject[-130:]}".removesuffix(": ")

    @property
    def _value_conditions(self) -> list[ValueCondition]:
        return [alternative for alternative in list_alternatives(self.when) if isinstance(alternative, ValueCondition)]

    @property
    def limits(self) -> tuple[float, ...]:
        """The numbers in ``when``."""
        return _list_limits(self.when)

    @property
    def depends_on_focus(self) -> bool:
        """Whether its values are meaningless in a focus sweep."""
        return any(name.startswith(FOCUS_DEPENDENT_PREFIXES) for name in list_names_in_formula(self.formula or "0"))

    @property
    def unlisted_names(self) -> list[str]:
        """Names in its formula that are not in the metric catalogue. They are typos, or metrics of a site's payloads."""
        catalogued_names = {*NON_METRIC_NAMES, *metric_catalogue()}
        return [
            name
            for name in (list_names_in_formula(self.formula) if self.formula else ())
            if not any(
                fnmatchcase(spelling, name_pattern)
                for name_pattern in catalogued_names
                for spelling in (name, split_metric_name(name)[0])
            )
        ]

    @property
    def quantity(self) -> str:
        """The name of its values."""
        if self.telemetry is not None:
            return f"{self.telemetry.statistic} {self.telemetry.field}"
        if self.kafka is not None:
            return self.kafka.field or self.kafka.topic
        return str(self.formula or self.system)

    @property
    def max_age_s(self) -> float:
        """Time after which its newest value no longer describes the present [s]."""
        if self.expire_after_s is not None:
            return self.expire_after_s
        if self.kafka is not None:
            # Without `when`, each message is an event, and events within 10 s share one alert. With `when`, a message
            # gives a state, which is often sent only when it changes and so stays valid for hours.
            return 10.0 if self.when is None else DAY_S / 2
        if self.telemetry is not None:
            return 3600.0 + self.telemetry.every_s
        return math.inf if self.system else 3600.0


def _list_limits(condition: Any) -> tuple[float, ...]:
    alternatives = (
        alternative for alternative in list_alternatives(condition) if isinstance(alternative, ValueCondition)
    )
    return tuple(
        limit
        for alternative in alternatives
        for limit in (alternative.min, alternative.max)
        if limit is not None and math.isfinite(limit)
    )


def _is_numeric(name: str) -> bool:
    if name in ExposureInfo.model_fields:
        return float in ValueDomain.from_header_field(name).types
    return name in metric_catalogue() or bool(split_metric_name(name)[1])


def _refuse_exact_measurement(condition: Any, formula: str) -> None:
    """Refuse a bare number for a measured value, which never equals it. It is fine for states, counts and header values."""
    for value in list_alternatives(condition) if formula not in ExposureInfo.model_fields else ():
        if type(value) in {int, float} and (value % 1 or (value and formula and find_unit(formula))):
            raise ValueError(f"{value} would mean exactly {value}; write {{min: {value}}} or {{max: {value}}}")


def _find_domain(fields: dict[str, Any]) -> ValueDomain:
    """Return the possible values of the quantity that a rule watches, given the fields that were validated so far."""
    if formula := fields.get("formula"):
        name = formula.strip()
        if name == "verdict":
            return ValueDomain((str,), choices=GRADES)
        if name in ExposureInfo.model_fields:
            return ValueDomain.from_header_field(name)
        if not name.isidentifier() and " or " not in name:
            return ValueDomain((float,))
        # A site's own payloads may also report texts.
        return ValueDomain((float, bool)) if all(map(_is_numeric, list_names_in_formula(name))) else ValueDomain()
    if (series := fields.get("telemetry")) and series.statistic != "last":
        return ValueDomain((float,), minimum=0.0 if series.statistic in {"spread", "stddev"} else -math.inf)
    if system := fields.get("system"):
        return ValueDomain((str,)) if system is SystemValue.EVICTION_POLICY else ValueDomain((float,), minimum=0.0)
    return ValueDomain()


def sort_by_dependency(rules: Sequence[AlertRule]) -> list[AlertRule]:
    """Return rules with each one after its ``only_while``. Rules that depend on themselves are left out."""
    names, ordered = {rule.name for rule in rules}, dict[str, AlertRule]()
    while ready := [
        rule
        for rule in rules
        if rule.name not in ordered and (rule.only_while in ordered or rule.only_while not in names)
    ]:
        ordered |= {rule.name: rule for rule in ready}
    return list(ordered.values())


def tolerance_rules(tile: str, *, low: float | None, high: float | None, explanation: str) -> list[AlertRule]:
    """Return the alert rule for a metric that the display shows in a tile and that has limits ``low`` and ``high``.

    ``explanation`` is the site's reason for the limits. The list is empty for an unknown tile id, which the display reports.
    """
    metrics = {
        name: (metric.tile.title or metric.title, metric.symbol, metric.tile.page)
        for name, metric in metric_catalogue().items()
        if metric.tile is not None and metric.tile.id == tile and not metric.tile.is_secondary
    }
    if not metrics:
        return []
    title, unit, page = next(iter(metrics.values()))
    # A value exactly at a limit is still within the tolerance.
    below = [] if low is None else [ValueCondition(max=math.nextafter(low, -math.inf))]
    above = [] if high is None else [ValueCondition(min=math.nextafter(high, math.inf))]
    rule = AlertRule(
        name=f"tolerance_{re.sub('[^a-z0-9]', '_', tile.lower())}",
        formula=" or ".join(metrics),
        image_types=tuple(
            image_type for image_type in ImageType if image_type.is_calibration and page == "calibration"
        ),
        when=[*below, *above],
        episode_gap_s=1860.0,
        message=f"{{exposure}}: {title} is out of tolerance: {{value}} {unit}".strip() + ".",
        action=explanation[:500],
    )
    return [rule]


@cache_by_identity
def _test_text(rule: AlertRule) -> Callable[[str], tuple[bool, bool]]:
    """Return a rule's test with a cache, because every decision asks about the same few grades hundreds of times."""
    return lru_cache(maxsize=64)(rule._test)
