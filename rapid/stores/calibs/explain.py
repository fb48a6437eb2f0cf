"""Say which calibs a result has used, and why it has not used the others."""

from dataclasses import dataclass

from rapid.definitions.calib_admission import COMPARED_KINDS
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.decide import CalibChoice
from rapid.stores.calibs.fit import Reason
from rapid.stores.results.models import DetectorResult

MAX_PER_KIND = 6
"""Number of calibs of one kind that are explained by default. A season has hundreds."""


@dataclass(frozen=True)
class CalibUse:
    """Whether a result has used a calib. If not, ``reason`` says why, and ``reason_code`` is a stable word for that."""

    kind: str
    calib_id: str
    is_applied: bool
    reason_code: str | None = None
    reason: str | None = None


def explain_calibs(
    chooser: CalibChooser,
    result: DetectorResult,
    metadata: StoredMetadata,
    *,
    max_per_kind: int | None = MAX_PER_KIND,
    kinds: tuple[str, ...] = COMPARED_KINDS,
) -> list[CalibUse]:
    """Return the calibs of a result, and the other biases, darks and flats of its detector: by kind, the best first.

    The reasons come from the rule that chooses calibs, with the calibs that exist now.
    """
    applied, refused = result.provenance.calibs, result.calib_trials.refused
    uses = []
    for kind in dict.fromkeys((*kinds, *applied)):
        if kind in applied:
            uses.append(CalibUse(kind, applied[kind], is_applied=True))
        if kind in kinds:
            choices = chooser.explain(result.camera, result.detector, metadata, kind, refused=refused)
            uses += [
                CalibUse(kind, choice.record.calib_id, False, *_find_reason(choice, result))
                for choice in choices[:max_per_kind]
                if choice.record.calib_id != applied.get(kind)
            ]
    return uses


def _find_reason(choice: CalibChoice, result: DetectorResult) -> Reason:
    """Return why a result lacks a calib, which may be the one that the rule chooses now."""
    if outvoted := result.calib_trials.outvoted.get(choice.record.calib_id):
        return Reason(choice.reason.code if choice.reason else "refused", outvoted)
    if choice.reason is not None:
        return choice.reason
    if result.finished_at is not None and choice.record.created_at > result.finished_at:
        return Reason("late", "it was built after the exposure was processed")
    return Reason("unused", f"it fits, but the pipeline {result.pipeline} did not apply it")
