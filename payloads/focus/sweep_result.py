"""Read the result of a focus sweep from the metrics of its last exposure."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from payloads.measured import as_finite_float


class SweepResult(NamedTuple):
    """The best focus of a sweep.

    Attributes
    ----------
    is_outside
        Whether it lies at the end of the sweep or beyond it.
    """

    position: float
    error: float
    unit: str
    is_outside: bool

    @property
    def position_text(self) -> str:
        """The position with its unit."""
        return f"{self.position:{'+.3f' if self.unit == 'mm' else '.0f'}} {self.unit}".replace("-", "−")

    @property
    def error_text(self) -> str:
        """Its uncertainty with its unit."""
        return f"{self.error:{'.3f' if self.unit == 'mm' else '.0f'}} {self.unit}"


def read_sweep_result(metrics: Mapping[str, Any]) -> SweepResult | None:
    """Return the best focus in the metrics of `payloads.focus.exposures.SweepPoints.metrics`; None if they have none."""
    is_outside = bool(metrics.get("best_focus_outside_sweep"))
    if unit := metrics.get("focuser_unit"):
        return SweepResult(
            metrics["best_focus_position"], max(metrics["best_focus_position_error"], 1), unit, is_outside
        )
    if (position_mm := as_finite_float(metrics.get("best_focus_mm"))) is None:
        return None
    error_mm = max(as_finite_float(metrics.get("best_focus_error_mm")) or 0.0, 0.001)
    return SweepResult(position_mm, error_mm, "mm", is_outside)
