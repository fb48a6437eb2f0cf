"""Find the notes on several exposures. Versions up to 0.10.0 wrote them entry by entry, and recognised them by their likeness."""

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Any

MAX_NOTE_GAP = timedelta(seconds=30)
"""Time between two equal entries up to which they were one note."""


def list_notes(entries: Iterable[Any]) -> list[list[int]]:
    """Return the ids of the entries of each note that has several, for the rows of ``night_log``."""
    entries = sorted(entries, key=lambda entry: (entry.created_at, entry.id))
    replaced_ids = {entry.replaces for entry in entries}
    notes: list[dict[int, int]] = []
    newest: dict[object, tuple[datetime, dict[int, int]]] = {}
    for entry in (entry for entry in entries if entry.exposure and (entry.text or entry.flag)):
        is_override = entry.verdict is not None and entry.verdict != entry.judged
        content = entry.camera, entry.day_obs, entry.author, entry.text, entry.flag, entry.verdict, is_override
        key = content, entry.retracted_at, entry.id in replaced_ids
        written_at, note = newest.get(key, (entry.created_at, {}))
        if not note or entry.exposure in note or entry.created_at - written_at > MAX_NOTE_GAP:
            notes.append(note := {})
        note[entry.exposure] = entry.id
        newest[key] = entry.created_at, note
    return [sorted(note.values()) for note in notes if len(note) > 1]
