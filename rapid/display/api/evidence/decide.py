"""Choose which evidence to show for an exposure's verdict (its quality grade), depending on the diagnosed causes."""

from collections.abc import Iterable

from payloads.measured import as_finite_float
from payloads.verdict.causes import SHAPE_GROUPS
from payloads.verdict.formatting import format_names
from payloads.verdict.grades import Judgement
from payloads.verdict.models import CauseKind
from rapid.definitions.camera.geometry import detector_to_focal_plane
from rapid.definitions.camera.models import Camera, Detector
from rapid.display.api.evidence.models import Component, EvidenceKind, EvidenceView, Rectangle
from rapid.stores.results.models import ExposureSummary

PSF_CAUSES = frozenset(kind for kind in CauseKind if kind.spec.group in SHAPE_GROUPS)
FLUX_CAUSES = frozenset(
    {
        CauseKind.CLOUDS,
        CauseKind.PATCHY_CLOUDS,
        CauseKind.LIGHT_MISSING,
        CauseKind.DARK_PART,
        CauseKind.STARS_MISSING,
    }
)
FOCUS_OFFSET_METRICS = ("wavefront_focus_offset_um", "star_focus_offset_um")
"""Summary metrics with a signed focus offset, the more accurate one first."""


def decide_evidence(
    camera: Camera, summary: ExposureSummary | None, all_summaries: Iterable[ExposureSummary]
) -> EvidenceView:
    """Return the evidence for an exposure.

    Parameters
    ----------
    summary
        The summary of the exposure's main pipeline, which has the verdict; None if there is none yet.
    all_summaries
        The summaries of all pipelines of the exposure. The wavefront sensors have a separate summary.
    """
    verdict = summary.verdict if summary is not None else None
    if verdict is None:
        return EvidenceView(kind=EvidenceKind.CHECKS, checks=[], components=[], focus_correction_um=None)
    actionable_causes = verdict.causes_to_correct
    causes_except_streaks = (
        cause for cause in (*actionable_causes, *verdict.causes) if cause.kind is not CauseKind.STREAKS
    )
    component_names = dict.fromkeys(name for cause in causes_except_streaks for name in cause.components)
    components = [component for name in component_names if (component := locate_component(camera, name)) is not None]
    if len(camera.detectors) == 1:  # Outlining the only CCD would add no information.
        components = [component for component in components if component.amplifier]
    if actionable_causes and actionable_causes[0].kind in PSF_CAUSES:
        kind = EvidenceKind.STARS
    elif actionable_causes and actionable_causes[0].kind in FLUX_CAUSES:
        kind = EvidenceKind.TRANSPARENCY
    else:
        kind = EvidenceKind.COMPONENTS if components else EvidenceKind.CHECKS
    metrics = {
        name: value
        for pipeline_summary in all_summaries
        for name, value in pipeline_summary.metrics.items()
        if value is not None
    }
    offset_um = next(
        (value for name in FOCUS_OFFSET_METRICS if (value := as_finite_float(metrics.get(name))) is not None), None
    )
    # The other variants advise a measurement first. Verdicts of early releases have no variant.
    advises_move = any(cause.kind is CauseKind.FOCUS and cause.variant in {"move", ""} for cause in actionable_causes)
    advises_move = advises_move and not verdict.is_provisional
    return EvidenceView(
        kind=kind,
        checks=list(verdict.checks),
        graded_causes=[cause for cause in actionable_causes if cause.grade in {Judgement.USABLE, Judgement.BAD}],
        components=components,
        component_names=_name_components(components),
        amplifier_names=_name_components(component for component in components if component.amplifier),
        focus_correction_um=-offset_um if advises_move and offset_um is not None else None,
    )


def _name_components(components: Iterable[Component]) -> str:
    names = [f"{component.detector_name} {component.amplifier or ''}".strip() for component in components]
    return format_names(names, limit=None)


def locate_component(camera: Camera, name: str) -> Component | None:
    """Return the outline of a CCD (``R22_S11``) or an amplifier (``R22_S11 C00``); None if the camera has no such CCD."""
    detector_name, _, amplifier_name = name.partition(" ")
    detector = camera.by_name.get(detector_name)
    if detector is None:
        return None
    amplifier = detector.amp_by_name.get(amplifier_name)
    amplifier_box = amplifier.trimmed if amplifier is not None else None
    edges = (
        (amplifier_box.x0, amplifier_box.x1, amplifier_box.y0, amplifier_box.y1)
        if amplifier_box is not None
        else (0, detector.width, 0, detector.height)
    )
    outline = to_focal_plane(detector, *edges)
    return Component(
        **outline.model_dump(), detector_name=detector.name, amplifier=amplifier_name if amplifier_box else None
    )


def to_focal_plane(detector: Detector, x0: float, x1: float, y0: float, y1: float) -> Rectangle:
    """Return the focal-plane rectangle of the pixels ``[y0:y1, x0:x1]`` of a detector."""
    x_mm, y_mm = detector_to_focal_plane(detector, [x0 - 0.5, x1 - 0.5], [y0 - 0.5, y1 - 0.5])
    return Rectangle(x0_mm=x_mm.min(), x1_mm=x_mm.max(), y0_mm=y_mm.min(), y1_mm=y_mm.max())
