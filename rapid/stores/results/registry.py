"""The registry of calibs: their validity, their states, and all changes of state.

A calib's row is never deleted. `rapid.stores.calibs.decide` says which are in use. With ``as_of``, look-ups return what they would
have found at an earlier time, before later changes. A *retired* calib is one whose file the cleanup has deleted.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

import sqlalchemy as sa

from rapid.base.runtime.clock import utc_now
from rapid.definitions.calib_admission import COMPARED_KINDS, Standing
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError, NotFoundError
from rapid.stores.calibs.decide import find_in_use
from rapid.stores.results import schema
from rapid.stores.results.calib_uses import record_calib_origin
from rapid.stores.results.due_jobs import DueReason, mark_nights, mark_users_of_calib
from rapid.stores.results.models import POLICY, CalibEvent, CalibRecord, CalibState
from rapid.stores.results.sql import (
    SqlStore,
    cast_to_text,
    match_night,
    match_record,
    match_values,
    record_to_document,
    record_to_row,
    to_naive_utc,
)

CALIB_LOCK = 0x63616C6962
"""PostgreSQL advisory lock ("calib" in ASCII), so that versions are assigned and become visible in order."""

MAX_REASON_LENGTH = 1000

MAX_IDS_PER_STATEMENT = 900
"""Some builds of SQLite allow only 999 values in a statement."""

MAX_CANDIDATES, MIN_CANDIDATES_PER_DETECTOR = 400, 3
"""Number of calibs of one kind and key from which all detectors choose. A season of a large focal plane has too many."""

CLEANUP_AUTHOR = "rapid cleanup"
"""Author of the event that records the deletion of a calib's file."""

_GENERATION_QUERY = sa.select(sa.func.coalesce(sa.func.max(schema.calib_event.c.id), 0))
"""The query for `CalibRegistry.calib_generation`. It is built once, because every job runs it."""


class CalibCandidates(NamedTuple):
    """A detector's calibs from which those of an exposure are chosen, if it starts between two times [TAI]."""

    since: datetime | None
    records: list[CalibRecord]
    until: datetime | None

    def covers(self, moment: datetime) -> bool:
        """Return whether they are the candidates for an exposure that starts at this time."""
        return (self.since is None or self.since <= moment) and (self.until is None or moment < self.until)


IS_IMPORTED = schema.calib.c.document["butler_dataset"].as_string().is_not(None)
"""`CalibRecord.is_from_observatory` as a condition of a query."""

STANDING = sa.func.coalesce(
    schema.calib.c.document["admission", "standing"].as_string(), Standing.ADMITTED.value
).label("standing")
"""`CalibRecord.standing` as a column of a query."""


LOST_CALIBS = sa.select(schema.calib.c.calib_id).where(
    schema.calib.c.state == CalibState.WITHDRAWN.value, schema.calib.c.document["has_lost_series"].as_boolean()
)
"""The query for the ids of the calibs with `CalibRecord.has_lost_series`."""


def _order_by_preference(prefers_imported: sa.ColumnElement[bool]) -> tuple[sa.ColumnElement[Any], ...]:
    """Return the order in which valid calibs are chosen: imported ones first, and then the newest."""
    columns, events = schema.calib.c, schema.calib_event.c
    # This test comes first, because it spares reading the large documents of a season's masters.
    is_built_here = (
        sa.exists().where(events.calib_id == columns.calib_id, events.author == POLICY).correlate(schema.calib)
    )
    origin = sa.case((sa.not_(prefers_imported), 1), (is_built_here, 1), (IS_IMPORTED, 0), else_=1)
    return origin, columns.valid_from.desc(), columns.version.desc(), columns.id.desc()


def find_camera(name: str) -> Camera | None:
    """Return the definition of a calib's camera; None if it is gone."""
    try:
        return load_camera(name)
    except NotFoundError:
        return None


def _prefers_imported(camera: str) -> bool:
    definition = find_camera(camera)
    return definition is None or not definition.replace_imported_calibs


