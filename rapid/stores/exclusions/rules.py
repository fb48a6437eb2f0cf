"""Rules on metrics, which select the detector images that must not go into master calibs. Pure functions.

A rule is an expression of `payloads.expressions` on the metrics of a detector or of an amp. A rule on amp metrics matches
if a single amp satisfies the whole expression. A missing measurement never excludes a detector.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from payloads.expressions import METADATA_NAMES, Expression, parse_expression
from rapid.base.text.syntax_trees import ExpressionError
from rapid.stores.exclusions.models import ExclusionError
from rapid.stores.results.models import DetectorResult, Scalar


class RuleError(ExclusionError):
    """An expression cannot be read."""

    code = "bad_rule"


@dataclass(frozen=True)
class RuleMatch:
    """A match of a rule in one result.

    Attributes
    ----------
    amp
        The first amp that matches; None if the detector's own metrics do.
    values
        The metrics that were compared.
    """

    amp: str | None
    values: dict[str, Scalar]

    def __str__(self) -> str:
        """Return the match as text: ``C00: bias_mean_adu = 7.2``."""
        numbers = ", ".join(
            f"{name} = {value:.6g}" if isinstance(value, float) else f"{name} = {value}"
            for name, value in self.values.items()
        )
        return f"{self.amp}: {numbers}" if self.amp else numbers


class MetricRule(Expression):
    """A parsed expression that is tested against detector results; see `parse_rule`."""

    def find(self, result: DetectorResult) -> RuleMatch | None:
        """Return the rule's match in a result, or None."""
        for amp, variables in _iter_variables(result):
            if self.matches(variables):
                compared_values = {name: variables.get(name) for name in self.names if name not in METADATA_NAMES}
                return RuleMatch(
                    amp if any(name in result.amps.get(amp or "", {}) for name in self.names) else None, compared_values
                )
        return None


def _iter_variables(result: DetectorResult) -> Iterator[tuple[str | None, dict[str, Scalar]]]:
    raft = result.detector_name.partition("_")[0]
    metadata: dict[str, Scalar] = {
        "detector": result.detector_name,
        "detector_number": result.detector,
        "raft": raft,
        "image_type": result.image_type,
        "pipeline": result.pipeline,
        "exposure": result.exposure,
        "day_obs": result.day_obs,
        "seq_num": result.seq_num,
    }
    if not result.amps:
        yield None, {**result.metrics, **metadata}
    for amp, values in result.amps.items():
        yield amp, {**result.metrics, **values, **metadata, "amp": amp}


def parse_rule(text: str, *, allow_metadata_only: bool = False) -> MetricRule:
    """Return a rule.

    Parameters
    ----------
    allow_metadata_only
        True if the expression selects exposures for a request or campaign. It may then use metadata only, and no metric.

    Raises
    ------
    RuleError
        Raised, with the column, for an invalid expression.

    Examples
    --------
    >>> parse_rule("bias_mean_adu > 5 and detector in R22").names
    ('bias_mean_adu', 'detector')
    """
    try:
        rule = parse_expression(text, MetricRule)
    except ExpressionError as error:
        raise RuleError("rule", str(error)) from None
    if not allow_metadata_only and not set(rule.names) - METADATA_NAMES:
        reason = "names no metric; without one, exclude exposures directly by number, or detectors by name (column 1)"
        raise RuleError("rule", reason)
    return rule
