"""Act on a calib that makes an image worse: ask for another one, and record why in the frame's metrics."""

from payloads.isr.calib_check import CalibProblem
from payloads.plugin import CalibsWithAlternatives, Frame
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.refused_calibs import REFUSED_METRIC, format_refused_calibs, read_refused_calibs


def find_conditions_to_check(frame: Frame) -> dict[str, CalibConditions]:
    """Return the conditions of the calibs that are applied to a sky image, by kind; none if no check is needed.

    Calibs without conditions, such as those of Rubin's cameras, are applied as they were certified.
    """
    if not frame.info.image_type.is_sky:
        return {}
    calibs = {kind: frame.calibs.get(kind) for kind in ("bias", "dark", "flat") if kind in frame.calib_ids}
    conditions: dict[str, CalibConditions] = {
        kind: calib.conditions for kind, calib in calibs.items() if calib and calib.conditions
    }
    return conditions if conditions and isinstance(frame.calibs, CalibsWithAlternatives) else {}


def handle_calib_problem(frame: Frame, problem: CalibProblem) -> bool:
    """Record a problem. Return whether the frame has other calibs now, so that it must be calibrated again."""
    sentence = f"The master {problem.kind} {problem.effect}"
    if problem.is_refused:
        sentence = f"A master {problem.kind} was not applied, because it {problem.effect}"
    # Later problems may only follow from the first: without its bias, an image does not fit its flat.
    frame.metrics.setdefault("calib_problem", sentence)
    frame.metrics.setdefault("calib_problem_kind", problem.kind)
    if not problem.is_refused or not isinstance(frame.calibs, CalibsWithAlternatives):
        return False
    calib_id, reason = frame.calib_ids[problem.kind], f"it {problem.effect}"
    frame.metrics[REFUSED_METRIC] = format_refused_calibs(read_refused_calibs(frame.metrics) | {calib_id: reason})
    frame.calibs = frame.calibs.without(calib_id, reason)
    return True
