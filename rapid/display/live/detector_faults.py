"""Say what a verdict has found wrong with each CCD, for the maps of the focal plane and the table of CCDs."""

from collections import defaultdict
from collections.abc import Iterable

from payloads.verdict.causes import CauseGroup, CauseKind
from payloads.verdict.formatting import format_names
from payloads.verdict.verdict import Cause, Verdict


def list_camera_faults(causes: Iterable[Cause]) -> list[Cause]:
    """Return the causes that name faulty parts of the camera. A missing CCD has a state that says so."""
    of_camera = (cause for cause in causes if cause.kind.spec.group is CauseGroup.CAMERA)
    return [cause for cause in of_camera if cause.components and cause.kind is not CauseKind.MISSING_DETECTORS]


def describe_detector_faults(verdict: Verdict | None) -> dict[str, str]:
    """Return the faults of the camera by the name of the CCD, including those that are no longer news."""
    faults = defaultdict(list)
    for cause in list_camera_faults(verdict.causes) if verdict else ():
        for detector, names in _group_by_detector(cause).items():
            faults[detector].append(f"{cause.kind.spec.title}: {format_names(names, limit=None)}")
    return {detector: "; ".join(texts) for detector, texts in faults.items()}


def _group_by_detector(cause: Cause) -> dict[str, list[str]]:
    groups = defaultdict(list)
    for name in cause.components:
        groups[name.partition(" ")[0]].append(name)
    return groups
