"""Measure the error of a camera's clock from its live exposures, so that one alert can report it."""

from datetime import datetime, timedelta

from rapid.stores.alerts.exposures import AlertExposure
from rapid.stores.alerts.models import Reading

MAX_MEASUREMENT_AGE = timedelta(days=3)
"""Time for which a measured error stays reported without exposures. It spans the days between nights."""


class ClockError:
    """The offset of the camera's clock in its last two live exposures. A single one may just be a delayed file."""

    def __init__(self) -> None:
        self._offsets_s: dict[tuple[datetime, int], float] = {}
        """The header's time minus the arrival, by the arrival time and the exposure id."""

    def add(self, exposure: AlertExposure) -> None:
        """Add an exposure. The order does not matter."""
        if exposure.stamp is not None and exposure.stamp.clock_offset_s is not None:
            self._offsets_s[exposure.stamp.arrived_at, exposure.exposure_id] = exposure.stamp.clock_offset_s
        self._offsets_s = dict(sorted(self._offsets_s.items())[-2:])

    def read(self, now: datetime) -> Reading:
        """Return the size of the error in minutes, with a phrase such as ``2 h ahead``; 0 if it is unknown."""
        if len(self._offsets_s) < 2 or now - max(self._offsets_s)[0] > MAX_MEASUREMENT_AGE:
            return Reading(at=now, value=0)
        offset_s = min(self._offsets_s.values(), key=abs)
        minutes = 5 * round(abs(offset_s) / 300)  # Rounded, so that the alert does not change with every exposure.
        return Reading(
            at=now, value=minutes, detail=f"{_format_minutes(minutes)} {'ahead' if offset_s > 0 else 'behind'}"
        )


def _format_minutes(minutes: int) -> str:
    if minutes < 55:
        return f"{minutes} min"
    return f"{round(minutes / 30) / 2:g} h" if minutes < 48 * 60 else f"{round(minutes / 1440)} days"
