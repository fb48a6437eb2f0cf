"""Decide when a night's report is due, and when it must be corrected. Pure: the caller reads the clock and the stores."""

from datetime import datetime, timedelta

from payloads.night.sun import find_night_limits
from rapid.definitions.camera.models import Camera
from rapid.stores.alerts.night_state import NightState, NightStateChange
from rapid.stores.alerts.sent_reports import NightTotals, SentReport
from rapid.stores.alerts.store import start_of_observing_day

SUNRISE_DEG = -0.83

SEND_WINDOW = timedelta(hours=24)
"""Time after the end of a night during which its report is still sent. Older nights are archives, and send none."""

QUIET_TIME, MAX_WAIT = timedelta(seconds=10), timedelta(minutes=5)
"""A report waits until results stop coming. If the night still has a backlog, they must have stopped for the longer time."""

MATERIAL_FRACTION = 0.1
"""Part of a night's exposures that must be new, or have another grade, for its report to be corrected."""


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


def was_ended_by_observers(state: NightStateChange, *, now: datetime) -> bool:
    """Whether observers have ended the night within the last `SEND_WINDOW`."""
    return state.state is NightState.ENDED and state.at is not None and now - state.at <= SEND_WINDOW


def has_come_to_rest(*, ended_at: datetime, last_result_at: datetime, has_backlog: bool, now: datetime) -> bool:
    """Whether the processing of a night is over or stuck. The morning's calibrations delay its report only for a while."""
    if has_backlog:
        return now - max(last_result_at, ended_at) >= MAX_WAIT
    return now - last_result_at >= QUIET_TIME or now - ended_at >= MAX_WAIT


def needs_correction(sent: SentReport, totals: NightTotals, *, has_resumed: bool) -> bool:
    """Whether a night differs so much from a report that another must replace it.

    Further exposures are always reported. Other grades are reported once, however often observers change them.
    """
    told = sent.totals
    if told is None or told == totals:
        return False
    has_grown = totals.n_exposures > told.n_exposures
    n_changed = sum(max(n - told.verdicts.get(grade, 0), 0) for grade, n in totals.verdicts.items())
    is_material = totals.judgement != told.judgement or n_changed >= MATERIAL_FRACTION * totals.n_exposures
    return (is_material or has_resumed) if has_grown else is_material and not sent.n_corrections
