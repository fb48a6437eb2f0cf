"""Read the trend policy, which sets the minimum relevant change for each metric.

``policy.yaml`` comes with the package. ``RAPID_TREND_POLICY`` names a site's own files (separated by colons); their entries
come first.
"""

import os
from fnmatch import fnmatchcase
from functools import lru_cache
from pathlib import Path

from pydantic import Field

from payloads.trend.decompose import Scale
from payloads.trend.search import SearchConfig
from rapid.base.text.validation_errors import read_model
from rapid.definitions.exposure.site_fields import ImageTypeName, MetricPattern
from rapid.definitions.metrics import find_unit as find_unit  # re-exported for code that imports it from this module
from rapid.documents import FrozenModel

DEFAULT_POLICY_PATH = Path(__file__).parent / "policy.yaml"
POLICY_ENV_VAR = "RAPID_TREND_POLICY"


class MetricPolicy(FrozenModel):
    """The alarm settings for the metrics that match a pattern."""

    pattern: MetricPattern = Field(
        min_length=1, max_length=128, description="Name of the metric; * and ? are wildcards."
    )
    image_types: tuple[ImageTypeName, ...] = Field(
        default=(), description="Image types that the entry applies to; all if empty."
    )
    scale: Scale = Scale.DIFFERENCE
    min_change: float = Field(
        default=0.0, ge=0, allow_inf_nan=False, description="Minimum change that raises an alarm."
    )
    alarms: bool = True
    only_rises: bool = Field(default=False, description="Whether a falling value raises no alarm.")
    sigma: float = Field(default=9.0, ge=4, le=100, description="Minimum significance of a step or drift.")
    outlier_sigma: float = Field(
        default=10.0, ge=4, le=1000, description="Minimum significance of a single bad exposure."
    )
    reason: str = Field(min_length=1, description="Reason for these settings.")

    def applies_to(self, metric: str, image_type: str) -> bool:
        """Return whether this entry applies to a metric and image type."""
        return fnmatchcase(metric, self.pattern) and (not self.image_types or image_type in self.image_types)

    @property
    def search(self) -> SearchConfig:
        """The search thresholds of this entry."""
        return SearchConfig(sigma=self.sigma, outlier_sigma=self.outlier_sigma, min_change=self.min_change)


class TrendPolicy(FrozenModel):
    """The policy entries in order of precedence."""

    metrics: tuple[MetricPolicy, ...]

    def find_entry(self, metric: str, image_type: str) -> MetricPolicy:
        """Return the first entry that applies to a metric and image type."""
        for entry in self.metrics:
            if entry.applies_to(metric, image_type):
                return entry
        return MetricPolicy(pattern="*", reason="no entry fits")


def load_policy(*paths: Path) -> TrendPolicy:
    """Return the entries of the given files, followed by the packaged ones.

    Raises
    ------
    ConfigurationError
        Raised, naming file and field, for a file that is missing or not valid.
    """
    entries: list[MetricPolicy] = []
    for path in (*paths, DEFAULT_POLICY_PATH):
        entries += read_model(path, TrendPolicy, field=POLICY_ENV_VAR).metrics
    return TrendPolicy(metrics=tuple(entries))


@lru_cache(maxsize=4)
def _load_cached_policy(colon_separated_paths: str) -> TrendPolicy:
    return load_policy(*(Path(part) for part in colon_separated_paths.split(":") if part))


def site_policy() -> TrendPolicy:
    """Return the policy of this installation."""
    return _load_cached_policy(os.environ.get(POLICY_ENV_VAR, ""))
