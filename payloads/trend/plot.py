"""Plot trends: metrics over time with their events, and the drift over the focal plane."""

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from payloads.figures import encode_figure
from payloads.trend.findings import Kind
from payloads.trend.models import DriftMap, SeriesHistory, TrendEvents
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.geometry import corners_mm, extent_mm
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.definitions.metrics import describe
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from matplotlib.axes import Axes

FORMATS = ("png", "svg", "pdf")
DPI = 110
MAX_LABELLED_CALIBS, MAX_LABELLED_AMPS = 8, 64
DRIFT_VALUES = {
    "change": "change",
    "percent": "change_percent",
    "sigma": "change_sigma",
    "slope": "slope_per_day",
    "last": "last",
}
"""The fields that a map can show, by their names on the command line."""

_CALIB_COLOUR, _EXCLUDED_COLOUR, ALARM_COLOUR, _ACKNOWLEDGED_COLOUR = "#5aa9e6", "#8d99ae", "#d1495b", "#c9a227"


def get_plot_format(path: Path) -> str:
    """Return the image format for a file's suffix. Raise `ConfigurationError` if it is not supported."""
    suffix = path.suffix.removeprefix(".").lower()
    if suffix not in FORMATS:
        raise ConfigurationError("plot", f"{path.name} ends in none of {', '.join('.' + name for name in FORMATS)}")
    return suffix


def plot_history(histories: Sequence[SeriesHistory], events: TrendEvents, *, file_format: str = "png") -> bytes:
    """Plot a detector's metric over time, with one panel for each series.

    Blue ticks are new calibs, grey bands exclusions, red marks open alarms, yellow marks acknowledged ones.
    """
    from matplotlib.figure import Figure

    n = max(len(histories), 1)
    figure = Figure(figsize=(11, 2.2 + 2.6 * n), dpi=DPI, layout="constrained")
    panels = figure.subplots(n, 1, squeeze=False, sharex=True)[:, 0]
    for axes, history in zip(panels, histories, strict=False):
        days = np.array([day_obs_to_date(day) for day in history.days], dtype="datetime64[D]")
        plotted_amps = {amp: v for amp, v in history.amps.items() if amp} or history.amps
        for index, (amp, values) in enumerate(sorted(plotted_amps.items())):
            numbers = np.array([np.nan if v is None else v for v in values])
            colour = f"C{index % 10}"
            axes.plot(days, numbers, ".", ms=3, color=colour, alpha=0.8)
            axes.plot(days, numbers, "-", lw=0.6, color=colour, alpha=0.5, label=amp or history.detector_name)
        if history.limit is not None:
            axes.axhline(history.limit, color=ALARM_COLOUR, lw=1.0, ls="--", label=f"limit {history.limit:g}")
        axes.set_ylabel(label_metric(history.key.metric))
        axes.set_title(f"{history.detector_name}: {history.key.description}", fontsize=10, loc="left")
        format_dates(axes)
        axes.grid(alpha=0.25)
        if len(plotted_amps) <= 16:
            axes.legend(fontsize=6, ncols=8, loc="upper left", framealpha=0.6)
        _draw_events(axes, history, events)
    panels[-1].set_xlabel("observing day")
    return encode_figure(figure, file_format)


def label_metric(metric: str) -> str:
    """Return the label of a metric's axis."""
    description = describe(metric)
    return description.title + (f" [{description.symbol}]" if description.symbol else "")


def format_dates(axes: "Axes") -> None:
    """Label an axis of days so that the dates do not overlap, and the values without an offset."""
    from matplotlib import dates

    locator: Any = dates.AutoDateLocator(minticks=2, maxticks=8)  # type: ignore[no-untyped-call]  # matplotlib's own
    axes.xaxis.set_major_locator(locator)
    axes.xaxis.set_major_formatter(dates.ConciseDateFormatter(locator))  # type: ignore[no-untyped-call]  # the same
    axes.ticklabel_format(axis="y", useOffset=False)


def _label_line(axes: "Axes", text: str, position: tuple[Any, float], *, colour: str, align: str) -> None:
    """Write a label along a vertical line, at a date and a fraction of the axes' height."""
    coordinates = ("data", "axes fraction")
    axes.annotate(text, position, xycoords=coordinates, rotation=90, fontsize=6, color=colour, ha="right", va=align)


