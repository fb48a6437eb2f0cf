"""Today's roles continue a night on the Valkey that an older version has left, with finished and waiting batches."""

import shutil
import statistics
from collections.abc import Iterator
from contextlib import AbstractContextManager, closing
from dataclasses import dataclass
from pathlib import Path

import pytest

from payloads.verdict.causes import CauseKind
from rapid.errors import StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import WorkerSpec
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore
from tests.compatibility.archives import unpack
from tests.compatibility.recorded_valkey import load_valkey
from tests.compatibility.write_job_queue import (
    FINISHED,
    LATE_CCDS,
    NIGHT,
    OVERDUE,
    PROVISIONAL,
    QUEUED,
    find_summary,
    wait_for_summary,
)
from tests.compatibility.write_nights import deliver_files
from tests.support.fork_server import ForkedProcess
from tests.support.installation import CAMERA, Installation, open_installation
from tests.support.older_results import open_migrated
from tests.support.valkey import serve_valkey
from tests.support.waiting import wait_until

DETECTORS = {94, 95}


@dataclass
class StoppedNight:
    """A copy of the recorded installation, and a server that has its keys."""

    system: Installation
    redis_url: str
    results: ResultsStore

    def running(self, *roles: str) -> AbstractContextManager[None]:
        """Run some of today's roles."""
        return self.system.running_roles(self.redis_url, *roles, popen=ForkedProcess)

    def list_results(self, *seq_nums: int) -> list[DetectorResult]:
        """Return the stored results of some exposures."""
        return [result for seq_num in seq_nums for result in self.results.results(NIGHT + seq_num)]

    def wait_for_all_ccds(self, seq_num: int) -> ExposureSummary:
        """Wait until an exposure has a complete summary, and return it."""

        def find_complete() -> ExposureSummary | None:
            summary = find_summary(self.results, seq_num)
            return summary if summary and summary.is_complete else None

        return wait_until(find_complete, f"exposure {seq_num} is complete")

    def assert_made_of_all_ccds(self, summary: ExposureSummary) -> None:
        """Check that a summary has the measurements of both CCDs."""
        levels_e = [result.metrics["sky_level_e"] for result in self.results.results(summary.exposure)]
        assert summary.finished == DETECTORS
        assert summary.metrics["sky_level_e_median"] == pytest.approx(statistics.median(levels_e))
        assert not summary.verdict.is_provisional
        assert CauseKind.MISSING_DETECTORS not in [cause.kind for cause in summary.verdict.causes]


@pytest.fixture(params=["cb0f03b2", "ca0dc442"])
def night(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[StoppedNight]:
    folder = shutil.copytree(unpack(request.param) / "job_queue", tmp_path / "site")
    with (
        serve_valkey(tmp_path / "valkey") as valkey,
        closing(open_migrated(str(folder / "data/results.sqlite"))) as results,
    ):
        load_valkey(valkey.url, folder)
        yield StoppedNight(open_installation(folder, CAMERA), valkey.url, results)


def test_no_role_takes_the_older_jobs_before_a_head_has_rebuilt_the_queue(night):
    with JobQueue(night.redis_url, CAMERA, outage_s=0.1) as job_queue:
        for act in (
            lambda: job_queue.claim(WorkerSpec(worker_id="new")),
            job_queue.status,
            job_queue.wait_until_usable,
        ):
            with pytest.raises(StoreError, match="an older version has written the job queue"):
                act()


@pytest.mark.slow("starts several roles, whose worker may compile its kernels")
def test_the_backlog_and_late_raws_are_finished_and_nothing_is_processed_again(night):
    assert night.list_results(*QUEUED) == []
    earlier_results = night.list_results(*FINISHED, *LATE_CCDS)
    earlier = {seq_num: find_summary(night.results, seq_num) for seq_num in (*FINISHED, *LATE_CCDS)}
    assert [summary.n_finished for summary in earlier.values()] == [2, 2, 1, 1]
    assert not earlier[OVERDUE].verdict.is_provisional
    assert earlier[PROVISIONAL].verdict.is_provisional

    with night.running("head", "worker", "gather"):
        for seq_num in QUEUED:
            night.assert_made_of_all_ccds(night.wait_for_all_ccds(seq_num))
        for seq_num in LATE_CCDS:
            deliver_files(night.system.folder, seq_num)
        completed = {seq_num: night.wait_for_all_ccds(seq_num) for seq_num in LATE_CCDS}

    for seq_num, summary in completed.items():
        night.assert_made_of_all_ccds(summary)
        assert summary.version == earlier[seq_num].version + 1

    now_results = night.list_results(*FINISHED, *LATE_CCDS)
    assert [result for result in earlier_results if result not in now_results] == []
    assert [find_summary(night.results, seq_num).version for seq_num in FINISHED] == [1, 1]


def test_the_wait_for_a_raw_that_never_comes_still_ends(night):
    with night.running("head", "gather"), JobQueue(night.redis_url, CAMERA) as job_queue:
        job_queue.set_clock_rate(100)
        wait_for_summary(night.results, PROVISIONAL)

    summary = find_summary(night.results, PROVISIONAL)
    (result,) = night.list_results(PROVISIONAL)
    assert (summary.version, summary.not_arrived, summary.verdict.judgement) == (2, {94}, "bad")
    assert summary.metrics["sky_level_e_median"] == pytest.approx(result.metrics["sky_level_e"])
