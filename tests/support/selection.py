"""A pytest plugin that divides the tests between `make test` and `make test-long`.

Load it with ``-p tests.support.selection --selection=short`` or ``--selection=long``. The short selection has the fast unit
tests and what ``tests/short_selection.txt`` lists. The long one has the rest, so a new test runs in one of them
without being listed anywhere. Only tests with the marker ``full_size`` have a selection of their own.

The option ``--share`` limits the long selection to some of the shares of `tests.support.shares`.
"""

from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path

import pytest

from tests.support.shares import (
    COMMON,
    COSTS_FILE,
    N_SHARES,
    NUMBERED_SHARES,
    assign_shares,
    find_share_of_commit,
    read_costs,
)

LIST_FILE = Path(__file__).parents[1] / "short_selection.txt"
UNIT_TIER = "tests/unit/"
LONG_MARKERS = frozenset({"slow", "hypothesis", "shared_data"})
"""A unit test with one of these markers is not fast. Hypothesis marks property tests by itself."""

SHARE_FORMS = f"{COMMON}, a number from 1 to {N_SHARES}, or commit for the number that the current commit selects"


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


def resolve_share(name: str, checkout: Path) -> str:
    """Return the share that a value of ``--share`` means."""
    if name == "commit":
        return find_share_of_commit(checkout)
    if name not in {COMMON, *NUMBERED_SHARES}:
        raise pytest.UsageError(f"There is no share {name!r}. Give {SHARE_FORMS}.")
    return name


def describe_shares(shares: list[str]) -> list[str]:
    """Return the lines that name the shares of a run and the command that repeats it. A whole run has none."""
    if not shares:
        return []
    options = " ".join(f"--share={share}" for share in shares)
    return [
        f"Shares of the long tests in this run: {' and '.join(shares)} (of {COMMON} and 1 to {N_SHARES}).",
        f'To repeat it: make test-long ARGS="{options}"',
    ]


def select_shares(items: list[pytest.Item], shares: list[str]) -> list[pytest.Item]:
    """Return the tests of some shares."""
    share_of_file = assign_shares(read_costs(COSTS_FILE))
    return [item for item in items if share_of_file.get(item.nodeid.partition("::")[0], COMMON) in shares]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--selection", choices=("short", "long", "full-size"), default="short", help="The tests to run.")
    parser.addoption(
        "--share",
        action="append",
        default=[],
        help=f"Run only this share of the long tests: {SHARE_FORMS}. It may be repeated.",
    )


def pytest_configure(config: pytest.Config) -> None:
    """Resolve the shares. The workers of xdist inherit the result."""
    if config.option.share and config.getoption("selection") != "long":
        raise pytest.UsageError("--share divides only the tests of `make test-long`")
    config.option.share = [resolve_share(name, config.rootpath) for name in config.option.share]


def pytest_report_header(config: pytest.Config) -> list[str]:
    return describe_shares(config.option.share)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    for line in describe_shares(config.option.share):
        terminalreporter.write_line(line)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Do not import test files of which the short selection has nothing."""
    if config.getoption("selection") != "short" or not collection_path.match("test_*.py"):
        return None
    file = collection_path.relative_to(config.rootpath).as_posix()
    is_needed = file.startswith(UNIT_TIER) or any(entry.partition("::")[0] == file for entry in read_entries())
    return None if is_needed else True


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Iterator[None]:
    """Deselect the tests of the other selections and shares, after all plugins have added their markers.

    The files of all shares have been imported by then, so a broken import fails every run.
    """
    yield
    selected = [item for item in items if find_selection(item) == config.getoption("selection")]
    if config.option.share:
        selected = select_shares(selected, config.option.share)

    config.hook.pytest_deselected(items=list(set(items) - set(selected)))
    items[:] = selected
