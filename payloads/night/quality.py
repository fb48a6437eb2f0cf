"""Compute the distributions and time series of a night's image metrics."""

import statistics
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

from payloads.measured import get_number
from payloads.night.exposures import NightExposure, begin_utc, get_exposure_time, get_filter
from payloads.night.models import Count, Series, SeriesPoint, Spread
from payloads.night.totals import NightOfExposures, is_for_focus
from payloads.verdict.identity_cache import cache_by_identity
from rapid.definitions.metrics import MetricDescription, metric_catalogue, metric_name_in_summary, unit_to_symbol


def get_reported_metrics() -> Mapping[str, MetricDescription]:
    """Return the metrics shown in night reports, keyed by their names in a summary."""
    return _select_reported(metric_catalogue())


@cache_by_identity
def _select_reported(catalogue: Mapping[str, MetricDescription]) -> Mapping[str, MetricDescription]:
    return {metric_name_in_summary(name): metric for name, metric in catalogue.items() if metric.report is not None}


def count_exposures(exposures: Iterable[NightExposure]) -> list[Count]:
    """Count the exposures by image type and filter, with the largest group first."""
    counts: dict[tuple[str, str | None], list[float]] = {}
    for summary in exposures:
        counts.setdefault((summary.image_type, get_filter(summary)), []).append(get_exposure_time(summary))
    return [
        Count(image_type=image_type, physical_filter=physical_filter, n=len(times), exposure_time_s=sum(times))
        for (image_type, physical_filter), times in sorted(
            counts.items(), key=lambda item: (-len(item[1]), str(item[0]))
        )
    ]


def summarize_quality(exposures: Iterable[NightExposure]) -> list[Spread]:
    """Return the distributions of all metrics that reports show."""
    select_main_pipeline_summaries = tuple(exposures)
    return [
        spread
        for name, metric in get_reported_metrics().items()
        for spread in compute_spreads(select_main_pipeline_summaries, **_label_fields(name, metric))
    ]


def compute_spreads(sky: Iterable[NightExposure], quantity: str, title: str, unit: str, decimals: int) -> list[Spread]:
    """Return the distribution of a quantity per filter and over all filters; empty if it was not measured."""
    by_filter = NightOfExposures(tuple(sky)).get_values_by_filter(quantity)
    all_values = [value for values in by_filter.values() for value in values]
    groups = [*by_filter.items(), (None, all_values)] if len(by_filter) > 1 else list(by_filter.items())
    report_settings = get_reported_metrics().get(quantity, MetricDescription()).report
    best_and_worst = (max, min) if report_settings is not None and report_settings.better == "larger" else (min, max)
    return [
        Spread(
            quantity=quantity,
            title=title,
            unit=unit,
            decimals=decimals,
            physical_filter=physical_filter,
            n=len(values),
            median=statistics.median(values),
            p10=_decile(values, 1),
            p90=_decile(values, 9),
            best=best_and_worst[0](values),
            worst=best_and_worst[1](values),
        )
        for physical_filter, values in groups
    ]


def _decile(values: list[float], n: int) -> float:
    return statistics.quantiles(values, n=10, method="inclusive")[n - 1] if len(values) > 1 else values[0]


def _label_fields(name: str, metric: MetricDescription) -> dict[str, Any]:
    title = (metric.report.title if metric.report else "") or metric.title
    return {"quantity": name, "title": title, "unit": metric.symbol, "decimals": metric.decimals or 0}


def make_time_series(exposures: Iterable[NightExposure], summaries: Iterable[NightExposure]) -> list[Series]:
    """Return the time series of the plotted metrics and of the focus. Empty series are omitted.

    Parameters
    ----------
    exposures
        For each exposure, the summary of its main pipeline.
    summaries
        The summaries of all pipelines, because a focus sweep has its own pipeline.
    """
    night = NightOfExposures(tuple(exposures))
    plotted = (
        (name, metric) for name, metric in get_reported_metrics().items() if metric.report and metric.report.is_plotted
    )
    all_series = [
        *(_make_metric_series(night, name, metric) for name, metric in plotted),
        _make_focus_series(summaries),
    ]
    return [series for series in all_series if series.points]


def _make_metric_series(night: NightOfExposures[NightExposure], name: str, metric: MetricDescription) -> Series:
    points = [
        _make_point(summary, start_time, value)
        for summary, value in night.get_time_series(name)
        if summary.is_sky and not is_for_focus(summary) and (start_time := begin_utc(summary)) is not None
    ]
    return Series(**_label_fields(name, metric), points=points)


def _make_focus_series(summaries: Iterable[NightExposure]) -> Series:
    """Return best focus minus commanded focus through the night, from focus sweeps and wavefronts."""
    points = []
    for summary in sorted(summaries, key=lambda summary: summary.exposure):
        start_time, metrics = begin_utc(summary), summary.metrics
        if start_time is None:
            continue
        best = get_number(metrics, "best_focus_mm")
        offset = get_number(metrics, "wavefront_focus_offset_um")
        if best is not None and not metrics.get("best_focus_outside_sweep"):
            error = get_number(metrics, "best_focus_error_mm")
            points.append(_make_point(summary, start_time, 1000.0 * best, None if error is None else 1000.0 * error))
        elif offset is not None:
            points.append(
                _make_point(summary, start_time, offset, get_number(metrics, "wavefront_focus_offset_error_um"))
            )
    title = "Best focus against command"
    return Series(quantity="focus", title=title, unit=unit_to_symbol("um"), decimals=1, points=points)


def _make_point(summary: NightExposure, start_time: datetime, value: float, error: float | None = None) -> SeriesPoint:
    return SeriesPoint(
        exposure_id=summary.exposure,
        seq_num=summary.seq_num,
        at=start_time,
        physical_filter=get_filter(summary),
        value=value,
        error=error,
    )
