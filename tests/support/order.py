"""A pytest plugin that starts the longest test files first, so that no core is idle at the end of a run.

Load it with ``-p tests.support.order``. A file with one of the slowest tests, which each run lists, belongs in `FIRST`.
"""

import pytest

FIRST = (
    "tests/system/docs",
    "tests/system/chaos",
    "tests/system/replay",
    "tests/system/cluster",
    "tests/system/rapid",
    "tests/integration/rapid/display",
    "tests/compatibility",
    "tests/system/examples",
    "tests/integration/rapid/head",
    "tests/integration/rapid/board",
    "tests/integration/payloads",
)
"""Folders and files in the order in which they start. All others follow in the order of collection."""


def find_position(nodeid: str) -> int:
    """Return the position of a test's file in the order."""
    return next((position for position, path in enumerate(FIRST) if nodeid.startswith(path)), len(FIRST))


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Sort the tests. Those of one folder stay together, because they share fixtures."""
    items.sort(key=lambda item: find_position(item.nodeid))
