"""Write the sentences of a verdict from its data. This is the last step, and no code reads what it writes."""

from collections.abc import Callable
from string import Formatter
from typing import Any

from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.models import Features
from payloads.verdict.formatting import format_mag, format_names, format_percent, format_ratio, format_size
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.precedence import Diagnosis
from payloads.verdict.requirements import Requirement
from payloads.verdict.verdict import Check
from rapid.base.text.plain_text import collapse_whitespace
from rapid.definitions.metrics import describe

FORMATS: dict[str, Callable[[Any], str]] = {
    "mag": format_mag,
    "names": format_names,
    "percent": format_percent,
    "ratio": format_ratio,
}
"""The formats that a placeholder can have besides Python's own, and besides ``size``, which adds the camera's unit."""


class _MessageFormatter(Formatter):
    def __init__(self, setup: ExposureSetup) -> None:
        self._setup = setup

    def format_field(self, value: Any, format_spec: str) -> str:
        if format_spec == "size":
            return format_size(value * self._setup.size_factor, self._setup.size_unit)
        if format_spec in FORMATS:
            return FORMATS[format_spec](value)
        return format(value, format_spec).replace("-", "−") if isinstance(value, float) else format(value, format_spec)


def _convert_size(evidence: Evidence, setup: ExposureSetup) -> Evidence:
    changes: dict[str, Any] = {"unit": setup.size_unit}
    if setup.size_factor != 1.0 and isinstance(evidence.value, int | float):
        changes["value"] = round(setup.size_factor * evidence.value, 2)
        changes["error"] = evidence.error and round(setup.size_factor * evidence.error, 3)
    return evidence.model_copy(update=changes)


def describe_cause(diagnosis: Diagnosis, features: Features) -> Cause:
    """Return a diagnosis with its sentences. Without a pixel scale, sizes are in the exposure's own pixels."""
    finding, size_unit = diagnosis.finding, features.setup.size_unit
    loss = (diagnosis.cost and round(diagnosis.cost, 3)) or None
    evidence = [_convert_size(item, features.setup) if item.unit == "″" else item for item in finding.evidence]
    factor = features.setup.size_factor if finding.unit == "″" else 1.0
    if loss is not None and round(100 * loss):
        error = round(100 * finding.loss_error, 1) or None
        evidence.append(Evidence(what="Effective exposure time lost", value=round(100 * loss), error=error, unit="%"))
    formatter, values = (
        _MessageFormatter(features.setup),
        {"place": finding.place and f" {finding.place}", **finding.values},
    )
    return Cause(
        kind=diagnosis.kind,
        variant=finding.variant,
        size=finding.size and round(factor * finding.size.value, 3),
        error=finding.size and round(factor * finding.size.error, 3),
        unit=size_unit if finding.unit == "″" else finding.unit,
        text=formatter.format(diagnosis.message.text, **values),
        advice=formatter.format(diagnosis.message.action, **values) if diagnosis.is_worth_action else "",
        evidence=evidence,
        cost=loss,
        cost_error=round(finding.loss_error, 3),
        place=finding.place,
        components=finding.components,
        is_significant=diagnosis.is_significant,
        grade=diagnosis.grade,
    )


def describe_site_cause(check: Check, requirement: Requirement) -> Cause:
    """Return the cause for a metric that misses its limit, in the words of the site."""
    title = describe(check.requirement).title
    action = collapse_whitespace(requirement.action)
    return Cause(
        kind=CauseKind.SITE_LIMIT,
        variant=check.requirement,
        text=requirement.title.rstrip(". ") or f"{title} is too {'high' if check.is_upper else 'low'}",
        advice=f"{action}." if action[-1:].isalnum() else action,
        evidence=[Evidence(what=title, value=check.value, unit=check.unit)],
    )


def describe_miss(check: Check, fwhm: float | None, *, is_declared: bool) -> str:
    """Return the sentence that compares a measured value with its limit, or with the usual value if no limit is set.

    ``fwhm`` is the delivered FWHM, which is shown in place of that at the zenith, with its limit converted to match.
    ``is_declared`` says that a user has set the limit.
    """
    if check.is_on_metric:
        title = describe(check.requirement).title
        measured, limit = check.format_number(check.value or 0.0), check.format_number(check.limit)
        kind = "minimum" if (check.value or 0.0) < check.limit else "limit"
        return f"{title} {measured} ({'your ' if is_declared else ''}{kind} {limit})."

    quantity, value = LimitedQuantity(check.requirement), check.value or 0.0
    is_fwhm = quantity is LimitedQuantity.IMAGE_QUALITY
    to_delivered = fwhm / value if is_fwhm and fwhm and value else 1.0

    def show(number: float) -> str:
        # A value that misses its limit narrowly must not be shown as equal to it.
        if is_fwhm:
            sizes = {format_size(size * to_delivered, check.unit) for size in (value, check.limit)}
            is_close = len(sizes) == 1 and not check.is_learned
            return format_size(number, check.unit, further_digits=int(is_close))
        if quantity is LimitedQuantity.SKY:
            return f"{format_ratio(number)} times dark"
        is_close = abs(value - check.limit) < 0.01
        if quantity is LimitedQuantity.ELLIPTICITY:
            return f"{number:.{3 if is_close else 2}f}"
        return f"{100 * number:.1f} %" if is_close else format_percent(number)

    delivered, limit = show(value * to_delivered), show(check.limit * to_delivered)
    if not check.is_learned:
        place = "" if limit == show(check.limit) else " here"
        comparison = f"{'your limit' if is_declared else 'limit'}{place} {limit}"
    elif check.baseline is None:
        comparison = f"general limit {limit}"
    else:
        adverb = "otherwise" if check.has_few_peers else "usually"
        comparison = f"{adverb} {show(check.baseline * to_delivered)} on this telescope"
    return f"{'FWHM' if is_fwhm else quantity.label} {delivered} ({comparison})."
