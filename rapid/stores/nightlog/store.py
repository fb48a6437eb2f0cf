"""The night log in the results store. Methods block briefly; an asyncio role calls them in a thread."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

import sqlalchemy as sa

from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.errors import NotFoundError, RefusedError
from rapid.stores.nightlog.models import Flag, LogEntry, LogError, RetractedAlreadyError, check_text
from rapid.stores.results.due_schema import DueWork, mark_exposures, mark_night
from rapid.stores.results.log_schema import SYSTEM_AUTHOR, night_log
from rapid.stores.results.sql import SqlStore, add_row, match_values, row_to_fields, to_naive_utc

_COLUMNS = night_log.c


class NightLog(SqlStore):
    """The night logs of all cameras."""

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
        text = check_text(text)
        if not text and flag is None and verdict is None:
            raise LogError("text", "an entry needs a comment, a flag or a verdict")
        for name, value in (("flag", flag), ("verdict", verdict)):
            if value is not None and exposure_id is None:
                raise LogError(name, "applies only to an exposure, not to the whole night")
        row = {
            "camera": camera,
            "day_obs": day_obs,
            "exposure": exposure_id,
            "author": author[:200],
            "created_at": to_naive_utc(now),
            "text": text,
            "flag": None if flag is None else flag.value,
            "verdict": None if verdict is None else verdict.value,
            "judged": None if judged is None else judged.value,
            "replaces": replaces,
        }
        with self._begin("cannot write to the night log") as connection:
            if replaces is not None:
                replaced = self._retract(connection, camera, replaces, by=author, now=now)
                if replaced.exposure != exposure_id:
                    raise LogError("replaces", f"entry {replaces} belongs to another exposure")
            entry_id = add_row(connection, night_log, row)
            _mark_nights(connection, camera, [entry_id])
        return self.get(camera, entry_id)

    def retract(self, camera: str, entry_id: int, *, by: str, now: datetime) -> LogEntry:
        """Retract an entry; it stays in the history.

        Raises
        ------
        NotFoundError, RetractedAlreadyError
            Raised if it does not exist, or was retracted before.
        """
        with self._begin("cannot write to the night log") as connection:
            self._retract(connection, camera, entry_id, by=by, now=now)
        return self.get(camera, entry_id)

    def edit(self, camera: str, entry_id: int, *, text: str, author: str, now: datetime) -> LogEntry:
        """Replace an entry by one with another text. Raises as `write` does."""
        entry = self.get(camera, entry_id)
        parts = self._select_decisive(entry)
        return self.write(camera, entry.day_obs, author=author, now=now, text=text, replaces=entry_id, **parts)

    def restore(self, camera: str, entry_id: int) -> LogEntry:
        """Write a retracted entry again, with its author and time. The retraction stays in the history.

        Raises
        ------
        NotFoundError, RefusedError
            Raised if it does not exist, or if it or a later form of it is in force.
        """
        entry = self.get(camera, entry_id)
        parts = self._select_decisive(entry)
        if not (entry.text or parts["flag"] or parts["verdict"]):
            raise RefusedError("A later grade or flag has taken the place of this entry.")

        with self._begin("cannot write to the night log") as connection:
            self._lock(connection, entry.day_obs)
            successors = connection.execute(sa.select(_COLUMNS.id).filter_by(camera=camera, replaces=entry_id)).all()
            if entry.retracted_at is None or successors:
                raise RefusedError("This entry is in force, or has been replaced by a later one.")
            row = connection.execute(sa.select(night_log).filter_by(camera=camera, id=entry_id)).one()._asdict()
            del row["id"]
            row |= {name: parts[name] and parts[name].value for name in ("flag", "verdict", "judged")}
            new_id = add_row(
                connection, night_log, row | {"retracted_at": None, "retracted_by": None, "replaces": entry_id}
            )
            _mark_nights(connection, camera, [new_id])
        return self.get(camera, new_id)

    def _select_decisive(self, entry: LogEntry) -> dict[str, Any]:
        """Return what a new form of an entry keeps. The newest entry counts, so it must not revive an overruled grade."""
        others = self.entries(entry.camera, exposure_id=entry.exposure_id) if entry.exposure_id else []
        later = [other for other in others if other.id > entry.id]
        keeps_grade = not any(other.verdict for other in later)
        return {
            "exposure_id": entry.exposure_id,
            "flag": None if any(other.flag for other in later) else entry.flag,
            "verdict": entry.verdict if keeps_grade else None,
            "judged": entry.judged if keeps_grade else None,
        }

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
        """Give one grade to several exposures, all or none, and return the ids of the entries.

        ``computed`` has their computed grades by exposure id. Earlier grades count again if the entries are retracted.
        """
        common = {"camera": camera, "author": author[:200], "created_at": to_naive_utc(now), "text": check_text(text)}
        rows = [
            {
                "day_obs": exposure_id_to_day_obs(exposure_id),
                "exposure": exposure_id,
                "verdict": grade.value,
                "judged": None if judged is None else judged.value,
            }
            for exposure_id, judged in computed.items()
        ]
        with self._begin("cannot write to the night log") as connection:
            entry_ids = [add_row(connection, night_log, common | row) for row in rows]
            _mark_nights(connection, camera, entry_ids)
        return entry_ids

    def retract_all(self, camera: str, entry_ids: Iterable[int], *, by: str, now: datetime) -> int:
        """Retract those of some entries that are still in force, and return their number."""
        entry_ids = list(entry_ids)
        with self._begin("cannot write to the night log") as connection:
            _mark_nights(connection, camera, entry_ids)
            return connection.execute(_make_retraction(camera, entry_ids, by=by, now=now)).rowcount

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

    @staticmethod
    def _retract(connection: sa.Connection, camera: str, entry_id: int, *, by: str, now: datetime) -> sa.Row[Any]:
        # One statement checks and changes the entry: if two people click at once, the second one gets an error.
        changed = connection.execute(_make_retraction(camera, [entry_id], by=by, now=now))
        row = connection.execute(sa.select(night_log).filter_by(camera=camera, id=entry_id)).one_or_none()
        if row is None:
            raise NotFoundError("log entry", entry_id)
        if changed.rowcount != 1:
            raise RetractedAlreadyError(f"{row.retracted_by} has already retracted or replaced this entry")
        _mark_nights(connection, camera, [entry_id])
        return row


def _mark_nights(connection: sa.Connection, camera: str, entry_ids: list[int]) -> None:
    """Mark the nights in which some entries are written or retracted, unless these are only comments."""
    rows = connection.execute(sa.select(night_log).where(_COLUMNS.camera == camera, _COLUMNS.id.in_(entry_ids))).all()
    mark_exposures(connection, camera, {row.exposure for row in rows if row.flag})
    for day_obs in {row.day_obs for row in rows if row.verdict}:
        mark_night(connection, camera, day_obs, DueWork.BASELINES)


def _make_retraction(camera: str, entry_ids: Iterable[int], *, by: str, now: datetime) -> sa.Update:
    active = night_log.update().filter_by(camera=camera, retracted_at=None).where(_COLUMNS.id.in_(list(entry_ids)))
    return active.values(retracted_by=by[:200], retracted_at=to_naive_utc(now))


def _row_to_entry(row: sa.Row[Any]) -> LogEntry:
    fields = row_to_fields(row)
    exposure = fields.pop("exposure")
    return LogEntry(
        **fields, exposure_id=exposure, seq_num=None if exposure is None else exposure_id_to_seq_num(exposure)
    )
