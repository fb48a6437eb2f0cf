"""A pytest plugin that orders the test files so that the cores are rarely idle, during a run and at its end.

Load it with ``-p tests.support.order``. The longest files start first: a file with one of the slowest tests, which each
run lists, belongs in `FIRST`. The unit tests, which only compute, are spread between the others, of which many wait.
"""

import pytest

FIRST = (
    "tests/system/rapid/test_lsstcam_day.py",
    "tests/system/rapid/test_auxtel_day.py",
    "tests/system/payloads",
    "tests/system/test_benchmarks.py",
    "tests/system/docs",
    "tests/system/chaos",
    "tests/system/replay",
    "tests/system/cluster",
    "tests/system",
    "tests/integration/rapid/display",
    "tests/integration/rapid/outside/kafka/test_relay.py",
    "tests/compatibility",
    "tests/integration/rapid/outside/arrival/test_directory.py",
    "tests/integration/payloads/truth",
    "tests/integration/rapid/stores/test_silent_server.py",
    "tests/integration/payloads",
    "tests/integration/rapid/outside/arrival/test_bucket.py",
    "tests/integration/rapid/test_what_is_loaded.py",
    "tests/integration/rapid/head/calibs",
    "tests/integration/rapid/outside",
    "tests/integration/rapid/head",
    "tests/integration/rapid/ingest",
    "tests/integration/rapid/publish",
    "tests/integration/rapid/coordination",
)
"""Folders and files in the order in which they start. All others follow in the order of collection.

Files that mostly wait stand apart from each other, so that they do not occupy all test processes at once.
"""

UNIT_TIER = "tests/unit/"

KEPT_TOGETHER = (
    "tests/integration/rapid/display",
    "tests/integration/payloads/truth",
    "tests/integration/rapid/publish/alerts",
)
"""Folders with fixtures of package scope, which a test from elsewhere would tear down."""


def find_position(block: str) -> int:
    """Return the position of a file or folder in the order."""
    return next((position for position, path in enumerate(FIRST) if block.startswith(path)), len(FIRST))


def find_block(nodeid: str) -> str:
    """Return the file or folder whose tests run without others between them."""
    return next((folder for folder in KEPT_TOGETHER if nodeid.startswith(folder)), nodeid.partition("::")[0])


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Sort the tests, so that the unit tier and the others advance by the same fraction of their files."""
    blocks = sorted(dict.fromkeys(find_block(item.nodeid) for item in items), key=find_position)
    unit = [block for block in blocks if block.startswith(UNIT_TIER)]
    others = [block for block in blocks if not block.startswith(UNIT_TIER)]
    fractions = {block: index / len(group) for group in (unit, others) for index, block in enumerate(group)}
    items.sort(key=lambda item: fractions[find_block(item.nodeid)])
