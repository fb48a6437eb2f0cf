"""Everyday events with raws (a backlog, odd files, moves, repeats), all seen by one long-running head."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import redis

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Job, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import open_results
from rapid.worker.raw_reader import RawReader
from tests.support.ordinary import move_to, put, put_archive, put_bytes, put_expanding, put_with_odd_name, take_again
from tests.support.raws import make_raw, raw_name
from tests.support.records import make_result, make_summary
from tests.support.waiting import TIMEOUT_S, wait_until

N_BACKLOG_RAWS = 300
"""Number of exposures that exist when the head starts. It is more than the head keeps in memory in full."""

UNREADABLE_SEQ_NUM = 400

EXPANDING_SEQ_NUMS = (501, 502, 503, 504)
MAX_MEMORY = 1 << 30
"""Memory limit of the head [bytes], as in a pod. The small compressed files below expand to half of it."""


class RunningHead:
    """A running head that gets one raw per exposure, as for a small camera."""

    def __init__(self, folder: Path, valkey: EmbeddedValkey) -> None:
        self.raws = folder / "raws"
        self.log = folder / "head.log"
        self.data = folder / "data"
        self.results = open_results(str(self.data / "results.sqlite"))
        self.worker = JobQueue(valkey.url, "LSSTCam")
        self.job_queue = redis.Redis.from_url(valkey.url, decode_responses=True)
        variables = {
            "CAMERA": "LSSTCam",
            "REDIS_URL": valkey.url,
            "DATA": self.data,
            "RAWS": self.raws,
            "RUBINTV": "false",
        }
        # Root may read everything, but a service may not.
        drop_privileges = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []
        self._command = ["prlimit", f"--data={MAX_MEMORY}", *drop_privileges, sys.executable, "-m", "rapid", "head"]
        self._environment = os.environ | {f"RAPID_{name}": str(value) for name, value in variables.items()}
        self.start()

    def start(self) -> None:
        with self.log.open("a") as log:
            self._process = subprocess.Popen(self._command, env=self._environment, stdout=log, stderr=log)

    def stop(self) -> None:
        self._process.terminate()
        self._process.wait(TIMEOUT_S)

    def count_in_log(self, text: str) -> int:
        return self.log.read_text().count(text)

    def posted(self, seq_num: int) -> str | None:
        """Return where workers find the raw of an exposure."""
        return self.job_queue.hget(f"rapid:{{LSSTCam}}:raws:prompt.20261120{seq_num:05d}.quicklook", "94")

    def put(self, seq_num: int, **changes: object) -> Path:
        return put(self.raws, seq_num, **changes)

    def wait(self, ready: Callable[[], object]) -> None:
        wait_until(ready, lambda: self.log.read_text()[-3000:], interval_s=0.1)

    def list_quarantined(self) -> dict[str, str]:
        """Return the error codes of the quarantined raws, by file name."""
        return {record.uri.rpartition("/")[2]: record.code for record in self.results.quarantined("LSSTCam")}

    def claim(self, seq_num: int) -> Job:
        """Claim the job of an exposure, as a worker does. Older jobs that are offered meanwhile are completed."""
        while (job := self.worker.claim(WorkerSpec(worker_id="w"), timeout_s=TIMEOUT_S)) is not None:
            if job.batch.exposure_id == 2026112000000 + seq_num:
                return job
            self.worker.complete(job, {"sky_level_adu": 1.0})
        pytest.fail(f"no job of exposure {seq_num}:\n{self.log.read_text()[-3000:]}")

    def close(self) -> None:
        self.worker.close()
        self.results.close()
        self.stop()


@pytest.fixture(scope="module")
def head(tmp_path_factory) -> Iterator[RunningHead]:
    folder = tmp_path_factory.mktemp("ordinary")
    raws = folder / "raws"
    raws.mkdir()
    for seq_num in range(1, N_BACKLOG_RAWS + 1):
        put(raws, seq_num)
    put(raws, UNREADABLE_SEQ_NUM).chmod(0)  # as from a copy by another user
    put_with_odd_name(raws, make_raw(1))
    put_archive(raws, "MC_O_20261120_archive.fits")
    put_expanding(raws, [f"MC_O_20261120_{number:06d}_R22_S11.fits.gz" for number in EXPANDING_SEQ_NUMS])
    with EmbeddedValkey(folder / "valkey") as valkey:
        head = RunningHead(folder, valkey)
        try:
            yield head
        finally:
            head.close()


@pytest.mark.slow("its fixture writes the raws of this module, and starts a head")
def test_small_files_that_expand_to_much_are_quarantined_and_do_not_kill_the_head(head):
    names = {f"MC_O_20261120_{number:06d}_R22_S11.fits.gz" for number in EXPANDING_SEQ_NUMS}
    head.wait(lambda: names <= head.list_quarantined().keys())


def test_a_small_cameras_backlog_is_queued_newest_first(head):
    head.wait(lambda: head.count_in_log('"exposure posted"') >= N_BACKLOG_RAWS)
    posts = [line for line in head.log.read_text().splitlines() if '"exposure posted"' in line]
    assert any(f"20261120{N_BACKLOG_RAWS:05d}" in line for line in posts[: N_BACKLOG_RAWS // 2]), (
        "the newest came before most others"
    )
    assert all(head.posted(seq_num) for seq_num in range(1, N_BACKLOG_RAWS + 1))
    assert head.count_in_log('"head leads"') == 1


def test_odd_files_are_quarantined_with_their_reason_and_stop_nothing(head):
    odd = {"M\\udcfcller.fits": "raw_bad_name", "MC_O_20261120_archive.fits": "raw_corrupt"}
    head.wait(lambda: odd.items() <= head.list_quarantined().items())
    head.put(401)
    head.wait(lambda: head.posted(401))
    assert head.count_in_log('"head leads"') == 1


def test_a_raw_whose_permissions_are_corrected_later_is_processed_then(head):
    name = raw_name(UNREADABLE_SEQ_NUM)
    head.wait(lambda: head.list_quarantined().get(name) == "raw_unreadable")
    assert not head.posted(UNREADABLE_SEQ_NUM)
    (head.raws / name).chmod(0o644)
    head.wait(lambda: head.posted(UNREADABLE_SEQ_NUM))
    head.wait(lambda: name not in head.list_quarantined())


def test_raws_below_a_linked_folder_come_within_seconds(head):
    disk = head.raws.parent / "disk2"
    disk.mkdir()
    (head.raws / "20261120").symlink_to(disk)
    for seq_num in (402, 403):
        put(disk, seq_num)
        head.wait(lambda: head.posted(seq_num))  # noqa: B023 - waited for at once


def test_a_job_finds_its_raw_where_it_was_moved(head):
    path = head.put(500)
    head.wait(lambda: head.posted(500))
    moved = move_to(head.raws / "older", move_to(head.raws / "archive", path))
    job = head.claim(500)
    assert job.raw_uri == str(path)
    assert RawReader(head.results, str(head.raws)).read(job, load_camera("LSSTCam")).uri == str(moved)
    head.worker.complete(job, {"sky_level_adu": 1.0})


def test_an_exposure_that_is_taken_again_is_processed_again_and_the_night_log_says_so(head):
    path = head.put(501)
    head.wait(lambda: head.posted(501))
    head.worker.complete(head.claim(501), {"sky_level_adu": 1.0})
    take_again(path)
    head.worker.complete(head.claim(501), {"sky_level_adu": 2.0})
    entries = NightLog(head.results.engine)
    assert not entries.entries("LSSTCam"), "with the same start, it was only edited"

    put_bytes(path, make_raw(501).replace(b"T03:00:00", b"T03:05:00"))
    head.worker.complete(head.claim(501), {"sky_level_adu": 3.0})
    head.wait(lambda: entries.entries("LSSTCam", day_obs=20261120))
    (entry,) = entries.entries("LSSTCam", day_obs=20261120)
    assert entry.exposure_id == 2026112000501
    assert "R22_S11" in entry.text


def test_a_head_that_starts_again_reads_no_raw_that_is_done_and_finds_what_was_taken_again_meanwhile(head):
    paths = {}
    for seq_num in (601, 602):
        paths[seq_num] = head.put(seq_num)
        head.worker.complete(head.claim(seq_num), {"sky_level_adu": 1.0})
        head.results.put_result(make_result(seq_num))
        head.results.put_summary(make_summary(seq_num))
    head.stop()
    paths[601].chmod(0)  # reading it would quarantine it
    take_again(paths[602])
    head.start()
    head.worker.complete(head.claim(602), {"sky_level_adu": 2.0})
    head.put(603)
    head.wait(lambda: head.posted(603))
    assert raw_name(601) not in head.list_quarantined()
