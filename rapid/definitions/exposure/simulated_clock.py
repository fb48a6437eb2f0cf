"""Convert this computer's times to those of a simulated night, which has another date and runs faster.

Alerts and log entries are stored with the computer's time. Pages convert them, so that they agree with the exposures.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.times import as_utc

MIN_CLOCK_DIFFERENCE = timedelta(days=2)
"""Difference from which it is certain to which of the clocks a time belongs."""


class ClockReading(NamedTuple):
    """The times of both clocks at the arrival of an exposure [UTC]."""

    computer: datetime
    simulated: datetime


def read_clocks(info: Mapping[str, Any]) -> ClockReading | None:
    """Return the reading in an exposure's stored metadata; None unless it was simulated live, for another date."""
    stamp = ArrivalStamp.from_info(info) if info.get("simulated") else None
    if stamp is None or stamp.is_archival or abs(stamp.arrived_at - stamp.observed_at) < MIN_CLOCK_DIFFERENCE:
        return None
    return ClockReading(stamp.arrived_at, stamp.observed_at)


def list_clock_readings(infos: Iterable[Mapping[str, Any]]) -> list[ClockReading]:
    """Return the readings of a night's exposures, oldest first; none for a real night."""
    return sorted(filter(None, map(read_clocks, infos)))


def to_night_time(time: datetime, readings: Sequence[ClockReading]) -> datetime:
    """Return a time on the clock of the night. One that already belongs to that clock is unchanged."""
    time = as_utc(time)
    if not readings or abs(time - readings[0].simulated) < abs(time - readings[0].computer):
        return time

    last = max((reading for reading in readings if reading.computer <= time), default=readings[0])
    later = [reading.simulated for reading in readings if reading.computer > time]
    return min([last.simulated + (time - last.computer), *later])
