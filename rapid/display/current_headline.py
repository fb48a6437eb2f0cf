"""Word the current verdict for the pages."""

from collections.abc import Callable

from pydantic import Field

from payloads.verdict.current import ActionState, CurrentVerdict, GradeSource
from payloads.verdict.grades import Judgement
from payloads.verdict.verdict import Action, Verdict
from rapid.display.headline import Headline, HeadlineStatus
from rapid.documents import from_attributes


class ShownVerdict(CurrentVerdict):
    """What counts for an exposure now, with the headline that all pages show."""

    headline: Headline = Field(description="It has the grade that counts, and gives only the open actions as advice.")
    past_causes: tuple[str, ...] = Field(
        default=(), description="`KIND.VARIANT` of each cause whose advice is not open."
    )


def show_verdict(
    current: CurrentVerdict, verdict: Verdict | None, make_headline: Callable[[Verdict | None], Headline]
) -> ShownVerdict:
    """Return a current verdict with its headline, which is that of the computed verdict with only the open actions."""
    kept = verdict and _keep_open_advice(verdict, current)
    headline = make_headline(kept)
    added = [action for action in current.open_actions if not (kept and any(map(action.repeats, kept.actions)))]
    advice = headline.advice or (added[0].text if added else "")
    acknowledged = [action.acknowledged_text for action in current.actions if action.state is ActionState.ACKNOWLEDGED]
    further = [action.text for action in (added if headline.advice else added[1:])]
    changes = {
        "advice": "" if current.is_outdated else advice,
        "actions": tuple(from_attributes(Action, action) for action in current.open_actions),
        "further_advice": [*further, *headline.further_advice],
        "also": [*(f"Already acknowledged: “{text}”" for text in acknowledged), *further, *headline.also],
    }
    past = [cause for cause in verdict.causes_to_correct if cause not in kept.causes] if verdict and kept else []
    return ShownVerdict(
        **dict(current),
        headline=_apply_grade(headline.model_copy(update=changes), current),
        past_causes=tuple(f"{cause.kind}.{cause.variant}" for cause in past),
    )


def _keep_open_advice(verdict: Verdict, current: CurrentVerdict) -> Verdict:
    """Return a verdict without the advice that is acknowledged, outdated or replaced."""

    def is_open(action: Action | None) -> bool:
        return action is None or any(
            action.code == other.code and set(action.names) <= set(other.names) for other in current.open_actions
        )

    if all(map(is_open, verdict.actions)):
        return verdict
    causes = tuple(
        cause if is_open(cause.action) else cause.model_copy(update={"advice": ""}) for cause in verdict.causes
    )
    advice = verdict.advice if verdict.advice and is_open(verdict.actions[0]) else ""
    return verdict.model_copy(update={"advice": advice, "causes": causes})


def _apply_grade(headline: Headline, current: CurrentVerdict) -> Headline:
    if not current.note or current.grade is None:
        return headline
    if current.grade.value == headline.mark.value:
        is_confirmation = current.source is GradeSource.OBSERVER
        return headline if is_confirmation else headline.model_copy(update={"also": [current.note, *headline.also]})
    changes = {
        "mark": HeadlineStatus(current.grade.value),
        "so_far": None,
        "grade": current.grade.word,
        "qualifier": "observer override",
        "word": f"{current.grade.word} (observer override)",
        "reason": f"Computed verdict: {headline.word}. {headline.reason}".strip(),
        "also": [current.note, *headline.also],
        "is_plain": current.grade is Judgement.GOOD,
    }
    return headline.model_copy(update=changes)
