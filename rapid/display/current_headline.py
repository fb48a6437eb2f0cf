"""Word the current verdict for the pages."""

from pydantic import Field

from payloads.verdict.current import ActionState, CurrentVerdict, GradeSource
from payloads.verdict.grades import Judgement
from rapid.display.headline import Headline, HeadlineStatus


class ShownVerdict(CurrentVerdict):
    """What counts for an exposure now, with the headline that all pages show."""

    headline: Headline = Field(description="It has the grade that counts, and gives only the open actions as advice.")


def show_verdict(current: CurrentVerdict, computed: Headline) -> ShownVerdict:
    """Return a current verdict with its headline, which is made from that of the computed verdict."""
    return ShownVerdict(**dict(current), headline=_apply_grade(_drop_past_actions(computed, current), current))


def _drop_past_actions(headline: Headline, current: CurrentVerdict) -> Headline:
    """Return a headline without the actions that must not be carried out. Acknowledged ones become a note."""
    past = [action.text for action in current.actions if action.state is not ActionState.OPEN]
    if current.is_outdated:
        past = [advice for advice in (headline.advice, *headline.further_advice, *past) if advice]
    if not past:
        return headline

    def drop_action(line: str) -> str:
        return line.removesuffix(next(filter(line.endswith, past), "")).strip()

    acknowledged = [action.acknowledged_text for action in current.actions if action.state is ActionState.ACKNOWLEDGED]
    changes = {
        "advice": "" if headline.advice in past else headline.advice,
        "actions": tuple(action for action in headline.actions if action.text not in past),
        "further_advice": [advice for advice in headline.further_advice if advice not in past],
        "also": [*(f"Already acknowledged: “{text}”" for text in acknowledged), *map(drop_action, headline.also)],
    }
    return headline.model_copy(update=changes)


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
