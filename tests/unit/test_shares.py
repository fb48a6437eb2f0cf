"""The shares of the long tests, of which continuous integration runs one."""

import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest
import yaml

from tests.support.paths import ROOT
from tests.support.shares import (
    COMMON,
    COSTS_FILE,
    NUMBERED_SHARES,
    RECORDED_NIGHTS,
    FileCost,
    assign_shares,
    find_share_of_commit,
    read_costs,
)
from tests.support.waiting import TIMEOUT_S

NEW_FILE = "tests/system/test_unmeasured.py"


def commit(folder: Path, message: str) -> None:
    """Make an empty commit whose hash is the same in every run."""
    facts = {"NAME": "test", "EMAIL": "test@example.org", "DATE": "2026-11-20T12:00:00Z"}
    environment = {f"GIT_{role}_{name}": value for role in ("AUTHOR", "COMMITTER") for name, value in facts.items()}
    for words in (["init", "-q"], ["commit", "-q", "--allow-empty", "-m", message]):
        subprocess.run(["git", *words], cwd=folder, env=environment | {"PATH": os.environ["PATH"]}, check=True)


def run_long_tests(folder: Path, *options: str) -> subprocess.CompletedProcess[str]:
    plugins = ["--disable-plugin-autoload", "-pxdist.plugin", "-ptests.support.selection", "-ptests.support.slowest"]
    command = [sys.executable, "-P", "-m", "pytest", *plugins, "--selection=long", "--times=times", *options]
    command.append("--basetemp=scratch")  # Otherwise it would clean up the folders of earlier runs.
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S)


def list_measured_files(folder: Path) -> set[str]:
    return {cost.name for cost in read_costs(folder / "times/files.csv")}


@pytest.fixture
def files(tmp_path) -> dict[str, str]:
    """Write a project with a passing test in each share and a skipped one, and return the former's files by share."""
    shares = assign_shares(read_costs(COSTS_FILE))
    files = {share: name for name, share in shares.items()} | {COMMON: NEW_FILE}
    for name in files.values():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("import pytest\n@pytest.mark.slow\ndef test_it(): pass\n")
    (tmp_path / "tests/test_skipped.py").write_text("import pytest\ndef test_it(): pytest.skip()\n")
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = slow\naddopts = --import-mode=importlib\n")
    return files


def test_every_file_with_a_cost_exists():
    names = [RECORDED_NIGHTS, *(cost.name for cost in read_costs(COSTS_FILE))]
    missing = [name for name in names if not (ROOT / name).is_file()]
    assert missing == [], f"Rename or delete these rows of {COSTS_FILE}."


def test_cheap_files_and_the_recorded_nights_are_in_no_numbered_share():
    costs = [FileCost("many", 50.0, 100), FileCost("few", 50.0, 2), FileCost(RECORDED_NIGHTS, 200.0, 2)]
    assert assign_shares(costs) == {"few": "1"}


def test_the_shares_cost_about_the_same_whatever_the_order_of_the_table():
    costs = read_costs(COSTS_FILE)
    shares = assign_shares(costs)
    assert assign_shares(reversed(costs)) == shares

    totals_s = Counter()
    for cost in costs:
        totals_s[shares.get(cost.name, COMMON)] += cost.core_s
    numbered_s = [totals_s[share] for share in NUMBERED_SHARES]
    assert max(numbered_s) < 1.2 * min(numbered_s), "Split the most costly file."


def test_the_hosted_workflow_runs_every_share():
    workflow = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())
    assert [str(share) for share in workflow["jobs"]["test"]["strategy"]["matrix"]["share"]] == [
        COMMON,
        *NUMBERED_SHARES,
    ]


def test_a_copy_without_history_runs_the_first_share_and_says_so(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("GIT_CEILING_DIRECTORIES", str(tmp_path.parent))
    assert find_share_of_commit(tmp_path) == "1"
    assert "The commit is unknown" in capsys.readouterr().err


@pytest.mark.slow("makes many commits")
def test_commits_select_every_share(tmp_path):
    selected = set()
    for index in range(60):
        commit(tmp_path, str(index))
        selected.add(find_share_of_commit(tmp_path))
    assert selected == set(NUMBERED_SHARES)


@pytest.mark.slow("starts pytest for each share")
def test_each_file_runs_in_one_share_and_all_run_without_the_option(files, tmp_path):
    for share in (COMMON, *NUMBERED_SHARES):
        assert run_long_tests(tmp_path, f"--share={share}").returncode == 0
        assert list_measured_files(tmp_path) == {files[share]}

    assert run_long_tests(tmp_path).returncode == 0
    assert list_measured_files(tmp_path) == set(files.values())


@pytest.mark.slow("starts pytest with a worker")
def test_a_failed_run_ends_with_the_command_that_repeats_the_share_of_its_commit(files, tmp_path):
    commit(tmp_path, "first")
    share = find_share_of_commit(tmp_path)
    (tmp_path / NEW_FILE).write_text("def test_it(): assert False\n")

    done = run_long_tests(tmp_path, "-n1", "--share=common", "--share=commit")
    assert done.returncode == pytest.ExitCode.TESTS_FAILED
    assert list_measured_files(tmp_path) == {NEW_FILE, files[share]}
    assert re.findall(r"make test-long .*", done.stdout) == 2 * [
        f'make test-long ARGS="--share=common --share={share}"'
    ]


@pytest.mark.slow("starts pytest")
@pytest.mark.parametrize(
    ("options", "message"),
    [("--share=0", "There is no share '0'. Give common, a number"), ("--share=1 --selection=short", "make test-long")],
)
def test_an_impossible_share_is_refused(tmp_path, options, message):
    done = run_long_tests(tmp_path, *options.split())
    assert done.returncode == pytest.ExitCode.USAGE_ERROR
    assert message in done.stderr
