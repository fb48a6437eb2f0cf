"""The night log in the results store. Methods block briefly; an asyncio role calls them in a thread."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

import sqlalchemy as sa

from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.errors import NotFoundError, RefusedError
from rapid.stores.changes.journal import MAX_AUTHOR_LENGTH, ChangeRecorder, JournalStore
from rapid.stores.nightlog.descriptions import describe_new_entries, name_subject
from rapid.stores.nightlog.models import Flag, LogEntry, LogError, RetractedAlreadyError, check_text, group_notes
from rapid.stores.results.due_schema import DueWork, mark_exposures, mark_night
from rapid.stores.results.log_schema import SYSTEM_AUTHOR, night_log
from rapid.stores.results.sql import add_row, match_values, row_to_fields, to_naive_utc

_COLUMNS = night_log.c


class NightLog(JournalStore):
    """The night logs of all cameras. Each method that writes makes one change, which can be undone."""

    table = night_log

    def write(
        self,
        camera: str,
        day_obs: int,
        *,
        author: str,
        now: datetime,
        text: str = "",
        exposure_id: int | None = None,
        flag: Flag | None = None,
        verdict: Judgement | None = None,
        judged: Judgement | None = None,
        replaces: int | None = None,
    ) -> LogEntry:
        """Write an entry; with ``replaces`` it also retracts an earlier entry of the same exposure.

        ``verdict`` is the observer's grade for the exposure, and ``judged`` is the grade that was computed for it.

        Raises
        ------
        LogError
            Raised for an entry without content, a flag or verdict without an exposure, or a text that is too long.
        NotFoundError, RetractedAlreadyError
            Raised if the entry to replace does not exist, or was retracted before.
        """
        for name, value in (("flag", flag), ("verdict", verdict)):
            if value is not None and exposure_id is None:
                raise LogError(name, "applies only to an exposure, not to the whole night")
        row = _make_content(camera, author, now, text, flag, verdict) | _make_subject(day_obs, exposure_id, judged)
        with self._record(camera, author, now) as change:
            if replaces is not None:
                (replaced,) = _find_rows(change.connection, camera, replaces, whole_note=False)
                _check_in_force(replaced)
                if replaced.exposure != exposure_id:
                    raise LogError("replaces", f"entry {replaces} belongs to another exposure")
                _retract(change, camera, [replaces], by=author, now=now)
            (entry_id,) = _add_rows(change, [row | {"replaces": replaces}])
        return self.get(camera, entry_id)

    def write_note(
        self,
        camera: str,
        computed: Mapping[int, Judgement | None],
        *,
        author: str,
        now: datetime,
        text: str = "",
        flag: Flag | None = None,
        verdict: Judgement | None = None,
    ) -> list[int]:
        """Write the same about several exposures, all or none, and return the ids of the entries. Raises as `write` does.

        ``computed`` has their computed grades by exposure id.
        """
        content = _make_content(camera, author, now, text, flag, verdict)
        rows = [
            content | _make_subject(exposure_id_to_day_obs(exposure_id), exposure_id, judged)
            for exposure_id, judged in computed.items()
        ]
        with self._record(camera, author, now) as change:
            entry_ids = _add_rows(change, rows)
            if len(entry_ids) > 1 and (content["text"] or flag):
                change.update(night_log, [_COLUMNS.id.in_(entry_ids)], note=entry_ids[0])
        return entry_ids

    def grade(
        self,
        camera: str,
        computed: Mapping[int, Judgement | None],
        grade: Judgement,
        *,
        author: str,
        now: datetime,
        text: str = "",
    ) -> list[int]:
        """Give one grade to several exposures; see `write_note`. Earlier grades count again if it is retracted."""
        return self.write_note(camera, computed, author=author, now=now, text=text, verdict=grade)

    def retract(self, camera: str, entry_id: int, *, by: str, now: datetime, whole_note: bool = False) -> LogEntry:
        """Retract an entry, or its whole note; it stays in the history.

        Raises
        ------
        NotFoundError, RetractedAlreadyError
            Raised if it does not exist, or was retracted before.
        """
        with self._record(camera, by, now) as change:
            rows = _find_rows(change.connection, camera, entry_id, whole_note=whole_note)
            _check_in_force(rows[0])
            _retract(change, camera, [row.id for row in rows], by=by, now=now)
        return self.get(camera, entry_id)

    def retract_all(self, camera: str, entry_ids: Iterable[int], *, by: str, now: datetime) -> int:
        """Retract those of some entries that are still in force, and return their number."""
        with self._record(camera, by, now) as change:
            return len(_retract(change, camera, list(entry_ids), by=by, now=now))

    def edit(
        self, camera: str, entry_id: int, *, text: str, author: str, now: datetime, whole_note: bool = False
    ) -> LogEntry:
        """Change the text of an entry, or of its whole note. Raises as `write` does.

        The entry keeps its author, its time and its rank among the grades and flags. It replaces a copy with the former text.
        """
        text, editor = check_text(text), author[:MAX_AUTHOR_LENGTH]
        with self._record(camera, author, now) as change:
            rows = _find_rows(change.connection, camera, entry_id, whole_note=whole_note)
            _check_in_force(rows[0])
            _check_content(text, rows[0].flag, rows[0].verdict)
            for row in rows:
                former = {name: value for name, value in row._asdict().items() if name != "id"}
                former |= {"retracted_by": editor, "retracted_at": to_naive_utc(now)}
                copy_id = add_row(change.connection, night_log, former)
                edit = {"text": text, "edited_by": editor, "edited_at": now, "replaces": copy_id}
                change.update(night_log, [_COLUMNS.id == row.id], **edit)
            subject = name_subject(change.connection, [row._asdict() for row in rows])
            change.description = f"Edited the entry on {subject}."
        return self.get(camera, entry_id)

    def restore(self, camera: str, entry_id: int, *, by: str, now: datetime, whole_note: bool = False) -> LogEntry:
        """Put a retracted entry, or its whole note, back in force.

        Raises
        ------
        NotFoundError, RefusedError
            Raised if it does not exist, or if it or a later form of it is in force.
        """
        with self._record(camera, by, now) as change:
            rows = _find_rows(change.connection, camera, entry_id, whole_note=whole_note)
            successor = change.connection.scalar(sa.select(_COLUMNS.id).filter_by(camera=camera, replaces=entry_id))
            if rows[0].retracted_at is None or successor is not None:
                raise RefusedError("This entry is in force, or has been replaced by a later one.")
            change.update(night_log, [_COLUMNS.id.in_([row.id for row in rows])], retracted_by=None, retracted_at=None)
            restored = [row._asdict() for row in rows]
            _mark_nights(change.connection, restored)
            change.description = f"Restored the entry on {name_subject(change.connection, restored)}."
        return self.get(camera, entry_id)

    def revert(
        self,
        connection: sa.Connection,
        former: Mapping[int, dict[str, Any]],
        *,
        by: str,
        now: datetime,
        reason: str,  # noqa: ARG002 - the other stores keep it
    ) -> None:
        """Give entries their former values, by id, and retract those that had none."""
        rows = connection.execute(sa.select(night_log).where(_COLUMNS.id.in_(former))).all()
        for row in rows:
            values = former[row.id] or {"retracted_by": by, "retracted_at": now, "replaces": None}
            connection.execute(night_log.update().filter_by(id=row.id).values(values))
            if "text" in values:  # The entry itself has the text of its copy again.
                connection.execute(night_log.delete().filter_by(id=row.replaces))
        _mark_nights(connection, [row._asdict() for row in rows])

    def get(self, camera: str, entry_id: int) -> LogEntry:
        """Return one entry; raises `NotFoundError`."""
        return _row_to_entry(self._find(night_log, camera, entry_id, what="log entry"))

    def entries(
        self,
        camera: str,
        *,
        day_obs: int | None = None,
        exposure_id: int | None = None,
        history: bool = False,
        with_verdict: bool = False,
    ) -> list[LogEntry]:
        """Return entries in the order they were written.

        Parameters
        ----------
        history
            Include entries that were retracted or replaced.
        with_verdict
            Only entries with an observer's verdict.
        """
        conditions = match_values(
            (_COLUMNS.camera, camera), (_COLUMNS.day_obs, day_obs), (_COLUMNS.exposure, exposure_id)
        )
        if not history:
            conditions.append(_COLUMNS.retracted_at.is_(None))
        if with_verdict:
            conditions.append(_COLUMNS.verdict.is_not(None))
        return [
            _row_to_entry(row) for row in self._fetch(sa.select(night_log).where(*conditions).order_by(_COLUMNS.id))
        ]

    def list_notes(self, camera: str, *, first_night: int, before: int) -> list[LogEntry]:
        """Return the texts in force that people have written in some nights, in the order they were written."""
        statement = sa.select(night_log).filter_by(camera=camera, retracted_at=None).order_by(_COLUMNS.id)
        is_note = (_COLUMNS.text != "") & (_COLUMNS.author != SYSTEM_AUTHOR)
        rows = self._fetch(statement.where(is_note, _COLUMNS.day_obs >= first_night, _COLUMNS.day_obs < before))
        return [_row_to_entry(row) for row in rows]

    def grading_entries(self, camera: str) -> list[LogEntry]:
        """Return the entries in force that have a flag or an observer's grade, of a night and of all later ones."""
        statement = sa.select(night_log).where(
            _COLUMNS.camera == camera,
            _COLUMNS.retracted_at.is_(None),
            sa.or_(_COLUMNS.flag.is_not(None), _COLUMNS.verdict.is_not(None)),
        )
        return [_row_to_entry(row) for row in self._fetch(statement)]


