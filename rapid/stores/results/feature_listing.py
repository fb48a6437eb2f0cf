"""List the exposures of a night that have features, in the order of their arrival.

Every verdict needs this list, and a fast camera makes it thousands long. A process therefore keeps the lists of its last
few nights, and asks the database only whether they are still complete.
"""

from bisect import bisect_left, insort
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from weakref import WeakKeyDictionary

import sqlalchemy as sa

from payloads.verdict.features.models import IDS_PER_EPOCH
from rapid.stores.results.feature_schema import CLOCK_EPOCH, BaselineSeries, exposure_features, in_series
from rapid.stores.results.sql import SqlStore

MAX_KEPT_NIGHTS = 8
MAX_IDS_PER_QUERY = 500

_COLUMNS = exposure_features.c
_IN_NIGHT = (in_series(exposure_features), _COLUMNS.day_obs == sa.bindparam("day_obs"))
_CHECKSUM = sa.select(sa.func.count(), sa.func.sum(_COLUMNS.exposure)).where(*_IN_NIGHT)
_IDS = sa.select(_COLUMNS.exposure).where(*_IN_NIGHT)
_DETAILS = sa.select(CLOCK_EPOCH, _COLUMNS.exposure, _COLUMNS.configuration).where(
    in_series(exposure_features), _COLUMNS.exposure.in_(sa.bindparam("ids", expanding=True))
)


@dataclass(frozen=True)
class NightListing:
    """The exposures of a night. It is never changed, so threads may share it.

    Attributes
    ----------
    entries
        The `Features.position` and the stored configuration, by exposure id.
    positions
        The sorted positions.
    """

    entries: Mapping[int, tuple[int, str]] = field(default_factory=dict)
    positions: list[int] = field(default_factory=list)
    sum_of_ids: int = 0

    def find_epoch(self, exposure: int) -> int:
        """Return the clock epoch of an exposure; 0 if it is not listed."""
        return self.entries.get(exposure, (0, ""))[0] // IDS_PER_EPOCH

    def list_positions(self, *, without: Iterable[int] = (), configuration: str | None = None) -> list[int]:
        """Return the sorted positions, except those of some exposures; by default in all configurations."""
        positions = self.positions.copy()
        for exposure in set(without) & self.entries.keys():
            del positions[bisect_left(positions, self.entries[exposure][0])]
        if configuration is None:
            return positions
        return [position for position in positions if self.entries[position % IDS_PER_EPOCH][1] == configuration]

    def with_entry(self, position: int, configuration: str) -> "NightListing":
        """Return the listing with a further exposure, or with a new entry for one."""
        exposure = position % IDS_PER_EPOCH
        positions = self.list_positions(without=[exposure])
        insort(positions, position)
        sum_of_ids = self.sum_of_ids + (0 if exposure in self.entries else exposure)
        return NightListing({**self.entries, exposure: (position, configuration)}, positions, sum_of_ids)


_LISTINGS: WeakKeyDictionary[sa.Engine, dict[tuple[BaselineSeries, int], NightListing]] = WeakKeyDictionary()


class FeatureListing(SqlStore):
    """The listings that this process keeps of one database."""

    def read(self, series: BaselineSeries, day_obs: int) -> NightListing:
        """Return the present listing of a night."""
        known, parameters = self._recall(series, day_obs), series._asdict() | {"day_obs": day_obs}
        count, sum_of_ids = self._fetch(_CHECKSUM, parameters)[0]
        if (count, sum_of_ids or 0) == (len(known.entries), known.sum_of_ids):
            return known
        ids = [row[0] for row in self._fetch(_IDS, parameters)]
        entries = {exposure: known.entries[exposure] for exposure in ids if exposure in known.entries}
        new_ids = [exposure for exposure in ids if exposure not in entries]
        for start in range(0, len(new_ids), MAX_IDS_PER_QUERY):
            rows = self._fetch(_DETAILS, series._asdict() | {"ids": new_ids[start : start + MAX_IDS_PER_QUERY]})
            entries |= {exposure: (epoch * IDS_PER_EPOCH + exposure, name) for epoch, exposure, name in rows}
        listing = NightListing(entries, sorted(position for position, _ in entries.values()), sum(entries))
        self.keep(series, day_obs, listing)
        return listing

    def _recall(self, series: BaselineSeries, day_obs: int) -> NightListing:
        return _LISTINGS.get(self.engine, {}).get((series, day_obs)) or NightListing()

    def keep(self, series: BaselineSeries, day_obs: int, listing: NightListing) -> None:
        """Note what this process has stored, so that the night need not be listed again."""
        others = [item for item in _LISTINGS.get(self.engine, {}).items() if item[0] != (series, day_obs)]
        _LISTINGS[self.engine] = dict([*others[1 - MAX_KEPT_NIGHTS :], ((series, day_obs), listing)])
