"""Make the timeline of an exposure's processing: arrival, queue, each payload, gather, plots, publishing.

The times come from the stored results and summaries. The exposure page draws the timeline as a Gantt chart.
"""

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from typing import Any

from pydantic import Field

from rapid.board.publishing.status import SentRow
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import as_utc, tai_to_utc
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.models import DetectorResult, ExposureSummary

TOTAL_TIMINGS = frozenset({"total_s", "cpu_s", "worker_s"})


class BarKind(StrEnum):
    """The kind of a bar."""

    EXPOSING = "exposing"
    ARRIVAL = "arrival"
    """From the closing of the shutter until the raw is enqueued."""

    QUEUE = "queue"
    PAYLOAD = "payload"
    OTHER = "other"
    """The part of a job outside its payloads: reading and writing files."""

    GATHER = "gather"
    PLOTS = "plots"
    """Plots, drawn after the summary is published."""

    PUBLISH = "publish"
    """From when the publish role saw the summary until the destination received it."""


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
    posted: datetime | None,
    sent: Iterable[SentRow] = (),
) -> Timeline:
    """Return the timeline of an exposure's processing.

    Parameters
    ----------
    posted
        Time at which the exposure was enqueued. If it is None, the waiting times are omitted.
    sent
        The deliveries to other systems. Those of other exposures are ignored.
    """
    rows = [row for row in sent if row.exposure == exposure_id]
    metadata = StoredMetadata(info)
    begin, end = tai_to_utc(metadata.begin), tai_to_utc(metadata.end)
    lanes = []
    if begin is not None and end is not None and end >= begin:
        bars = [Bar(kind=BarKind.EXPOSING, name="shutter open", begin=begin, end=end)]
        if posted is not None and timedelta() < posted - end < timedelta(hours=1):
            # In a replayed night the shutter closed long ago, and a bar of years would hide all others.
            bars.append(Bar(kind=BarKind.ARRIVAL, name="readout, transfer, dispatch", begin=end, end=posted))
        lanes.append(Lane(name="exposure", bars=bars))
    jobs = [lane for result in results if (lane := _make_job_lane(result, posted)) is not None]
    lanes += sorted(jobs, key=lambda lane: (lane.bars[0].begin, lane.bars[-1].end, lane.name))
    lanes += [
        lane
        for summary in sorted(summaries, key=lambda s: (s.pipeline, s.version))
        if (lane := _make_gather_lane(summary, rows))
    ]
    has_recent_shutter = end is not None and posted is not None and timedelta() <= posted - end < timedelta(hours=1)
    first = min((bar.begin for lane in lanes if lane.name != "exposure" for bar in lane.bars), default=None)
    zero, origin_name = (
        (end, "shutter closed") if has_recent_shutter else (posted or first, "posted" if posted else "first job")
    )
    if not has_recent_shutter:
        lanes = [lane for lane in lanes if lane.name != "exposure"]
    return Timeline(exposure_id=exposure_id, zero=zero, zero_is=origin_name if zero else "", posted=posted, lanes=lanes)


def _make_job_lane(result: DetectorResult, posted: datetime | None) -> Lane | None:
    total_s = result.timings.get("total_s")
    if result.finished_at is None or total_s is None:
        return None
    end = as_utc(result.finished_at)
    begin = end - timedelta(seconds=total_s)
    bars = []
    if posted is not None and posted < begin:
        bars.append(Bar(kind=BarKind.QUEUE, name="in the queue", begin=posted, end=begin))
    cursor = begin
    for name, seconds in result.timings.items():
        if name in TOTAL_TIMINGS or seconds <= 0:
            continue
        step = name.removesuffix("_s")
        kind = BarKind.PAYLOAD if step in result.provenance.payloads else BarKind.OTHER
        until = min(cursor + timedelta(seconds=seconds), end)
        bars.append(Bar(kind=kind, name=step.replace("_", " "), begin=cursor, end=until))
        cursor = until
    if end - cursor > timedelta(milliseconds=1):
        bars.append(Bar(kind=BarKind.OTHER, name="other", begin=cursor, end=end))
    return Lane(
        name=result.detector_name,
        detector=result.detector,
        pipeline=result.pipeline,
        host=result.provenance.host or None,
        bars=bars,
    )


def _make_gather_lane(summary: ExposureSummary, sent: Iterable[SentRow]) -> Lane | None:
    total_s = summary.timings.get("total_s")
    if summary.gathered_at is None or total_s is None:
        return None
    end = as_utc(summary.gathered_at)
    name = f"{summary.reason.value}, {summary.n_finished} of {summary.n_expected}"
    bars = [Bar(kind=BarKind.GATHER, name=name, begin=end - timedelta(seconds=total_s), end=end)]
    plots_s, plots_delay_s = summary.timings.get("plots_s"), summary.timings.get("plots_after_s")
    if plots_s is not None and plots_delay_s is not None:
        begin = end + timedelta(seconds=max(plots_delay_s, 0.0))
        bars.append(Bar(kind=BarKind.PLOTS, name="plots", begin=begin, end=begin + timedelta(seconds=plots_s)))
    bars += [
        Bar(
            kind=BarKind.PUBLISH,
            name=f"to {row.destination}",
            begin=_ms_to_datetime(row.begin_ms),
            end=_ms_to_datetime(row.end_ms),
        )
        for row in sent
        if (row.pipeline, row.version) == (summary.pipeline, summary.version) and row.end_ms >= row.begin_ms
    ]
    return Lane(name=f"gather {summary.pipeline} v{summary.version}", pipeline=summary.pipeline, bars=bars)


def _ms_to_datetime(ms: int) -> datetime:
    return datetime.fromtimestamp(ms / 1000, tz=UTC)
