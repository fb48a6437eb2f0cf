"""Convert an exposure in memory to a row of the night's table. Pure functions."""

import statistics
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from payloads.focal_plane.sky_angles import find_zenith_direction
from payloads.night.exposures import measured_transparency
from payloads.night.totals import is_for_focus
from payloads.verdict.estimators import MAX_GOOD_FWHM_RATIO
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import Check, UnmeasuredCode, Verdict
from rapid.coordination.verdicts.actions import is_in_labelled_sweep
from rapid.coordination.verdicts.decide import Situation, make_current_verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.expected_detectors import describe_measured_rows
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.names import name_exposure, short_name_exposure
from rapid.definitions.exposure.stored_control import StoredControl
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.target_names import normalise_target
from rapid.definitions.pipeline.store import find_pipeline_kind
from rapid.definitions.pipeline_kinds import PipelineKind
from rapid.display.current_headline import show_verdict
from rapid.display.headline import (
    AvailableRoles,
    Headline,
    describe_missing_detectors,
    list_ccds_not_read_out,
    make_progress_headline,
    make_sweep_headline,
    make_verdict_headline,
)
from rapid.display.live.detector_faults import describe_detector_faults
from rapid.display.live.exposure_state import LiveBatch, LiveExposure
from rapid.display.live.metric_catalogue import add_derived_metrics
from rapid.display.models import CheckedValue, ExposureRow, ExposureState, LiveDetectorStatus, MissingDetector
from rapid.documents import from_attributes
from rapid.job_queue.replies import QUEUED_REASON
from rapid.judging.hindsight import Hindsight
from rapid.stores.results.columns import read_columns
from rapid.stores.results.models import DROPPED_REASON, DetectorState, DetectorStatus, ExposureSummary, Scalar

WAVEFRONT_PREFIX = "wavefront_"
"""Prefix of metrics from wavefront sensors."""

PREPARATORY_TYPES = frozenset({ImageType.ACQ, ImageType.CWFS, ImageType.FOCUS})
"""Exposures that serve their purpose under thin cloud. Only their details say that the transparency is unknown."""


DetectorStatuses = Mapping[int, LiveDetectorStatus | DetectorStatus]


