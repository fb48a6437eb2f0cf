"""Simulate the telemetry of the Simonyi Survey Telescope during an exposure, with the topics and fields of ts_xml."""

import math
from datetime import timedelta
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from rapid.outside.telemetry.influx import to_database_timestamp_ns
from rapid.outside.telemetry.models import TimeScale
from replay.simulated.plan import PlannedExposure
from replay.simulated.truth import make_rng

Array = NDArray[np.float64]

RATE_HZ = 20.0
MARGIN_S = 1.0
TRACKING_ERROR_ARCSEC = 0.01
TRACKING_DEG_PER_S = 0.002
HEXAPOD_UM_PER_ARCSEC = 50.0
"""Decentre of the camera that moves the image by an arcsecond."""
LOOP_IDLE, LOOP_WAITING_FOR_IMAGE = 1, 2
TOWER_INDEX = 301
CALM_M_PER_S, WIND_M_PER_S_PER_ARCSEC = 4.0, 20.0
"""The wind at the weather tower is taken to be what shakes the telescope."""


class Topic(NamedTuple):
    """The samples of one topic, with their times in seconds from the start of the exposure."""

    measurement: str
    time_s: Array
    fields: dict[str, Array]


def simulate_telemetry(exposure: PlannedExposure) -> dict[str, Topic]:
    """Return the telemetry around an exposure of the sky, by the names that `TelemetryConfig` gives its series, and the wind.

    The encoders show shaking, a tail and the rotator's error, but not a drift. The focal plane's x is the azimuth.
    """
    causes, rng = exposure.causes, make_rng(exposure.exposure_id, 10)
    time_s = np.arange(-MARGIN_S, exposure.exposure_time_s + MARGIN_S, 1.0 / RATE_HZ)
    progress = np.clip(time_s / exposure.exposure_time_s, 0.0, 1.0)
    errors_arcsec = np.hypot(causes.shake_arcsec, TRACKING_ERROR_ARCSEC)[:, None] * rng.normal(size=(2, len(time_s)))
    if tail := causes.tail:
        errors_arcsec += np.outer(tail.length_arcsec, np.maximum(1.0 - (1.0 - progress) / tail.fraction, 0.0))
    elevation_deg = exposure.elevation_deg or 0.0

    def axis(topic: str, start_deg: float, error_deg: Array) -> Topic:
        demand = start_deg + TRACKING_DEG_PER_S * time_s
        return Topic(f"lsst.sal.{topic}", time_s, {"actualPosition": demand + error_deg, "demandPosition": demand})

    def hexapod(index: int, positions_um: Array) -> Topic:
        still = np.zeros(len(time_s))
        fields = {f"{name}{n}": still for name in ("position", "error") for n in range(6)}
        fields |= {f"position{n}": position for n, position in enumerate(positions_um)}
        # The archive has no tags, so rows of the two hexapods at one time would replace each other.
        return Topic("lsst.sal.MTHexapod.application", time_s + index / 1000, fields | {"salIndex": still + index})

    camera_um = np.zeros((3, len(time_s)))
    if jump := causes.hexapod_jump:
        step_um = (*(HEXAPOD_UM_PER_ARCSEC * arcsec for arcsec in jump.shift_arcsec), jump.focus_um)
        camera_um += np.outer(step_um, progress > 1.0 - jump.fraction)
    azimuth_error_deg = errors_arcsec[0] / 3600.0 / math.cos(math.radians(elevation_deg))
    rotator_deg = exposure.as_built.rotator_deg if exposure.as_built else 0.0
    loop_state = np.array([LOOP_IDLE if causes.open_loop else LOOP_WAITING_FOR_IMAGE], dtype=np.float64)
    wind_time_s = np.arange(0.0, exposure.exposure_time_s, 1.0)
    shaking_arcsec = float(np.hypot(*causes.shake_arcsec))
    wind_m_per_s = CALM_M_PER_S + WIND_M_PER_S_PER_ARCSEC * shaking_arcsec + rng.normal(0.0, 0.3, len(wind_time_s))
    return {
        "azimuth": axis("MTMount.azimuth", exposure.azimuth_deg or 0.0, azimuth_error_deg),
        "elevation": axis("MTMount.elevation", elevation_deg, errors_arcsec[1] / 3600.0),
        "rotator": axis("MTRotator.rotation", rotator_deg, causes.rotation_deg * progress),
        "camera_hexapod": hexapod(1, camera_um),
        "m2_hexapod": hexapod(2, np.zeros_like(camera_um)),
        "active_optics": Topic("lsst.sal.MTAOS.logevent_closedLoopState", time_s[:1], {"state": loop_state}),
        "wind": Topic(
            "lsst.sal.ESS.airFlow", wind_time_s, {"speed": wind_m_per_s, "salIndex": 0.0 * wind_time_s + TOWER_INDEX}
        ),
    }


def format_line_protocol(exposure: PlannedExposure) -> str:
    """Return the telemetry around an exposure in InfluxDB's line protocol, with times in nanoseconds of UTC."""
    lines = []
    for measurement, time_s, fields in simulate_telemetry(exposure).values():
        for row, seconds in enumerate(time_s):
            values = ",".join(f"{name}={column[row]:.12g}" for name, column in fields.items())
            time_ns = to_database_timestamp_ns(exposure.begin + timedelta(seconds=seconds), TimeScale.UTC)
            lines.append(f"{measurement} {values} {time_ns}\n")
    return "".join(lines)
