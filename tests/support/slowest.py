"""A pytest plugin that lists the slowest tests at the end of a run, with the reason from their ``slow`` marker.

Load it with ``-p tests.support.slowest``. Wall time says little on a busy machine, so the list also has the CPU time of each
test, its fixtures and the child processes that ended during it. The first test of a module or folder is charged for the
fixtures that it shares.

With ``--times FOLDER``, it writes ``tests.csv`` with these times, and ``files.csv`` with the times of each file. The CPU
time of a file also includes processes that outlive a test, such as servers, the browser and those of the fork server.
"""

import contextlib
import csv
import os
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import psutil
import pytest

N_SHOWN = 30
MAX_UNEXPLAINED_S = 20.0
"""A test that takes longer must give a reason in its ``slow`` marker."""
START_CPU_S = pytest.StashKey[float]()
COUNTED_TREE_CPU_S = pytest.StashKey[float]()
IS_LAST_OF_FILE = pytest.StashKey[bool]()


@dataclass
class Duration:
    """The duration of one test, or of those of a file."""

    wall_s: float = 0.0
    cpu_s: float = 0.0
    n_tests: int = 0
    """The number of tests that have run, without skipped ones."""
    reason: str = ""
    file_cpu_s: float = 0.0
    """For the last test of a file, the CPU time of the whole file."""


def read_cpu_s() -> float:
    """Return the CPU seconds of this process and of its children that have ended."""
    return sum(os.times()[:4])


def read_tree_cpu_s() -> float:
    """Return the CPU seconds of this process and all its descendants, including those that are still running."""
    total_s = read_cpu_s()
    for process in psutil.Process().children(recursive=True):
        with contextlib.suppress(psutil.Error):  # It has just ended.
            total_s += sum(process.cpu_times()[:4])
    return total_s


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--times", type=Path, metavar="FOLDER", help="Write the times of tests and files into this folder."
    )


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    item.stash[START_CPU_S] = read_cpu_s()
    item.stash[IS_LAST_OF_FILE] = nextitem is None or nextitem.path != item.path
    item.config.stash.setdefault(COUNTED_TREE_CPU_S, item.stash[START_CPU_S])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Iterator[None]:
    report = yield
    if report.when == "teardown":
        marker = item.get_closest_marker("slow")
        reason = " ".join(marker.args) if marker else ""
        report.user_properties += [("cpu_s", read_cpu_s() - item.stash[START_CPU_S]), ("reason", reason)]
        if item.stash[IS_LAST_OF_FILE]:
            counted_s, item.config.stash[COUNTED_TREE_CPU_S] = item.config.stash[COUNTED_TREE_CPU_S], read_tree_cpu_s()
            report.user_properties += [("file_cpu_s", max(item.config.stash[COUNTED_TREE_CPU_S] - counted_s, 0.0))]
    return report


def write_times(path: Path, durations: dict[str, Duration]) -> None:
    """Write durations with their names as CSV, the largest CPU time first."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w", newline="", encoding="utf-8") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(("core_s", "wall_s", "n_tests", "name"))
        for name, duration in sorted(durations.items(), key=lambda entry: -entry[1].cpu_s):
            if duration.n_tests:  # The cost of skipped tests is unknown.
                writer.writerow((f"{duration.cpu_s:.2f}", f"{duration.wall_s:.2f}", duration.n_tests, name))


class Slowest:
    """Collects what the tests took, wherever they ran."""

    def __init__(self) -> None:
        self.tests: dict[str, Duration] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        duration = self.tests.setdefault(report.nodeid, Duration())
        duration.wall_s += report.duration
        if report.when == "call" and not report.skipped:
            duration.n_tests = 1
        if report.when == "teardown":
            properties = dict(report.user_properties)
            duration.cpu_s, duration.reason = properties["cpu_s"], properties["reason"]
            duration.file_cpu_s = properties.get("file_cpu_s", 0.0)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if (folder := session.config.getoption("times")) is None:
            return
        files: dict[str, Duration] = {}
        for name, duration in self.tests.items():
            total = files.setdefault(name.partition("::")[0], Duration())
            total.wall_s += duration.wall_s
            total.cpu_s += duration.file_cpu_s
            total.n_tests += duration.n_tests
        write_times(folder / "tests.csv", self.tests)
        write_times(folder / "files.csv", files)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if not self.tests:
            return
        total_s = sum(duration.file_cpu_s for duration in self.tests.values())
        terminalreporter.section(
            f"slowest {N_SHOWN} of {len(self.tests)} tests, {total_s / 60:.1f} core-minutes in all"
        )
        terminalreporter.write_line("   wall s   core s")
        for name, duration in sorted(self.tests.items(), key=lambda one: -one[1].wall_s)[:N_SHOWN]:
            reason = duration.reason or ("!! no reason given" if duration.wall_s > MAX_UNEXPLAINED_S else "")
            terminalreporter.write_line(
                f"{duration.wall_s:9.1f}{duration.cpu_s:9.1f}  {name}{'  # ' if reason else ''}{reason}"
            )


def pytest_configure(config: pytest.Config) -> None:
    """Collect where the run is told of: with xdist, in the process that hands the tests out."""
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(Slowest(), "slowest tests")
