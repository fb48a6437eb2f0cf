"""Say why an exposure of the sky has no grade or lacks a step, and which setting changes that.

Without a grade there is no alert on cloud or focus, so silence would pass for a good night.
"""

from payloads.measured import FAILURE_PREFIX, get_number
from payloads.night.sun import NAUTICAL_TWILIGHT_DEG
from payloads.verdict.causes import CauseKind
from payloads.verdict.verdict import Judgement, UnmeasuredCode
from rapid.stores.results.models import DetectorState, ExposureSummary

GRADE, SPECTRUM = "(grade)", "(spectrum)"
"""Names of blind spots. The others are named after a pipeline or a step."""

MODE_REMEDY = "To have stars measured in any case, set `mode: photo` for the payload `quality`."
PIPELINE_REMEDY = "To go back to the quick look, run `rapid control set pipelines.{image_type}=quicklook`."
PURPOSE_REMEDY = (
    "If these exposures need no grade, give them the purpose `test` under `purposes` in the camera's definition."
)
CATALOGUE_REMEDY = "Correct `reference_catalogue` of the payload `quality`."
STEP_REMEDY = "`rapid jobs failed`, or else the exposure's list of files, has the details."


def find_blind_spots(summary: ExposureSummary) -> dict[str, str]:
    """Return a description of each blind spot, by name. An empty one says that the grade or the pipeline is fine."""
    spots = {summary.pipeline: _describe_failed_pipeline(summary)} if summary.has_ended else {}
    for name, note in summary.metrics.items():
        if name.endswith("_note") and str(note).startswith(FAILURE_PREFIX):
            step = name.removesuffix("_note")
            remedy = CATALOGUE_REMEDY if step == "catalogue" else STEP_REMEDY
            spots[f"{summary.pipeline} {step}"] = f"The step {step} {note}. {remedy}"

    verdict = summary.verdict
    if verdict is None or (verdict.is_provisional and not summary.n_finished):
        return spots
    spots |= {GRADE: "", SPECTRUM: ""}
    is_experiment = any(entry.code == UnmeasuredCode.EXPERIMENT for entry in verdict.not_measured)
    is_expected = is_experiment or verdict.is_in_sweep or _is_mistyped_flat(summary)
    if verdict.judgement is Judgement.CANNOT_TELL and summary.n_finished and not is_expected:
        is_spectrum = any(entry.code == UnmeasuredCode.SPECTRUM for entry in verdict.not_measured)
        spots[SPECTRUM if is_spectrum else GRADE] = f"{verdict.reason} {_name_overrides(summary)}"
    return spots


def _is_mistyped_flat(summary: ExposureSummary) -> bool:
    """Return whether an exposure looks like a flat, at a time for flats. At night, a lamp may be hiding the stars."""
    sun_altitude_deg = get_number(summary.metrics, "sun_altitude_deg")
    is_dark = sun_altitude_deg is not None and sun_altitude_deg < NAUTICAL_TWILIGHT_DEG
    return not is_dark and summary.verdict is not None and summary.verdict.main_cause == CauseKind.LOOKS_LIKE_FLAT


def _name_overrides(summary: ExposureSummary) -> str:
    if summary.pipeline == "quicklook":
        return f"{MODE_REMEDY} {PURPOSE_REMEDY}"
    return (
        f"The pipeline is {summary.pipeline}. {PIPELINE_REMEDY.format(image_type=summary.image_type)} {PURPOSE_REMEDY}"
    )


def _describe_failed_pipeline(summary: ExposureSummary) -> str:
    reasons = [status.reason for status in summary.detectors.values() if status.state is DetectorState.FAILED]
    if summary.n_finished or not reasons:
        return ""
    return (
        f"The pipeline {summary.pipeline} failed on every CCD ({reasons[0]}). "
        "A file in RAPID_PIPELINE_PATH can change its steps, or choose another pipeline."
    )
