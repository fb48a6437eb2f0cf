"""`rapid up` with a Butler repository ingests every raw once, even if the ingest process is killed."""

import os
import shutil
import signal
import sqlite3
from collections.abc import Callable
from pathlib import Path

import pytest
from lsst.daf.butler import Butler

from rapid.ingest import store
from rapid.job_queue.client import JobQueue
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.waiting import TIMEOUT_S, wait_until

SCIENCE = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]
RUN = "SmallCam9/raw/all"


@pytest.fixture
def folder(tmp_path, monkeypatch) -> Path:
    adopt_small_camera(tmp_path, monkeypatch)
    (tmp_path / "raws").mkdir()
    return tmp_path


def take(folder: Path, seq_num: int) -> int:
    """Take an exposure; return its id."""
    (exposure_id,) = take_all(make_plan(SCIENCE, first_seq_num=seq_num, stars_per_detector=1), folder / "raws")
    return exposure_id


def wait_for_announced(job_queue: JobQueue, exposure_id: int, *, n: int = 9) -> None:
    """Wait until ``n`` detectors of an exposure were announced as ingested."""
    last = "0-0"
    for _ in range(120):
        if len(job_queue.execute(store.get_announced, exposure_id)) >= n:
            return
        for entry_id, _message in job_queue.execute(store.follow_ingested, last, timeout_s=2.0):
            last = entry_id
    pytest.fail(f"{exposure_id} was not ingested")


def wait_for_status(job_queue: JobQueue, condition: Callable[[store.IngestStatus], bool]) -> None:
    """Wait until the status of the ingest process, which it writes every few seconds, meets a condition."""
    wait_until(
        lambda: any(condition(status) for status in job_queue.execute(store.get_statuses)),
        "the status of the ingest process",
    )


def raws_in(repo: Path) -> list[tuple[int, int]]:
    """Return exposure and detector of every raw in a repository, as a plain client finds them."""
    with Butler.from_config(str(repo)) as butler:
        refs = butler.query_datasets("raw", collections=RUN, limit=None)
    return sorted((int(ref.dataId["exposure"]), int(ref.dataId["detector"])) for ref in refs)


def test_raws_copied_in_are_in_the_butler_once_though_ingest_is_killed_in_the_middle_of_a_batch(folder):
    repo = folder / "repo"
    settings = make_settings(
        camera="SmallCam9", raws=str(folder / "raws"), data=folder / "data", butler_repo=str(repo), ingest_batch=4
    )
    supervisor = Supervisor(settings, n_workers=0, with_display=False, backoff_s=0.1)
    supervisor.start()
    try:
        pid = supervisor.processes()["ingest"]
        with JobQueue(supervisor.redis_url, "SmallCam9") as job_queue:
            first = take(folder, 1)
            wait_for_announced(job_queue, first)
            with sqlite3.connect(repo / "gen3.sqlite3", isolation_level=None) as database:
                database.execute("BEGIN IMMEDIATE")  # no batch ends while this lasts
                second = take(folder, 2)
                wait_for_status(job_queue, lambda status: status.n_waiting > 0)
                os.kill(pid, signal.SIGKILL)
                supervisor.wait_for_end("ingest", pid, timeout_s=TIMEOUT_S)
                database.execute("ROLLBACK")
            database.close()
            wait_for_announced(job_queue, second)
            new_pid = supervisor.wait_for_process("ingest", timeout_s=TIMEOUT_S, other_than=pid)
            # The same raws under second names, then a new one. Once that is ingested, the copies have been handled.
            shutil.copytree(folder / "raws" / "20261120", folder / "raws" / "copies")
            third = take(folder, 3)
            wait_for_announced(job_queue, third)
            assert supervisor.processes()["ingest"] == new_pid
            assert job_queue.execute(store.count_failed_files) == 0
    finally:
        supervisor.stop()
    assert supervisor.processes() == {}
    assert raws_in(repo) == [(exposure, detector) for exposure in (first, second, third) for detector in range(90, 99)]
