"""The last lines of `rapid judge`: what to keep, and what to do before the next night."""

from collections.abc import Iterator, Sequence

from payloads.night.season import may_be_calibration
from payloads.night.totals import is_for_focus
from payloads.night.wording import uncapitalise
from payloads.verdict.actions import DECISIONS
from payloads.verdict.grades import KEPT_GRADES, Judgement
from payloads.verdict.models import Cause, CauseKind
from rapid.base.runtime.iterables import group_by
from rapid.base.text.plurals import pluralize
from rapid.system.standalone.reporting import JudgedExposure

MAX_ACTIONS = 3
MIN_SPOILED_FRACTION = 0.05
"""Fraction of the exposures of the sky that a fault must have spoiled for its action to be listed."""


def conclude(judged: Sequence[JudgedExposure]) -> Iterator[str]:
    """Yield a line on the exposures that are worth keeping, and one for each action that their faults call for."""
    sky = [exposure for exposure in judged if exposure.summary.is_sky and not is_for_focus(exposure.summary)]
    if not sky:
        return
    yield f"Keep: {_describe_keepers(sky)}"
    yield from (f"To do: {action}" for action in _list_actions(sky))
    if all(exposure.grade is Judgement.GOOD and not exposure.verdict.all_advice for exposure in sky):
        yield "To do: nothing."


def _describe_keepers(sky: Sequence[JudgedExposure]) -> str:
    n_kept = sum(exposure.grade in KEPT_GRADES for exposure in sky)
    n_open = sum(
        exposure.grade is Judgement.CANNOT_TELL
        or (exposure.grade is Judgement.BAD and may_be_calibration(exposure.summary))
        for exposure in sky
    )
    if n_kept == len(sky):
        return "every exposure of the sky."
    if n_open == len(sky):
        return "decide by eye, because no exposure of the sky has a certain grade."

    kept = f"{n_kept} of {pluralize(sky, 'exposure')} of the sky" + (", which --keep lists." if n_kept else ".")
    return f"{kept} Decide by eye on {n_open} without a certain grade." if n_open else kept


def _list_actions(sky: Sequence[JudgedExposure]) -> list[str]:
    """Return the actions for the faults that an observer can correct, the most frequent first."""
    spoiled = (exposure for exposure in sky if exposure.grade.is_miss and not exposure.current.is_overridden)
    leading = (cause for exposure in spoiled for cause in exposure.verdict.causes_to_correct[:1])
    # Cloud and the sky have passed, but wide stars may be a matter of focus.
    correctable = (cause for cause in leading if cause.is_actionable or cause.kind is CauseKind.BLUR)
    by_action = group_by((cause for cause in correctable if cause.advice), _name_action)

    actions = []
    for causes in sorted(by_action.values(), key=len, reverse=True):
        # An action that waits for the next exposures is due only if the fault has recurred.
        last, decision = causes[-1], DECISIONS.get(causes[-1].message.action)
        if len(causes) >= max(MIN_SPOILED_FRACTION * len(sky), 1 + (decision.n_needed if decision else 0)):
            advice = decision.advice.value if decision else last.advice
            actions.append(f"{advice} ({pluralize(causes, 'exposure')}: {uncapitalise(last.title)})")
    return actions[:MAX_ACTIONS]


def _name_action(cause: Cause) -> str:
    decision = DECISIONS.get(cause.message.action)
    return decision.advice.code if decision else cause.action_code
