"""Plot the guide stars over the course of an exposure."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from matplotlib.figure import Figure
from numpy.typing import NDArray

from payloads.figures import encode_figure
from payloads.focus.plot import BACKGROUND_COLOUR, FOREGROUND_COLOUR, MUTED_COLOUR
from payloads.guider.exposure import GuideStar, fit_trend

COLOURS = ("#5ec8e5", "#f2b84b", "#7bd88f", "#e58fb1", "#a7a2f2", "#d9d26a", "#f08a5d", "#9fc7c0")
MARKERS = "osD^v<>P"


@dataclass(frozen=True)
class StripChartPanel:
    """The data of one panel of a strip chart: one quantity over time.

    Attributes
    ----------
    values
        One array per star; NaN for stamps in which the star was not detected.
    """

    title: str
    unit: str
    values: Sequence[NDArray[np.float64]]


def plot_strips(stars: Sequence[GuideStar], strips: Sequence[StripChartPanel], *, title: str) -> bytes:
    """Return a plot of quantities of all stars over time, with a fitted line, as a PNG."""
    figure = Figure(figsize=(9.0, 1.6 + 2.9 * len(strips)), dpi=130, facecolor=BACKGROUND_COLOUR, layout="constrained")
    panels = np.atleast_1d(figure.subplots(len(strips), 1, sharex=True))
    for axes, strip in zip(panels, strips, strict=True):
        axes.set_facecolor(BACKGROUND_COLOUR)
        for index, (star, values) in enumerate(zip(stars, strip.values, strict=True)):
            style = {"color": COLOURS[index % len(COLOURS)], "marker": MARKERS[index % len(MARKERS)]}
            axes.plot(star.time_s, values, ms=3.5, lw=0.6, alpha=0.85, label=star.name, **style)
        times_s = np.concatenate([star.time_s for star in stars])
        panel_title = strip.title
        if (trend := fit_trend(times_s, np.concatenate(strip.values))) is not None:
            time_range_s = np.array([np.nanmin(times_s), np.nanmax(times_s)])
            axes.plot(time_range_s, trend.start + trend.slope * time_range_s, color=FOREGROUND_COLOUR, lw=1.8)
            drift = trend.slope * (time_range_s[1] - time_range_s[0])
            panel_title += (
                f":  drift {drift:+.3f}{strip.unit} ({trend.significance:.1f} σ),  scatter {trend.rms:.3f}{strip.unit}"
            )
        axes.set_title(panel_title, color=FOREGROUND_COLOUR, loc="left", fontsize=10)
        axes.set_ylabel(f"{strip.title} [{strip.unit.strip()}]", color=FOREGROUND_COLOUR)
        axes.tick_params(colors=FOREGROUND_COLOUR)
        axes.grid(color=MUTED_COLOUR, alpha=0.25, lw=0.8)
        axes.spines[:].set_color(MUTED_COLOUR)
    panels[-1].set_xlabel("since the first stamp [s]", color=FOREGROUND_COLOUR)
    figure.suptitle(title, color=FOREGROUND_COLOUR, fontsize=11, x=0.01, ha="left")
    figure.legend(
        *panels[0].get_legend_handles_labels(), loc="outside lower center", ncols=8, frameon=False, labelcolor=FOREGROUND_COLOUR,
        fontsize=8,
    )  # fmt: skip
    return encode_figure(figure)
