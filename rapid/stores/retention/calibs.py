"""Find the calib files that can be deleted: superseded calibs that nothing needs, and uncompressed copies."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

import sqlalchemy as sa

from rapid.errors import NotFoundError, StoreError
from rapid.stores.products.naming import StoredFile
from rapid.stores.products.store import VerifiableStore
from rapid.stores.results import schema
from rapid.stores.results.models import CalibState
from rapid.stores.results.registry import IS_IMPORTED
from rapid.stores.results.sql import SqlStore
from rapid.stores.retention.models import FileCategory, KeepReason, Survey

_CACHE_ENDING = re.compile(r"\.(image|variance)\.npy$")
"""Endings of the uncompressed copies that may lie beside a calib. Nothing reads them."""
CALIB_NAME = re.compile(r"[0-9]{8}T[0-9]{6}-[0-9a-f]{12}\.fits")


def survey_calibs(
    survey: Survey,
    store: VerifiableStore,
    files: Sequence[StoredFile],
    registered: Mapping[str, str],
    superseded: Collection[str],
    *,
    newest: datetime,
) -> None:
    """Sort the files of the calib store into a survey.

    That no result used a calib is known only if the results store is complete. So no calib is deleted while there are
    summaries or calibs that it does not know: they were lost in a restore, or belong to another installation.

    Parameters
    ----------
    registered
        The checksum of each calib in the registry, by path.
    superseded
        The paths of the calibs whose retention period has passed.
    newest
        Files that were written after this time are kept for now.
    """
    paths = {file.key for file in files if not file.is_link}
    survey.lacks_rows |= any(file.key not in registered and CALIB_NAME.fullmatch(file.name) for file in files)
    for file in files:
        is_recent, calib_path = file.modified_at > newest, _CACHE_ENDING.sub(".fits", file.key)
        if file.is_link:
            survey.keep(file, KeepReason.LINK)
        elif file.is_temporary:
            survey.expire(file, FileCategory.ORPHANS, is_recent=is_recent)
        elif calib_path not in registered or calib_path not in paths:
            survey.keep(file, KeepReason.UNKNOWN)
        elif calib_path != file.key:
            survey.expire(file, FileCategory.CACHES, is_recent=is_recent)
        elif file.key in superseded and survey.lacks_rows:
            survey.keep(file, KeepReason.PERHAPS_USED)
        elif file.key in superseded:
            _check_superseded(survey, store, file, registered[file.key], is_recent=is_recent)


def _check_superseded(
    survey: Survey, store: VerifiableStore, file: StoredFile, sha256: str, *, is_recent: bool
) -> None:
    try:
        if is_recent or store.has_checksum(file, "sha256", sha256):
            survey.expire(file, FileCategory.SUPERSEDED_CALIBS, is_recent=is_recent)
        else:
            survey.keep(file, KeepReason.CHANGED)
    except NotFoundError:
        return  # Another cleanup was faster.
    except StoreError as error:
        survey.add_error(error)


class CalibUsage(SqlStore):
    """Queries about which calibs are still needed."""

    def list_files(self, camera: str) -> dict[str, str]:
        """Return the checksum of each of a camera's calibs, by the path of its file."""
        calib = schema.calib.c
        statement = sa.select(*(calib.document[name].as_string().label(name) for name in ("path", "sha256")))
        return {row.path: row.sha256 for row in self._fetch(statement.where(calib.camera == camera))}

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
            # A master that is built here does not replace an imported one.
            set_up = calib.physical_filter, calib.rotator_deg, calib.row_order, bool(calib.is_imported)
            series[calib.detector, calib.kind, set_up].append(calib)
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
            calib.document["conditions", "rotator_deg"].as_string().label("rotator_deg"),
            calib.document["conditions", "row_order"].as_string().label("row_order"),
            IS_IMPORTED.label("is_imported"),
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
    """Return those calibs of one detector, kind, filter and set-up that no new exposure could have used since the deadline."""
    out_of_use, is_replaced = [], False
    for calib in series:
        # A killed cleanup may have retired a calib without deleting its file. That change starts no new period.
        if calib.retired_at is None and (calib.changed_at or calib.created_at) > cutoff:
            continue
        is_certified = calib.state == CalibState.CERTIFIED.value
        is_sound = is_certified or calib.state == CalibState.UNCONFIRMED.value
        if is_replaced or not is_sound or (calib.valid_to is not None and calib.valid_to <= cutoff):
            out_of_use.append(calib)
        is_replaced |= is_certified and calib.valid_to is None and calib.valid_from <= cutoff
    return out_of_use
