"""Convert an exposure in memory to a row of the night's table. Pure functions."""

import statistics
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from payloads.focal_plane.sky_angles import find_zenith_direction
from payloads.measured import number_of
from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import Require
from rapid.board.dispatch.replies import QUEUED_REASON
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType, is_on_sky
from rapid.definitions.exposure.skipped_detectors import describe_measured_rows
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import exposure_id_to_day_obs
from rapid.display.headline import (
    AvailableRoles,
    describe_missing_detectors,
    make_progress_headline,
    make_sweep_headline,
    make_verdict_headline,
    not_read_out,
)
from rapid.display.live.exposure_state import LiveBatch, LiveExposure
from rapid.display.live.metric_catalogue import add_derived_metrics
from rapid.display.models import CheckedValue, ExposureRow, ExposureState, MissingDetector
from rapid.stores.results.models import DetectorState, ExposureSummary, Scalar

WAVEFRONT_PREFIX = "wavefront_"
"""Prefix of metrics from wavefront sensors."""


def make_row(
    live_exposure: LiveExposure,
    names: Mapping[int, str],
    camera: Camera | None = None,
    *,
    available_roles: AvailableRoles | None = None,
    place: int = 0,
) -> ExposureRow:
    """Return an exposure's table row, from its newest summary or, until there is one, from the finished detectors.

    Parameters
    ----------
    available_roles
        The roles that are running, or None for a past exposure.
    place
        The key that sorts the night's exposures by time.
    """
    main_batch = live_exposure.main
    cells = main_batch.cells.values()
    info = main_batch.info
    if main_batch.summary is not None and not main_batch.cells:
        n_finished, n_expected = main_batch.summary.n_finished, main_batch.summary.n_expected
        states = [status.state for status in main_batch.summary.detectors.values()]
        n_failed, n_excluded = states.count(DetectorState.FAILED), states.count(DetectorState.EXCLUDED)
    else:
        states = [cell.state for cell in cells]
        n_finished, n_failed = states.count(DetectorState.FINISHED), states.count(DetectorState.FAILED)
        n_excluded = states.count(DetectorState.EXCLUDED)
        n_expected = len(states) - n_excluded - states.count(DetectorState.SUPERSEDED)
    summary = main_batch.summary
    state = get_exposure_state(main_batch, n_finished=n_finished, n_expected=n_expected)
    missing = _list_missing(main_batch, names)
    not_read = (
        not_read_out(camera, main_batch.control, (number for number, _, _ in _list_detector_states(main_batch)))
        if camera is not None
        else []
    )
    missing_notes = describe_missing_detectors(
        not_read, ((detector.name, detector.state, detector.reason) for detector in missing)
    )
    if summary is not None and (summary.n_finished or not summary.n_expected):
        headline = make_verdict_headline(summary.verdict, missing_notes)
        if main_batch.image_type == ImageType.FOCUS.value:
            headline = make_sweep_headline(headline, summary.metrics, summary.info)
    else:
        is_over = state in {ExposureState.FAILED, ExposureState.COMPLETE}
        headline = make_progress_headline(
            n_finished,
            n_expected,
            is_over=is_over,
            available_roles=available_roles,
            missing=missing_notes,
            provisional_verdict=main_batch.provisional_verdict,
        )
    summary_metrics = (
        add_derived_metrics(summary.metrics) if summary is not None else compute_medians(cell.metrics for cell in cells)
    )
    metadata = StoredMetadata(info)
    return ExposureRow(
        exposure_id=live_exposure.exposure_id,
        day_obs=exposure_id_to_day_obs(live_exposure.exposure_id),
        seq_num=live_exposure.exposure_id % 100_000,
        place=place,
        image_type=main_batch.image_type,
        is_sky=is_on_sky(main_batch.image_type, info),
        physical_filter=metadata.physical_filter,
        object_name=metadata.object_name,
        file_name=metadata.file_name,
        program=metadata.program,
        begin=info.get("begin"),
        end=info.get("end"),
        exposure_time_s=metadata.exposure_time_s,
        airmass=metadata.airmass,
        azimuth_deg=metadata.azimuth_deg,
        elevation_deg=metadata.elevation_deg,
        zenith_deg=find_zenith_direction(info, camera) if camera is not None else None,
        focus_z_mm=number_of(info.get("focus_z_mm")),
        headline=headline,
        checks=_checked_values(summary),
        state=state,
        pipeline=main_batch.pipeline,
        pipelines=sorted(live_exposure.batches),
        version=summary.version if summary is not None else 0,
        n_finished=n_finished,
        n_failed=n_failed,
        n_expected=n_expected,
        n_excluded=n_excluded,
        n_later=states.count(DetectorState.SUPERSEDED),
        pattern=main_batch.control.get("pattern"),
        rows_note=describe_measured_rows(summary_metrics.get("measured_fraction"), main_batch.control),
        not_read_out=not_read,
        missing=missing,
        excluded=_list_excluded(main_batch, names) if n_excluded else [],
        n_excluded_amps=sum(len(amps) for amps in (info.get("excluded_amps") or {}).values()),
        metrics=_add_verdict_metrics(_collect_wavefront_metrics(live_exposure) | summary_metrics, summary),
        is_provisional=summary is None,
        timings=summary.timings if summary is not None else {},
        n_summarised=summary.n_finished if summary is not None else 0,
        took_s=_compute_latency_s(live_exposure),
        first_seen=live_exposure.first_seen,
        updated=live_exposure.updated,
    )