def _build_candidate_queries() -> tuple[sa.Select[Any], sa.Select[Any]]:
    """Return the queries of `CalibRegistry.calib_candidates`. Building them takes longer than running them."""
    columns, moment = schema.calib.c, sa.bindparam("moment", type_=sa.DateTime)
    of_detector = (
        columns.camera == sa.bindparam("camera"),
        columns.detector == sa.bindparam("detector"),
        columns.state != CalibState.WITHDRAWN.value,
    )
    is_later = columns.valid_from > moment
    is_valid = sa.or_(columns.valid_to.is_(None), columns.valid_to > moment)
    group = sa.case((is_later, 2), (is_valid & (columns.state == CalibState.CERTIFIED.value), 0), else_=1)
    origin, *newest_first = _order_by_preference(sa.bindparam("prefers_imported", type_=sa.Boolean))
    rank = sa.func.row_number().over(
        partition_by=(columns.kind, columns.physical_filter, group),
        order_by=(sa.case((is_later, columns.valid_from)), sa.case((is_valid, origin), else_=1), *newest_first),
    )
    depth = sa.case((columns.kind.in_(COMPARED_KINDS), sa.bindparam("depth", type_=sa.Integer)), else_=1)
    ranked = sa.select(columns.id, rank.label("rank")).where(*of_detector).subquery()
    candidates = sa.select(cast_to_text(columns.document)).join_from(schema.calib, ranked, columns.id == ranked.c.id)

    limits = []
    for boundary in (columns.valid_from, columns.valid_to):
        limits.append(sa.func.max(boundary).filter(boundary <= moment))
        limits.append(sa.func.min(boundary).filter(boundary > moment))
    return (
        candidates.where(ranked.c.rank <= depth).order_by(origin, *newest_first),
        sa.select(*limits).where(*of_detector),
    )


_CANDIDATES_QUERY, _BOUNDARIES_QUERY = _build_candidate_queries()


