"""The result of a function that detects the signature of a cause, and the registry of these functions."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.features.models import Estimate, RegionKind
from payloads.verdict.formatting import format_names, format_percent
from payloads.verdict.models import Evidence


@dataclass(frozen=True, kw_only=True)
class Finding:
    """The signature of a cause in one exposure.

    Attributes
    ----------
    variant, values
        Which message of the cause applies, by default the first, and the values for its templates.
    loss, loss_error
        The fraction of the effective exposure time that is lost; None if there is no loss or it is unknown.
    is_significant
        Whether it stands out from the normal scatter. If not, it is only reported to explain a missed limit.
    size, unit
        The size of the effect on the image.
    field_location, components
        The affected part of the field, such as "on the left", and the names of the affected CCDs or amplifiers.
    """

    evidence: Sequence[Evidence]
    variant: str = ""
    values: dict[str, str] = field(default_factory=dict)
    loss: float | None = None
    loss_error: float = 0.0
    is_significant: bool = True
    size: Estimate | None = None
    unit: str = ""
    field_location: str = ""
    components: tuple[str, ...] = ()


SignatureTest = Callable[[BaselineComparison], Finding | None]

SIGNATURE_TESTS: dict[CauseKind, SignatureTest] = {}


def register_signature_test(kind: CauseKind) -> Callable[[SignatureTest], SignatureTest]:
    """Return a decorator that registers the function for a cause."""

    def register(function: SignatureTest) -> SignatureTest:
        SIGNATURE_TESTS[kind] = function
        return function

    return register


def make_evidence(what: str, value: float, error: float | None = None, unit: str = "", *, digits: int = 2) -> Evidence:
    """Return a number as evidence, rounded so that its error keeps two digits."""
    if error:
        digits = max(digits, 1 - math.floor(math.log10(error)))
    return Evidence(what=what, value=round(value, digits), error=round(error, digits) if error else None, unit=unit)


def find_region(
    comparison: BaselineComparison, kind: RegionKind, variant: str, *, shows_loss: bool = False
) -> Finding | None:
    """Return the finding for a significant loss in a part of the field; None if there is none.

    The template's ``percent`` is the extent of the region, or with ``shows_loss`` its loss.
    """
    region = comparison.regions.get(kind)
    if region is None:
        return None
    return Finding(
        variant=variant,
        values={"percent": format_percent(region.loss.value if shows_loss else region.extent)},
        evidence=(
            make_evidence("Affected fraction of the field", 100 * region.extent, unit="%", digits=0),
            Evidence(what="CCDs", value=format_names(region.detectors)),
        ),
        loss=region.loss.value,
        loss_error=region.loss.error,
        size=Estimate(value=region.extent),
        field_location=region.place,
        components=region.detectors,
    )
