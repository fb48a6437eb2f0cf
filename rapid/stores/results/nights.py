"""List the nights with results and their numbers of exposures, and detect changes. The display polls this all night.

The cost hardly grows with the number of nights: each night is found by one index look-up, and the exposures of a night are
counted again only if it has changed.
"""

from collections.abc import Callable, Sequence
from typing import Any

import sqlalchemy as sa

from rapid.stores.results import schema
from rapid.stores.results.changes_schema import night_change

Fetch = Callable[[Any], Sequence[Any]]


class NightCounts:
    """Numbers of exposures of all nights, cached until a night changes. ``conditions`` select the summaries."""

    def __init__(self, fetch: Fetch, *conditions: sa.ColumnElement[bool]) -> None:
        self._fetch, self._conditions = fetch, conditions
        self._cache: dict[str, dict[int, tuple[int, int]]] = {}

    def of(self, camera: str) -> list[tuple[int, int]]:
        """Return day_obs and number of exposures of every night of a camera, newest first."""
        nights = self._list_nights(camera)
        changes = night_change.c
        change_counts = sa.select(changes.day_obs, sa.func.sum(changes.n).label("n")).where(changes.camera == camera)
        change_count_by_night = {
            row.day_obs: int(row.n) for row in self._fetch(change_counts.group_by(changes.day_obs))
        }
        cache = self._cache.setdefault(camera, {})
        present = {day_obs: change_count_by_night.get(day_obs, 0) for day_obs in nights}
        if changed := [day_obs for day_obs in nights if day_obs not in cache or cache[day_obs][0] != present[day_obs]]:
            counts = self._count_exposures(camera, changed)
            cache |= {day_obs: (present[day_obs], counts.get(day_obs, 0)) for day_obs in changed}
        return [(day_obs, cache[day_obs][1]) for day_obs in nights if cache[day_obs][1]]

    def _list_nights(self, camera: str) -> list[int]:
        """Return the nights, newest first, with one look-up in the index for each."""
        columns = schema.exposure_summary.c
        newest = (
            sa.select(sa.func.max(columns.day_obs).label("day_obs"))
            .where(columns.camera == camera)
            .cte("nights", recursive=True)
        )
        older = sa.select(sa.func.max(columns.day_obs)).where(
            columns.camera == camera, columns.day_obs < newest.c.day_obs
        )
        nights = newest.union_all(sa.select(older.scalar_subquery()).where(newest.c.day_obs.is_not(None)))
        return [row.day_obs for row in self._fetch(sa.select(nights.c.day_obs)) if row.day_obs is not None]

    def _count_exposures(self, camera: str, days: list[int]) -> dict[int, int]:
        columns = schema.exposure_summary.c
        query = sa.select(columns.day_obs, sa.func.count(sa.distinct(columns.seq_num))).group_by(columns.day_obs)
        query = query.where(columns.camera == camera, columns.day_obs.in_(days), *self._conditions)
        return dict(map(tuple, self._fetch(query)))


def without_index(exposure: sa.Column[Any]) -> sa.ColumnElement[Any]:
    """Return a column as an expression (``column + 0``), so that a query cannot use an index on that column.

    This is for queries about one night. SQLite would otherwise choose the index of exposure ids and scan all nights,
    instead of using the index of nights.
    """
    return exposure + 0


def exposures_of_night(fetch: Fetch, camera: str, day_obs: int, *conditions: sa.ColumnElement[bool]) -> frozenset[int]:
    """Return the exposures of a night with a summary, in any run."""
    columns = schema.exposure_summary.c
    exposure = without_index(columns.exposure).label("exposure")
    rows = fetch(
        sa.select(exposure).distinct().where(columns.camera == camera, columns.day_obs == day_obs, *conditions)
    )
    return frozenset(row.exposure for row in rows)


def night_stamp(fetch: Fetch, camera: str, day_obs: int, *, run: str) -> tuple[int, int, int]:
    """Return a tuple of counters that changes whenever a summary of the night changes."""
    columns, changes = schema.exposure_summary.c, night_change.c
    conditions = (columns.camera == camera, columns.day_obs == day_obs, columns.run == run, columns.newest)
    totals = fetch(
        sa.select(sa.func.count().label("n"), sa.func.sum(columns.version).label("versions")).where(*conditions)
    )[0]
    change_counts = fetch(
        sa.select(changes.n).where(changes.camera == camera, changes.day_obs == day_obs, changes.run == run)
    )
    return change_counts[0].n if change_counts else 0, totals.n, totals.versions or 0
