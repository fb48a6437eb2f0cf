"""Decide when pages show the age of the newest image instead of its verdict.

Once images stop arriving, the last verdict no longer describes the sky or the telescope. Pages then show the image's
age: as a warning while more images are expected, and as neutral information by day or long after the dome has closed.
"""

from collections.abc import Mapping
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Any

from payloads.night.sun import find_night_limits
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import exposure_id_to_day_obs, tai_to_utc
from rapid.display.models import LastImage

N_INTERVALS_UNTIL_OVERDUE = 2.0
"""The next image is overdue after this many typical intervals between exposures."""

MIN_OVERDUE_DELAY = timedelta(minutes=3)
"""Minimum time before an image is overdue, because a slew or a filter change takes two minutes."""

MAX_WARNING_DURATION = timedelta(hours=1)
"""Maximum duration of the warning. After that, the telescope is assumed to be closed."""


def describe_last_image(
    exposure_id: int,
    grade_text: str,
    camera: Camera | None,
    *,
    arrived_at: datetime | None,
    info: Mapping[str, Any],
    is_sky: bool,
    cadence_s: float,
) -> LastImage | None:
    """Return when the next image becomes overdue and when the warning ends; None if ``arrived_at`` is unknown.

    Parameters
    ----------
    grade_text
        The grade in the newest exposure's headline.
    camera
        The camera, or None if this display does not have its definition.
    arrived_at
        The time at which the exposure arrived, in UTC.
    info
        The exposure's metadata, as in ``ExposureInfo``.
    is_sky
        Whether it is an on-sky exposure. After a daytime calibration, no further image is expected.
    cadence_s
        Usual time between exposures.
    """
    if arrived_at is None:
        return None
    metadata = StoredMetadata(info)
    interval_s = max(cadence_s, metadata.exposure_time_s or 0.0)
    overdue_delay = max(timedelta(seconds=N_INTERVALS_UNTIL_OVERDUE * interval_s), MIN_OVERDUE_DELAY)
    # Use the time in the header rather than the arrival time, so that a replayed night ends like the real one.
    observed_at = tai_to_utc(metadata.end or metadata.begin) or arrived_at
    remaining_night = _find_remaining_night(observed_at, exposure_id_to_day_obs(exposure_id), camera, is_sky=is_sky)
    return LastImage(
        exposure_id=exposure_id,
        seq_num=exposure_id % 100_000,
        word=grade_text,
        at=arrived_at,
        late_at=arrived_at + overdue_delay,
        quiet_at=arrived_at + max(overdue_delay, min(remaining_night, overdue_delay + MAX_WARNING_DURATION)),
    )


def _find_remaining_night(observed_at: datetime, day_obs: int, camera: Camera | None, *, is_sky: bool) -> timedelta:
    """Return for how long more images are expected: until dawn, or indefinitely if the site is unknown."""
    site = (0.0, 0.0) if camera is None else (camera.latitude_deg, camera.longitude_deg)
    dusk_and_dawn = _find_dusk_and_dawn(day_obs, *site) if any(site) else None
    if dusk_and_dawn is None:
        return timedelta.max
    dusk, dawn = dusk_and_dawn
    has_night_begun = is_sky or observed_at >= dusk  # On-sky observing may begin before dusk, in twilight.
    return max(dawn - observed_at, timedelta()) if has_night_begun else timedelta()


@lru_cache(maxsize=64)
def _find_dusk_and_dawn(day_obs: int, latitude_deg: float, longitude_deg: float) -> tuple[datetime, datetime] | None:
    return find_night_limits(day_obs, latitude_deg=latitude_deg, longitude_deg=longitude_deg)
