"""Find the deepest earlier exposures of a field, which make the best photometric references.

A field may have tens of thousands of exposures. While the telescope stays on it, a process therefore keeps the deepest of
the older ones, and searches only among the newest.
"""

import math
from dataclasses import dataclass, replace
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

import sqlalchemy as sa

from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.setup import ExposureSetup
from rapid.stores.results.feature_schema import (
    HAS_ARRIVED_EARLIER,
    BaselineSeries,
    configuration_key,
    exposure_features,
    in_series,
    target_key,
)
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.nights import without_index
from rapid.stores.results.sql import SqlStore

MARGIN = 1.1
"""Factor by which the searched part of the sky is larger than the field, so that a dither needs no new search."""
MAX_REUSES = 200
"""Number of exposures after which all are searched again, because another process may have changed an older one."""
MAX_KEPT_FIELDS = 32
N_DEEPEST = 8
"""Number of a field's deepest exposures among which a reference is chosen."""

_COLUMNS = exposure_features.c
_RA_DISTANCE = sa.func.abs(_COLUMNS.ra_deg - sa.bindparam("ra_deg"))
_RA_RADIUS = sa.bindparam("ra_radius_deg", type_=sa.Float)
_IN_SETUP = sa.and_(in_series(exposure_features), _COLUMNS.configuration == sa.bindparam("configuration"))
_IN_RA_RANGE = sa.or_(_RA_DISTANCE <= _RA_RADIUS, _RA_DISTANCE >= 360.0 - _RA_RADIUS)
_HAS_TARGET = _COLUMNS.target == sa.bindparam("target")
_EARLIER = (
    sa.select(_COLUMNS.depth_mmag, _COLUMNS.exposure, _COLUMNS.ra_deg, _COLUMNS.dec_deg)
    .where(_IN_SETUP, HAS_ARRIVED_EARLIER)
    .order_by(_COLUMNS.depth_mmag.desc(), _COLUMNS.exposure.desc())
    .limit(sa.bindparam("limit"))
)
_OF_TARGET = _EARLIER.where(_HAS_TARGET)
_OF_TARGET_WITHOUT_COORDINATES = _OF_TARGET.where(_COLUMNS.dec_deg.is_(None))
_DEC_RANGE = sa.bindparam("min_dec_deg", type_=sa.Float()), sa.bindparam("max_dec_deg", type_=sa.Float())
_IN_BOX = sa.and_(_IN_RA_RANGE, _COLUMNS.dec_deg.between(*_DEC_RANGE))
_AMONG_ALL = _EARLIER.where(_IN_BOX)
_AMONG_NEWEST = _EARLIER.where(
    _IN_RA_RANGE,
    without_index(_COLUMNS.dec_deg).between(*_DEC_RANGE),
    _COLUMNS.exposure.between(sa.bindparam("first"), sa.bindparam("exposure")),
)


class _Candidate(NamedTuple):
    depth_mmag: int
    exposure: int
    ra_deg: float
    dec_deg: float


class _Box(NamedTuple):
    """A part of the sky, by its centre and half of its sides [deg]."""

    ra_deg: float
    dec_deg: float
    ra_radius_deg: float
    dec_radius_deg: float

    @classmethod
    def around(cls, setup: ExposureSetup, scale: float = 1.0) -> "_Box | None":
        """Return the pointings that overlap an exposure well; None if it has no coordinates."""
        if setup.ra_deg is None or setup.dec_deg is None:
            return None
        radius_deg = scale * setup.pointing_tolerance_deg
        ra_radius_deg = min(radius_deg / max(math.cos(math.radians(setup.dec_deg)), 1e-3), 180.0)
        return cls(setup.ra_deg, setup.dec_deg, ra_radius_deg, radius_deg)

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


_SEARCHES: WeakKeyDictionary[sa.Engine, dict[tuple[BaselineSeries, str], _Search]] = WeakKeyDictionary()