def make_row(
    live_exposure: LiveExposure,
    detector_names: Mapping[int, str],
    camera: Camera | None = None,
    *,
    available_roles: AvailableRoles | None = None,
    time_order: int = 0,
    hindsight: Hindsight | None = None,
    situation: Situation | None = None,
) -> ExposureRow:
    """Return an exposure's table row, from its newest summary or, until there is one, from the finished detectors.

    Parameters
    ----------
    available_roles
        The roles that are running, or None for a past exposure.
    time_order
        The key that sorts the night's exposures by time.
    hindsight
        The verdicts to show in place of the stored ones. A grade that differs from the stored one gets a note.
    situation
        What else the current verdict depends on. By default the exposure is an earlier one without an observer's input.
    """
    main_batch = live_exposure.main_batch
    detector_statuses = main_batch.detector_statuses.values()
    header_values = main_batch.info
    stored = main_batch.summary
    # The statuses of older exposures are evicted from memory, and remain only in their summaries.
    statuses: DetectorStatuses = main_batch.detector_statuses or (stored.detectors if stored else {})
    states = [status.state for status in statuses.values()]
    n_failed, n_excluded = states.count(DetectorState.FAILED), states.count(DetectorState.EXCLUDED)
    if stored is not None and not main_batch.detector_statuses:
        n_finished, n_expected = stored.n_finished, stored.n_expected
    else:
        n_finished = states.count(DetectorState.FINISHED)
        n_expected = len(states) - n_excluded - states.count(DetectorState.SUPERSEDED)
    summary = hindsight.revise_one(stored) if hindsight and stored else stored
    state = get_exposure_state(main_batch, n_finished=n_finished, n_expected=n_expected)
    missing_detectors = _list_detectors(_select_missing(main_batch, statuses), detector_names)
    names_not_read_out = [] if camera is None else list_ccds_not_read_out(camera, main_batch.control, statuses)
    missing_notes = describe_missing_detectors(
        names_not_read_out, ((detector.name, detector.state, detector.reason) for detector in missing_detectors)
    )
    judged = summary if summary is not None and (summary.n_finished or not summary.n_expected) else None
    verdict = _drop_needless_notes(judged) if judged else None

    def word_judged(verdict: Verdict | None, judged: ExposureSummary) -> Headline:
        headline = make_verdict_headline(verdict, missing_notes)
        if stored and stored.verdict and verdict and stored.verdict.judgement is not verdict.judgement:
            note = f"This is the grade with hindsight. At the time, it was {stored.verdict.judgement.word}."
            headline = headline.model_copy(update={"also": [*headline.also, note]})
        if judged.kept_note:
            headline = _mark_as_kept(headline, judged.kept_note)
        if is_in_labelled_sweep(judged):
            size_unit = "″" if camera is None or camera.has_pixel_scale else " px"
            headline = make_sweep_headline(headline, judged.metrics, judged.info, size_unit=size_unit)
        return headline

    if judged is not None:
        headline = word_judged(verdict, judged)
    else:
        has_ended = state in {ExposureState.FAILED, ExposureState.COMPLETE}
        headline = make_progress_headline(
            n_finished,
            n_expected,
            has_ended=has_ended,
            available_roles=available_roles,
            missing_detector_notes=missing_notes,
            provisional_verdict=main_batch.provisional_verdict,
        )
    summary_metrics = (
        add_derived_metrics(summary.metrics)
        if summary is not None
        else compute_medians(detector_status.metrics for detector_status in detector_statuses)
    )
    metadata = StoredMetadata(header_values)
    excluded = {number: status for number, status in statuses.items() if status.state is DetectorState.EXCLUDED}
    return from_attributes(
        ExposureRow,
        metadata,
        **read_columns(metadata, summary),
        exposure_id=live_exposure.exposure_id,
        day_obs=exposure_id_to_day_obs(live_exposure.exposure_id),
        seq_num=exposure_id_to_seq_num(live_exposure.exposure_id),
        name=name_exposure(live_exposure.exposure_id, header_values),
        short_name=short_name_exposure(live_exposure.exposure_id, header_values),
        place=time_order,
        target_keys={
            "object_name": normalise_target(metadata.object_name),
            "program": normalise_target(metadata.program),
        },
        image_type=main_batch.image_type,
        is_sky=main_batch.is_sky,
        is_spectrum=find_pipeline_kind(main_batch.pipeline) is PipelineKind.SPECTRUM,
        is_for_focus=summary is not None and is_for_focus(summary),
        is_single_file=metadata.single_file_name is not None,
        begin=header_values.get("begin"),
        end=header_values.get("end"),
        zenith_deg=find_zenith_direction(header_values, camera) if camera is not None else None,
        headline=headline,
        current=show_verdict(
            make_current_verdict(live_exposure.exposure_id, judged, situation or Situation()),
            verdict,
            lambda kept: headline if judged is None or kept is verdict else word_judged(kept, judged),
        ),
        checks=_collect_checked_values(summary),
        state=state,
        pipeline=main_batch.pipeline,
        pipelines=sorted(live_exposure.batches),
        has_build=any(batch.is_calib_build for batch in live_exposure.batches.values()),
        version=summary.version if summary is not None else 0,
        n_finished=n_finished,
        n_failed=n_failed,
        n_expected=n_expected,
        n_excluded=n_excluded,
        n_later=states.count(DetectorState.SUPERSEDED)
        - sum(status.reason == DROPPED_REASON for status in statuses.values()),
        pattern=StoredControl(main_batch.control).pattern,
        rows_note=describe_measured_rows(summary_metrics.get("measured_fraction"), main_batch.control),
        faults=describe_detector_faults(summary.verdict if summary else None),
        not_read_out=names_not_read_out,
        missing=missing_detectors,
        excluded=_list_detectors(excluded, detector_names),
        n_excluded_amps=sum(len(amps) for amps in metadata.excluded_amps.values()),
        metrics=_add_verdict_metrics(_collect_wavefront_metrics(live_exposure) | summary_metrics, summary),
        is_provisional=summary is None,
        timings=summary.timings if summary is not None else {},
        n_summarised=summary.n_finished if summary is not None else 0,
        took_s=_compute_latency_s(live_exposure),
        first_seen=live_exposure.first_seen,
        updated=live_exposure.updated,
    )


def _mark_as_kept(headline: Headline, note: str) -> Headline:
    qualifier = headline.qualifier or "kept"
    changes = {"qualifier": qualifier, "word": f"{headline.grade} ({qualifier})", "is_plain": False}
    return headline.model_copy(update=changes | {"reason": f"{headline.reason} {note}".strip()})


def _drop_needless_notes(summary: ExposureSummary) -> Verdict | None:
    verdict = summary.verdict
    if verdict is None or summary.image_type not in PREPARATORY_TYPES:
        return verdict
    kept = tuple(entry for entry in verdict.not_measured if entry.code != UnmeasuredCode.TRANSPARENCY)
    return verdict.model_copy(update={"not_measured": kept})


