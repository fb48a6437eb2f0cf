"""Entries of the night log."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from pydantic import Field

from payloads.verdict.verdict import Judgement
from rapid.base.runtime.iterables import group_by
from rapid.documents import FrozenModel
from rapid.errors import FieldError, RefusedError

MAX_TEXT_LENGTH = 4000

_UNPRINTABLE = re.compile(r"[\x00-\x08\x0b-\x1f\x7f]")


class LogError(FieldError):
    """An entry is not valid; ``field`` names the wrong field."""

    code = "bad_log_entry"


class RetractedAlreadyError(RefusedError):
    """The entry was retracted or replaced before."""

    code = "retracted_already"


class Flag(StrEnum):
    """The quality of an exposure. The values are those of the Rubin Observatory's exposure log."""

    NONE = "none"
    """The exposure is fine; removes an earlier flag."""

    QUESTIONABLE = "questionable"
    JUNK = "junk"


class LogEntry(FrozenModel):
    """One entry of the night log."""

    id: int
    camera: str
    day_obs: int
    exposure_id: int | None = Field(default=None, description="The exposure; None for a comment on the night.")
    seq_num: int | None = None
    short_name: str = Field(
        default="", exclude_if=lambda name: not name, description="What people call the exposure; it is not stored."
    )
    lacks_results: bool = Field(
        default=False,
        exclude_if=lambda lacks: not lacks,
        description="Whether the exposure has no results, because it is still to come or its id is wrong. It is not stored.",
    )
    previous_exposure_id: int | None = Field(
        default=None,
        exclude_if=lambda previous: previous is None,
        description="The exposure before this one, if the camera's numbers have a gap there. It is not stored.",
    )
    author: str
    created_at: datetime = Field(description="UTC.")
    text: str = ""
    flag: Flag | None = Field(default=None, description="None leaves the exposure's flag as it is.")
    verdict: Judgement | None = Field(
        description="The observer's grade for the exposure; None if the entry gives none.", default=None
    )
    judged: Judgement | None = Field(default=None, description="The computed grade at the time of the entry.")
    replaces: int | None = Field(default=None, description="Id of the earlier entry that this one replaces.")
    note: int | None = Field(default=None, description="Shared by the entries that were written as one note.")
    edited_by: str | None = Field(default=None, description="Who has last changed the text.")
    edited_at: datetime | None = Field(default=None, description="Time of that edit, UTC.")
    retracted_by: str | None = None
    retracted_at: datetime | None = Field(default=None, description="Time when it was retracted or replaced, UTC.")

    @property
    def is_active(self) -> bool:
        """Whether it was neither retracted nor replaced."""
        return self.retracted_at is None

    @property
    def is_override(self) -> bool:
        """Whether the observer's grade differs from the computed one."""
        return self.verdict is not None and self.verdict is not self.judged


@dataclass(frozen=True)
class Note:
    """The entries in which a person has said the same about one or several exposures, in the order of those."""

    entries: tuple[LogEntry, ...]

    @property
    def first(self) -> LogEntry:
        """The entry of the first exposure. The others have the same author, text, flag and grade."""
        return self.entries[0]

    @property
    def ranges(self) -> list[tuple[LogEntry, LogEntry]]:
        """The first and the last entry of each run of consecutive exposures."""
        ranges: list[tuple[LogEntry, LogEntry]] = []
        for entry in self.entries:
            previous_id = entry.previous_exposure_id or (entry.exposure_id or 0) - 1
            is_next = bool(ranges) and ranges[-1][1].exposure_id in (previous_id, (entry.exposure_id or 0) - 1)
            ranges.append((ranges.pop()[0] if is_next else entry, entry))
        return ranges

    @property
    def subject(self) -> str:
        """The names of several exposures, such as "3 exposures from 7 to 9" or "3 exposures: 7, 9, 11"."""
        names = [" to ".join(dict.fromkeys((first.short_name, last.short_name))) for first, last in self.ranges]
        return f"{len(self.entries)} exposures{' from' if len(names) == 1 else ':'} {', '.join(names)}"

    @property
    def lacks_results(self) -> bool:
        """Whether one of its exposures has no results."""
        return any(entry.lacks_results for entry in self.entries)


def group_notes(entries: Iterable[LogEntry]) -> list[Note]:
    """Return some entries as notes, in the order in which they were written.

    An entry leaves its note if it is edited or retracted alone.
    """
    notes = group_by(
        sorted(entries, key=lambda entry: entry.id),
        lambda entry: (entry.note, entry.day_obs, entry.text, entry.retracted_at) if entry.note else entry.id,
    )
    return [Note(tuple(sorted(note, key=lambda entry: entry.exposure_id or 0))) for note in notes.values()]


def check_text(text: str) -> str:
    """Return a comment for storage: line breaks stay, other control characters are removed.

    Raises
    ------
    LogError
        Raised if it is too long.
    """
    cleaned = _UNPRINTABLE.sub("", text.replace("\r\n", "\n")).strip()
    if len(cleaned) > MAX_TEXT_LENGTH:
        raise LogError("text", f"has {len(cleaned)} characters; the limit is {MAX_TEXT_LENGTH}")
    return cleaned


def collect_flags(entries: list[LogEntry]) -> dict[int, Flag]:
    """Return the current flag of every flagged exposure, by exposure id.

    Parameters
    ----------
    entries
        In any order. The newest entry with a flag counts, unless it was retracted.
    """
    flags: dict[int, Flag] = {}
    for entry in sorted(entries, key=lambda entry: entry.id):
        if entry.is_active and entry.flag is not None and entry.exposure_id is not None:
            flags[entry.exposure_id] = entry.flag
    return {exposure: flag for exposure, flag in flags.items() if flag is not Flag.NONE}


def collect_grades(entries: Iterable[LogEntry]) -> dict[int, Judgement]:
    """Return the observer's grade of every exposure that has one, whatever its flag. The newest entry counts.

    Parameters
    ----------
    entries
        In any order; those that were retracted do not count.
    """
    return {
        entry.exposure_id: entry.verdict
        for entry in sorted(entries, key=lambda entry: entry.id)
        if entry.is_active and entry.exposure_id is not None and entry.verdict is not None
    }


def select_entries_in_force(entries: Iterable[LogEntry]) -> list[LogEntry]:
    """Return some active entries without the grades and flags that later ones have changed. Every text stays."""
    kept: list[LogEntry] = []
    graded: set[int | None] = set()
    flagged: set[int | None] = set()
    for entry in sorted(entries, key=lambda entry: -entry.id):
        verdict = None if entry.exposure_id in graded else entry.verdict
        flag = None if entry.exposure_id in flagged or entry.flag is Flag.NONE else entry.flag
        if entry.verdict:
            graded.add(entry.exposure_id)
        if entry.flag:
            flagged.add(entry.exposure_id)
        if entry.text or verdict or flag:
            kept.append(entry.model_copy(update={"verdict": verdict, "flag": flag}))
    return kept[::-1]
