"""The report of what has changed in a period: the answer in words, and a panel for each change."""

import textwrap
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np

from payloads.figures import encode_figure
from payloads.trend.alarms import GRADUAL_KINDS
from payloads.trend.channels import Channels
from payloads.trend.findings import Kind
from payloads.trend.kernels import column_medians
from payloads.trend.models import Alarm, AlarmState, SeriesArrays
from payloads.trend.plot import ALARM_COLOUR, DPI, format_dates, label_metric
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.ids import day_obs_to_date

if TYPE_CHECKING:
    from matplotlib.axes import Axes

MIN_DAYS = 10
"""Number of days with calibration exposures from which changes are searched."""
MAX_PANELS = 60
"""Number of changes that get a panel. The most significant ones come first."""
_LINE_INCH, _PANEL_INCH, _LINE_LENGTH = 0.21, 2.5, 135


@dataclass(frozen=True)
class PeriodChanges:
    """The changes of a camera in a period.

    Attributes
    ----------
    alarms
        All of the camera, in any state and of any date.
    n_days
        The number of days in its longest series.
    """

    camera: str
    first_day: int
    last_day: int
    alarms: Sequence[Alarm]
    n_days: int

    @property
    def faults(self) -> list[Alarm]:
        """One alarm for each lasting change that began in the period, or that drifts on through it."""
        lasting = (
            alarm
            for alarm in self.alarms
            if alarm.state in {AlarmState.OPEN, AlarmState.ACKNOWLEDGED}
            and alarm.kind is not Kind.OUTLIER
            and alarm.onset_day <= self.last_day
            and (alarm.onset_day >= self.first_day or alarm.kind in GRADUAL_KINDS)
        )
        return sorted(lasting, key=lambda alarm: -alarm.significance)

    @property
    def lines(self) -> list[str]:
        """The answer, and then a line for each change."""
        period = f"from {day_obs_to_date(self.first_day)} to {day_obs_to_date(self.last_day)}"
        notes = []
        if faults := self.faults:
            answer = f"{self.camera} had {pluralize(faults, 'change')} {period}."
        elif self.n_days < MIN_DAYS:
            answer = f"{self.camera} has too few calibration exposures to show changes {period}."
            notes = [f"It has recent ones of {pluralize(self.n_days, 'day')}, and {MIN_DAYS} days are needed."]
        else:
            answer = f"No lasting change of {self.camera} was found {period}."

        outliers = (alarm for alarm in self.alarms if alarm.kind is Kind.OUTLIER)
        odd = {alarm.exposure for alarm in outliers if self.first_day <= alarm.onset_day <= self.last_day}
        notes += [f"Single values were off in {pluralize(odd, 'exposure')}."] if odd else []
        return [answer, *(f"{number}. {self._describe(alarm)}" for number, alarm in enumerate(faults, 1)), *notes]

    def _describe(self, alarm: Alarm) -> str:
        n_related = sum(other.related_to == alarm.id and other.state is AlarmState.RELATED for other in self.alarms)
        related = f" It also shows in {pluralize(n_related, 'other trend')}." if n_related else ""
        reason = f" {alarm.acknowledged_by}: {alarm.acknowledge_reason}" if alarm.acknowledged_by else ""
        return one_line(f"{alarm.text}.{related}{reason}")


def plot_report(
    changes: PeriodChanges, values: Sequence[SeriesArrays], channels: Channels, *, file_format: str
) -> bytes:
    """Draw the report. ``values`` has the series of its first faults, for as many as get a panel."""
    from matplotlib.figure import Figure

    answer, *details = changes.lines
    lines = [
        part
        for line in details[: MAX_PANELS + 1]
        for part in textwrap.wrap(line, _LINE_LENGTH, subsequent_indent="    ")
    ]
    n_rows = -(-len(values) // 2)
    heights = [_LINE_INCH * (len(lines) + 3), *[_PANEL_INCH] * n_rows]
    figure = Figure(figsize=(11, sum(heights)), dpi=DPI, layout="constrained")
    head, *rows = figure.subfigures(len(heights), 1, height_ratios=heights, squeeze=False)[:, 0]
    head.text(0.02, 1.0 - 0.6 * _LINE_INCH / heights[0], answer, va="top", fontsize=13, weight="bold", parse_math=False)
    head.text(
        0.02,
        1.0 - 2.2 * _LINE_INCH / heights[0],
        "\n".join(lines),
        va="top",
        fontsize=9,
        linespacing=1.5,
        parse_math=False,
    )

    panels = [axes for row in rows for axes in row.subplots(1, 2)]
    for number, (axes, alarm, series) in enumerate(zip(panels, changes.faults, values, strict=False), 1):
        axes.set_title(f"{number}. {alarm.target}: {alarm.key.description}", fontsize=9, loc="left")
        _draw_change(axes, alarm, series, channels)
    for axes in panels[len(values) :]:
        axes.set_axis_off()
    return encode_figure(figure, file_format)


def _draw_change(axes: "Axes", alarm: Alarm, series: SeriesArrays, channels: Channels) -> None:
    """Draw an amplifier's values, or the median of the amplifiers that share the change."""
    detectors = alarm.detectors if alarm.detector is None else [alarm.detector]
    columns = [
        row.position
        for row in channels.rows
        if (not detectors or row.detector in detectors) and alarm.amp in {None, row.amp}
    ]
    medians = column_medians(series.values[:, columns].T.astype(np.float64))
    days = np.array([day_obs_to_date(day) for day in series.days.tolist()], dtype="datetime64[D]")
    onset: Any = np.datetime64(day_obs_to_date(alarm.onset_day))

    axes.plot(days, medians, ".", ms=5)
    if len(days) and onset >= days[0]:
        axes.axvline(onset, color=ALARM_COLOUR, lw=1.0)
    axes.set_ylabel(label_metric(alarm.metric), fontsize=8)
    axes.tick_params(labelsize=8)
    axes.grid(alpha=0.25)
    format_dates(axes)
