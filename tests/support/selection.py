"""A pytest plugin that divides the tests between `make test` and `make test-long`.

Load it with ``-p tests.support.selection --selection=short`` or ``--selection=long``. The short selection has the fast unit
tests and what ``tests/short_selection.txt`` lists. The long one has the rest, so a new test runs in one of them
without being listed anywhere. Only tests with the marker ``full_size`` have a selection of their own.
"""

from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path

import pytest

LIST_FILE = Path(__file__).parents[1] / "short_selection.txt"
UNIT_TIER = "tests/unit/"
LONG_MARKERS = frozenset({"slow", "hypothesis", "shared_data"})
"""A unit test with one of these markers is not fast. Hypothesis marks property tests by itself."""


@cache
def read_entries() -> tuple[str, ...]:
    """Return the listed files, and the listed test functions as ``FILE::FUNCTION``."""
    lines = (line.partition("#")[0].strip() for line in LIST_FILE.read_text(encoding="utf-8").splitlines())
    return tuple(filter(None, lines))


def is_short(nodeid: str, markers: Collection[str]) -> bool:
    """Return whether a test with these markers belongs to the short selection."""
    if nodeid.startswith(UNIT_TIER) and LONG_MARKERS.isdisjoint(markers):
        return True
    return not {nodeid.partition("::")[0], nodeid.partition("[")[0], nodeid}.isdisjoint(read_entries())


def find_selection(item: pytest.Item) -> str:
    """Return the one selection to which a test belongs."""
    markers = {marker.name for marker in item.iter_markers()}
    if "full_size" in markers:
        return "full-size"
    return "short" if is_short(item.nodeid, markers) else "long"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--selection", choices=("short", "long", "full-size"), default="short", help="The tests to run.")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Do not import test files of which the short selection has nothing."""
    if config.getoption("selection") != "short" or not collection_path.match("test_*.py"):
        return None
    file = collection_path.relative_to(config.rootpath).as_posix()
    is_needed = file.startswith(UNIT_TIER) or any(entry.partition("::")[0] == file for entry in read_entries())
    return None if is_needed else True


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Iterator[None]:
    """Deselect the tests of the other selections, after all plugins have added their markers."""
    yield
    selected, deselected = [], []
    for item in items:
        (selected if find_selection(item) == config.getoption("selection") else deselected).append(item)
    config.hook.pytest_deselected(items=deselected)
    items[:] = selected
