"""Collect the metrics of an exposure that a site's requirements can name, and convert them to present units."""

import math
import re
import statistics
from collections.abc import Callable, Collection, Iterable
from typing import Any

from payloads.measured import find_metric
from payloads.verdict.features.models import Features
from payloads.verdict.features.units import find_factors, find_present_units, with_gain_of_camera
from payloads.verdict.formatting import format_names
from payloads.verdict.limits import LACKING_SUFFIX
from rapid.definitions.camera.models import Camera
from rapid.definitions.metrics import split_metric_name
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

STATISTICS: dict[str, Callable[[Collection[float]], float]] = {
    "median": statistics.median,
    "mean": statistics.fmean,
    "min": min,
    "max": max,
    "total": sum,
}
"""The statistics over the detectors that a requirement can name. A summary has only the medians of numbers."""

SIZE_METRICS = re.compile(r"(psf|fwhm|ee\d+|source|trail|double|displaced|best)_\w*arcsec(?!_per)")
CHARGE_METRICS = re.compile(r"sky_(level|noise|gradient)_e")
"""The metrics of an image of the sky that are proportional to the pixel scale, and to the gain."""


def collect_metrics(summary: ExposureSummary, names: Collection[str], results: ResultsStore) -> dict[str, Any]:
    """Return the header values and the metrics of a summary.

    If some ``names`` are not among them, they are looked for in the exposure's other pipelines and in its detectors.
    """
    metrics = summary.info | summary.metrics
    if len(summary.finished) > 1:
        metrics |= {name + LACKING_SUFFIX: _describe_lack(name, summary, results) for name in names}
    missing = [name for name in names if find_metric(metrics, name) is None]
    if not missing:
        return metrics

    for source in (summary, *results.summaries_of_other_pipelines(summary)):
        metrics = _compute_statistics(missing, source, results) | source.metrics | metrics
    return metrics


def find_unit_factors(summary: ExposureSummary, record: Features, camera: Camera) -> tuple[float, float] | None:
    """Return the factors for an exposure's sizes and charges if the pixel scale or the gain has since been corrected."""
    setup = with_gain_of_camera(record, camera, summary.finished).setup
    factors = find_factors(setup.units, find_present_units(setup, camera))
    return None if factors == (1.0, 1.0) else factors


def convert_units(metrics: dict[str, Any], factors: tuple[float, float] | None) -> dict[str, Any]:
    """Return the metrics of an exposure or of a detector, with the factors of `find_unit_factors` applied."""
    if factors is None:
        return metrics
    return metrics | {
        name: factor * value
        for pattern, factor in zip((SIZE_METRICS, CHARGE_METRICS), factors, strict=True)
        for name, value in metrics.items()
        if isinstance(value, float) and pattern.match(name)
    }


def _compute_statistics(names: Iterable[str], summary: ExposureSummary, results: ResultsStore) -> dict[str, float]:
    """Return those of some statistics for which the detectors have values. A boolean counts as 0 or 1."""
    computed = {}
    for name in names:
        statistic, values = _read_values(name, summary, results)
        if values:
            computed[name] = float(STATISTICS[statistic](values.values()))
    return computed


def _describe_lack(name: str, summary: ExposureSummary, results: ResultsStore) -> str | None:
    """Return the names of the CCDs that have no value for a limit, if some have one."""
    values = _read_values(name, summary, results)[1]
    lacking = sorted(set(summary.finished).difference(values))
    if not (values and lacking):
        return None
    names = results.read_detector_names(summary)
    return format_names([names.get(detector, f"CCD {detector}") for detector in lacking])


def _read_values(name: str, summary: ExposureSummary, results: ResultsStore) -> tuple[str, dict[int, float]]:
    """Return the statistic that a name asks for, and the values of the detectors that have one."""
    metric, statistic = split_metric_name(name)
    if statistic not in STATISTICS:
        metric, statistic = name, "median"
    by_detector = results.read_metric(summary, metric)
    return statistic, {
        detector: value
        for detector in summary.finished
        if isinstance(value := by_detector.get(detector), int | float) and math.isfinite(value)
    }
