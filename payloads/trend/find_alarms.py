"""Find alarms in the metrics of a whole camera, and report each change at its origin with its size and unit."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.trend.channels import Channels
from payloads.trend.decompose import Scale
from payloads.trend.findings import DetectedChange, Kind, cluster_findings, merge_cluster
from payloads.trend.models import Alarm, AlarmState, Scope, SeriesArrays, SeriesKey, day_obs_of_ordinal
from payloads.trend.policy import MetricPolicy
from payloads.trend.search import MetricValues, search_for_changes
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.definitions.metrics import find_unit

MIN_RAFT_DETECTORS = 3


def find_alarms(
    series: SeriesArrays, channels: Channels, policy: MetricPolicy, from_day: int, now: datetime
) -> list[Alarm]:
    """Search a window of a series and return its alarms, which are not stored yet."""
    is_amp = channels.is_amp
    has_values = np.isfinite(series.values).any(axis=0)
    # The detector-level value duplicates those of the amplifiers, so it is used only if they have none.
    columns = np.flatnonzero(has_values & is_amp if (has_values & is_amp).any() else has_values)
    days = np.array([day_obs_to_date(int(day)).toordinal() for day in series.days], np.int64)
    metric_values = MetricValues(series.values[:, columns], days, channels.detectors[columns])
    findings = search_for_changes(
        metric_values, policy.scale, policy.search, from_day=day_obs_to_date(from_day).toordinal()
    )
    if policy.only_rises:
        findings = [finding for finding in findings if finding.size > 0 or finding.kind is Kind.MISSING]
    findings = _merge_by_raft(findings, channels)
    return [_make_alarm(finding, series, channels, columns, days, policy.scale, now) for finding in findings]


def mask_excluded_values(
    series: SeriesArrays,
    channels: Channels,
    exposures: Iterable[tuple[int, int]],
    amps: Iterable[tuple[int, str]],
) -> NDArray[np.float32]:
    """Return the values with NaN for excluded ones, which must not cause alarms.

    Parameters
    ----------
    exposures
        Pairs of exposure id and detector number. A negative detector number means all detectors.
    amps
        Excluded amplifiers by detector and name. An empty name means the whole detector.
    """
    values, detectors = series.values.copy(), channels.detectors
    for exposure, detector in exposures:
        values[np.ix_(series.exposures == exposure, (detectors == detector) | (detector < 0))] = np.nan
    for detector, amp in amps:
        if not amp:
            values[:, detectors == detector] = np.nan
        elif (position := channels.position(detector, amp)) is not None:
            values[:, position] = np.nan
    return values


def _parse_raft(name: str) -> str | None:
    return name.partition("_")[0] if "_" in name else None


def _merge_by_raft(findings: Sequence[DetectedChange], channels: Channels) -> list[DetectedChange]:
    """Merge findings that half of a raft's detectors share at the same time."""
    names = {row.detector: row.detector_name for row in channels.rows}
    raft_sizes = Counter(map(_parse_raft, names.values()))
    merged_findings = [finding for finding in findings if finding.scope != "detector"]
    by_raft: dict[str, list[DetectedChange]] = {}
    for finding in findings:
        if finding.scope == "detector":
            by_raft.setdefault(_parse_raft(names.get(finding.detector or 0, "")) or "", []).append(finding)
    for raft, raft_findings in by_raft.items():
        for cluster in cluster_findings(raft_findings):
            detectors = {finding.detector for finding in cluster if finding.detector is not None}
            if not raft or len(detectors) < max(MIN_RAFT_DETECTORS, raft_sizes[raft] // 2):
                merged_findings += cluster
                continue
            shared = merge_cluster(
                cluster, "raft", detector=None, n_channels=sum(finding.n_channels for finding in cluster)
            )
            merged_findings.append(replace(shared, detectors=tuple(sorted(detectors))))
    return sorted(merged_findings, key=lambda finding: -finding.significance)


def _convert_sizes(finding: DetectedChange, scale: Scale) -> dict[str, float | None]:
    """Return the size, its error and the slope in the metric's unit, and the size as a fraction of the level."""
    if scale is Scale.RATIO:
        relative = float(np.expm1(finding.size))
        if finding.scope != "amp" or not finding.base:
            return {"size": None, "size_error": None, "relative": relative, "slope_per_day": finding.slope}
        level = finding.base * float(np.exp(finding.before))
        return {
            "size": level * relative,
            "size_error": level * float(np.exp(finding.size)) * finding.size_error,
            "relative": relative,
            "slope_per_day": None if finding.slope is None else finding.slope * level,
        }
    if scale is Scale.COUNT:
        # Convert the value and its error from twice the square root back to a count.
        after = max(finding.before + finding.size, 0.0)
        size = 0.25 * (after**2 - max(finding.before, 0.0) ** 2)
        slope = None if finding.slope is None or not finding.size else size * finding.slope / finding.size
        return {"size": size, "size_error": 0.5 * after * finding.size_error, "relative": None, "slope_per_day": slope}
    return {"size": finding.size, "size_error": finding.size_error, "relative": None, "slope_per_day": finding.slope}


def _make_alarm(
    finding: DetectedChange,
    series: SeriesArrays,
    channels: Channels,
    columns: NDArray[np.int64],
    days: NDArray[np.int64],
    scale: Scale,
    now: datetime,
) -> Alarm:
    channel = channels.rows[int(columns[finding.channel])] if finding.channel is not None else None
    names = {row.detector: row.detector_name for row in channels.rows}
    name = names.get(finding.detector) if finding.detector is not None else None
    first_exposure_index = finding.row if finding.row is not None else int(np.searchsorted(days, round(finding.onset)))
    sizes: dict[str, Any] = _convert_sizes(finding, scale)
    if finding.kind is Kind.MISSING:
        sizes = dict.fromkeys(sizes)
    raft = _parse_raft(name) if name else None
    if finding.scope == "raft" and finding.detectors:
        raft = _parse_raft(names[finding.detectors[0]])
    key = series.key
    # An outlier in one amplifier is resolved once a later day has data. One in a whole detector stays open for review.
    is_resolved_outlier = (
        finding.kind is Kind.OUTLIER
        and finding.scope == "amp"
        and day_obs_of_ordinal(finding.onset) < int(series.days[-1])
    )
    return Alarm(
        **key.model_dump(include=set(SeriesKey.model_fields)),
        series=series.series,
        scope=Scope(finding.scope),
        raft=raft,
        detector=finding.detector,
        detector_name=name,
        amp=channel.amp if channel is not None else None,
        kind=finding.kind,
        state=AlarmState.OVER if is_resolved_outlier else AlarmState.OPEN,
        over_reason="a single outlier; later values are back to normal" if is_resolved_outlier else "",
        onset_day=day_obs_of_ordinal(finding.onset),
        onset_error_days=finding.onset_error,
        exposure=int(series.exposures[min(first_exposure_index, len(series.exposures) - 1)]),
        **sizes,
        unit=find_unit(key.metric),
        significance=finding.significance,
        n_channels=finding.n_channels,
        detectors=list(finding.detectors),
        raised_day=int(series.days[-1]),
        raised_at=now,
        updated_at=now,
    )
