"""Analyses of a time span, which need no image. An analysis is a function from a `Span` to a `Report`.

Its keyword arguments are its settings. Packages register their own in the entry point group ``rapid.analyses``.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any, Protocol

from payloads.measured import MeasuredExposure
from rapid.base.runtime.plugins import ANALYSES, list_entry_points, load_entry
from rapid.definitions.telemetry import SeriesName

if TYPE_CHECKING:  # so that the head role can list the analyses without importing numpy
    import numpy as np
    from matplotlib.figure import Figure
    from numpy.typing import NDArray

    from payloads.mount.metrics import AxisSamples, HexapodSamples

__all__ = [
    "MeasuredExposure",
    "Report",
    "Span",
]

BUILT_IN_ANALYSES = {
    "mount_jitter": "payloads.analyses.mount_jitter:mount_jitter",
    "wind_forecast": "payloads.analyses.wind_forecast:wind_forecast",
}
"""The import path of each built-in analysis, by name."""


class Span(Protocol):
    """The time span to analyse, with access to its telemetry and exposures. Times in seconds count from its start.

    Attributes
    ----------
    begin, end
        Start and end of the span, in UTC.
    series
        The telemetry series that is watched by the rule that started the analysis; None if no rule names one.
    """

    begin: datetime
    end: datetime
    series: SeriesName | None

    @property
    def field_radius_deg(self) -> float:
        """Radius of the camera's field."""

    @property
    def bad_motion_arcsec(self) -> float:
        """The RMS image motion from which this telescope's tracking is graded as bad."""

    def telemetry(
        self, measurement: str, field: str, /, **where: Any
    ) -> "tuple[NDArray[np.float64], NDArray[np.float64]]":
        """Return times [s] and values of a series; ``where`` selects samples by tags or other fields."""

    def mount(self, first_s: float, last_s: float) -> "Mapping[str, AxisSamples]":
        """Return the positions of the mount's axes between two times."""

    def hexapods(self, first_s: float, last_s: float) -> "Mapping[str, HexapodSamples]":
        """Return the image displacements that the hexapods caused between two times."""

    def during(self, exposure: MeasuredExposure) -> tuple[float, float]:
        """Return the start and the end of an exposure in the seconds of the telemetry, whatever its header's time scale."""

    def exposures(self) -> Sequence[MeasuredExposure]:
        """Return the summaries of the exposures that started in the span, oldest first."""


@dataclass(frozen=True)
class Report:
    """The result of an analysis.

    Attributes
    ----------
    text
        One or two sentences for the observer.
    numbers
        The measured values by name. Each name ends with its unit.
    tables
        The data behind the plots: columns by name. They are stored as CSV.
    """

    text: str
    numbers: Mapping[str, Any] = field(default_factory=dict)
    plots: "Mapping[str, Figure]" = field(default_factory=dict)
    tables: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)


def analysis_names() -> list[str]:
    """Return the names of all installed analyses."""
    return sorted({*BUILT_IN_ANALYSES, *list_entry_points(ANALYSES)})


def load_analysis(name: str) -> Callable[..., Report]:
    """Import an analysis. A plugin replaces the built-in analysis of the same name.

    Raises the same exceptions as `load_entry`.
    """
    is_built_in = name in BUILT_IN_ANALYSES and name not in list_entry_points(ANALYSES)
    analysis: Callable[..., Report] = (
        resolve_name(BUILT_IN_ANALYSES[name]) if is_built_in else load_entry(ANALYSES, name)
    )
    return analysis
