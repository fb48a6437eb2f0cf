"""Decide when pages show the age of the newest image instead of its verdict.

Once images stop arriving, the last verdict no longer describes the sky or the telescope. Pages then show the image's
age: as a warning while more images are expected, and as neutral information by day or long after the dome has closed.
An old night that is only looked at keeps its last verdict.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Any

from pydantic import Field

from payloads.night.sun import find_night_limits
from rapid.alerts.rhythm import AnnouncedVisit, ExposureTiming, find_overdue_time
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.names import short_name_exposure
from rapid.definitions.exposure.simulated_clock import read_clocks
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import tai_to_utc
from rapid.documents import NoExtraFieldsModel

MAX_WARNING_DURATION = timedelta(hours=1)
"""Maximum duration of the warning. After that, the telescope is assumed to be closed."""


class LastImage(NoExtraFieldsModel):
    """The newest exposure, and the times that decide when pages show its age instead of its verdict."""

    exposure_id: int
    seq_num: int
    short_name: str = Field(default="", description="Its real sequence number, else a short file name or its UTC time.")
    word: str = Field(description="The grade in its headline, such as Good.")
    at: datetime = Field(description="Time at which it arrived, UTC.")
    late_at: datetime = Field(description="Time from which the next image is overdue, UTC.")
    quiet_at: datetime = Field(description="Time from which no image is expected, and the warning ends, UTC.")
    is_archival: bool = Field(default=False, description="Whether it is old data, after which no image is expected.")
    current_id: int | None = Field(
        default=None,
        description="The exposure whose verdict applies: an earlier one while this one is being processed.",
    )
    simulated_at: datetime | None = Field(default=None, description="In a simulated night, its time on arrival, UTC.")


def describe_last_image(
    exposure_id: int,
    grade_text: str,
    camera: Camera | None,
    *,
    arrived_at: datetime | None,
    info: Mapping[str, Any],
    is_sky: bool,
    earlier: Sequence[ExposureTiming] = (),
    visits: Iterable[AnnouncedVisit] = (),
    current_id: int | None = None,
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
    earlier
        The earlier exposures of the night, oldest first.
    visits
        The announced visits.
    current_id
        The exposure whose verdict applies, if that is an earlier one.
    """
    if arrived_at is None:
        return None
    newest, stamp = make_timing(info, arrived_at=arrived_at, is_sky=is_sky), ArrivalStamp.from_info(info)
    overdue_delay = find_overdue_time([*earlier, newest], arrived_at=arrived_at, visits=visits) - arrived_at
    # Use the exposure's own time rather than the arrival time, so that a replayed night ends like the real one.
    day_obs = camera.day_obs_at(stamp.observed_at) if camera and stamp else exposure_id_to_day_obs(exposure_id)
    is_archival = stamp is not None and stamp.is_archival
    remaining_night = (
        timedelta() if is_archival else _find_remaining_night(newest.ended_at, day_obs, camera, is_sky=is_sky)
    )
    return LastImage(
        exposure_id=exposure_id,
        seq_num=exposure_id_to_seq_num(exposure_id),
        short_name=short_name_exposure(exposure_id, info),
        word=grade_text,
        at=arrived_at,
        late_at=arrived_at + overdue_delay,
        quiet_at=arrived_at + max(overdue_delay, min(remaining_night, overdue_delay + MAX_WARNING_DURATION)),
        is_archival=is_archival,
        current_id=current_id or exposure_id,
        simulated_at=reading.simulated if (reading := read_clocks(info)) else None,
    )


def make_timing(info: Mapping[str, Any], *, arrived_at: datetime, is_sky: bool) -> ExposureTiming:
    """Return what an exposure contributes to the night's rhythm. Without any other time, it ended at its arrival."""
    metadata, stamp = StoredMetadata(info), ArrivalStamp.from_info(info)
    ended_at = stamp.observed_at if stamp else tai_to_utc(metadata.end or metadata.begin) or arrived_at
    return ExposureTiming.from_info(info, ended_at=ended_at, is_sky=is_sky)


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