def _check_content(text: str, flag: object, verdict: object) -> None:
    if not text and flag is None and verdict is None:
        raise LogError("text", "an entry needs a comment, a flag or a verdict")


def _check_in_force(row: sa.Row[Any]) -> None:
    if row.retracted_at is not None:
        raise RetractedAlreadyError(f"{row.retracted_by} has already retracted or replaced this entry")


def _make_content(
    camera: str, author: str, now: datetime, text: str, flag: Flag | None, verdict: Judgement | None
) -> dict[str, Any]:
    text = check_text(text)
    _check_content(text, flag, verdict)
    return {
        "camera": camera,
        "author": author[:MAX_AUTHOR_LENGTH],
        "created_at": now,
        "text": text,
        "flag": None if flag is None else flag.value,
        "verdict": None if verdict is None else verdict.value,
    }


def _make_subject(day_obs: int, exposure_id: int | None, judged: Judgement | None) -> dict[str, Any]:
    return {"day_obs": day_obs, "exposure": exposure_id, "judged": None if judged is None else judged.value}


def _add_rows(change: ChangeRecorder, rows: Sequence[dict[str, Any]]) -> list[int]:
    _mark_nights(change.connection, rows)
    change.description = describe_new_entries(change.connection, rows) if rows else ""
    return [change.add(night_log, row) for row in rows]


