"""Decide whether a finding may be stated, and whether its action may be advised. It is the same test for every cause.

A loss must exceed its uncertainty: that of its measurement, which grows if the stars are few or faint, and the scatter of
its series. An action needs more evidence than a note, and a loss that is worth acting on.
"""

import math
from enum import IntEnum

from payloads.verdict.causes import CauseKind
from payloads.verdict.grades import Factor
from payloads.verdict.rules.finding import Finding
from payloads.verdict.signals import Signals
from payloads.verdict.signals.sky import BACKGROUND_SCATTER

ACTION_EVIDENCE_FACTOR, ACTION_LOSS_FACTOR = 1.5, 3.0
"""Factors on the thresholds ``significance`` and ``min_loss`` for an action on an exposure that meets its requirements."""
MAX_LOSS = 0.999
"""The largest loss that is computed with, because losses combine as the logarithms of what remains."""


class Standing(IntEnum):
    """What the data allow to be said of a finding on its own."""

    ORDINARY = 0
    NOTE = 1
    ACTION = 2


def weigh_finding(kind: CauseKind, finding: Finding, signals: Signals) -> Standing:
    """Return what may be said of a finding. One that explains a missed requirement is reported in any case."""
    if not finding.stands_out(signals):
        return Standing.ORDINARY
    if finding.loss is None or kind.spec.is_always_reported:
        return Standing.ACTION

    thresholds, loss = signals.thresholds, round(min(finding.loss, MAX_LOSS), 3)
    excess, error = _measure_excess(loss, finding, signals)
    if not thresholds.is_real_loss(loss, excess, error):
        return Standing.ORDINARY

    is_certain = thresholds.is_significant(excess, ACTION_EVIDENCE_FACTOR * error)
    is_certain &= finding.stands_out(signals, margin=ACTION_EVIDENCE_FACTOR)
    is_worth_it = loss >= ACTION_LOSS_FACTOR * thresholds.min_loss or finding.has_free_remedy
    return Standing.ACTION if is_certain and is_worth_it else Standing.NOTE


def _measure_excess(loss: float, finding: Finding, signals: Signals) -> tuple[float, float]:
    """Return a loss and its uncertainty on the scale on which it scatters: linear for areas, and otherwise logarithmic."""
    factors = set(finding.factors)
    if factors <= {Factor.AREA}:
        return loss, finding.loss_error
    scatter = signals.sky.variance_scatter if factors <= {Factor.SKY, Factor.NOISE} else 0.0
    if factors == {Factor.NOISE}:
        scatter = math.hypot(scatter, BACKGROUND_SCATTER)
    return -math.log(1.0 - loss), math.hypot(finding.loss_error / (1.0 - loss), scatter)