class CalibRegistry(SqlStore):
    """The rows of calibs in the results store."""

    def add_calib(self, make: Callable[[int], CalibRecord]) -> CalibRecord:
        """Register a calib with the next free version number for its detector, kind, filter and start of validity.

        Parameters
        ----------
        make
            Returns the record for a version number, with its state. Called once or twice within the transaction.

        Returns
        -------
        CalibRecord
            The new record. If the same file (by its checksum) was registered before for the same camera, detector,
            kind, filter and start of validity: the earlier record, in its current state.
        """
        table = schema.calib
        draft = make(1)
        is_same_validity = (
            match_record(table, draft, ("camera", "detector", "kind"))
            & (table.c.physical_filter == (draft.physical_filter or ""))
            & (table.c.valid_from == to_naive_utc(draft.valid_from))
        )
        with self._begin("cannot register calib") as connection:
            self._lock(connection, CALIB_LOCK)
            rows = connection.execute(
                sa.select(table.c.version, cast_to_text(table.c.document)).where(is_same_validity)
            ).fetchall()
            for row in rows:
                existing = CalibRecord.model_validate_json(row.document)
                is_same = existing.sha256 == draft.sha256 and existing.input_revisions in (None, draft.input_revisions)
                if is_same and existing.retired_at is None and not (existing.has_lost_series or existing.has_lost_file):
                    return existing
            record = make(max((row.version for row in rows), default=0) + 1)
            connection.execute(
                table.insert(), [record_to_row(table, record, physical_filter=record.physical_filter or "")]
            )
            record_calib_origin(connection, record)
            _mark_affected_jobs(connection, record)
            self._add_event(
                connection, record, at=record.created_at, author=record.certified_by, reason=record.state_reason
            )
        return record

    @staticmethod
    def _add_event(connection: sa.Connection, record: CalibRecord, *, at: datetime, author: str, reason: str) -> None:
        fields = {"at": to_naive_utc(at), "author": author[:200], "reason": reason[:MAX_REASON_LENGTH]}
        row = record_to_row(schema.calib_event, record, **fields, is_override=record.is_overridden)
        connection.execute(schema.calib_event.insert(), [row])

    def _read_locked(self, connection: sa.Connection, camera: str, calib_id: str) -> CalibRecord:
        """Lock the registry until the end of the transaction, and return a calib."""
        self._lock(connection, CALIB_LOCK)
        return _read_record(connection.execute(_select_calib(camera, calib_id)).all(), camera, calib_id)

    def set_calib_state(
        self,
        camera: str,
        calib_id: str,
        state: CalibState,
        *,
        author: str,
        reason: str = "",
        is_override: bool = False,
        bad_input: str | None = None,
        at: datetime | None = None,
    ) -> CalibRecord:
        """Change a calib's state, and record author and reason.

        Earlier look-ups stay reproducible with ``as_of``. If the calib has the state already, nothing changes, unless
        it is a spare or awaits a decision.

        Parameters
        ----------
        is_override
            Certify it though its verification failed.
        bad_input
            The bad calib or exposure from which it was built, if that is why it is withdrawn.
        at
            Time of the change; default: now.

        Raises
        ------
        NotFoundError
            Raised if the camera has no such calib.
        """

        def change(record: CalibRecord) -> CalibRecord | None:
            if record.state is state and record.standing in {Standing.ADMITTED, Standing.DECIDED}:
                return None
            is_certified = state is CalibState.CERTIFIED
            changes: dict[str, Any] = {"is_overridden": is_certified and (is_override or record.is_overridden)}
            changes["bad_input"] = bad_input
            if is_certified:
                changes["certified_by"] = author[:200]
            return record.with_decision(state, reason[:MAX_REASON_LENGTH]).model_copy(update=changes)

        return self.change_calib(camera, calib_id, change, author=author, at=at)

    def change_calib(
        self,
        camera: str,
        calib_id: str,
        change: Callable[[CalibRecord], CalibRecord | None],
        *,
        author: str,
        at: datetime | None = None,
    ) -> CalibRecord:
        """Change a calib's state, standing or end of validity, and add its ``state_reason`` to its history.

        Parameters
        ----------
        change
            Returns the new record for the present one, or None to leave it. The registry is locked meanwhile.
        """
        with self._begin("cannot change a calib's state") as connection:
            old_record = self._read_locked(connection, camera, calib_id)
            new_record = change(old_record)
            if new_record is None:
                return old_record
            if old_record.retired_at is not None:
                raise ConfigurationError("calib", f"the file of {calib_id} was deleted by the cleanup; build it again")
            _replace_record(connection, new_record)
            _mark_affected_jobs(connection, new_record)
            # Never earlier than the last change: the clocks of two hosts may differ, and the history must stay in
            # order.
            newest = connection.execute(
                sa.select(sa.func.max(schema.calib_event.c.at)).where(schema.calib_event.c.calib_id == calib_id)
            ).scalar()
            moment = to_naive_utc(at or utc_now())
            if newest is not None and moment is not None:
                moment = max(moment, newest)
            self._add_event(
                connection, new_record, at=moment or utc_now(), author=author, reason=new_record.state_reason
            )
        return new_record

    def retire_calib(self, camera: str, calib_id: str) -> None:
        """Withdraw a calib permanently, before its file is deleted. Its row and its history are kept."""
        with self._begin("cannot retire a calib") as connection:
            record = self._read_locked(connection, camera, calib_id)
            if record.retired_at is not None:
                return
            reason, now = "Its file was deleted at the end of its retention period.", utc_now()
            record = record.with_decision(CalibState.WITHDRAWN, reason).model_copy(update={"retired_at": now})
            _replace_record(connection, record)
            self._add_event(connection, record, at=now, author=CLEANUP_AUTHOR, reason=reason)

    def set_calib_verification(
        self, camera: str, calib_id: str, *, outcome: str, failures: Iterable[str], document: Mapping[str, Any]
    ) -> CalibRecord:
        """Record the verification of a calib; its state stays.

        Raises
        ------
        NotFoundError
            Raised if the camera has no such calib.
        """
        with self._begin("cannot write a calib's verification") as connection:
            changes = {"outcome": outcome, "failures": list(failures), "verification": dict(document)}
            new_record = self._read_locked(connection, camera, calib_id).model_copy(update=changes)
            _replace_record(connection, new_record)
        return new_record

    def calibs(
        self,
        camera: str,
        *,
        kind: str | None = None,
        detector: int | None = None,
        physical_filter: str | None = None,
        at: datetime | None = None,
        as_of: datetime | None = None,
        state: CalibState | None = CalibState.CERTIFIED,
        limit: int | None = None,
        near_night: int | None = None,
        since: datetime | None = None,
    ) -> list[CalibRecord]:
        """Return calibs, in order of preference.

        Parameters
        ----------
        at
            Only calibs valid at this time [TAI].
        as_of
            Only calibs that had the state at this time [UTC], as a look-up would have found them then.
        state
            Only calibs in this state; None for all.
        near_night
            Only calibs with inputs of this night, or created on its date or the next.
        since
            Only calibs whose validity starts at this time [TAI] or later.
        """
        columns = schema.calib.c
        conditions = match_values(
            (columns.camera, camera),
            (columns.kind, kind),
            (columns.detector, detector),
            (columns.physical_filter, physical_filter),
        )
        if since is not None:
            conditions.append(columns.valid_from >= to_naive_utc(since))
        if near_night is not None:
            conditions.append(_near_night_condition(near_night))
        if at is not None:
            moment = to_naive_utc(at)
            conditions.extend(
                (columns.valid_from <= moment, sa.or_(columns.valid_to.is_(None), columns.valid_to > moment))
            )
        if as_of is not None:
            conditions.append(columns.created_at <= to_naive_utc(as_of))
        if state is not None and as_of is not None:
            event_columns = schema.calib_event.c
            state_as_of = (
                sa.select(event_columns.state)
                .where(event_columns.calib_id == columns.calib_id, event_columns.at <= to_naive_utc(as_of))
                .order_by(event_columns.at.desc(), event_columns.id.desc())
                .limit(1)
                .correlate(schema.calib)
                .scalar_subquery()
            )
            conditions.append(state_as_of == state.value)
        elif state is not None:
            conditions.append(columns.state == state.value)
        is_choice = at is not None or detector is not None  # A plain list has the newest first.
        statement = (
            sa.select(cast_to_text(columns.document))
            .where(*conditions)
            .order_by(*_order_by_preference(sa.literal(is_choice and _prefers_imported(camera))))
        )
        return [CalibRecord.model_validate_json(row.document) for row in self._fetch(statement.limit(limit))]

    def list_calib_keys(self, camera: str) -> set[tuple[str, str, int]]:
        """Return each combination of a kind, a key and a detector that has a certified calib."""
        columns = schema.calib.c
        statement = sa.select(columns.kind, columns.physical_filter, columns.detector).distinct()
        rows = self._fetch(statement.where(columns.camera == camera, columns.state == CalibState.CERTIFIED.value))
        return {(kind, key or "", detector) for kind, key, detector in rows}

    def calibs_in_force(
        self, camera: str, detector: int, at: datetime
    ) -> tuple[dict[tuple[str, str], CalibRecord], datetime | None]:
        """Return a detector's calibs for exposures at a time [TAI] whose sky prefers no others, by kind and filter.

        The second value is the next time at which the validity of any of the detector's calibs starts or ends.
        """
        candidates = self.calib_candidates(camera, detector, at)
        in_use = find_in_use(candidates.records, to_naive_utc(at) or at, find_camera(camera))
        return {(record.kind, record.physical_filter or ""): record for record in in_use}, candidates.until

    def calib_candidates(
        self, camera: str, detector: int, at: datetime, *, depth: int | None = None
    ) -> CalibCandidates:
        """Return a detector's calibs that are nearest to a time [TAI], in order of preference.

        Parameters
        ----------
        depth
            For each key of biases, darks and flats: the number of valid calibs, of other earlier ones, and of later ones.
            Other kinds have one of each. The default is the number from which an exposure chooses.
        """
        if depth is None:
            definition = find_camera(camera)
            n_detectors = len(definition.detectors) if definition else 1
            depth = max(MAX_CANDIDATES // n_detectors, MIN_CANDIDATES_PER_DETECTOR)
        parameters = {"camera": camera, "detector": detector, "moment": to_naive_utc(at)}
        rows = self._fetch(
            _CANDIDATES_QUERY, parameters | {"prefers_imported": _prefers_imported(camera), "depth": depth}
        )
        (boundaries,) = self._fetch(_BOUNDARIES_QUERY, parameters)
        return CalibCandidates(
            records=[CalibRecord.model_validate_json(row.document) for row in rows],
            since=max(filter(None, boundaries[0::2]), default=None),
            until=min(filter(None, boundaries[1::2]), default=None),
        )

    def calib(self, camera: str, calib_id: str) -> CalibRecord:
        """Return a calib in any state.

        Raises
        ------
        NotFoundError
            Raised if the camera has no such calib.
        """
        return _read_record(self._fetch(_select_calib(camera, calib_id)), camera, calib_id)

    def calib_events(
        self, camera: str, calib_id: str | None = None, *, since: datetime | None = None
    ) -> list[CalibEvent]:
        """Return the changes of a calib's state, or of all calibs', oldest first."""
        columns = schema.calib_event.c
        conditions = match_values((columns.camera, camera), (columns.calib_id, calib_id))
        if since is not None:
            conditions.append(columns.at >= to_naive_utc(since))
        statement = sa.select(schema.calib_event).where(*conditions).order_by(columns.at, columns.id)
        return self._fetch_records(CalibEvent, statement)

    def find_calib_decision(self, record: CalibRecord) -> CalibEvent | None:
        """Return the event by which a person has given a calib its state, unless that was only because of a bad input."""
        if record.bad_input or record.retired_at or (record.is_sound and not record.is_trusted):
            return None
        events = self.calib_events(record.camera, record.calib_id)
        return events[-1] if len(events) > 1 and events[-1].author != POLICY else None

    def list_lost_calibs(self, calib_ids: Iterable[str]) -> list[str]:
        """Return those of some calibs that were withdrawn because their series have changed."""
        return [record.calib_id for record in self.list_withdrawn_calibs(calib_ids) if record.has_lost_series]

    def list_withdrawn_calibs(self, calib_ids: Iterable[str]) -> list[CalibRecord]:
        """Return those of some calibs that were withdrawn."""
        columns, ids = schema.calib.c, sorted(calib_ids)
        statement = sa.select(cast_to_text(columns.document)).where(columns.state == CalibState.WITHDRAWN.value)
        return [
            CalibRecord.model_validate_json(row.document)
            for start in range(0, len(ids), MAX_IDS_PER_STATEMENT)
            for row in self._fetch(statement.where(columns.calib_id.in_(ids[start : start + MAX_IDS_PER_STATEMENT])))
        ]

    def has_calibs_since(self, camera: str, *, created_at: datetime, valid_at: datetime | None = None) -> bool:
        """Return whether a calib was created at or after a time [UTC], whose validity begins no later than another [TAI]."""
        columns = schema.calib.c
        statement = sa.select(columns.id).where(
            columns.camera == camera, columns.created_at >= to_naive_utc(created_at)
        )
        if valid_at is not None:
            statement = statement.where(columns.valid_from <= to_naive_utc(valid_at))
        return bool(self._fetch(statement.limit(1)))

    def calib_generation(self) -> int:
        """Return a counter that grows whenever a calib is added or changes state, so that caches can be checked quickly."""
        return self._fetch_count(_GENERATION_QUERY)


def _mark_affected_jobs(connection: sa.Connection, record: CalibRecord) -> None:
    """Mark the jobs that may get other calibs, now that one is new or has changed."""
    if record.has_lost_series:
        mark_users_of_calib(connection, record.calib_id)
    camera = find_camera(record.camera)
    if camera is not None and camera.apply_late_calibs and record.kind in COMPARED_KINDS:
        mark_nights(connection, camera.name, DueReason.CALIBS, camera.day_obs_at(record.moment.replace(tzinfo=UTC)))


def _select_calib(camera: str, calib_id: str) -> sa.Select[Any]:
    columns = schema.calib.c
    return sa.select(cast_to_text(columns.document)).where(columns.camera == camera, columns.calib_id == calib_id)


def _read_record(rows: Sequence[Any], camera: str, calib_id: str) -> CalibRecord:
    if not rows:
        raise NotFoundError("calib", calib_id, owner=camera)
    return CalibRecord.model_validate_json(rows[0].document)


def _replace_record(connection: sa.Connection, record: CalibRecord) -> None:
    update = schema.calib.update().where(match_record(schema.calib, record, ("camera", "calib_id")))
    connection.execute(
        update.values(
            state=record.state.value, valid_to=to_naive_utc(record.valid_to), document=record_to_document(record)
        )
    )


def _near_night_condition(day_obs: int) -> sa.ColumnElement[bool]:
    """Return the SQL condition for ``near_night``. It is applied in SQL because a season has too many calibs to read."""
    calib_columns, name_columns, input_columns = schema.calib.c, schema.calib_name.c, schema.calib_input.c
    of_night = sa.select(input_columns.calib).where(match_night(input_columns.exposure, day_obs))
    has_inputs = calib_columns.calib_id.in_(sa.select(name_columns.calib_id).where(name_columns.id.in_(of_night)))
    start = datetime.fromisoformat(str(min(day_obs, 9999_12_29)))
    return has_inputs | calib_columns.created_at.between(start, start + timedelta(days=2))
