"""Make the timeline of an exposure's processing: arrival, queue, each pipeline step, summary, plots and publishing.

The times come from the stored results and summaries. The exposure page draws the timeline as a Gantt chart.
"""

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any

from pydantic import Field

from rapid.coordination.publishing.status import SentRow
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import as_utc, tai_to_utc
from rapid.display.live.night import ms_to_datetime
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.models import DetectorResult, ExposureSummary

TOTAL_TIMINGS = frozenset({"total_s", "cpu_s", "worker_s"})
"""The timings that cover a whole job. They get no bar, unlike those of its steps."""


class BarKind(StrEnum):
    """The activity that a bar of the Gantt chart represents."""

    EXPOSING = "exposing"
    ARRIVAL = "arrival"
    """From the closing of the shutter until the raw is enqueued."""

    QUEUE = "queue"
    PAYLOAD = "payload"
    """One step of the science pipeline."""
    OTHER = "other"
    """The part of a job outside its payloads: reading and writing files."""

    GATHER = "gather"
    """Combining the detectors' results into the exposure's summary."""
    PLOTS = "plots"
    """Plots, drawn after the summary is published."""

    PUBLISH = "publish"
    """From when the publishing process saw the summary until an external system received it."""


class Bar(NoExtraFieldsModel):
    """One time interval in a lane."""

    kind: BarKind
    name: str
    begin: datetime = Field(description="UTC.")
    end: datetime


class Lane(NoExtraFieldsModel):
    """One line of the timeline: the exposure itself, a detector, or a summary."""

    name: str
    detector: int | None = None
    pipeline: str | None = None
    host: str | None = None
    bars: list[Bar]


class Timeline(NoExtraFieldsModel):
    """All lanes of an exposure, in order of their start."""

    exposure_id: int
    zero: datetime | None = Field(
        default=None, description="Origin of the time axis: when the shutter closed, or else when it was enqueued."
    )
    zero_is: str = Field(
        default="", description='The event at `zero`: "shutter closed", "posted" (enqueued) or "first job".'
    )
    posted: datetime | None = Field(default=None, description="Time at which the exposure was enqueued, UTC.")
    lanes: list[Lane]


def make_timeline(
    exposure_id: int,
    results: Iterable[DetectorResult],
    summaries: Iterable[ExposureSummary],
    *,
    info: Mapping[str, Any],
    enqueued_at: datetime | None,
    deliveries: Iterable[SentRow] = (),
) -> Timeline:
    """Return the timeline of an exposure's processing.

    Parameters
    ----------
    enqueued_at
        Time at which the exposure was enqueued. If it is None, the waiting times are omitted.
    deliveries
        The deliveries to other systems. Those of other exposures are ignored.
    """
    exposure_deliveries = [delivery for delivery in deliveries if delivery.exposure == exposure_id]
    metadata = StoredMetadata(info)
    begin, end = tai_to_utc(metadata.begin), tai_to_utc(metadata.end)
    lanes = []
    if begin is not None and end is not None and end >= begin:
        bars = [Bar(kind=BarKind.EXPOSING, name="shutter open", begin=begin, end=end)]
        if enqueued_at is not None and timedelta() < enqueued_at - end < timedelta(hours=1):
            # In a replayed night the shutter closed long ago, and a bar of years would hide all others.
            bars.append(Bar(kind=BarKind.ARRIVAL, name="readout, transfer, dispatch", begin=end, end=enqueued_at))
        lanes.append(Lane(name="exposure", bars=bars))
    job_lanes = [lane for result in results if (lane := _make_job_lane(result, enqueued_at)) is not None]
    lanes += sorted(job_lanes, key=lambda lane: (lane.bars[0].begin, lane.bars[-1].end, lane.name))
    lanes += [
        lane
        for summary in sorted(summaries, key=lambda candidate: (candidate.pipeline, candidate.version))
        if (lane := _make_gather_lane(summary, exposure_deliveries))
    ]
    has_recent_shutter = (
        end is not None and enqueued_at is not None and timedelta() <= enqueued_at - end < timedelta(hours=1)
    )
    first_job_start = min((bar.begin for lane in lanes if lane.name != "exposure" for bar in lane.bars), default=None)
    origin, origin_name = (
        (end, "shutter closed")
        if has_recent_shutter
        else (enqueued_at or first_job_start, "posted" if enqueued_at else "first job")
    )
    if not has_recent_shutter:
        lanes = [lane for lane in lanes if lane.name != "exposure"]
    return Timeline(
        exposure_id=exposure_id, zero=origin, zero_is=origin_name if origin else "", posted=enqueued_at, lanes=lanes
    )


def _make_job_lane(result: DetectorResult, enqueued_at: datetime | None) -> Lane | None:
    total_s = result.timings.get("total_s")
    if result.finished_at is None or total_s is None:
        return None
    end = as_utc(result.finished_at)
    begin = end - timedelta(seconds=total_s)
    bars = []
    if enqueued_at is not None and enqueued_at < begin:
        bars.append(Bar(kind=BarKind.QUEUE, name="in the queue", begin=enqueued_at, end=begin))
    step_begin = begin
    for name, seconds in result.timings.items():
        if name in TOTAL_TIMINGS or seconds <= 0:
            continue
        step = name.removesuffix("_s")
        kind = BarKind.PAYLOAD if step in result.provenance.payloads else BarKind.OTHER
        step_end = min(step_begin + timedelta(seconds=seconds), end)
        bars.append(Bar(kind=kind, name=step.replace("_", " "), begin=step_begin, end=step_end))
        step_begin = step_end
    if end - step_begin > timedelta(milliseconds=1):
        bars.append(Bar(kind=BarKind.OTHER, name="other", begin=step_begin, end=end))
    return Lane(
        name=result.detector_name,
        detector=result.detector,
        pipeline=result.pipeline,
        host=result.provenance.host or None,
        bars=bars,
    )


def _make_gather_lane(summary: ExposureSummary, deliveries: Iterable[SentRow]) -> Lane | None:
    total_s = summary.durations.total_s
    if summary.gathered_at is None or total_s is None:
        return None
    end = as_utc(summary.gathered_at)
    name = f"{summary.reason.value}, {summary.n_finished} of {summary.n_expected}"
    bars = [Bar(kind=BarKind.GATHER, name=name, begin=end - timedelta(seconds=total_s), end=end)]
    plots_s, plots_delay_s = summary.durations.plots_s, summary.durations.plots_after_s
    if plots_s is not None and plots_delay_s is not None:
        begin = end + timedelta(seconds=max(plots_delay_s, 0.0))
        bars.append(Bar(kind=BarKind.PLOTS, name="plots", begin=begin, end=begin + timedelta(seconds=plots_s)))
    bars += [
        Bar(
            kind=BarKind.PUBLISH,
            name=f"to {delivery.destination}",
            begin=ms_to_datetime(delivery.begin_ms),
            end=ms_to_datetime(delivery.end_ms),
        )
        for delivery in deliveries
        if (delivery.pipeline, delivery.version) == (summary.pipeline, summary.version)
        and delivery.end_ms >= delivery.begin_ms
    ]
    return Lane(name=f"gather {summary.pipeline} v{summary.version}", pipeline=summary.pipeline, bars=bars)
