"""Divide the files of the long tests into shares of equal cost, of which continuous integration runs one.

The share `COMMON` runs every time. It has all but the dearest files, the recorded nights, the storage plan, and all files
without a measured cost.
"""

import csv
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

COSTS_FILE = Path(__file__).parents[1] / "long_costs.csv"
"""A copy of ``build/test-times/long/files.csv`` from a run of all long tests."""

COMMON = "common"
N_SHARES = 8
"""The number of shares besides `COMMON`. The hosted workflow lists them too."""

NUMBERED_SHARES = tuple(str(number) for number in range(1, N_SHARES + 1))

MAX_CHEAP_CORE_S = 1.5
"""Maximum mean CPU time of a test in a cheap file. Such files have most of the tests, but a small part of the cost."""

MIN_DEAR_CORE_S = 40.0
"""CPU time from which a file is one of the dearest, unless its tests are cheap."""

RECORDED_NIGHTS = "tests/system/replay/test_nights.py"
STORAGE_PLAN = "tests/system/test_storage_plan.py"
GIT_TIMEOUT_S = 30


class FileCost(NamedTuple):
    """The measured cost of the long tests of a file."""

    name: str
    core_s: float
    n_tests: int

    @property
    def is_cheap(self) -> bool:
        """Whether its tests are cheap enough to run for every commit."""
        return self.core_s < MIN_DEAR_CORE_S or self.core_s <= MAX_CHEAP_CORE_S * self.n_tests


def read_costs(path: Path) -> list[FileCost]:
    """Read a table that `tests.support.slowest` has written."""
    with path.open(newline="", encoding="utf-8") as file:
        return [FileCost(row["name"], float(row["core_s"]), int(row["n_tests"])) for row in csv.DictReader(file)]


def assign_shares(costs: Iterable[FileCost]) -> dict[str, str]:
    """Return the share of each costly file by its name. All other files belong to `COMMON`."""
    costly = [cost for cost in costs if not cost.is_cheap and cost.name not in {RECORDED_NIGHTS, STORAGE_PLAN}]
    totals_s = dict.fromkeys(NUMBERED_SHARES, 0.0)

    shares = {}
    for cost in sorted(costly, key=lambda cost: (-cost.core_s, cost.name)):
        smallest = min(totals_s, key=totals_s.get)
        shares[cost.name] = smallest
        totals_s[smallest] += cost.core_s
    return shares


def find_share_of_commit(checkout: Path) -> str:
    """Return the share that the hash of the current commit selects, or the first one in a copy without git's history."""
    command = ["git", "rev-parse", "HEAD"]
    try:
        commit = subprocess.check_output(command, cwd=checkout, text=True, timeout=GIT_TIMEOUT_S)
    except (OSError, subprocess.SubprocessError):
        print("The commit is unknown, so the first share runs.", file=sys.stderr)
        return NUMBERED_SHARES[0]
    return NUMBERED_SHARES[int(commit, 16) % N_SHARES]
