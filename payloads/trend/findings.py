"""Changes found by a search. A change that many amplifiers or detectors share is attributed to their common origin."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any

import numpy as np

from payloads.quantiles import median
from payloads.trend.decompose import Decomposition

SAME_TIME_DAYS = 2.0
"""Changes this close in time count as one event, if enough amplifiers show them."""


class Kind(StrEnum):
    """The kind of event."""

    STEP = "step"
    DRIFT = "drift"
    CHANGE = "change"
    """A step or a drift; the values cannot tell yet."""

    GROWTH = "growth"
    """A count grows steadily."""

    DEAD = "dead"
    """Less than a tenth of the level remains."""

    OUTLIER = "outlier"
    """A single bad exposure or day."""

    MISSING = "missing"
    """The amp has no values any more, although the detector's other amps do."""

    @property
    def fitted(self) -> "Kind":
        """The kind as which its size and date are measured."""
        return Kind.STEP if self is Kind.CHANGE else self


@dataclass(frozen=True)
class DetectedChange:
    """A change and its origin."""

    scope: str
    """One of camera, raft, detector and amp. The caller groups detectors into rafts, which needs the camera
    definition.
    """
    kind: Kind
    detector: int | None
    channel: int | None
    onset: float
    """First day of the change, as a day number like those in `payloads.trend.search.MetricValues`."""
    onset_error: float
    size: float
    """Size of the change in the values transformed by `payloads.trend.decompose.transform_to_scale`."""
    size_error: float
    before: float
    """Level before the change, in transformed values; for the ``ratio`` scale it is relative to ``base``."""
    significance: float
    base: float
    """The baseline (usual value) of the series."""
    slope: float | None = None
    row: int | None = None
    """Row index of the exposure, for an outlier within a day."""
    n_channels: int = 1
    detectors: tuple[int, ...] = ()
    """The detectors of a shared change."""


def merge_shared_findings(findings: list[DetectedChange], decomposition: Decomposition) -> list[DetectedChange]:
    """Merge findings that half of a detector's amps, or a quarter of the detectors, have at the same time."""
    channel_counts = np.bincount(decomposition.detector_indices, minlength=len(decomposition.detectors))
    n_channels_by_detector = dict(zip(decomposition.detectors.tolist(), channel_counts.tolist(), strict=True))
    camera_findings: list[DetectedChange] = [finding for finding in findings if finding.scope == "camera"]
    detector_findings = [finding for finding in findings if finding.scope == "detector"]
    amp_findings_by_detector: dict[int, list[DetectedChange]] = {}
    for finding in findings:
        if finding.scope == "amp" and finding.detector is not None:
            amp_findings_by_detector.setdefault(finding.detector, []).append(finding)
    unmerged_amps: list[DetectedChange] = []
    for detector, amp_findings in amp_findings_by_detector.items():
        for cluster in cluster_findings(amp_findings):
            covering_detector_findings = [
                finding
                for finding in detector_findings
                if finding.detector == detector and _same_time(finding, cluster[0])
            ]
            channels = {finding.channel for finding in cluster}
            if len(channels) >= max(4, n_channels_by_detector[detector] // 2):
                if covering_detector_findings:
                    continue  # the detector's own finding includes it
                detector_findings.append(
                    merge_cluster(cluster, "detector", detector=detector, n_channels=len(channels))
                )
            else:
                unmerged_amps += cluster

    def add_camera_finding(cluster: list[DetectedChange], n_channels: int) -> None:
        if not any(
            finding.kind.fitted == cluster[0].kind.fitted and _same_time(finding, cluster[0])
            for finding in camera_findings
        ):
            shared = merge_cluster(cluster, "camera", detector=None, n_channels=n_channels)
            camera_findings.append(
                replace(shared, detectors=tuple(sorted({finding.detector or 0 for finding in cluster})))
            )

    unmerged: list[DetectedChange] = []
    for cluster in cluster_findings(detector_findings):
        detectors = {finding.detector for finding in cluster if finding.detector is not None}
        if len(detectors) < max(4, len(decomposition.detectors) // 4):
            unmerged += cluster
        else:
            add_camera_finding(cluster, sum(n_channels_by_detector[detector] for detector in detectors))
    n_camera_channels = len(decomposition.detector_indices)
    for cluster in cluster_findings(unmerged_amps):
        channels = {finding.channel for finding in cluster}
        if len(channels) < max(8, 0.15 * n_camera_channels) or len({finding.detector for finding in cluster}) < 4:
            unmerged += cluster
        else:
            add_camera_finding(cluster, len(channels))
    findings_with_counts = []
    for finding in [*camera_findings, *unmerged]:
        n = finding.n_channels
        if finding.scope == "detector" and n == 1:
            n = n_channels_by_detector.get(finding.detector or 0, 1)
        elif finding.scope == "camera" and n == 1:
            n = n_camera_channels
        findings_with_counts.append(replace(finding, n_channels=n))
    return findings_with_counts


def _same_time(a: DetectedChange, b: DetectedChange) -> bool:
    if a.row != b.row:
        return False
    return abs(a.onset - b.onset) <= max(SAME_TIME_DAYS, a.onset_error, b.onset_error)


def cluster_findings(findings: Iterable[DetectedChange]) -> list[list[DetectedChange]]:
    """Group findings by kind, sign and time."""
    ordered = sorted(
        findings,
        key=lambda finding: (
            finding.kind.fitted,
            finding.size > 0.0,
            -1 if finding.row is None else finding.row,
            finding.onset,
        ),
    )
    cluster_findings: list[list[DetectedChange]] = []
    for finding in ordered:
        last = cluster_findings[-1][-1] if cluster_findings else None
        alike = (
            last is not None and last.kind.fitted == finding.kind.fitted and (last.size > 0.0) == (finding.size > 0.0)
        )
        if last is not None and alike and last.row == finding.row and finding.onset - last.onset <= SAME_TIME_DAYS:
            cluster_findings[-1].append(finding)
        else:
            cluster_findings.append([finding])
    return cluster_findings


def merge_cluster(
    cluster: list[DetectedChange], scope: str, *, detector: int | None, n_channels: int
) -> DetectedChange:
    """Return one finding for a whole cluster, with the median date and size."""
    best = max(cluster, key=lambda finding: finding.significance)
    medians: dict[str, Any] = {
        name: median([getattr(finding, name) for finding in cluster]) for name in ("onset", "size", "before", "base")
    }
    return replace(best, scope=scope, detector=detector, channel=None, n_channels=n_channels, **medians)