class DeepestExposures(SqlStore):
    """The searches that this process keeps of one database."""

    def find(self, summary: ExposureSummary, setup: ExposureSetup, *, epoch: int, ignored: frozenset[int]) -> list[int]:
        """Return the ids of the deepest earlier exposures with the same field and filter, except ``ignored`` ones.

        If either of two exposures has no coordinates, their targets' names are compared. The stars then decide.
        """
        key = BaselineSeries.of(summary), configuration_key(setup.configuration)
        parameters = key[0]._asdict() | {"configuration": key[1], "exposure": summary.exposure, "epoch": epoch}
        box, target = _Box.around(setup), target_key(setup.target)
        deepest = self._find_in_box(summary, box, parameters, ignored) if box else []
        if deepest or not target:
            return deepest

        query = _OF_TARGET_WITHOUT_COORDINATES if box else _OF_TARGET
        rows = self._fetch(query, parameters | {"target": target, "limit": N_DEEPEST + len(ignored)})
        return [row.exposure for row in rows if row.exposure not in ignored][:N_DEEPEST]

    def list_served_nights(
        self, summary: ExposureSummary, setup: ExposureSetup, *, depth_mmag: int, ignored: frozenset[int]
    ) -> set[int]:
        """Return the later nights for which `find` may give an exposure: those until enough deeper ones replace it."""
        box, centre = _Box.around(setup), _Box.around(setup, MARGIN - 1.0)
        parameters = BaselineSeries.of(summary)._asdict() | {
            "configuration": configuration_key(setup.configuration),
            "target": target_key(setup.target) or None,
        }
        is_deeper = sa.tuple_(_COLUMNS.depth_mmag, _COLUMNS.exposure) > (depth_mmag, summary.exposure)
        is_rival = _IN_BOX if centre else sa.and_(_HAS_TARGET, _COLUMNS.dec_deg.is_(None))
        rivals = sa.select(_COLUMNS.exposure, _COLUMNS.day_obs).where(_IN_SETUP, is_rival, is_deeper)
        rivals = rivals.order_by(without_index(_COLUMNS.exposure)).limit(N_DEEPEST + len(ignored))
        rows = self._fetch(rivals, parameters | (centre.to_parameters() if centre else {}))
        rival_nights = [row.day_obs for row in rows if row.exposure not in ignored]

        is_of_field = sa.or_(_IN_BOX, sa.and_(_HAS_TARGET, _COLUMNS.dec_deg.is_(None))) if box else _HAS_TARGET
        needs_reference = _COLUMNS.system.is_distinct_from(CATALOGUE_SYSTEM)
        served = sa.select(_COLUMNS.day_obs).distinct()
        served = served.where(_IN_SETUP, is_of_field, needs_reference, _COLUMNS.day_obs > summary.day_obs)
        if len(rival_nights) >= N_DEEPEST:
            served = served.where(_COLUMNS.day_obs <= rival_nights[N_DEEPEST - 1])
        return {row.day_obs for row in self._fetch(served, parameters | (box.to_parameters() if box else {}))}

    def _find_in_box(
        self, summary: ExposureSummary, box: _Box, parameters: dict[str, Any], ignored: frozenset[int]
    ) -> list[int]:
        key = BaselineSeries.of(summary), parameters["configuration"]

        def search(query: sa.Select[Any], area: _Box, first: int = 0) -> list[_Candidate]:
            rows = self._fetch(
                query, parameters | area.to_parameters() | {"first": first, "limit": N_DEEPEST + len(ignored)}
            )
            return [_Candidate(*row) for row in rows if row[1] not in ignored][:N_DEEPEST]

        searches, conditions = _SEARCHES.get(self.engine, {}), (parameters["epoch"], ignored, summary.day_obs)
        kept = searches.get(key)
        if (
            kept is not None
            and kept.conditions == conditions
            and kept.box.contains(box)
            and kept.first <= summary.exposure
            and kept.n_reuses < MAX_REUSES
        ):
            newest = search(_AMONG_NEWEST, kept.box, kept.first)
            deepest = sorted((*kept.deepest, *newest), reverse=True)[:N_DEEPEST]
            kept = replace(kept, n_reuses=kept.n_reuses + 1)
        else:
            wider = box._replace(ra_radius_deg=MARGIN * box.ra_radius_deg, dec_radius_deg=MARGIN * box.dec_radius_deg)
            deepest = search(_AMONG_ALL, wider)
            kept = _Search(wider, conditions, summary.exposure, tuple(deepest))
        others = [item for item in searches.items() if item[0] != key]
        _SEARCHES[self.engine] = dict([*others[1 - MAX_KEPT_FIELDS :], (key, kept)])
        if not all(box.contains(_Box(other.ra_deg, other.dec_deg, 0.0, 0.0)) for other in deepest):
            deepest = search(_AMONG_ALL, box)
        return [candidate.exposure for candidate in deepest]

    def clear(self) -> None:
        """Drop all searches, because another process may have changed any features."""
        _SEARCHES.pop(self.engine, None)

    def notice(self, series: BaselineSeries, exposure: int) -> None:
        """Drop the searches that an exposure's new features may have changed."""
        _SEARCHES[self.engine] = {
            key: search
            for key, search in _SEARCHES.get(self.engine, {}).items()
            if key[0] != series or search.first <= exposure
        }
