"""The exposures whose results version 0.7.0 has kept, because their raws were gone when a master came, still have them."""

import json
import shutil
from collections.abc import Iterator
from contextlib import closing

import numpy as np
import pytest

from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.store import ResultsStore
from tests.compatibility.archives import unpack
from tests.compatibility.read_folder import find_lost
from tests.compatibility.write_kept_results import (
    DAY_OBS,
    GONE,
    N_DARKS,
    TRANSPARENCIES,
    describe_night,
    list_sky_summaries,
)
from tests.compatibility.write_nights import OFFSET_ADU, SHAPE, deliver_image, write_raw
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import SMALL_CAMERA, Installation, open_installation
from tests.support.older_results import open_migrated
from tests.support.waiting import wait_until


@pytest.fixture
def system(tmp_path) -> Installation:
    return open_installation(shutil.copytree(unpack("cb0f03b2") / "kept_results", tmp_path / "site"), SMALL_CAMERA)


@pytest.fixture
def results(system) -> Iterator[ResultsStore]:
    with closing(open_migrated(str(system.folder / "data/results.sqlite"))) as store:
        yield store


def assert_as_recorded(system: Installation, results: ResultsStore) -> None:
    """Check the night's summaries, and that those without a raw have their first grades and measurements."""
    recorded = json.loads((system.folder / "answers.json").read_text())
    night = json.loads(json.dumps(describe_night(results)))
    assert list(find_lost(recorded["after"], night, "")) == []

    assert [night[index]["grade"] for index in GONE] == ["good", "good", "bad"]
    for index in GONE:
        assert list(find_lost(recorded["before"][index]["metrics"], night[index]["metrics"], "")) == []


def test_the_summaries_say_which_results_are_kept_and_why(system, results):
    assert_as_recorded(system, results)

    for index, summary in enumerate(list_sky_summaries(results)):
        (result,) = results.results(summary.exposure)
        is_kept = index in GONE
        assert summary.is_complete
        assert ("its raw is gone" in summary.not_redone.get(0, "")) == is_kept
        assert ("dark" in result.provenance.calibs) != is_kept


def test_the_list_of_keepers_counts_the_kept_results_as_final(system):
    notes = run_rapid("night", "keep", DAY_OBS, env=system.environment).stderr
    assert "5 Good, 1 Bad;" in notes
    assert "The earlier results of 3 exposures are kept" in notes
    assert "may still change" not in notes


@pytest.mark.slow("starts all roles")
def test_a_running_system_leaves_the_kept_results_alone(system, results):
    n_summaries = len(list_sky_summaries(results))
    system.environment["RAPID_BUILD_CALIBS"] = "true"

    with system.running(popen=ForkedProcess):
        write_raw(system.folder, DAY_OBS, len(TRANSPARENCIES) + N_DARKS + 1)
        (summary,) = wait_until(lambda: list_sky_summaries(results)[n_summaries:], "the next exposure is processed")
        wait_until(lambda: not DueJobStore(results.engine).list_due(summary.camera), "all marks are cleared")

    assert "dark" in summary.provenance.calibs
    assert_as_recorded(system, results)


@pytest.mark.slow("starts all roles")
def test_another_master_ends_with_summaries_that_say_what_is_kept(system, results):
    """The other raws are gone too by now. The job queue no longer has their batches, so the head enqueues them again."""
    earlier = list_sky_summaries(results)
    first = len(TRANSPARENCIES) + N_DARKS + 1
    system.environment["RAPID_BUILD_CALIBS"] = "true"

    def are_all_kept() -> bool:
        return all(summary.not_redone for summary in list_sky_summaries(results)[: len(earlier)])

    with system.running(popen=ForkedProcess):
        for index in range(first, first + 4):
            image = np.random.default_rng(index).normal(OFFSET_ADU, 5, SHAPE)
            deliver_image(system.folder, image, DAY_OBS, index, "BIAS")
        write_raw(system.folder, DAY_OBS, first + 4)
        wait_until(are_all_kept, "the exposures without a raw have new summaries")

    grades = [summary.verdict.judgement for summary in list_sky_summaries(results)[: len(earlier)]]
    assert grades == [summary.verdict.judgement for summary in earlier]
