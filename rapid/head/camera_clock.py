"""Decide whether an arriving exposure is live or old, and where it belongs in time, without trusting the camera's clock.

An old date in a header means either old data or a slow clock. The manner of arrival tells them apart: a camera delivers
its exposures one by one as it takes them, whereas old data is there at the start or is copied as fast as possible. The
result is an `ArrivalStamp`. This module has no clock and no I/O.
"""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta

from rapid.alerts.clock_error import MAX_TIME_ZONE_OFFSET_S
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp, find_newest_exposure
from rapid.definitions.exposure.identity import has_id_from_time
from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_day_obs
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.times import tai_to_utc
from rapid.outside.arrival.models import RawVersion
from rapid.stores.results.models import ExposureSummary

DEFAULT_MAX_AGE_S = 3600.0
"""Age up to which a header or a file counts as recent, unless the site sets another limit [s]."""

CLOCK_TOLERANCE_S = 900.0
"""Difference between a header's time and the arrival that readout, transfer and a drifting clock can explain [s]."""

MAX_FILE_TIME_LEAD_S = 60.0
"""A modification time that is further in the future comes from a file server's wrong clock, and is not used [s]."""

COPY_GAP_S, MIN_COPY_BYTES_PER_S = 0.4, 2e6
"""A copy needs at most this time per file [s], plus the time for its bytes at this rate, which even Wi-Fi reaches."""

MIN_PACE_INTERVAL_S, PACE_TOLERANCE = 5.0, 0.25
"""Two files have the camera's pace if their arrivals are as far apart as their headers' times, to within this fraction.
Shorter intervals than the minimum [s] could agree by chance."""

N_REMEMBERED = 200


@dataclass(frozen=True)
class _Arrival:
    """An exposure with its stamp. ``header_end`` is its end according to the camera's clock [UTC]."""

    exposure_id: int
    header_end: datetime
    duration_s: float
    stamp: ArrivalStamp

    @property
    def lag_s(self) -> float:
        """The time from the end of the exposure to its arrival; negative if the camera's clock is ahead."""
        return (self.stamp.arrived_at - self.header_end).total_seconds()

    @property
    def is_ahead(self) -> bool:
        """Whether its header is from the future, which only a wrong clock explains."""
        return self.lag_s < -CLOCK_TOLERANCE_S

    def intervals_s(self, other: "_Arrival") -> tuple[float, float]:
        """Return the time from another exposure to this one, by their arrivals and by their headers."""
        return (
            (self.stamp.arrived_at - other.stamp.arrived_at).total_seconds(),
            (self.header_end - other.header_end).total_seconds(),
        )

    def has_pace_of(self, other: "_Arrival") -> bool:
        """Return whether this exposure and another have arrived as far apart as they were taken."""
        gap_s, header_gap_s = self.intervals_s(other)
        tolerance_s = min(PACE_TOLERANCE * abs(header_gap_s), CLOCK_TOLERANCE_S)
        return abs(header_gap_s) >= MIN_PACE_INTERVAL_S and abs(gap_s - header_gap_s) <= tolerance_s


def get_modification_time(version: RawVersion | None) -> datetime | None:
    """Return when a file was written; None if that is unknown, as for an object in a bucket."""
    modified_ns = version.modified_ns if version else None
    return None if modified_ns is None else datetime.fromtimestamp(modified_ns / 1e9, UTC)


