"""The numbers of a night's images: how they spread, and their course through the night."""

import statistics
from collections.abc import Iterable
from datetime import datetime
from typing import Any

from payloads.measured import number_of
from payloads.night.exposures import NightExposure, begin_utc, filter_of, seconds_of
from payloads.night.models import Count, Series, SeriesPoint, Spread
from payloads.night.totals import OUT_OF_FOCUS, Night
from rapid.definitions.metrics import MetricFacts, metric_catalogue, summary_name, symbol_of


def reported() -> dict[str, MetricFacts]:
    """Return the numbers shown in reports of a night, by their names in a summary."""
    return {summary_name(name): facts for name, facts in metric_catalogue().items() if facts.report is not None}


def counts_of(main: Iterable[NightExposure]) -> list[Count]:
    """Return the number of exposures of each kind and filter, the largest first."""
    counts: dict[tuple[str, str | None], list[float]] = {}
    for summary in main:
        counts.setdefault((summary.image_type, filter_of(summary)), []).append(seconds_of(summary))
    return [
        Count(image_type=image_type, physical_filter=physical_filter, n=len(times), exposure_time_s=sum(times))
        for (image_type, physical_filter), times in sorted(
            counts.items(), key=lambda item: (-len(item[1]), str(item[0]))
        )
    ]


def quality_of(exposures: Iterable[NightExposure]) -> list[Spread]:
    """Return the spreads of all numbers that reports show."""
    main = tuple(exposures)
    return [spread for name, facts in reported().items() for spread in spreads_of(main, **_names(name, facts))]


def spreads_of(sky: Iterable[NightExposure], quantity: str, title: str, unit: str, decimals: int) -> list[Spread]:
    """Return the spread of a quantity by filter and over all filters; an empty list if it was not measured."""
    by_filter = Night(tuple(sky)).values_of(quantity)
    every = [value for values in by_filter.values() for value in values]
    groups = [*by_filter.items(), (None, every)] if len(by_filter) > 1 else list(by_filter.items())
    in_report = reported().get(quantity, MetricFacts()).report
    ends = (max, min) if in_report is not None and in_report.better == "larger" else (min, max)
    return [
        Spread(
            quantity=quantity,
            title=title,
            unit=unit,
            decimals=decimals,
            physical_filter=physical_filter,
            n=len(values),
            median=statistics.median(values),
            p10=_tenth(values, 1),
            p90=_tenth(values, 9),
            best=ends[0](values),
            worst=ends[1](values),
        )
        for physical_filter, values in groups
    ]


def _tenth(values: list[float], n: int) -> float:
    return statistics.quantiles(values, n=10, method="inclusive")[n - 1] if len(values) > 1 else values[0]


def _names(name: str, facts: MetricFacts) -> dict[str, Any]:
    title = (facts.report.title if facts.report else "") or facts.title
    return {"quantity": name, "title": title, "unit": facts.symbol, "decimals": facts.decimals or 0}


def courses_of(exposures: Iterable[NightExposure], summaries: Iterable[NightExposure]) -> list[Series]:
    """Return the courses of the numbers that reports plot, and of the focus; those without any value are left out.

    Parameters
    ----------
    exposures
        The main summary of each exposure.
    summaries
        Those of all pipelines: a focus sweep has one of its own.
    """
    night = Night(tuple(exposures))
    plotted = ((name, facts) for name, facts in reported().items() if facts.report and facts.report.is_plotted)
    courses = [*(_series(night, name, facts) for name, facts in plotted), _focus(summaries)]
    return [one for one in courses if one.points]


def _series(night: Night[NightExposure], name: str, facts: MetricFacts) -> Series:
    points = [
        _point(summary, at, value)
        for summary, value in night.course_of(name)
        if summary.is_sky and summary.image_type not in OUT_OF_FOCUS and (at := begin_utc(summary)) is not None
    ]
    return Series(**_names(name, facts), points=points)


def _focus(summaries: Iterable[NightExposure]) -> Series:
    """Return best focus minus commanded focus through the night, from focus sweeps and wavefronts."""
    points = []
    for summary in sorted(summaries, key=lambda summary: summary.exposure):
        at, metrics = begin_utc(summary), summary.metrics
        if at is None:
            continue
        best, offset = number_of(metrics.get("best_focus_mm")), number_of(metrics.get("wavefront_focus_offset_um"))
        if best is not None:
            error = number_of(metrics.get("best_focus_error_mm"))
            points.append(_point(summary, at, 1000.0 * best, None if error is None else 1000.0 * error))
        elif offset is not None:
            points.append(_point(summary, at, offset, number_of(metrics.get("wavefront_focus_offset_error_um"))))
    title = "Best focus against command"
    return Series(quantity="focus", title=title, unit=symbol_of("um"), decimals=1, points=points)


def _point(summary: NightExposure, at: datetime, value: float, error: float | None = None) -> SeriesPoint:
    return SeriesPoint(
        exposure_id=summary.exposure,
        seq_num=summary.seq_num,
        at=at,
        physical_filter=filter_of(summary),
        value=value,
        error=error,
    )
