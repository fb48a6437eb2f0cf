"""Find the earlier exposures of a field that have the most stars, which make the best photometric references.

A field may have tens of thousands of exposures. While the telescope stays on it, a process therefore keeps the deepest of
the older ones, and searches only among the newest.
"""

import math
from dataclasses import dataclass, replace
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

import sqlalchemy as sa

from payloads.verdict.features.models import ExposureSetup
from rapid.stores.results.feature_schema import (
    HAS_ARRIVED_EARLIER,
    SeriesKey,
    configuration_key,
    exposure_features,
    in_series,
)
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.nights import without_index
from rapid.stores.results.sql import SqlStore

MARGIN = 1.1
"""Factor by which the searched part of the sky is larger than the field, so that a dither needs no new search."""
MAX_REUSES = 200
"""Number of exposures after which all are searched again, because another process may have changed an older one."""
MAX_KEPT_FIELDS = 32

_COLUMNS = exposure_features.c
_RA_DISTANCE = sa.func.abs(_COLUMNS.ra_deg - sa.bindparam("ra_deg"))
_RA_RADIUS = sa.bindparam("ra_radius_deg", type_=sa.Float)
_DEEPEST = (
    sa.select(_COLUMNS.n_stars, _COLUMNS.exposure, _COLUMNS.ra_deg, _COLUMNS.dec_deg)
    .where(
        in_series(exposure_features),
        _COLUMNS.configuration == sa.bindparam("configuration"),
        sa.or_(_RA_DISTANCE <= _RA_RADIUS, _RA_DISTANCE >= 360.0 - _RA_RADIUS),
        HAS_ARRIVED_EARLIER,
    )
    .order_by(_COLUMNS.n_stars.desc(), _COLUMNS.exposure.desc())
    .limit(sa.bindparam("limit"))
)
_DEC_RANGE = sa.bindparam("min_dec_deg", type_=sa.Float()), sa.bindparam("max_dec_deg", type_=sa.Float())
_AMONG_ALL = _DEEPEST.where(_COLUMNS.dec_deg.between(*_DEC_RANGE))
_AMONG_NEWEST = _DEEPEST.where(
    without_index(_COLUMNS.dec_deg).between(*_DEC_RANGE),
    _COLUMNS.exposure.between(sa.bindparam("first"), sa.bindparam("exposure")),
)


class _Candidate(NamedTuple):
    n_stars: int
    exposure: int
    ra_deg: float
    dec_deg: float


class _Box(NamedTuple):
    """A part of the sky, by its centre and half of its sides [deg]."""

    ra_deg: float
    dec_deg: float
    ra_radius_deg: float
    dec_radius_deg: float

    def contains(self, other: "_Box") -> bool:
        return (
            abs(math.remainder(other.ra_deg - self.ra_deg, 360.0)) + other.ra_radius_deg <= self.ra_radius_deg
            and abs(other.dec_deg - self.dec_deg) + other.dec_radius_deg <= self.dec_radius_deg
        )

    def to_parameters(self) -> dict[str, float]:
        low, high = self.dec_deg - self.dec_radius_deg, self.dec_deg + self.dec_radius_deg
        return {"ra_deg": self.ra_deg, "ra_radius_deg": self.ra_radius_deg, "min_dec_deg": low, "max_dec_deg": high}


@dataclass(frozen=True)
class _Search:
    """The deepest exposures in a box that are older than the exposure ``first``."""

    box: _Box
    conditions: object
    first: int
    deepest: tuple[_Candidate, ...]
    n_reuses: int = 0


_SEARCHES: WeakKeyDictionary[sa.Engine, dict[tuple[SeriesKey, str], _Search]] = WeakKeyDictionary()


class DeepestExposures(SqlStore):
    """The searches that this process keeps of one database."""

    def find(
        self, summary: ExposureSummary, setup: ExposureSetup, *, epoch: int, ignored: frozenset[int], limit: int
    ) -> list[int]:
        """Return the ids of the deepest earlier exposures with the same pointing and filter, except ``ignored`` ones."""
        if setup.ra_deg is None or setup.dec_deg is None:
            return []
        radius_deg = setup.pointing_tolerance_deg
        ra_radius_deg = min(radius_deg / max(math.cos(math.radians(setup.dec_deg)), 1e-3), 180.0)
        box = _Box(setup.ra_deg, setup.dec_deg, ra_radius_deg, radius_deg)
        key = SeriesKey.of(summary), configuration_key(setup.configuration)
        parameters = key[0]._asdict() | {"configuration": key[1], "exposure": summary.exposure, "epoch": epoch}

        def search(query: sa.Select[Any], area: _Box, first: int = 0) -> list[_Candidate]:
            rows = self._fetch(
                query, parameters | area.to_parameters() | {"first": first, "limit": limit + len(ignored)}
            )
            return [_Candidate(*row) for row in rows if row[1] not in ignored][:limit]

        searches, conditions = _SEARCHES.get(self.engine, {}), (epoch, ignored, limit, summary.day_obs)
        kept = searches.get(key)
        if (
            kept is not None
            and kept.conditions == conditions
            and kept.box.contains(box)
            and kept.first <= summary.exposure
            and kept.n_reuses < MAX_REUSES
        ):
            newest = search(_AMONG_NEWEST, kept.box, kept.first)
            deepest = sorted((*kept.deepest, *newest), reverse=True)[:limit]
            kept = replace(kept, n_reuses=kept.n_reuses + 1)
        else:
            wider = box._replace(ra_radius_deg=MARGIN * ra_radius_deg, dec_radius_deg=MARGIN * radius_deg)
            deepest = search(_AMONG_ALL, wider)
            kept = _Search(wider, conditions, summary.exposure, tuple(deepest))
        others = [item for item in searches.items() if item[0] != key]
        _SEARCHES[self.engine] = dict([*others[1 - MAX_KEPT_FIELDS :], (key, kept)])
        if not all(box.contains(_Box(other.ra_deg, other.dec_deg, 0.0, 0.0)) for other in deepest):
            deepest = search(_AMONG_ALL, box)
        return [candidate.exposure for candidate in deepest]

    def notice(self, series: SeriesKey, exposure: int) -> None:
        """Drop the searches that an exposure's new features may have changed."""
        _SEARCHES[self.engine] = {
            key: search
            for key, search in _SEARCHES.get(self.engine, {}).items()
            if key[0] != series or search.first <= exposure
        }