def _draw_events(axes: "Axes", history: SeriesHistory, events: TrendEvents) -> None:
    x: Any
    for boundary in events.calibs:
        x = np.datetime64(day_obs_to_date(boundary.day))
        axes.axvline(x, ymin=0.95, color=_CALIB_COLOUR, lw=1.2)
        if len(events.calibs) <= MAX_LABELLED_CALIBS:
            _label_line(axes, f"{boundary.kind} v{boundary.version}", (x, 1.0), colour=_CALIB_COLOUR, align="top")
    for exclusion in events.exclusions:
        last = exclusion.last_day or history.days[-1]
        begin = np.datetime64(day_obs_to_date(max(exclusion.first_day, history.days[0])))
        end = np.datetime64(day_obs_to_date(max(min(last, history.days[-1]), exclusion.first_day)))
        axes.axvspan(begin, end + np.timedelta64(1, "D"), color=_EXCLUDED_COLOUR, alpha=0.25, lw=0)  # type: ignore[arg-type]  # matplotlib takes dates
    key = history.key
    for alarm in events.alarms:
        if (alarm.image_type, alarm.condition, alarm.pipeline) != (key.image_type, key.condition, key.pipeline):
            continue
        x = np.datetime64(day_obs_to_date(alarm.onset_day))
        colour = _ACKNOWLEDGED_COLOUR if alarm.acknowledged_at else ALARM_COLOUR
        axes.axvline(x, color=colour, lw=1.2, ls=":" if alarm.kind is Kind.OUTLIER else "-")
        _label_line(
            axes, f"{alarm.amp or alarm.scope.value} {alarm.kind.value}", (x, 0.02), colour=colour, align="bottom"
        )


def plot_map(camera: Camera, drift: DriftMap, *, show: str = "change", file_format: str = "png") -> bytes:
    """Plot the change in a metric for every amplifier at its position in the focal plane.

    Parameters
    ----------
    show
        A key of `DRIFT_VALUES`.
    """
    from matplotlib.collections import PolyCollection
    from matplotlib.figure import Figure

    field = DRIFT_VALUES[show]
    polygons, values, names = [], [], []
    for detector in camera.detectors:
        amp_drifts = drift.amps.get(detector.id)
        if amp_drifts is None:
            continue
        corners = np.asarray(corners_mm(detector), float)
        for amp in detector.amps:
            amp_drift = amp_drifts.get(amp.name) or amp_drifts.get("")
            value = getattr(amp_drift, field) if amp_drift is not None else None
            box = amp.trimmed
            # An amplifier covers the same fraction of the detector in millimetres as in pixels.
            u = np.array([box.x0, box.x1, box.x1, box.x0]) / detector.width
            v = np.array([box.y0, box.y0, box.y1, box.y1]) / detector.height
            origin, x_edge, y_edge = corners[0], corners[1] - corners[0], corners[3] - corners[0]
            polygons.append(origin + u[:, None] * x_edge + v[:, None] * y_edge)
            values.append(np.nan if value is None else value)
            names.append(f"{detector.name}\n{amp.name}")
    masked_values = np.ma.masked_invalid(np.array(values, float))
    figure = Figure(figsize=(9.5, 8.5), dpi=DPI, layout="constrained")
    axes = figure.add_subplot()
    collection = PolyCollection(
        polygons, array=masked_values, cmap="viridis" if show == "last" else "RdBu_r", edgecolors="none"
    )
    if masked_values.count():
        low, high = np.percentile(masked_values.compressed(), [1.0, 99.0])
        if show != "last":
            high = max(abs(low), abs(high)) or 1.0
            low = -high
        collection.set_clim(low, high if high > low else low + 1.0)
    axes.add_collection(collection)
    labels = [(name, polygon.mean(axis=0)) for name, polygon in zip(names, polygons, strict=True)]
    if len(labels) > MAX_LABELLED_AMPS:
        labels = [(ccd.name, np.array([ccd.x_mm, ccd.y_mm])) for ccd in camera.detectors if ccd.id in drift.amps]
    backing = {"facecolor": "white", "alpha": 0.6, "pad": 1, "linewidth": 0}
    for name, (x, y) in labels:
        axes.text(x, y, name, ha="center", va="center", fontsize=8 if len(labels) <= 32 else 4, bbox=backing)
    x0, x1, y0, y1 = extent_mm(camera)
    axes.set(xlim=(x0, x1), ylim=(y0, y1), aspect="equal", xlabel="x [mm]", ylabel="y [mm]")
    unit = {"percent": "%", "sigma": "sigma", "slope": f"{drift.unit}/day".lstrip("/")}.get(show, drift.unit)
    figure.colorbar(
        collection, ax=axes, label=f"{field.replace('_', ' ')}" + (f" [{unit}]" if unit else ""), shrink=0.85
    )
    axes.set_title(
        f"{drift.key.camera}: {drift.key.description}\n{day_obs_to_date(drift.first_day)} to {day_obs_to_date(drift.last_day)}, "
        f"{pluralize(drift.n_exposures, 'exposure')}",
        fontsize=10,
    )
    return encode_figure(figure, file_format)
