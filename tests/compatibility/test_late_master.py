"""A night in which version 0.6.0 has erased grades is repaired from what is stored, without its raws."""

import json
import shutil
from contextlib import closing

import pytest

from tests.compatibility.archives import unpack
from tests.compatibility.read_folder import find_lost
from tests.compatibility.write_kept_results import DAY_OBS, GONE, describe_night
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import SMALL_CAMERA, open_installation
from tests.support.older_results import open_migrated
from tests.support.waiting import wait_until


@pytest.mark.parametrize("stage", ["waiting", "expired"])
def test_the_first_summaries_and_the_results_are_still_stored(stage, tmp_path):
    folder = unpack("1ca9a94a") / "late_master" / stage
    answers = json.loads((folder / "answers.json").read_text())
    originals = [answers["before"][index] for index in GONE]
    assert [original["grade"] for original in originals] == ["good", "good", "bad"]
    assert [answers["after"][index]["grade"] for index in GONE] == ["cannot_tell", "cannot_tell", "bad"]

    with closing(open_migrated(shutil.copy(folder / "data/results.sqlite", tmp_path))) as results:
        for original in originals:
            exposure, version = original["exposure"], original["version"]
            summary = results.summary_version(
                SMALL_CAMERA, exposure, run="prompt", pipeline="quicklook", version=version
            )
            assert summary.verdict.judgement == original["grade"]
            assert list(find_lost(original["metrics"], summary.metrics, "")) == []

            (result,) = results.results(exposure)
            assert result.metrics["n_stars"] == original["metrics"]["n_stars_median"]
            assert (folder / "data/products" / result.products["stars"]).is_file()


@pytest.fixture(params=["waiting", "expired"])
def damaged(request, tmp_path):
    shutil.copytree(unpack("1ca9a94a") / "late_master" / request.param, tmp_path / "site")
    return open_installation(tmp_path / "site", SMALL_CAMERA)


def list_unrepaired(system):
    before = json.loads((system.folder / "answers.json").read_text())["before"]
    with closing(open_migrated(str(system.folder / "data/results.sqlite"))) as results:
        now = describe_night(results)
    return [
        lost
        for index in GONE
        for field in ("grade", "metrics")
        for lost in find_lost(before[index][field], json.loads(json.dumps(now[index][field])), field)
    ]


def test_the_first_command_that_reads_the_migrated_night_has_its_grades_back(damaged):
    assert run_rapid("migrate", env=damaged.environment).returncode == 0
    done = run_rapid("night", "keep", DAY_OBS, env=damaged.environment)
    assert "5 Good, 1 Bad;" in done.stderr
    assert "not processed yet" not in done.stderr
    assert list_unrepaired(damaged) == []


@pytest.mark.slow("starts all roles")
def test_a_running_system_repairs_the_night_and_says_what_it_could_not_redo(damaged):
    def has_ended():
        # Other jobs may still run when the first sentence appears.
        notes = run_rapid("night", "keep", DAY_OBS, env=damaged.environment).stderr
        return "The earlier results of 3 exposures are kept" in notes and "may still change" not in notes

    damaged.environment["RAPID_BUILD_CALIBS"] = "true"
    with damaged.running(popen=ForkedProcess):
        wait_until(lambda: not list_unrepaired(damaged))
        wait_until(has_ended, interval_s=1)
    assert list_unrepaired(damaged) == []
