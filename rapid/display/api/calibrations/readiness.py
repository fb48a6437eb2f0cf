"""Say in one sentence whether a night's calibrations show a camera that is ready."""

from collections.abc import Container, Iterable

from payloads.verdict.verdict import Judgement, Verdict
from rapid.base.text.name_lists import join_first
from rapid.definitions.calib_admission import COMPARED_KINDS
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.expected_detectors import read_expected_detectors
from rapid.display.live.detector_faults import list_camera_faults
from rapid.stores.results.models import ExposureSummary


def describe_readiness(
    summaries: Iterable[ExposureSummary],
    camera: Camera,
    *,
    masters: Container[tuple[str, str, int]],
    unconfirmed_kinds: Iterable[str],
) -> str:
    """Return the sentence. Only the newest exposure or master of each kind and filter counts, so a repetition mends it.

    The camera is ready only if every CCD that these exposures should have has passed, and has a master in use.

    Parameters
    ----------
    masters
        The kind, key and detector of the masters in use.
    """
    newest: dict[str, Verdict] = {}
    last_exposures: dict[str, ExposureSummary] = {}
    tested: dict[str, set[int]] = {}
    names: dict[int, str] = {}
    fault_on_sky = ""
    without_flat: dict[str, None] = {}
    for summary in sorted(summaries, key=lambda one: (one.exposure, one.is_build)):
        if summary.is_sky and summary.verdict:
            fault_on_sky = ". ".join(cause.text for cause in list_camera_faults(summary.verdict.causes_to_correct))
            key = calib_key("flat", summary.metadata)
            if not any(("flat", key, detector) in masters for detector in summary.finished):
                without_flat[summary.metadata.physical_filter or "no filter"] = None

        physical_filter = summary.metadata.physical_filter if summary.image_type == "flat" else None
        name = " in ".join(filter(None, (summary.image_type, physical_filter)))
        if summary.is_build and names.get(summary.exposure, name) != name:
            continue  # The exposure's header was corrected after this build.
        names[summary.exposure] = name

        # The exposures of a surprising series say more than its master, which agrees with them.
        is_telling = summary.pipeline.endswith(summary.image_type) and "calib_change" not in summary.metrics
        if (
            summary.image_type in COMPARED_KINDS
            and is_telling
            and summary.verdict
            and not summary.purpose.is_experiment
        ):
            newest[name] = summary.verdict
            if not summary.is_build:
                last_exposures[name], tested[name] = summary, set()
            tested.setdefault(name, set()).update(summary.finished)
    if not newest:
        return "No calibrations of this night show whether the camera is ready."

    expected_by_name = {
        name: read_expected_detectors(
            camera, summary.control, {detector: status.state for detector, status in summary.detectors.items()}
        )
        for name, summary in last_exposures.items()
    }
    lacking = {name: _name(expected - tested[name], camera) for name, expected in expected_by_name.items()}
    for name, verdict in newest.items():
        if verdict.judgement is Judgement.BAD:
            gap = f" It lacks {lacking[name]}." if lacking.get(name) else ""
            return f"The camera may not be ready, because the last {name} has failed. {verdict.reason}{gap}"
    for name, verdict in newest.items():
        if lacking.get(name) or verdict.judgement is Judgement.CANNOT_TELL:
            gap = f"lacks {lacking[name]}" if lacking.get(name) else "is not fully verified"
            return f"It is not known whether the camera is ready, because the last {name} {gap}."
    for name, summary in last_exposures.items():
        expected = expected_by_name[name]
        key = calib_key(summary.image_type, summary.metadata)
        if without := {detector for detector in expected if (summary.image_type, key, detector) not in masters}:
            place = "" if without == expected else f" for {_name(without, camera)}"
            return f"The calibrations have passed, but no master {name} is in use{place}."
    if fault_on_sky:
        return f"The calibrations have passed, but the last exposure of the sky shows a fault. {fault_on_sky}."
    if without_flat:
        return f"The calibrations have passed, but no master flat is in use for {join_first(without_flat, limit=6)}."
    if kinds := " and ".join(sorted(set(unconfirmed_kinds))):
        return f"The camera is ready, but the new {kinds} shows a change, so each exposure compares it with the earlier one."
    for name, verdict in newest.items():
        if verdict.judgement is Judgement.USABLE:
            return f"The camera is ready, but the last {name} has a warning. {verdict.reason}"
    return f"The camera is ready: its last calibrations ({', '.join(newest)}) show no fault."


def _name(detectors: Iterable[int], camera: Camera) -> str:
    return join_first((camera.by_id[detector].name for detector in sorted(detectors)), limit=6)
