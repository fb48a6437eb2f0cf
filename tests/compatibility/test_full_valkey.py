"""An upgrade frees a Valkey that version 0.7.0 has filled with the metrics of finished exposures."""

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
import redis

from rapid.errors import StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import open_results
from tests.compatibility.earlier_programs import check_out
from tests.season.messages import read_messages
from tests.support.night import THREE_DETECTORS, adopt_small_camera, make_plan, take_all
from tests.support.running_day import run_system
from tests.support.users import add_users, url_for_role
from tests.support.waiting import wait_until

N_VISITS = 250
"""Number of visits in a full server, several times as many as count as the newest."""
DETECTORS = range(50)
WORKER = WorkerSpec(worker_id="worker")


def make_key(seq_num: int) -> BatchKey:
    return BatchKey(exposure_id=2026111900000 + seq_num, pipeline="quicklook")


def post(job_queue: JobQueue, seq_num: int) -> None:
    raws = {detector: f"/raws/{seq_num}/{detector}.fits" for detector in DETECTORS}
    camera = job_queue.instrument
    job_queue.post(
        BatchSpec(key=make_key(seq_num), camera=camera, image_type="science", expected=raws.keys(), raws=raws)
    )


def process_visits(url: str, camera: str = "LSSTCam") -> None:
    """Process visits with whichever library the server has."""
    metrics = read_messages().batches["quicklook"].metrics
    with JobQueue(url, camera) as job_queue, redis.Redis.from_url(url) as client:
        for seq_num in range(1, N_VISITS + 1):
            post(job_queue, seq_num)
            while jobs := job_queue.claim_many(WORKER, len(DETECTORS)):
                job_queue.complete_many([(job, metrics) for job in jobs])
            job_queue.complete_gather(job_queue.next_gather("gather", timeout_s=0))
        job_queue.leave(WORKER.worker_id)
        client.xtrim(f"{job_queue.prefix}events", 0, approximate=False)  # They are a small part of a whole night.


def measure_used_bytes(client: redis.Redis) -> int:
    memory = client.info("memory")
    return memory["used_memory"] - memory["mem_not_counted_for_evict"]


@pytest.fixture(scope="module")
def old_library(tmp_path_factory) -> str:
    folder = check_out("cb0f03b2", tmp_path_factory.mktemp("release")) / "rapid/board/dispatch/lua"
    return "\n".join(path.read_text() for path in sorted(folder.glob("*.lua")))


@pytest.fixture
def server(old_library: str, tmp_path: Path) -> Iterator[tuple[str, redis.Redis]]:
    """Yield the URL and a client of a server that has the library of version 0.7.0."""
    with EmbeddedValkey(tmp_path / "valkey") as valkey, redis.Redis.from_url(valkey.url) as client:
        client.config_set("appendonly", "no")
        client.function_load(old_library)
        yield valkey.url, client


@pytest.mark.parametrize("fullness", [0.9, 1.2], ids=["nearly full", "beyond the limit"])
def test_the_new_head_frees_the_server_and_loses_no_work(server, fullness):
    url, client = server
    process_visits(url)
    with JobQueue(url, "LSSTCam") as old_head:
        post(old_head, N_VISITS + 1)
    client.rpush(answer_key := "rapid:{LSSTCam}:answer:1-0", "{}")
    add_users(url, "LSSTCam")
    limit = round(measure_used_bytes(client) / fullness)
    client.config_set("maxmemory", limit)

    with JobQueue(url_for_role("head", url), "LSSTCam", outage_s=1) as head:
        head.load_lua_functions()

        assert measure_used_bytes(client) < limit / 2
        assert head.state(make_key(1)).finished == set(DETECTORS)
        assert head.claim(WORKER).raw_uri.startswith(f"/raws/{N_VISITS + 1}/")
        assert client.exists(answer_key)
        post(head, N_VISITS + 2)


def test_a_role_that_may_not_load_the_library_deletes_nothing(server):
    url, client = server
    process_visits(url)
    add_users(url, "LSSTCam")
    client.config_set("maxmemory", 1)

    with JobQueue(url_for_role("gather", url), "LSSTCam", outage_s=1) as gather:
        gather.load_lua_functions()
        assert len(gather.state(make_key(1)).metrics) == len(DETECTORS)


def test_a_server_that_is_full_of_something_else_is_reported_and_keeps_it(server):
    url, client = server
    client.set("somebody's", "x" * 10_000_000)
    client.config_set("maxmemory", 5_000_000)

    with JobQueue(url, "LSSTCam", outage_s=0.1) as head, pytest.raises(StoreError, match="maxmemory"):
        head.load_lua_functions()
    assert client.exists("somebody's")


@pytest.mark.slow("starts all roles")
def test_the_roles_start_on_a_full_server_and_judge_the_next_exposure(server, tmp_path, monkeypatch):
    url, client = server
    adopt_small_camera(tmp_path, monkeypatch, only=THREE_DETECTORS)
    process_visits(url, "SmallCam9")
    client.config_set("maxmemory", round(0.95 * measure_used_bytes(client)))

    with run_system(tmp_path, "--camera", str(tmp_path / "SmallCam9.yaml"), "--data", "data", "--redis", url):
        (exposure_id,) = take_all(
            make_plan([{"kind": "science", "n": 1, "physical_filter": "r_57"}]), tmp_path / "raws"
        )
        with closing(open_results(str(tmp_path / "data/results.sqlite"))) as results:
            wait_until(lambda: (summary := results.latest_summary("SmallCam9", exposure_id)) and summary.is_complete)
