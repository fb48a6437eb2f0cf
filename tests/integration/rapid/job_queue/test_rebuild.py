"""The format of the job queue, and the rebuild of an older one."""

import json
from collections.abc import Iterator

import pytest
import redis

from rapid.errors import StoreError
from rapid.ingest.store import claim_files, own_queue, queue_files, unfinished_files
from rapid.job_queue.client import JobQueue
from rapid.job_queue.library import QUEUE_FORMAT, call_function
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerMode, WorkerSpec
from rapid.job_queue.rebuild import is_outdated, rebuild_if_outdated
from tests.support.valkey import serve_valkey

BATCH = BatchSpec(
    key=BatchKey(exposure_id=2026112000001, pipeline="quicklook"),
    camera="LSSTCam",
    image_type="science",
    expected=frozenset({94}),
    raws={94: "/raws/one.fits"},
)


@pytest.fixture
def job_queue(tmp_path) -> Iterator[JobQueue]:
    with serve_valkey(tmp_path) as valkey, JobQueue(valkey.url, "LSSTCam", outage_s=0.1) as opened:
        yield opened


@pytest.fixture
def client(job_queue) -> Iterator[redis.Redis]:
    with redis.Redis.from_url(job_queue.connection.url) as opened:
        yield opened


def set_format(job_queue: JobQueue, client: redis.Redis, number: int) -> None:
    client.hset(f"{job_queue.prefix}control", "format", number)


def test_an_empty_job_queue_gets_its_format_from_the_first_head(job_queue, client):
    job_queue.post(BATCH)
    assert not job_queue.execute(is_outdated)
    job_queue.acquire_leadership("head/1", ttl_ms=60_000)
    assert int(client.hget(f"{job_queue.prefix}control", "format")) == QUEUE_FORMAT


def test_a_newer_job_queue_is_neither_used_nor_rebuilt(job_queue, client):
    job_queue.post(BATCH)
    set_format(job_queue, client, QUEUE_FORMAT + 1)
    keys = set(client.keys())

    job_queue.execute(rebuild_if_outdated)
    with pytest.raises(StoreError, match="a newer version has written the job queue"):
        job_queue.claim(WorkerSpec(worker_id="w"))
    assert set(client.keys()) == keys


def test_a_rebuild_drops_the_jobs_and_keeps_the_ingests_the_mode_and_other_cameras(job_queue, client):
    ingests = own_queue(job_queue.prefix, "ingest@summit")
    job_queue.execute(queue_files, ["s3://raws/taken.fits", "s3://raws/waiting.fits"])
    taken = job_queue.connection.run(claim_files(ingests, 1))
    job_queue.set_mode(WorkerMode.WAITING)
    job_queue.post(BATCH)
    client.set("rapid:{LATISS}:batch:prompt.2026112000001.quicklook", "of another camera")
    set_format(job_queue, client, QUEUE_FORMAT - 1)

    job_queue.execute(rebuild_if_outdated)

    assert job_queue.state(BATCH.key) is None
    assert job_queue.status().mode is WorkerMode.WAITING
    assert job_queue.connection.run(unfinished_files(ingests)) == taken
    assert len(job_queue.connection.run(claim_files(ingests, 5))) == 1
    assert client.exists("rapid:{LATISS}:batch:prompt.2026112000001.quicklook")


def test_a_rebuild_unpacks_the_records_of_requests_and_passes_over_damaged_ones(job_queue, client):
    spec = {"select": {"exposures": [2026112000001]}}
    packed = {"request_id": "1-0", "outside": {"packed": json.dumps({"spec": spec})}}
    client.set(f"{job_queue.prefix}request:1-0", json.dumps(packed), ex=3600)
    unchanged = {f"{job_queue.prefix}request:2-0": b'{"repeats":"1-0"}', f"{job_queue.prefix}request:3-0": b"{damaged"}
    client.mset(unchanged)
    set_format(job_queue, client, QUEUE_FORMAT - 1)

    job_queue.execute(rebuild_if_outdated)

    assert json.loads(client.get(f"{job_queue.prefix}request:1-0")) == {
        "request_id": "1-0",
        "spec": spec,
        "outside": {},
    }
    assert client.ttl(f"{job_queue.prefix}request:1-0") > 0
    assert client.mget(list(unchanged)) == list(unchanged.values())


def test_a_rebuild_waits_until_the_older_head_has_stopped(job_queue, client):
    token, _ = job_queue.acquire_leadership("old/1", ttl_ms=60_000)
    assert token
    job_queue.post(BATCH)
    client.hdel(f"{job_queue.prefix}control", "format")

    with pytest.raises(StoreError, match="the head of an older version still leads"):
        job_queue.execute(rebuild_if_outdated)
    assert client.exists(f"{job_queue.prefix}batch:{BATCH.key.id}")

    client.hset(f"{job_queue.prefix}leader", "until_ms", 0)
    job_queue.execute(rebuild_if_outdated)
    assert not job_queue.execute(is_outdated)


def test_a_slower_head_does_not_delete_the_jobs_of_the_rebuilt_queue(job_queue, client):
    job_queue.post(BATCH)
    set_format(job_queue, client, QUEUE_FORMAT - 1)
    slow_rebuild = rebuild_if_outdated(job_queue.prefix)
    command = next(slow_rebuild)
    while command.args[:2] != call_function("rebuild_delete", "").args[:2]:
        reply = client.execute_command(*command.args)
        command = slow_rebuild.send(reply)

    job_queue.execute(rebuild_if_outdated)
    job_queue.post(BATCH)
    client.execute_command(*command.args)

    assert job_queue.claim(WorkerSpec(worker_id="w")) is not None