def _find_rows(connection: sa.Connection, camera: str, entry_id: int, *, whole_note: bool) -> list[sa.Row[Any]]:
    """Return the row of an entry, or the rows of its note, which are all in the same state."""
    row = connection.execute(sa.select(night_log).filter_by(camera=camera, id=entry_id)).one_or_none()
    if row is None:
        raise NotFoundError("log entry", entry_id)
    if not whole_note or row.note is None:
        return [row]
    rows = {one.id: one for one in connection.execute(sa.select(night_log).filter_by(camera=camera, note=row.note))}
    notes = ([entry.id for entry in note.entries] for note in group_notes(map(_row_to_entry, rows.values())))
    return [rows[one] for ids in notes if entry_id in ids for one in ids]


def _retract(change: ChangeRecorder, camera: str, entry_ids: list[int], *, by: str, now: datetime) -> list[Any]:
    in_force = _COLUMNS.camera == camera, _COLUMNS.id.in_(entry_ids), _COLUMNS.retracted_at.is_(None)
    retracted = change.update(night_log, in_force, retracted_by=by[:MAX_AUTHOR_LENGTH], retracted_at=now)
    if rows := [row._asdict() for row in retracted]:
        _mark_nights(change.connection, rows)
        change.description = f"Retracted the entry on {name_subject(change.connection, rows)}."
    return rows


def _mark_nights(connection: sa.Connection, rows: Sequence[Mapping[str, Any]]) -> None:
    """Mark the nights in which some entries are written, retracted or restored, unless these are only comments."""
    for camera, exposure_id in {(row["camera"], row["exposure"]) for row in rows if row["flag"]}:
        mark_exposures(connection, camera, [exposure_id])
    for camera, day_obs in {(row["camera"], row["day_obs"]) for row in rows if row["verdict"]}:
        mark_night(connection, camera, day_obs, DueWork.BASELINES)


def _row_to_entry(row: sa.Row[Any]) -> LogEntry:
    fields = row_to_fields(row)
    exposure = fields.pop("exposure")
    return LogEntry(
        **fields, exposure_id=exposure, seq_num=None if exposure is None else exposure_id_to_seq_num(exposure)
    )
