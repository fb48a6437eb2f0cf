"""Measure the error of a camera's clock from its live exposures, so that one alert can report it."""

from datetime import datetime, timedelta

from rapid.alerts.exposures import AlertExposure
from rapid.stores.alerts.models import Reading

MAX_MEASUREMENT_AGE = timedelta(days=3)
"""Time for which a measured error stays reported without exposures. It spans the days between nights."""

MAX_TIME_ZONE_OFFSET_S = 15 * 3600.0
"""Largest error of a clock that has the right date, but runs on local time [s]."""

N_OFFSETS, MAX_JITTER_S, MAX_JITTER_FRACTION = 5, 5.0, 0.1
"""A wrong date is reported only if this many last offsets agree, to within this time or this fraction of their period.
Otherwise the files are old ones that somebody feeds in one by one."""


class ClockError:
    """The offset of the camera's clock in its last two live exposures. A single one may just be a delayed file."""

    def __init__(self) -> None:
        self._offsets_s: dict[tuple[datetime, int], float] = {}
        """The header's time minus the arrival, by the arrival time and the exposure id."""

    def add(self, exposure: AlertExposure) -> None:
        """Add an exposure. The order does not matter."""
        if exposure.stamp is not None and exposure.stamp.clock_offset_s is not None:
            self._offsets_s[exposure.stamp.arrived_at, exposure.exposure_id] = exposure.stamp.clock_offset_s
        self._offsets_s = dict(sorted(self._offsets_s.items())[-N_OFFSETS:])

    def read(self, now: datetime) -> Reading:
        """Return the size of the error in minutes, with a phrase such as ``2 h ahead``; 0 if it is unknown."""
        if len(self._offsets_s) < 2 or now - max(self._offsets_s)[0] > MAX_MEASUREMENT_AGE:
            return Reading(at=now, value=0)
        offsets_s = list(self._offsets_s.values())
        offset_s = min(offsets_s[-2:], key=abs)
        period_s = (max(self._offsets_s)[0] - min(self._offsets_s)[0]).total_seconds()
        is_steady = max(offsets_s) - min(offsets_s) <= max(MAX_JITTER_S, MAX_JITTER_FRACTION * period_s)
        if offset_s < -MAX_TIME_ZONE_OFFSET_S and not is_steady:
            return Reading(at=now, value=0)
        minutes = 5 * round(abs(offset_s) / 300)  # Rounded, so that the alert does not change with every exposure.
        return Reading(
            at=now, value=minutes, detail=f"{_format_minutes(minutes)} {'ahead' if offset_s > 0 else 'behind'}"
        )


def _format_minutes(minutes: int) -> str:
    if minutes < 55:
        return f"{minutes} min"
    return f"{round(minutes / 30) / 2:g} h" if minutes < 48 * 60 else f"{round(minutes / 1440)} days"
