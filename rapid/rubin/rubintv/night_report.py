"""Texts and plots of a night, for RubinTV's page "Night's Evolution"."""

import statistics
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from payloads.focal_plane.time_series_plot import plot_time_series
from payloads.night.efficiency import compute_efficiency
from payloads.night.exposures import begin_utc
from payloads.night.quality import get_reported_metrics
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Camera
from rapid.stores.nightlog.night import Night
from rapid.stores.results.models import DetectorState, ExposureSummary

MAX_LISTED_EXPOSURES = 40
"""Maximum number of exposures with missing detectors that the report lists."""


def report_texts(
    night: Night, *, camera: Camera, day_obs: int, links: Mapping[str, str], rubintv_version: int = 2
) -> Any:
    """Return the texts and links of a night's report, for a major version of RubinTV.

    Version 2 takes a mapping. It shows entries that start with ``text_`` in its tab "Efficiency", and all others as links.
    Version 3 takes a list of items (``data/nrtext.py`` of lsst-ts/rubintv-v3, 07f30159). No form gives links in both.
    """
    sections = [
        ("text_010_night", "The night", _describe_night(night, camera=camera, day_obs=day_obs)),
        ("text_020_quality", "Image quality", _describe_quality(night)),
        ("text_030_processing", "Processing", _describe_processing(night)),
    ]
    if rubintv_version == 2:
        # An empty line separates them on the page.
        return {key: f"{text}\n" for key, _, text in sections if text} | dict(links)

    items: list[dict[str, Any]] = [
        {"type": "multiline", "title": title, "content": text} for _, title, text in sections if text
    ]
    if links:
        content = [{"text": title, "url": url} for title, url in links.items()]
        items.append({"type": "links", "title": "Links", "content": content})
    return items


def _describe_night(night: Night, *, camera: Camera, day_obs: int) -> str:
    lines = [f"{camera.name}, night of {day_obs}: {pluralize(night.exposures, 'exposure')}"]
    counts = Counter(summary.image_type for summary in night.exposures)
    lines += [f"  {image_type}: {n}" for image_type, n in sorted(counts.items())]
    bands = Counter(summary.metadata.band or "no filter" for summary in night.sky)
    if bands:
        lines.append("On the sky, by band: " + ", ".join(f"{band} {n}" for band, n in sorted(bands.items())))
    efficiency = compute_efficiency(camera, day_obs, night.sky)
    if efficiency.n_sky > 1 and efficiency.first is not None and efficiency.last is not None:
        lines.append(f"First on the sky {efficiency.first:%H:%M:%S} UTC, last until {efficiency.last:%H:%M:%S} UTC")
        open_fraction = ""
        if efficiency.open_fraction_between:
            open_fraction = f", {100 * efficiency.open_fraction_between:.0f} % of the time between them"
        lines.append(f"Shutter open {60 * efficiency.open_hours:.1f} min{open_fraction}")
    return "\n".join(lines)


def _describe_quality(night: Night) -> str:
    lines = []
    for name, definition in get_reported_metrics().items():
        by_filter = night.get_values_by_filter(name)
        values = sorted(value for filter_values in by_filter.values() for value in filter_values)
        if values:
            title = (definition.report.title if definition.report else "") or definition.title
            median_min_max = [
                f"{value:.{definition.decimals}f}" for value in (statistics.median(values), values[0], values[-1])
            ]
            lines.append(
                f"{title}: median {median_min_max[0]} {definition.symbol}".rstrip()
                + f", from {median_min_max[1]} to {median_min_max[2]} ({len(values)})"
            )
    return "\n".join(lines)


def _describe_processing(night: Night) -> str:
    if not night.exposures:
        return ""
    lines = [f"Processed: {night.n_complete} of {pluralize(night.exposures, 'exposure')} with every detector"]
    for summary in night.exposures:
        if summary.n_finished < summary.n_expected:
            states = [status.state for status in summary.detectors.values()]
            n_failed = states.count(DetectorState.FAILED) + states.count(DetectorState.QUARANTINED)
            failed = f", {n_failed} failed" if n_failed else ""
            lines.append(f"  {summary.seq_num}: {summary.n_finished} of {summary.n_expected} detectors{failed}")
        if len(lines) > MAX_LISTED_EXPOSURES:
            lines.append("  ...")
            break
    return "\n".join(lines)


@dataclass(frozen=True)
class NightFigure:
    """One plot of the report.

    Attributes
    ----------
    group
        The tab in which it is shown.
    metrics
        Alternative metrics. For each exposure, the first measured one is used.
    """

    group: str
    name: str
    title: str
    metrics: tuple[str, ...]
    unit: str

    def get_points(self, night: Night) -> list[tuple[ExposureSummary, datetime, float]]:
        """Return the values of a night to plot."""
        by_exposure: dict[int, tuple[ExposureSummary, datetime, float]] = {}
        for metric in self.metrics:
            for summary, value in night.get_time_series(metric):
                if (begin := begin_utc(summary)) is not None:
                    by_exposure.setdefault(summary.exposure, (summary, begin, value))
        return list(by_exposure.values())

    def has_enough_points(self, night: Night) -> bool:
        """Return whether a night has enough points to draw this plot."""
        return len(self.get_points(night)) >= 2


def list_figures() -> Sequence[NightFigure]:
    """Return the plots defined in `rapid.definitions.metrics`."""
    figures: dict[str, NightFigure] = {}
    for metric, definition in get_reported_metrics().items():
        plot = definition.report.plot if definition.report is not None else ""
        if plot in figures:
            figure = figures[plot]
            figures[plot] = replace(figure, metrics=(*figure.metrics, metric))
        elif plot:
            group, _, name = plot.partition("/")
            figures[plot] = NightFigure(group, name, definition.title, (metric,), definition.symbol)
    return list(figures.values())


def draw_figure(figure: NightFigure, night: Night, *, camera: str, day_obs: int) -> bytes:
    """Return a PNG of one metric over the night, by band."""
    by_band: dict[str, list[tuple[datetime, float]]] = {}
    for summary, begin, value in figure.get_points(night):
        by_band.setdefault(summary.metadata.band or "none", []).append((begin, value))
    title, unit = figure.title, f" [{figure.unit}]" if figure.unit else ""
    return plot_time_series(by_band, title=f"{title}: {camera}, night of {day_obs}", label=f"{title}{unit}")
