"""The entries that a person has written about several exposures at once are one note."""

from datetime import UTC, datetime
from typing import Any

import pytest

from rapid.stores.nightlog.models import LogEntry, group_notes

NOW = datetime(2026, 11, 21, 3, tzinfo=UTC)


def make_entry(number: int, **changes: Any) -> LogEntry:
    fields = {
        "exposure_id": 2026112000000 + number,
        "author": "ana",
        "created_at": NOW,
        "text": "Dew.",
        "note": 1,
    } | changes
    return LogEntry(id=number, camera="LATISS", day_obs=20261120, **fields)


def list_ids(*entries: LogEntry) -> list[list[int]]:
    return [[entry.id for entry in note.entries] for note in group_notes(entries)]


@pytest.mark.parametrize(
    "changes",
    [
        {"note": None},
        {"text": "Wind."},
        {"retracted_at": NOW},
    ],
    ids=lambda changes: next(iter(changes)),
)
def test_an_entry_that_differs_is_a_note_of_its_own_and_splits_no_other(changes: dict[str, Any]) -> None:
    assert list_ids(make_entry(1), make_entry(2, **changes), make_entry(3)) == [[1, 3], [2]]


def test_equal_entries_that_were_written_apart_stay_apart() -> None:
    assert list_ids(make_entry(1, note=None), make_entry(2, note=None)) == [[1], [2]]


@pytest.mark.parametrize(
    ("numbers", "subject"), [((7, 8, 9), "3 exposures from 7 to 9"), ((7, 9, 10, 11), "4 exposures: 7, 9 to 11")]
)
def test_a_note_names_only_its_own_exposures(numbers: tuple[int, ...], subject: str) -> None:
    (note,) = group_notes(make_entry(number, short_name=str(number)) for number in numbers)
    assert note.subject == subject


def test_a_note_lacks_results_if_one_of_its_exposures_does() -> None:
    (note,) = group_notes([make_entry(1), make_entry(2, lacks_results=True)])
    assert note.lacks_results
