"""Decide when a night is over, so that its report is due. Pure: the caller reads the clock and the stores."""

from datetime import datetime, timedelta

from payloads.night.sun import find_night_limits
from rapid.definitions.camera.models import Camera
from rapid.stores.alerts.night_state import NightState, NightStateChange
from rapid.stores.alerts.store import start_of_observing_day

SUNRISE_DEG = -0.83

SEND_WINDOW = timedelta(hours=24)
"""Time after the end of a night during which its report is still sent. Older nights are archives, and send none."""

QUIET_TIME, MAX_WAIT = timedelta(seconds=10), timedelta(minutes=5)
"""After observers end a night, its last exposures may still be processed. The report waits until results stop coming."""


def find_natural_end(camera: Camera, day_obs: int) -> datetime:
    """Return the sunrise that ends a night, or the end of its observing day if the site is unknown or the Sun stays away."""
    site = {"latitude_deg": camera.latitude_deg, "longitude_deg": camera.longitude_deg}
    limits = find_night_limits(day_obs, altitude_deg=SUNRISE_DEG, **site) if any(site.values()) else None
    return limits[1] if limits else start_of_observing_day(camera, day_obs) + timedelta(days=1)


def has_ended_naturally(camera: Camera, day_obs: int, *, now: datetime) -> bool:
    """Whether a night has ended with its sunrise within the last `SEND_WINDOW`."""
    if not timedelta() < now - start_of_observing_day(camera, day_obs) < 3 * SEND_WINDOW:
        return False
    return timedelta() <= now - find_natural_end(camera, day_obs) < SEND_WINDOW


def was_ended_by_observers(state: NightStateChange, *, last_result_at: datetime, now: datetime) -> bool:
    """Whether observers have ended the night within the last `SEND_WINDOW`, and its processing has come to rest."""
    if state.state is not NightState.ENDED or state.at is None or now - state.at > SEND_WINDOW:
        return False
    return now - last_result_at >= QUIET_TIME or now - state.at >= MAX_WAIT
