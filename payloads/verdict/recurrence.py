"""Decide the actions that wait for the next exposures, once these have shown the fault again. Pure functions."""

from collections.abc import Callable, Iterable
from itertools import islice

from payloads.verdict.actions import DECISIONS, N_REMEMBERED, REPEATED_SUFFIX, Advice
from payloads.verdict.decide import decide_verdict
from payloads.verdict.grades import Judgement
from payloads.verdict.models import Cause
from payloads.verdict.verdict import Verdict

HARMLESS_NOTE = "It lasts, but needs no action while the exposures are Good"

ReadEarlier = Callable[[], Iterable[Verdict]]
"""Yields the verdicts before an exposure, newest first."""


def decide_conditional_actions(verdict: Verdict, read_earlier: ReadEarlier) -> Verdict:
    """Return a verdict in which no action waits for a condition that the earlier exposures have met.

    Such an action becomes an order. If the exposure is Good in spite of a lasting fault, the cause says that it needs none.
    """
    recurring = [cause for cause in verdict.causes_to_correct if _is_condition_met(cause, read_earlier)]
    if not recurring:
        return verdict

    causes = tuple(_decide(cause, verdict.judgement) if cause in recurring else cause for cause in verdict.causes)
    if verdict.judgement is Judgement.GOOD:
        return decide_verdict(verdict.checks, causes, not_measured=verdict.not_measured)
    decided = verdict.model_copy(update={"causes": causes})
    return decided.model_copy(update={"advice": decided.causes_to_correct[0].advice})


def _is_condition_met(cause: Cause, read_earlier: ReadEarlier) -> bool:
    decision = DECISIONS.get(cause.message.action)
    if decision is None or not cause.advice:  # A provisional verdict has no advice.
        return False

    earlier = islice(read_earlier(), decision.n_earlier)
    return sum(_calls_for(verdict, decision.advice) for verdict in earlier) >= decision.n_needed


def _calls_for(verdict: Verdict, advice: Advice) -> bool:
    """Return whether a verdict reports a cause that leads to an action, at once or if it lasts."""
    for cause in verdict.causes_to_correct:
        decision = DECISIONS.get(cause.message.action)
        if cause.action_code == advice.code or (decision and decision.advice is advice):
            return True
    return False


def _decide(cause: Cause, judgement: Judgement) -> Cause:
    decision = DECISIONS[cause.message.action]
    is_sporadic = decision.n_earlier == N_REMEMBERED  # The next such fault may spoil its exposure.
    if judgement is Judgement.GOOD and not is_sporadic:
        return cause.model_copy(update={"text": f"{cause.text}. {HARMLESS_NOTE}", "advice": ""})
    return cause.model_copy(update={"variant": f"{cause.variant}{REPEATED_SUFFIX}", "advice": decision.advice.value})
