"""The short and the long selection of tests."""

import re
from pathlib import Path

import pytest

from tests.support.selection import is_short, read_entries

ROOT = Path(__file__).parents[2]


def test_every_entry_of_the_short_selection_exists():
    def exists(entry: str) -> bool:
        file, _, function = entry.partition("[")[0].partition("::")
        path = ROOT / file
        return path.is_file() and bool(re.search(rf"^(async )?def {function or 'test_.*'}\(", path.read_text(), re.M))

    assert [entry for entry in read_entries() if not exists(entry)] == []


@pytest.mark.parametrize(
    ("nodeid", "markers", "expected"),
    [
        ("tests/unit/test_new.py::test_new", (), True),
        ("tests/unit/test_new.py::test_new", ("slow",), False),
        ("tests/system/test_new.py::test_new", (), False),
        ("tests/system/test_file.py::test_new", ("slow",), True),
        ("tests/system/test_function.py::test_listed[2]", (), True),
        ("tests/system/test_function.py::test_listed_not", (), False),
        ("tests/system/test_case.py::test_listed[1]", (), True),
        ("tests/system/test_case.py::test_listed[2]", (), False),
    ],
)
def test_a_test_is_short_if_it_is_a_fast_unit_test_or_listed(nodeid, markers, expected, monkeypatch):
    entries = ("test_file.py", "test_function.py::test_listed", "test_case.py::test_listed[1]")
    monkeypatch.setattr("tests.support.selection.read_entries", lambda: [f"tests/system/{entry}" for entry in entries])
    assert is_short(nodeid, markers) == expected