class CameraClock:
    """Compares the times in a camera's headers with the times at which its raws arrive.

    Parameters
    ----------
    started_at
        The time from which this head has watched for raws.
    max_age_s
        Age up to which a header or a file counts as recent [s]; None if no exposure is to count as archival.
    history
        The latest stored summaries, so that a new head continues where the last one has stopped.
    """

    def __init__(
        self, camera: Camera, *, started_at: datetime, max_age_s: float | None, history: Iterable[ExposureSummary] = ()
    ) -> None:
        self._camera = camera
        self._started_at = started_at
        self._has_age_limit = max_age_s is not None
        self._max_age_s = max_age_s or DEFAULT_MAX_AGE_S
        self._arrivals: deque[_Arrival] = deque(maxlen=N_REMEMBERED)
        self._newest: _Arrival | None = None
        self._was_last_late = False
        for arrival in sorted(map(_restore_arrival, history), key=lambda arrival: arrival.stamp.arrived_at):
            self._remember(arrival, now=started_at)

    def stamp(
        self, info: ExposureInfo, *, modified_at: datetime | None, size_bytes: int, now: datetime
    ) -> ArrivalStamp:
        """Return the stamp of a new exposure. Call this once for each, at its first raw.

        Parameters
        ----------
        modified_at, size_bytes
            The modification time of that raw, if it is known, and its size.
        now
            The time at which the raw was found.
        """
        file_age_s = None if modified_at is None else (now - modified_at).total_seconds()
        is_old_file = file_age_s is not None and file_age_s > self._max_age_s
        is_new_file = file_age_s is not None and -MAX_FILE_TIME_LEAD_S <= file_age_s <= self._max_age_s
        arrived_at = modified_at if modified_at and is_new_file else now
        is_watched = is_new_file and arrived_at >= self._started_at
        header_end = tai_to_utc(info.end or info.begin) or modified_at or now
        epoch = self._newest.stamp.clock_epoch if self._newest else 0
        arrival = _Arrival(
            info.exposure_id,
            header_end,
            info.exposure_time_s or 0.0,
            ArrivalStamp(arrived_at, header_end, clock_epoch=epoch),
        )
        age_s = (now - header_end).total_seconds()
        is_live = abs(age_s) <= CLOCK_TOLERANCE_S or (age_s <= self._max_age_s and not is_old_file)
        if info.simulated:  # A simulated night can have any date, and any speed.
            is_live = is_live or is_watched
        else:
            is_copied = self._is_copied(arrival, size_bytes)
            is_late = self._was_last_late = self._is_late(arrival, info, is_copied=is_copied)
            is_from_camera = not is_late and self._is_from_camera(arrival, is_watched=is_watched, is_copied=is_copied)
            is_live = is_live or is_from_camera
            if is_live and (is_from_camera or arrival.is_ahead):
                arrival = self._with_clock_offset(arrival)
            if (is_live or not self._has_age_limit) and not is_late:
                arrival = self._keep_time_of_arrival(arrival)
            if is_live and not is_late:
                arrival = self._order_by_arrival(arrival, is_copied=is_copied, now=now)
        arrival = replace(arrival, stamp=replace(arrival.stamp, is_archival=not is_live))
        self._remember(arrival, now=now)
        return replace(arrival.stamp, is_archival=not is_live and self._has_age_limit)

    def _remember(self, arrival: _Arrival, *, now: datetime) -> None:
        self._arrivals.append(arrival)
        if self._newest is None or _sorts_after(arrival, self._newest, now=now):
            self._newest = arrival

    def _is_copied(self, arrival: _Arrival, size_bytes: int) -> bool:
        """Whether an exposure has followed the previous one without a pause, and faster than they were taken."""
        if not self._arrivals:
            return False
        gap_s, header_gap_s = map(abs, arrival.intervals_s(self._arrivals[-1]))
        transfer_s = COPY_GAP_S + size_bytes * len(self._camera.detectors) / MIN_COPY_BYTES_PER_S
        return gap_s < min(transfer_s, header_gap_s / 2)

    def _is_late(self, arrival: _Arrival, info: ExposureInfo, *, is_copied: bool) -> bool:
        """Whether an exposure was taken before the newest one of its night, and only its file has come afterwards."""
        newest = self._newest
        if (
            newest is None
            or exposure_id_to_day_obs(arrival.exposure_id) != exposure_id_to_day_obs(newest.exposure_id)
            or arrival.exposure_id >= newest.exposure_id
            or arrival.header_end > newest.header_end
            or arrival.stamp.arrived_at < newest.stamp.arrived_at
        ):
            return False
        if not has_id_from_time(info, self._camera):
            return True  # The camera's counter says so.
        if (newest.is_ahead and not arrival.is_ahead) or (self._was_last_late and not is_copied):
            return False
        # A late file fills a gap. After a clock is set back, exposures seem to overlap others, or to precede them all.
        header_gaps_s = [
            (arrival.intervals_s(other)[1], other.duration_s)
            for other in self._arrivals
            if other.stamp.clock_epoch == newest.stamp.clock_epoch
        ]
        return any(0 < gap_s < self._max_age_s for gap_s, _ in header_gaps_s) and not any(
            -duration_s < gap_s < arrival.duration_s for gap_s, duration_s in header_gaps_s
        )

    def _is_from_camera(self, arrival: _Arrival, *, is_watched: bool, is_copied: bool) -> bool:
        """Whether an exposure has arrived in the way in which a working camera delivers it, whatever its date is."""
        is_date_plausible = abs(arrival.lag_s) <= MAX_TIME_ZONE_OFFSET_S
        for other in (self._arrivals[-1], self._newest) if self._newest else ():
            gap_s, header_gap_s = arrival.intervals_s(other)
            lag_change_s = abs(gap_s - header_gap_s)
            is_other_live = not other.stamp.is_archival
            has_same_clock = lag_change_s <= self._max_age_s
            is_clock_known_wrong = is_other_live and abs(other.stamp.clock_offset_s or 0.0) > CLOCK_TOLERANCE_S
            is_clock_just_set = is_other_live and is_date_plausible and gap_s <= self._max_age_s
            if (
                arrival.has_pace_of(other)
                or (is_watched and not is_copied and (has_same_clock or is_clock_just_set))
                or (
                    is_clock_known_wrong
                    and has_same_clock
                    and (is_watched and is_date_plausible if is_copied else True)
                )
            ):
                return True
        return False

    def _with_clock_offset(self, arrival: _Arrival) -> _Arrival:
        """Return an exposure with the offset of the camera's clock, and with its arrival as its time if that is large.

        Old files that are fed in faster than they were taken keep their headers' times. Whether one of them counts as
        copied depends on the load of the machine, and a night with two kinds of times would split its alerts.
        """
        stamp = replace(arrival.stamp, clock_offset_s=-arrival.lag_s)
        gap_s, header_gap_s = arrival.intervals_s(self._arrivals[-1] if self._arrivals else arrival)
        is_sped_up = 0.0 <= gap_s < abs(header_gap_s) / 2
        if arrival.is_ahead or (arrival.lag_s > CLOCK_TOLERANCE_S and not is_sped_up):
            stamp = replace(stamp, observed_at=stamp.arrived_at)
        return replace(arrival, stamp=stamp)

    def _keep_time_of_arrival(self, arrival: _Arrival) -> _Arrival:
        """Return an old exposure with its arrival as its time, if its night has had such a time. Alerts ignore earlier ones."""
        newest = self._newest
        if newest is None or newest.stamp.observed_at != newest.stamp.arrived_at or arrival.lag_s <= CLOCK_TOLERANCE_S:
            return arrival
        if exposure_id_to_day_obs(arrival.exposure_id) != exposure_id_to_day_obs(newest.exposure_id):
            return arrival
        return replace(arrival, stamp=replace(arrival.stamp, observed_at=arrival.stamp.arrived_at))

    def _order_by_arrival(self, arrival: _Arrival, *, is_copied: bool, now: datetime) -> _Arrival:
        """Return a live exposure with the epoch and the time that put it where its arrival says."""
        newest, stamp = self._newest, arrival.stamp
        if newest is None:
            return arrival
        is_sorted_after = _sorts_after(arrival, newest, now=now)
        if stamp.arrived_at < newest.stamp.arrived_at:
            # A starting head finds files in any order, so this one may be from before the clock was corrected.
            is_before_correction = is_sorted_after and arrival.is_ahead and not newest.is_ahead
            return replace(arrival, stamp=replace(stamp, clock_epoch=stamp.clock_epoch - is_before_correction))
        if not is_sorted_after:
            if not self._shows_setback(arrival, newest, is_copied=is_copied):
                return arrival  # The order of a copy means nothing.
            is_date_in_future = chronological_key(arrival.exposure_id) > chronological_key(newest.exposure_id)
            if is_date_in_future and self._arrivals[-1] is newest:
                return arrival  # A single raw with an impossible date must not replace the night.
            stamp = replace(stamp, clock_epoch=stamp.clock_epoch + 1)
        if not newest.stamp.is_archival:
            earliest = newest.stamp.observed_at + timedelta(milliseconds=1)
            stamp = replace(stamp, observed_at=max(stamp.observed_at, earliest))
        return replace(arrival, stamp=stamp)

    def _shows_setback(self, arrival: _Arrival, newest: _Arrival, *, is_copied: bool) -> bool:
        """Whether an exposure that sorts before the newest one was taken after it, because a clock or a counter went back.

        A copy can be as slow as a camera, so a pause between two files proves nothing. The newest exposure must be known to
        have come from the camera: its header gave the time of its arrival, or it kept the pace of an earlier one.
        """
        if newest.is_ahead and not arrival.is_ahead:
            return True
        if (
            is_copied or arrival.intervals_s(self._arrivals[-1])[0] < arrival.duration_s / 2
        ):  # No camera delivers that fast.
            return False
        is_newest_from_camera = newest.lag_s <= CLOCK_TOLERANCE_S or any(map(newest.has_pace_of, self._arrivals))
        return is_newest_from_camera or arrival.header_end > newest.header_end


def _sorts_after(arrival: _Arrival, other: _Arrival, *, now: datetime) -> bool:
    pairs = [(one.stamp.clock_epoch, one.exposure_id) for one in (arrival, other)]
    return find_newest_exposure(pairs, now=now) == arrival.exposure_id


def _restore_arrival(summary: ExposureSummary) -> _Arrival:
    metadata = summary.metadata
    stamp = ArrivalStamp.from_info(summary.info)
    header_end = tai_to_utc(metadata.end or metadata.begin) or (
        stamp.observed_at if stamp else datetime.fromtimestamp(0, UTC)
    )
    # Without a stamp, it only has to be sorted among the others.
    stamp = stamp or ArrivalStamp(datetime.fromtimestamp(0, UTC), header_end, is_archival=True)
    return _Arrival(summary.exposure, header_end, metadata.exposure_time_s or 0.0, stamp)
