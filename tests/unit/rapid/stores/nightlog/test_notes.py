"""The entries that a person has written about several exposures at once are one note."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from rapid.stores.nightlog.models import LogEntry, group_notes

NOW = datetime(2026, 11, 21, 3, tzinfo=UTC)


def make_entry(number: int, **changes: Any) -> LogEntry:
    fields = {"exposure_id": 2026112000000 + number, "author": "ana", "created_at": NOW, "text": "Dew."} | changes
    return LogEntry(id=number, camera="LATISS", day_obs=20261120, **fields)


def list_ids(*entries: LogEntry) -> list[list[int]]:
    return [[entry.id for entry in note.entries] for note in group_notes(entries)]


@pytest.mark.parametrize(
    "changes",
    [
        {"author": "bob"},
        {"text": "Wind."},
        {"flag": "junk"},
        {"exposure_id": None},
        {"created_at": NOW + timedelta(minutes=1)},
        {"retracted_at": NOW},
    ],
    ids=lambda changes: next(iter(changes)),
)
def test_an_entry_that_differs_is_a_note_of_its_own_and_splits_no_other(changes: dict[str, Any]) -> None:
    assert list_ids(make_entry(1), make_entry(2, **changes), make_entry(3)) == [[1, 3], [2]]


def test_a_note_may_take_long_to_write() -> None:
    entries = [make_entry(number, created_at=NOW + timedelta(seconds=20 * number)) for number in range(1, 9)]
    assert list_ids(*entries) == [list(range(1, 9))]


def test_grades_without_a_text_stay_apart() -> None:
    assert list_ids(*(make_entry(number, text="", verdict="bad") for number in (1, 2))) == [[1], [2]]


def test_a_note_lacks_results_if_one_of_its_exposures_does() -> None:
    (note,) = group_notes([make_entry(1), make_entry(2, lacks_results=True)])
    assert note.lacks_results
