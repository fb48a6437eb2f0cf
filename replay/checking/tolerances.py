"""The differences between two nights that a comparison allows."""

import fnmatch
import math
from pathlib import Path

from pydantic import Field, ValidationError

from rapid.base.text.site_files import read_yaml
from rapid.base.text.validation_errors import describe_file_error
from rapid.definitions.exposure.site_fields import MetricPattern
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError

RATE_SUFFIXES = ("_per_s", "_e_s", "_adu_s")


class AllowedDifference(FrozenModel):
    """The allowed difference of a metric: the larger of a relative and an absolute tolerance."""

    rel: float = Field(default=0.0, ge=0, allow_inf_nan=False, description="Fraction of the expected value.")
    abs: float = Field(default=0.0, ge=0, allow_inf_nan=False, description="In the metric's unit.")

    def covers(self, expected: float, actual: float) -> bool:
        """Whether a value is within the tolerance."""
        return abs(actual - expected) <= max(self.abs, self.rel * abs(expected))

    def excess(self, expected: float, actual: float) -> float:
        """Return a difference as a multiple of the allowed one."""
        allowed = max(self.abs, self.rel * abs(expected))
        difference = abs(actual - expected)
        return difference / allowed if allowed else (math.inf if difference else 0.0)


class LatencyBudget(FrozenModel):
    """Allowed latencies of summaries as multiples of the recorded ones, after scaling for the speed of the machine."""

    median: float = Field(default=3.0, gt=0, description="For the median of the night.")
    worst: float = Field(default=5.0, gt=0, description="For the slowest exposure.")
    slack_s: float = Field(default=2.0, ge=0, description="Margin that is added to each budget [s].")


class Tolerances(FrozenModel):
    """The tolerances of a comparison. Keys of ``metrics`` may contain ``*``; the longest matching key applies."""

    default: AllowedDifference = AllowedDifference(rel=1e-3, abs=1e-6)
    metrics: dict[MetricPattern, AllowedDifference] = Field(default_factory=dict)
    ignore: tuple[str, ...] = Field(
        default=(),
        description="Metrics to leave out. If unset, these are times (`*_s`), but not rates.",
    )
    pipelines: tuple[str, ...] = Field(default=(), description="Pipelines to compare; all if empty.")
    latency: LatencyBudget | None = Field(
        default=LatencyBudget(), description="If unset, a replay beyond the default budget gets only a note."
    )
    control: tuple[str, ...] = Field(
        default=(), description="Fields of the control state that must be the same for each exposure."
    )
    versions: bool = Field(default=False, description="Whether exposures must have the same number of summaries.")
    extra: bool = Field(default=False, description="Whether additional exposures and detectors are allowed.")

    def for_metric(self, metric: str) -> AllowedDifference | None:
        """Return the tolerance of a metric; None if it is not compared."""
        is_time = metric.endswith("_s") and not metric.endswith(RATE_SUFFIXES)
        if is_time and "ignore" not in self.model_fields_set:
            return None
        if any(fnmatch.fnmatchcase(metric, pattern) for pattern in self.ignore):
            return None
        matching = [key for key in self.metrics if fnmatch.fnmatchcase(metric, key)]
        return self.metrics[max(matching, key=len)] if matching else self.default

    def for_output(self, column: str) -> AllowedDifference | None:
        """Return the tolerance of a column at a destination; None if it is not compared.

        Destinations rename and combine metrics, so a column without a tolerance of its own gets the widest relative one.
        """
        tolerance = self.for_metric(column)
        if tolerance is not self.default:
            return tolerance
        given = [self.default, *self.metrics.values()]
        return AllowedDifference(rel=max(one.rel for one in given), abs=self.default.abs)


def load_tolerances(path: Path) -> Tolerances:
    """Read tolerances from YAML.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a file that is not valid.
    """
    try:
        return Tolerances.model_validate(read_yaml(path, model=Tolerances, field="tolerances") or {})
    except ValidationError as error:
        field, reason = describe_file_error(error, path, Tolerances)
        raise ConfigurationError(field or "tolerances", f"{path}: {reason}") from error
