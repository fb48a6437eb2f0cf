"""Decide what an exposure calls for. This is the only place that weighs the rules, a sweep and the learned model."""

from dataclasses import replace

from pydantic import Field

from payloads.focus.sweep_result import read_sweep_result
from payloads.verdict.actions import Action, Advice
from payloads.verdict.verdict import CauseKind, Judgement, LimitedQuantity, UnmeasuredCode, Verdict
from rapid.alerts.exposures import AlertExposure
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType
from rapid.documents import FrozenModel
from rapid.stores.results.models import ExposureSummary

MOVE_CODE, SWEEP_CODE = Advice.SET_FOCUSER.code, Advice.SWEEP_FOCUS.code

FOCUS_CODES = frozenset({MOVE_CODE, SWEEP_CODE, Advice.IF_WIDE.code, Advice.CHECK_USUAL_WIDTH.code})
"""The codes of all actions about a focuser."""


class FocusPrediction(FrozenModel):
    """What the night's sweeps and the learned model propose after an exposure."""

    exposure_id: int
    action: Action = Field(description="A move of the focuser, or a sweep.")
    has_position: bool = Field(description="Whether a position is known to have been in focus.")


def has_focuser(camera: Camera) -> bool:
    """Return whether a camera's focus is set to absolute positions, of which a model can be learned."""
    return not camera.has_hexapod and camera.headers.focus is not None


def is_in_labelled_sweep(summary: ExposureSummary) -> bool:
    """Return whether an exposure is of a focus sweep by its header, and its verdict says nothing about that sweep."""
    return summary.image_type == ImageType.FOCUS.value and not (summary.verdict and summary.verdict.is_in_sweep)


def list_actions(summary: ExposureSummary, prediction: FocusPrediction | None) -> tuple[Action, ...]:
    """Return all that an exposure calls for, whether or not it is acknowledged or outdated."""
    verdict = summary.verdict
    if verdict is not None and verdict.is_provisional:
        return ()

    actions = verdict.actions if verdict else ()
    if result := _find_sweep_action(summary):
        return (result, *(action for action in actions if action.code != result.code))
    if verdict is None or prediction is None or prediction.exposure_id != summary.exposure:
        return actions
    return _weigh_prediction(verdict, prediction)


def make_alert_exposure(summary: ExposureSummary, prediction: FocusPrediction | None) -> AlertExposure:
    """Return an exposure as the alerts see it, with the actions of its current verdict."""
    exposure = AlertExposure.from_summary(summary)
    if summary.verdict and summary.verdict.is_provisional:
        return exposure
    # The alerts' own form of an action can name the test that has failed.
    own = dict(zip(summary.verdict.actions if summary.verdict else (), exposure.actions, strict=True))
    return replace(exposure, actions=tuple(own.get(action, action) for action in list_actions(summary, prediction)))


def _find_sweep_action(summary: ExposureSummary) -> Action | None:
    """Return what a labelled sweep calls for at this exposure; None if it goes on, or if the exposure is Bad."""
    is_bad = summary.verdict is not None and summary.verdict.judgement is Judgement.BAD
    if is_bad or not is_in_labelled_sweep(summary) or summary.metadata.is_group_unfinished:
        return None
    if (result := read_sweep_result(summary.metrics)) is None:
        return None
    if result.is_outside:
        return Action(code=SWEEP_CODE, text=f"Run a wider sweep, centred nearer to {result.position_text}.")
    text = f"Set the focus to {result.position_text}."
    return Action(code=MOVE_CODE, text=text, value=result.position, error=result.error, unit=result.unit)


def _weigh_prediction(verdict: Verdict, prediction: FocusPrediction) -> tuple[Action, ...]:
    """Return a verdict's actions with a prediction. The rules know the stars and the baselines, the model earlier nights."""
    actions, codes = verdict.actions, {action.code for action in verdict.actions}
    if MOVE_CODE in codes or any(cause.kind is CauseKind.DELIBERATE_DEFOCUS for cause in verdict.causes):
        return actions

    is_good = verdict.judgement is Judgement.GOOD
    if prediction.action.code == MOVE_CODE:  # A known position spares the sweep.
        move = prediction.action.model_copy(update={"can_wait": is_good})
        weighed = [move if action.code in FOCUS_CODES else action for action in actions]
        return tuple(dict.fromkeys([*weighed, move]))

    if prediction.has_position and Advice.IF_WIDE.code in codes:  # The model has seen that they stay wide.
        return tuple(prediction.action if action.code == Advice.IF_WIDE.code else action for action in actions)

    is_explained = any(cause.explains(LimitedQuantity.IMAGE_QUALITY) for cause in verdict.causes_to_correct)
    has_baseline = all(entry.code != UnmeasuredCode.BASELINE for entry in verdict.not_measured)
    if codes & FOCUS_CODES or is_explained or (is_good and has_baseline and prediction.has_position):
        return actions
    return (*actions, prediction.action)