def _checked_values(summary: ExposureSummary | None) -> dict[str, CheckedValue]:
    checks = summary.verdict.checks if summary is not None and summary.verdict is not None else ()
    return {
        check.requirement: CheckedValue(
            value=check.value, limit=check.limit, baseline=check.baseline, judgement=check.judgement
        )
        for check in checks
    }


def _compute_latency_s(live_exposure: LiveExposure) -> float | None:
    end = live_exposure.main.summary.gathered_at if live_exposure.main.summary is not None else None
    summaries = (batch.summary.gathered_at for batch in live_exposure.batches.values() if batch.summary is not None)
    if end is None or live_exposure.first_seen is None or live_exposure.first_seen in summaries:
        return None  # For a past night, only the times of the summaries are known.
    return (end - live_exposure.first_seen).total_seconds()


def _add_verdict_metrics(metrics: dict[str, Scalar], summary: ExposureSummary | None) -> dict[str, Scalar]:
    """Add the metrics that only the verdict provides: the unsigned defocus, and the relative transparency."""
    if summary is None or summary.verdict is None:
        return metrics
    evidence = (item for cause in summary.verdict.causes if cause.kind is CauseKind.FOCUS for item in cause.evidence)
    transparencies = (check.value for check in summary.verdict.checks if check.requirement == Require.TRANSPARENCY)
    verdict_metrics: dict[str, Scalar] = {
        "star_focus_offset_um": next((item.value for item in evidence if item.unit == "µm"), None),
        "transparency_median": next(transparencies, None),
    }
    return metrics | {
        name: value for name, value in verdict_metrics.items() if value is not None and metrics.get(name) is None
    }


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
    settled = batch.is_settled if batch.cells else batch.summary is not None
    if settled and (batch.cells or batch.summary is not None):
        if n_finished >= n_expected:
            return ExposureState.COMPLETE
        return ExposureState.PARTIAL if n_finished else ExposureState.FAILED
    if batch.summary is not None:
        return ExposureState.PARTIAL
    has_started = any(cell.state not in {DetectorState.WAITING, DetectorState.QUEUED, DetectorState.EXCLUDED}
                for cell in batch.cells.values())  # fmt: skip
    return ExposureState.RUNNING if has_started else ExposureState.WAITING


def compute_medians(results: Iterable[Mapping[str, Scalar]]) -> dict[str, Scalar]:
    """Return the median of every number over detectors, with the names used in summaries."""
    columns: defaultdict[str, list[Any]] = defaultdict(list)
    for metrics in results:
        for key, value in metrics.items():
            if type(value) is float or type(value) is int:
                columns[key].append(value)
    return {f"{key}_median": statistics.median(values) for key, values in columns.items()}


def _list_detector_states(batch: LiveBatch) -> list[tuple[int, DetectorState, str | None]]:
    """Return number, state and reason of every detector, from the summary if the cells are not in memory."""
    if batch.cells:
        return sorted((cell.detector, cell.state, cell.reason) for cell in batch.cells.values())
    statuses = batch.summary.detectors if batch.summary is not None else {}
    return sorted((number, status.state, status.reason) for number, status in statuses.items())


def _make_missing_detector(
    number: int, state: DetectorState, reason: str | None, names: Mapping[int, str]
) -> MissingDetector:
    return MissingDetector(detector=number, name=names.get(number, f"detector {number}"), state=state, reason=reason)


def _list_excluded(batch: LiveBatch, names: Mapping[int, str]) -> list[MissingDetector]:
    return [
        _make_missing_detector(number, state, reason, names)
        for number, state, reason in _list_detector_states(batch)
        if state is DetectorState.EXCLUDED
    ]


def _list_missing(batch: LiveBatch, names: Mapping[int, str]) -> list[MissingDetector]:
    """Return the detectors without a result, except those that are still being processed normally."""
    normal_states = {DetectorState.FINISHED, DetectorState.EXCLUDED, DetectorState.SUPERSEDED}
    if batch.summary is None and not batch.is_settled:
        normal_states = set(DetectorState) - {DetectorState.FAILED, DetectorState.QUARANTINED}
    # A queued detector is listed if it waits to be retried after a transient error, such as a full disk.
    return [
        _make_missing_detector(number, state, reason, names)
        for number, state, reason in _list_detector_states(batch)
        if state not in normal_states or (state is DetectorState.QUEUED and reason not in {None, QUEUED_REASON})
    ]
