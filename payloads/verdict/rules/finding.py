"""What a rule returns, and the registry of the rules."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, replace

from payloads.verdict.causes import CauseKind
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.formatting import format_names
from payloads.verdict.grades import Factor
from payloads.verdict.models import Evidence
from payloads.verdict.signals import Signals


@dataclass(frozen=True)
class Finding:
    """The symptoms of a cause in one exposure, as data.

    Attributes
    ----------
    variant, values
        Which message of the cause applies, and the values for its placeholders.
    loss, loss_error
        The rule's estimate of the fraction of the effective exposure time that is lost; None if it has none. It decides
        whether the cause is worth reporting, and what share of the graded loss is shown with it.
    factors
        The kinds of graded loss that it explains.
    sigma
        How far the measured quantity is above its usual value, in units of its uncertainty and its usual scatter. Give
        it if the loss is derived from such a comparison, and has no ``loss_error``.
    is_significant
        False if the rule knows it to be ordinary, whatever its loss. It is then only reported to explain a missed limit.
        `payloads.verdict.significance` tests all others.
    has_free_remedy
        Whether its action is a measured correction that takes no time from observing, so that any loss is worth it.
    size, unit
        The size of the effect on the image.
    place, components
        The affected part of the field, such as "on the left", and the names of the affected CCDs or amplifiers.
    """

    variant: str
    evidence: Sequence[Evidence]
    values: Mapping[str, object] = field(default_factory=dict)
    _: KW_ONLY
    loss: float | None = None
    loss_error: float = 0.0
    factors: Sequence[Factor] = ()
    sigma: float = math.inf
    is_significant: bool = True
    has_free_remedy: bool = False
    size: Estimate | None = None
    unit: str = ""
    place: str = ""
    components: Sequence[str] = ()

    def stands_out(self, signals: Signals, *, margin: float = 1.0) -> bool:
        """Return whether it is more than an ordinary variation, with a ``margin`` on the evidence that this needs."""
        return self.is_significant and signals.thresholds.is_significant(self.sigma, margin)

    def as_variant(self, variant: str, *evidence: Evidence, **values: object) -> "Finding":
        """Return the finding with another message, and with further evidence and values."""
        return replace(self, variant=variant, evidence=(*self.evidence, *evidence), values={**self.values, **values})


Rule = Callable[[Signals], Finding | None]

RULES: dict[CauseKind, Rule] = {}


def rule(kind: CauseKind) -> Callable[[Rule], Rule]:
    """Return a decorator that registers the rule for a cause."""
    return lambda function: RULES.setdefault(kind, function)


def make_evidence(what: str, value: float, error: float | None = None, unit: str = "", *, digits: int = 2) -> Evidence:
    """Return a number as evidence, rounded so that its error keeps two digits."""
    if error:
        digits = max(digits, 1 - math.floor(math.log10(error)))
    return Evidence(what=what, value=round(value, digits), error=round(error, digits) if error else None, unit=unit)


def make_percentage(what: str, fraction: float) -> Evidence:
    """Return a fraction as evidence, in whole percent."""
    return make_evidence(what, 100 * fraction, unit="%", digits=0)


def find_region(signals: Signals, kind: RegionKind, variant: str) -> Finding | None:
    """Return the finding for a significant loss in a part of the field, with ``extent``, ``lost`` and ``unusable``."""
    if (region := signals.field.regions.get(kind)) is None:
        return None
    ccds = Evidence(what="CCDs", value=format_names(region.detectors))
    return Finding(
        variant,
        [make_percentage("Affected fraction of the field", region.extent), ccds],
        {"extent": region.extent, "lost": region.loss.value, "unusable": region.unusable},
        loss=region.loss.value,
        loss_error=region.loss.error,
        factors=[Factor.AREA],
        sigma=signals.field.measure_sigma(kind),
        size=Estimate(value=region.extent),
        place=region.place,
        components=region.detectors,
    )