def _collect_checked_values(summary: ExposureSummary | None) -> dict[str, CheckedValue]:
    checks = summary.verdict.checks if summary is not None and summary.verdict is not None else ()
    return {check.requirement: from_attributes(CheckedValue, check, is_wide=_is_wide(check)) for check in checks}


def _is_wide(check: Check) -> bool:
    if check.requirement != LimitedQuantity.IMAGE_QUALITY or check.judgement.is_miss:
        return False
    return bool(check.value and check.baseline and check.value > MAX_GOOD_FWHM_RATIO * check.baseline)


def _compute_latency_s(live_exposure: LiveExposure) -> float | None:
    end = live_exposure.main_batch.summary.gathered_at if live_exposure.main_batch.summary is not None else None
    summary_times = (batch.summary.gathered_at for batch in live_exposure.batches.values() if batch.summary is not None)
    if end is None or live_exposure.first_seen is None or live_exposure.first_seen in summary_times:
        # For a past night, the time of enqueuing is unknown, and first_seen is merely the time of a summary.
        return None
    return (end - live_exposure.first_seen).total_seconds()


def _add_verdict_metrics(metrics: dict[str, Scalar], summary: ExposureSummary | None) -> dict[str, Scalar]:
    """Add the metrics that only the verdict provides: graded statistics, unsigned defocus, relative transparency."""
    if summary is None or summary.verdict is None:
        return metrics
    metrics = {**summary.verdict.graded_statistics, **metrics}
    evidence = (item for cause in summary.verdict.causes if cause.kind is CauseKind.FOCUS for item in cause.evidence)
    offset_um = next((item.value for item in evidence if item.unit == "µm"), None)
    if offset_um is not None and metrics.get("star_focus_offset_um") is None:
        metrics = metrics | {"star_focus_offset_um": offset_um}
    transparency = measured_transparency(summary)
    return metrics if transparency is None else metrics | {"transparency_median": transparency}


def _collect_wavefront_metrics(live_exposure: LiveExposure) -> dict[str, Scalar]:
    """Return the metrics of the wavefront sensors, which have a separate summary."""
    summaries = (batch.summary for batch in live_exposure.batches.values() if batch.summary is not None)
    return add_derived_metrics(
        {
            name: value
            for summary in summaries
            for name, value in summary.metrics.items()
            if name.startswith(WAVEFRONT_PREFIX)
        }
    )


def get_exposure_state(batch: LiveBatch, *, n_finished: int, n_expected: int) -> ExposureState:
    """Return the progress of a batch."""
    is_settled = batch.is_settled if batch.detector_statuses else batch.summary is not None
    if is_settled and (batch.detector_statuses or batch.summary is not None):
        if n_finished >= n_expected:
            return ExposureState.COMPLETE
        return ExposureState.PARTIAL if n_finished else ExposureState.FAILED
    if batch.summary is not None:
        return ExposureState.PARTIAL
    has_started = any(detector_status.state not in {DetectorState.WAITING, DetectorState.QUEUED, DetectorState.EXCLUDED}
                for detector_status in batch.detector_statuses.values())  # fmt: skip
    return ExposureState.RUNNING if has_started else ExposureState.WAITING


def compute_medians(results: Iterable[Mapping[str, Scalar]]) -> dict[str, Scalar]:
    """Return the median of every number over detectors, with the names used in summaries."""
    columns: defaultdict[str, list[Any]] = defaultdict(list)
    for metrics in results:
        for key, value in metrics.items():
            if type(value) is float or type(value) is int:
                columns[key].append(value)
    return {f"{key}_median": statistics.median(values) for key, values in columns.items()}


def _list_detectors(statuses: DetectorStatuses, names: Mapping[int, str]) -> list[MissingDetector]:
    return [
        from_attributes(
            MissingDetector, statuses[number], detector=number, name=names.get(number, f"detector {number}")
        )
        for number in sorted(statuses)
    ]


def _select_missing(batch: LiveBatch, statuses: DetectorStatuses) -> DetectorStatuses:
    """Return the detectors without a result, except those that are still being processed normally."""
    normal_states = {DetectorState.FINISHED, DetectorState.EXCLUDED, DetectorState.SUPERSEDED}
    if batch.summary is None and not batch.is_settled:
        normal_states = set(DetectorState) - {DetectorState.FAILED, DetectorState.QUARANTINED}
    # A queued detector is listed if it waits to be retried after a transient error, such as a full disk.
    return {
        number: status
        for number, status in statuses.items()
        if status.state not in normal_states
        or (status.reason is not None and status.state is DetectorState.QUEUED and status.reason != QUEUED_REASON)
    }
