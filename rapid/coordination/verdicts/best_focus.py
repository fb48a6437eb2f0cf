"""Word the result of a focus sweep whose exposures are labelled as such. It is in the metrics, and not in the verdict."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from payloads.measured import as_finite_float
from payloads.verdict.actions import Action, Advice
from payloads.verdict.grades import Judgement
from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.models import ExposureSummary


class BestFocus(NamedTuple):
    """The best focus of a sweep.

    Attributes
    ----------
    position, uncertainty
        As text, with their unit.
    is_outside
        Whether it lies at the end of the sweep or beyond it.
    """

    position: str
    uncertainty: str
    is_outside: bool
    action: Action


def read_best_focus(metrics: Mapping[str, Any]) -> BestFocus | None:
    """Return the best focus in the metrics of `payloads.focus.exposures.SweepPoints.metrics`; None if they have none."""
    if unit := metrics.get("focuser_unit"):
        value, error = metrics["best_focus_position"], max(metrics["best_focus_position_error"], 1)
        position, uncertainty = f"{value:.0f} {unit}", f"{error:.0f} {unit}"
    elif (value := as_finite_float(metrics.get("best_focus_mm"))) is not None:
        unit, error = "mm", max(as_finite_float(metrics.get("best_focus_error_mm")) or 0.0, 0.001)
        position, uncertainty = f"{value:+.3f} mm", f"{error:.3f} mm"
    else:
        return None

    position = position.replace("-", "−")
    if metrics.get("best_focus_outside_sweep"):
        action = Action(code=Advice.SWEEP_FOCUS.code, text=f"Run a wider sweep, centred nearer to {position}.")
        return BestFocus(position, uncertainty, is_outside=True, action=action)
    text = f"Set the focus to {position}."
    action = Action(code=Advice.SET_FOCUSER.code, text=text, value=value, error=error, unit=unit)
    return BestFocus(position, uncertainty, is_outside=False, action=action)


def is_in_labelled_sweep(summary: ExposureSummary) -> bool:
    """Return whether an exposure is of a focus sweep by its header, and its verdict says nothing about that sweep."""
    return summary.image_type == ImageType.FOCUS.value and not (summary.verdict and summary.verdict.is_in_sweep)


def find_sweep_action(summary: ExposureSummary) -> Action | None:
    """Return what a labelled sweep calls for at this exposure; None if it goes on, or if the exposure is Bad."""
    if not is_in_labelled_sweep(summary) or summary.metadata.is_group_unfinished:
        return None
    if summary.verdict and (summary.verdict.is_provisional or summary.verdict.judgement is Judgement.BAD):
        return None
    best = read_best_focus(summary.metrics)
    return best.action if best else None
