"""Explain why a camera has no calib of a kind, and what to do. For cameras that write no GROUPID header keyword."""

from datetime import datetime

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.head.calibs.build_inputs import find_blocking_reason
from rapid.head.calibs.decide import CalibSequence
from rapid.head.calibs.ungrouped_sequences import MIN_UNGROUPED_EXPOSURES, find_ungrouped_sequences
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.models import CalibRecord, CalibState, ExposureSummary
from rapid.stores.results.store import ResultsStore

ADVICE_BY_FAILED_TEST = {
    "READ_NOISE": "correct `read_noise` in the camera's definition, or look for interference",
    "NOISE": "take all frames with the same exposure time and readout settings, correct `gain` and `read_noise` in the camera's definition, or look for interference",
    "GAIN": "correct `gain` in the camera's definition",
    "LEVEL": "retake the frames with a different exposure time; biases must be taken without light",
    "SATURATED": "retake the frames with a shorter exposure time, or correct `saturation_e` in the camera's definition",
    "LEVELS": "take three flats of about the same level; take biases and darks without light",
    "SCATTER": "correct the gains in the camera's definition",
    "DARK_CURRENT": "cover the telescope, cool the camera, and take biases before the darks",
    "LIGHT": "retake the darks at night, or with the camera covered",
    "STARS": "move the telescope between sky flats, and take five or more",
    "CLIPPED": "leave out the exposure that differs: rapid exclude exposure ID --reason WHY",
}
"""Advice for the observer, by the name of the verification test that a calib failed."""


def explain_missing_calibs(results: ResultsStore, camera: Camera, *, now: datetime) -> list[str]:
    """Return a line of explanation for each calib that the newest night needs and lacks.

    Parameters
    ----------
    now
        The current time [UTC].
    """
    nights = results.nights(camera.name)
    if camera.has_calibration_groups or not nights:
        return []
    summaries = results.summaries(camera.name, day_obs=nights[0][0], limit=None)
    sequences = find_ungrouped_sequences(summaries, now=now)
    # Of the exposures that need a calib, the newest one of the sky comes last, and so decides whether it fits.
    exposures = (summary for summary in summaries if not summary.is_build)
    illuminated = [summary for summary in exposures if summary.image_type in {"flat", "science"}]
    illuminated.sort(key=lambda summary: (summary.image_type == "science", summary.exposure))
    illuminated_metadata = [summary.metadata for summary in illuminated]
    needed_calibs = {
        (kind, calib_key(kind, metadata)): metadata
        for kind in ("bias", "dark")
        for metadata in illuminated_metadata or [StoredMetadata({})]
    }
    needed_calibs |= {("flat", calib_key("flat", metadata)): metadata for metadata in illuminated_metadata}
    lines, chooser = [], CalibChooser(results)
    for (kind, key), metadata in needed_calibs.items():
        if kind in metadata.applied_calibs:
            continue
        choices = [
            choice
            for detector in camera.detectors
            for choice in chooser.explain(camera.name, detector.id, _as_sky_exposure(metadata), kind)
            if choice.reason is None or choice.reason.code not in {"filter", "readout_mode"}
        ]
        sound = [choice for choice in choices if choice.record.is_sound]
        if any(choice.reason is None for choice in choices) or (sound and metadata.image_type != "science"):
            continue
        name = f"{kind} in {key}" if key else kind
        if sound and sound[0].reason:
            lines.append(f"no {name}: {sound[0].record.calib_id} does not fit, because {sound[0].reason.text}")
            continue
        matching_sequences = [sequence for sequence in sequences if (sequence.kind, sequence.calib_key) == (kind, key)]
        matching_summaries = [summary for summary in summaries if calib_key(kind, summary.metadata) == key]
        records = [choice.record for choice in choices]
        lines.append(
            f"no {name}: {_explain_kind(results, camera, kind, matching_summaries, matching_sequences, records)}"
        )
    return lines


def _as_sky_exposure(metadata: StoredMetadata) -> StoredMetadata:
    return StoredMetadata({**metadata.stored, "image_type": "science"})


def _explain_kind(
    results: ResultsStore,
    camera: Camera,
    kind: str,
    summaries: list[ExposureSummary],
    sequences: list[CalibSequence],
    records: list[CalibRecord],
) -> str:
    if rejected := next((entry for entry in records if entry.status == CalibState.REJECTED), None):
        failed_tests = dict.fromkeys(failure.split()[-1] for failure in rejected.failures)
        advice = "; ".join(
            dict.fromkeys(ADVICE_BY_FAILED_TEST[test] for test in failed_tests if test in ADVICE_BY_FAILED_TEST)
        )
        cause = f"it failed {', '.join(failed_tests)}" if failed_tests else rejected.state_reason or "it was rejected"
        return f"{cause}: {advice or f'see rapid calib show {rejected.calib_id}'}"
    if sequences:
        n_exposures, last_exposure_id = len(sequences[-1].exposure_ids), sequences[-1].exposure_ids[-1]
        builds = [
            entry for entry in summaries if entry.exposure == last_exposure_id and entry.pipeline == f"build_{kind}"
        ]
        reasons = [status.reason for entry in builds for status in entry.detectors.values() if status.reason]
        if reasons:
            return f"it could not be built: {reasons[0]}"
        if reason := find_blocking_reason(results, camera, sequences[-1]):
            return reason
        return f"{n_exposures} exposures have arrived; the calib will be built when the sequence ends"
    n_taken = sum(entry.image_type == kind and entry.pipeline == kind for entry in summaries)
    return f"take {MIN_UNGROUPED_EXPOSURES} or more one after the other" + (f"; there are {n_taken}" if n_taken else "")
