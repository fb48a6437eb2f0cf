"""Groups of causes that are one problem to an observer.

The diagnosis of successive exposures moves between related causes: thickening cloud is ``clouds``, then
``patchy_clouds``, then ``no_stars``. Each group has its own alert, so that cloud is reported while a tracking alert fires.
"""

from payloads.verdict.models import Cause, CauseKind
from payloads.verdict.verdict import Verdict

MIN_SECOND_CAUSE_LOSS = 0.3
"""Minimum fraction of the effective exposure time that a second cause must lose to be major next to dead amplifiers.

Such a cause would spoil the exposure even if all amplifiers worked.
"""


def find_group(kind: CauseKind, variant: str = "") -> str:
    """Return the group of a kind of cause, or of one of its variants.

    Examples
    --------
    >>> find_group(CauseKind.NO_STARS), find_group(CauseKind.NO_STARS, "spectrum"), find_group(CauseKind.WRONG_FIELD)
    ('transparency', 'target_lost', 'wrong_field')
    """
    if kind is CauseKind.SITE_LIMIT and variant:
        return f"{kind}.{variant}"  # The metrics of a site may be unrelated problems.
    message = kind.spec.messages.get(variant)
    own_group = message.alert_group if message else None
    return (own_group or kind.spec.group or kind).value


def group_names() -> list[str]:
    """Return the names of all groups."""
    return sorted({find_group(kind, variant) for kind in CauseKind for variant in ("", *kind.spec.messages)})


def find_main_group(verdict: Verdict) -> str | None:
    """Return the group of a verdict's main cause, or an empty string if the cause is unknown.

    The result is None if the only major cause is a list of dead amplifiers, because those have an alert of their own.
    """
    if not verdict.causes_to_correct:
        return ""
    main_cause, *other_causes = verdict.causes_to_correct
    if not names_dead_amps(main_cause):
        return find_group(main_cause.kind, main_cause.variant)
    # `cost` is the fraction of the effective exposure time that is lost to a cause.
    major_causes = (cause for cause in other_causes if (cause.cost or 0.0) >= MIN_SECOND_CAUSE_LOSS)
    return next((find_group(cause.kind, cause.variant) for cause in major_causes), None)


def names_dead_amps(cause: Cause) -> bool:
    """Return whether a cause lists dead amplifiers by name."""
    return cause.kind is CauseKind.DEAD_AMPS and bool(cause.components)
