"""The head's record of when an exposure arrived, which does not depend on the camera's clock.

The head makes it at an exposure's first raw (`rapid.head.camera_clock`), and stores it in the field ``info`` of the jobs
and summaries. Alerts, ``rapid status`` and the display all read it, so they agree on which exposure is the newest, and on
whether a night is being observed or only looked at.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_day_obs
from rapid.definitions.exposure.times import as_utc, last_night


@dataclass(frozen=True)
class ArrivalStamp:
    """When and how an exposure arrived.

    Attributes
    ----------
    arrived_at
        The modification time of its first raw if that is recent, and otherwise the time at which the head found it [UTC].
    observed_at
        The end of the exposure [UTC]. It is the header's time, unless the camera's clock is known to be wrong.
    is_archival
        Whether it is old data that is only processed now.
    clock_epoch
        A number that grows whenever the exposure ids go backwards, because a clock or a counter was set back. Exposures
        are ordered by their epochs first, and then by their ids.
    clock_offset_s
        The header's time minus ``arrived_at`` [s]; None if the arrival says nothing about the camera's clock.
    """

    arrived_at: datetime
    observed_at: datetime
    is_archival: bool = False
    clock_epoch: int = 0
    clock_offset_s: float | None = None

    @classmethod
    def from_info(cls, info: Mapping[str, Any]) -> "ArrivalStamp | None":
        """Return the stamp in an exposure's stored metadata; None if it has none, as when a request has enqueued it."""
        try:
            arrived_at, observed_at = (
                as_utc(datetime.fromisoformat(info[key])) for key in ("arrived_at", "observed_at")
            )
        except (KeyError, TypeError, ValueError):
            return None
        offset_s = info.get("clock_offset_s")
        return cls(
            arrived_at=arrived_at,
            observed_at=observed_at,
            is_archival=info.get("is_archival") is True,
            clock_epoch=get_clock_epoch(info),
            clock_offset_s=offset_s if isinstance(offset_s, int | float) else None,
        )

    def to_info(self) -> dict[str, object]:
        """Return the entries for an exposure's stored metadata. Those that have their default are left out."""
        entries: dict[str, object] = {
            "arrived_at": self.arrived_at.isoformat(timespec="milliseconds"),
            "observed_at": self.observed_at.isoformat(timespec="milliseconds"),
        }
        if self.is_archival:
            entries["is_archival"] = True
        if self.clock_epoch:
            entries["clock_epoch"] = self.clock_epoch
        if self.clock_offset_s is not None:
            entries["clock_offset_s"] = round(self.clock_offset_s, 1)
        return entries


def get_clock_epoch(info: Mapping[str, Any]) -> int:
    """Return the `ArrivalStamp.clock_epoch` in an exposure's stored metadata; 0 if there is none."""
    epoch = info.get("clock_epoch")
    return epoch if isinstance(epoch, int) else 0


def find_newest_exposure(epochs_and_ids: Iterable[tuple[int, int]], *, now: datetime) -> int | None:
    """Return the id of the exposure that was taken last, given the clock epoch and the id of each; None without any.

    Examples
    --------
    >>> from datetime import UTC
    >>> find_newest_exposure([(0, 2025111700400), (1, 2025111686000), (1, 2025111685900)], now=datetime.now(UTC))
    2025111686000
    """
    pairs = list(epochs_and_ids)
    last_epoch = max((epoch for epoch, _ in pairs), default=0)
    ids = [exposure_id for epoch, exposure_id in pairs if epoch == last_epoch]
    night = last_night(map(exposure_id_to_day_obs, ids), now=now)
    ids_of_night = (exposure_id for exposure_id in ids if exposure_id_to_day_obs(exposure_id) == night)
    return max(ids_of_night, key=lambda exposure_id: (chronological_key(exposure_id), exposure_id), default=None)
