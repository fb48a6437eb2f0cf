"""When the server's clock is stepped during an exposure, its summary still comes in time, and leases hold."""

import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.job_queue.jobs import make_spec, worker
from tests.support.waiting import TIMEOUT_S

FAKETIME_LIBRARY = next(Path("/usr/lib").glob("*/faketime/libfaketime.so.1"), None)
HOUR_S = 3600

pytestmark = [
    pytest.mark.usefixtures("running_clock"),
    pytest.mark.skipif(
        FAKETIME_LIBRARY is None and not shutil.which("faketime"), reason="needs libfaketime: apt-get install faketime"
    ),
]


class SteppedServer:
    """A Valkey whose clock can be set: the clock of this machine stays as it is."""

    def __init__(self, folder: Path, monkeypatch) -> None:
        self._offset_file = folder / "ahead"
        self._write(0)
        with monkeypatch.context() as patch:
            patch.setenv("LD_PRELOAD", str(FAKETIME_LIBRARY))
            patch.setenv("FAKETIME_TIMESTAMP_FILE", str(self._offset_file))
            patch.setenv("FAKETIME_NO_CACHE", "1")
            patch.setenv("FAKETIME_DONT_FAKE_MONOTONIC", "1")
            self.valkey = EmbeddedValkey(folder / "valkey").start()

    def set_ahead(self, seconds: int) -> None:
        """Step the clock, and wait until the server has noticed. It reads the time every half millisecond."""
        self._write(seconds)
        with redis.Redis.from_url(self.valkey.url) as client:
            while abs(client.time()[0] - time.time() - seconds) > 2:  # noqa: TID251 - the clock without its step
                pass

    def _write(self, seconds: int) -> None:
        new = self._offset_file.with_suffix(".new")
        new.write_text(f"{seconds:+d}")
        new.replace(self._offset_file)


@pytest.fixture
def server(tmp_path, monkeypatch):
    stepped = SteppedServer(tmp_path, monkeypatch)
    yield stepped
    stepped.valkey.stop()


def test_a_summary_is_due_in_time_when_the_clock_is_set_back(server):
    server.set_ahead(HOUR_S)
    job_queue = JobQueue(server.valkey.url, "LSSTCam", lease_ms=int(1000 * TIMEOUT_S))
    job_queue.load_lua_functions()
    job_queue.run_timers(timeout_s=0)
    begin = time.monotonic()
    job_queue.post(make_spec(1, [0, 1], gather_timeout_ms=1_500))
    first, second = job_queue.claim(worker("w1")), job_queue.claim(worker("w2"))
    job_queue.complete(first, {"n": 1})
    server.set_ahead(0)
    with ThreadPoolExecutor(1) as pool:
        due = pool.submit(job_queue.next_gather, "g0", timeout_s=TIMEOUT_S)
        job_queue.run_timers(timeout_s=2)
        assert due.result().finished == {first.detector}
    assert time.monotonic() - begin > 1.0, "the summary came before its time"
    counters = job_queue.status().counters
    assert counters["clock_steps"] == 1
    assert "leases_lost" not in counters
    job_queue.complete(second, {"n": 1})  # its lease holds


def test_nothing_is_lost_when_the_clock_is_set_ahead(server):
    job_queue = JobQueue(server.valkey.url, "LSSTCam", lease_ms=int(1000 * TIMEOUT_S))
    job_queue.load_lua_functions()
    job_queue.tick()
    job_queue.post(make_spec(1, [0, 1], gather_timeout_ms=1_500))
    job_queue.complete(job_queue.claim(worker("w1")), {"n": 1})
    job_queue.claim(worker("w2"))
    server.set_ahead(HOUR_S)
    partial = job_queue.next_gather("g0", timeout_s=TIMEOUT_S)
    job_queue.complete_gather(partial)
    job_queue.advance_clock(10_000)  # the job was taken back, and waits a little before it is given again
    job_queue.complete(job_queue.claim(worker("w2")), {"n": 1})
    job_queue.advance_clock(60_000)
    assert job_queue.next_gather("g0", timeout_s=TIMEOUT_S).finished == {0, 1}


