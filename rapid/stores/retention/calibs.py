"""Find the calib files that can be deleted: superseded calibs that nothing needs, and caches of earlier releases."""

from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Any

import sqlalchemy as sa

from rapid.stores.products.naming import TEMPORARY_PREFIX, StoredFile
from rapid.stores.results import schema
from rapid.stores.results.models import CalibState
from rapid.stores.results.sql import SqlStore

CACHE_SUFFIXES = (".image.npy", ".variance.npy")
"""Endings of the uncompressed copies that earlier releases keep beside each calib, and make again if they need them."""


def is_cache(file: StoredFile, calib_keys: set[str]) -> bool:
    """Return whether a file in the calib store is a rebuildable copy."""
    return file.key.endswith(CACHE_SUFFIXES) and f"{file.key.rsplit('.', 2)[0]}.fits" in calib_keys


def is_unfinished(file: StoredFile) -> bool:
    """Return whether a file is the remnant of an interrupted write."""
    return file.name.startswith(TEMPORARY_PREFIX)


class CalibUsage(SqlStore):
    """Queries about which calibs are still needed."""

    def find_superseded(self, camera: str, *, keep: timedelta, now: datetime) -> dict[str, list[str]]:
        """Return the ids of the calibs that have been out of use for longer than ``keep``, by the path of their file.

        A calib is out of use if it is rejected or withdrawn, if its validity has ended, or if a later calib has replaced
        it permanently. It is still needed if a stored result used it, or if a calib that is needed was built from it
        or shares its file.
        """
        calibs = self._read_calibs(camera)
        cutoff = now.replace(tzinfo=None) - keep
        series = defaultdict(list)
        for calib in calibs:
            series[calib.detector, calib.kind, calib.physical_filter].append(calib)
        unneeded = {
            calib.calib_id
            for series_calibs in series.values()
            for calib in _select_out_of_use(series_calibs, cutoff)
            if not calib.is_used
        }
        ids_by_path = defaultdict(list)
        for calib in calibs:
            ids_by_path[calib.path].append(calib.calib_id)
        links = self._read_parents() + [
            (first_id, second_id)
            for ids in ids_by_path.values()
            for first_id in ids
            for second_id in ids
            if first_id != second_id
        ]
        while needed := {parent for parent, child in links if parent in unneeded and child not in unneeded}:
            unneeded -= needed
        return {path: ids for path, ids in ids_by_path.items() if unneeded.issuperset(ids)}

    def _read_calibs(self, camera: str) -> list[sa.Row[Any]]:
        """Return a camera's calibs, newest start of validity first, which is the order in which they are preferred."""
        calib, name, event, use = schema.calib.c, schema.calib_name.c, schema.calib_event.c, schema.result_calib.c
        last_change = sa.select(sa.func.max(event.at)).where(event.calib_id == calib.calib_id)
        statement = sa.select(
            calib.calib_id,
            calib.detector,
            calib.kind,
            calib.physical_filter,
            calib.state,
            calib.valid_from,
            calib.valid_to,
            calib.document["path"].as_string().label("path"),
            calib.document["retired_at"].as_string().label("retired_at"),
            last_change.scalar_subquery().label("changed_at"),
            sa.exists().where(name.calib_id == calib.calib_id, use.calib == name.id).label("is_used"),
            calib.created_at,
        )
        order = calib.valid_from.desc(), calib.version.desc(), calib.id.desc()
        return list(self._fetch(statement.where(calib.camera == camera).order_by(*order)))

    def _read_parents(self) -> list[tuple[str, str]]:
        """Return all pairs of ids (parent, child) in which the child was built with the parent."""
        parent, child, link = schema.calib_name.alias(), schema.calib_name.alias(), schema.calib_parent.c
        statement = sa.select(parent.c.calib_id.label("parent"), child.c.calib_id.label("child")).where(
            parent.c.id == link.parent, child.c.id == link.child
        )
        return [(row.parent, row.child) for row in self._fetch(statement)]


def _select_out_of_use(series: Iterable[sa.Row[Any]], cutoff: datetime) -> list[sa.Row[Any]]:
    """Return those calibs of one detector, kind and filter that no new exposure could have used since the deadline."""
    out_of_use, is_replaced = [], False
    for calib in series:
        # A killed cleanup may have retired a calib without deleting its file. That change starts no new period.
        if calib.retired_at is None and (calib.changed_at or calib.created_at) > cutoff:
            continue
        is_certified = calib.state == CalibState.CERTIFIED.value
        if is_replaced or not is_certified or (calib.valid_to is not None and calib.valid_to <= cutoff):
            out_of_use.append(calib)
        is_replaced |= is_certified and calib.valid_to is None and calib.valid_from <= cutoff
    return out_of_use