def test_jobs_and_summaries_keep_their_time_when_the_clock_is_set_ahead_and_back_under_a_head(server):
    gather_timeout_ms = int(1000 * TIMEOUT_S)
    lease_ms = 3 * gather_timeout_ms  # Both are far below the step of an hour.
    job_queue = JobQueue(server.valkey.url, "LSSTCam", lease_ms=lease_ms)
    job_queue.load_lua_functions()
    job_queue.acquire_leadership("h", ttl_ms=lease_ms)
    job_queue.post(make_spec(1, [0, 1], gather_timeout_ms=gather_timeout_ms))
    first, second = job_queue.claim(worker("w1")), job_queue.claim(worker("w2"))
    job_queue.complete(first, {"n": 1})
    for ahead_s in (HOUR_S, 0):
        server.set_ahead(ahead_s)
        job_queue.tick()
        assert job_queue.next_gather("g0", timeout_s=0.1) is None, "the summary came before its time"
        assert job_queue.acquire_leadership("h", ttl_ms=lease_ms)[0]
    job_queue.advance_clock(gather_timeout_ms)
    assert job_queue.next_gather("g0", timeout_s=0).finished == {first.detector}
    job_queue.complete(second, {"n": 1})  # its lease holds
    counters = job_queue.status().counters
    assert counters["clock_steps"] >= 2  # A stall of this test counts as a further step.
    assert "leases_lost" not in counters


@pytest.mark.parametrize("is_back", [False, True], ids=["a pause of all processes", "a step back"])
def test_the_summary_of_a_complete_exposure_is_due_at_once(server, is_back):
    server.set_ahead(HOUR_S)
    job_queue = JobQueue(server.valkey.url, "LSSTCam")
    job_queue.load_lua_functions()
    job_queue.acquire_leadership("h", ttl_ms=600_000)
    job_queue.post(make_spec(1, [0]))
    job = job_queue.claim(worker("w1"))
    if not is_back:
        server.set_ahead(HOUR_S + 7)
    job_queue.complete(job, {"n": 1})
    if is_back:
        server.set_ahead(0)
    gather = job_queue.next_gather("g0", timeout_s=0.05)
    assert gather is not None, "the summary waits for the clock"
    assert gather.finished == {0}
    assert job_queue.status().counters["clock_steps"] == 1


def test_a_dead_head_does_not_stop_the_clock(server):
    job_queue = JobQueue(server.valkey.url, "LSSTCam", lease_ms=8_000)
    job_queue.load_lua_functions()
    job_queue.acquire_leadership("h", ttl_ms=10_000)
    job_queue.post(make_spec(1, [0]))
    job_queue.claim(worker("w1"))
    for ahead_s in (10, 20, 30):
        server.set_ahead(ahead_s)
        job_queue.tick()
    assert job_queue.status().counters["leases_lost"] == 1


def test_a_standby_takes_over_soon_from_a_dead_head_when_the_clock_is_set_back(server):
    server.set_ahead(HOUR_S)
    job_queue = JobQueue(server.valkey.url, "LSSTCam")
    job_queue.load_lua_functions()
    assert job_queue.acquire_leadership("h0", ttl_ms=2_000)[0]
    server.set_ahead(0)
    token, wait_s = job_queue.acquire_leadership("h1", ttl_ms=2_000)
    assert token == 0
    assert wait_s <= 2.0


def test_a_head_stays_the_leader_when_the_clock_is_stepped(server):
    job_queue = JobQueue(server.valkey.url, "LSSTCam")
    job_queue.load_lua_functions()
    token = job_queue.acquire_leadership("h0", ttl_ms=2_000)[0]
    for ahead_s in (HOUR_S, 0):
        server.set_ahead(ahead_s)
        assert job_queue.acquire_leadership("h1", ttl_ms=2_000)[0] == 0
        assert job_queue.acquire_leadership("h0", ttl_ms=2_000)[0] == token
