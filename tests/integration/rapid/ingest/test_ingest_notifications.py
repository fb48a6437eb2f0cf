"""The inputs of ingest: S3 notifications over HTTP, batches of records, embargo-butler's lists, a watched bucket."""

import json
import socket
from urllib.parse import quote_plus

import httpx
import pytest
import redis

from rapid.errors import ConfigurationError
from rapid.ingest import store
from rapid.ingest.models import IngestStatus
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.bucket import BucketSource
from rapid.rubin.butler.uris import ENDPOINT_VARIABLE, from_butler, set_butler_s3_endpoint, to_butler
from rapid.rubin.ingest.already_ingested import IngestedFiles
from rapid.rubin.ingest.decide import IngestFailureKind, RetryPolicy, RetryStep, decide_retry
from rapid.rubin.ingest.http import NotificationEndpoint, NotificationSettings, ingest_router
from rapid.rubin.ingest.run import check_ingest
from rapid.stores.products.s3 import parse_store_url
from rapid.system.role_settings import get_settings_class
from tests.support.ingest.repository import CAMERA, RUN, SCIENCE_DETECTOR_NAMES, exposure_id, raws_in, write_raw
from tests.support.raws import make_raw, raw_name
from tests.support.s3 import serve_s3
from tests.support.users import add_users, remove_users, url_for_role


@pytest.fixture(scope="module")
def s3():
    with serve_s3() as server:
        yield server


@pytest.fixture
def bucket(s3, monkeypatch, request):
    """A bucket of its own, which the Butler finds by its endpoint."""
    name = "raws-" + str(abs(hash(request.node.name)))[:12]
    url = s3.make_bucket(name)
    monkeypatch.setenv(ENDPOINT_VARIABLE, s3.endpoint_url)
    return parse_store_url(url)


def put(s3, bucket, seq_num: int, detector_name: str, folder: str = "LSSTCam/20261120") -> str:
    key = f"{folder}/{raw_name(seq_num, detector_name)}"
    s3.client().put_object(Bucket=bucket.bucket, Key=key, Body=make_raw(seq_num, *detector_name.split("_")))
    return key


def make_record(bucket: str, key: str, event: str = "ObjectCreated:Put", **more) -> dict:
    return {
        "eventVersion": "2.1",
        "eventSource": "aws:s3",
        "eventName": event,
        "s3": {"bucket": {"name": bucket}, "object": {"key": quote_plus(key, safe="/")}},
        **more,
    }


def make_client(endpoint: NotificationEndpoint, *, allows_no_secret: bool = True) -> httpx.AsyncClient:
    from fastapi import FastAPI

    app = FastAPI()
    app.include_router(ingest_router(endpoint, allows_no_secret=allows_no_secret))
    return httpx.AsyncClient(transport=httpx.ASGITransport(app=app), base_url="http://ingest")


async def test_notifications_of_every_spelling_are_ingested_and_bad_records_stop_no_other(stage, s3, bucket) -> None:
    await stage.start(sources=())
    endpoint = NotificationEndpoint(
        CAMERA, stage.job_queue, NotificationSettings(frozenset({bucket.bucket}), endpoint_url=bucket.endpoint_url)
    )
    keys = [put(s3, bucket, 1, SCIENCE_DETECTOR_NAMES[n], folder="a+b & c #1") for n in range(2)]
    async with make_client(endpoint) as client:
        response = await client.post(
            "/notify",
            json={
                "Records": [
                    make_record(bucket.bucket, keys[0]),
                    {"eventName": "ObjectCreated:Put", "s3": None},
                    "no record",
                    make_record(bucket.bucket, keys[1], "s3:ObjectCreated:CompleteMultipartUpload"),
                    make_record(bucket.bucket, keys[1], "s3:ObjectCreated:CompleteMultipartUpload"),
                    make_record(bucket.bucket, keys[0], "s3:ObjectRemoved:Delete"),
                    make_record("somebody-elses", keys[0]),
                    make_record(bucket.bucket, "notes.txt"),
                ]
            },
        )
        assert (response.status_code, response.json()) == (200, {"taken": 3, "ignored": 3, "bad": 2})
        test_event = {"Service": "Amazon S3", "Event": "s3:TestEvent", "Bucket": bucket.bucket}
        response = await client.post("/notify", json=test_event)
        assert (response.status_code, response.json()["taken"]) == (200, 0)
        assert (await client.post("/notify", content=b"{")).json()["bad"] == 1
    await stage.wait_for_announced(1, 2)
    refs = raws_in(stage.repo)
    assert len(refs) == 2
    from lsst.daf.butler import Butler

    with Butler.from_config(str(stage.repo)) as butler:
        raw = butler.get("raw", instrument="LSSTCam", exposure=exposure_id(1), detector=0, collections=RUN)
        uri = str(butler.getURI("raw", instrument="LSSTCam", exposure=exposure_id(1), detector=0, collections=RUN))
    assert raw[0].header["SEQNUM"] == 1
    assert from_butler(uri) == bucket.uri(keys[0])

    async def are_lists_empty() -> bool:
        with redis.Redis.from_url(stage.url) as direct:
            return not direct.keys("*ingest_taken*") and not direct.keys("*ingest_queue*")

    await stage.wait_until(are_lists_empty, "every entry is removed")


async def test_a_batch_of_kafka_records_is_taken_and_a_bad_one_counts(stage, s3, bucket) -> None:
    await stage.start(sources=())
    endpoint = NotificationEndpoint(
        CAMERA, stage.job_queue, NotificationSettings(frozenset({bucket.bucket}), endpoint_url=bucket.endpoint_url)
    )
    keys = [put(s3, bucket, 2, SCIENCE_DETECTOR_NAMES[n]) for n in range(3)]
    first, second, third = ({"Records": [make_record(bucket.bucket, key)]} for key in keys)
    batch = [
        {"topic": "rubin-summit", "partition": 0, "offset": 1, "key": None, "value": first},
        {"topic": "rubin-summit", "value": json.dumps(second)},
        {"topic": "rubin-summit", "value": 7},
        {"topic": "rubin-summit"},
        {"topic": "rubin-summit", "value": {"Event": "s3:TestEvent"}},
    ]
    async with make_client(endpoint) as client:
        response = await client.post("/records", json=batch)
        assert (response.status_code, response.json()) == (200, {"taken": 2, "ignored": 1, "bad": 2})
        response = await client.post("/records", json={"records": [{"value": third}]})
        assert response.json() == {"taken": 1, "ignored": 0, "bad": 0}
        for body in (b"no json", b"7", b'{"records": 1}'):
            assert (await client.post("/records", content=body)).status_code == 422
    assert len(await stage.wait_for_announced(2, 3)) == 3


async def test_without_a_secret_no_notification_is_taken_by_default(stage, s3, bucket) -> None:
    endpoint = NotificationEndpoint(CAMERA, stage.job_queue, NotificationSettings(frozenset({bucket.bucket})))
    notification = {"Records": [make_record(bucket.bucket, put(s3, bucket, 3, SCIENCE_DETECTOR_NAMES[0]))]}
    async with make_client(endpoint, allows_no_secret=False) as client:
        for route, body in (("/notify", notification), ("/records", [{"value": notification}])):
            response = await client.post(route, json=body)
            assert (response.status_code, "RAPID_INGEST_SECRET" in response.text) == (403, True)


def test_buckets_whose_notifications_would_all_be_refused_end_the_role() -> None:
    with pytest.raises(ConfigurationError, match="RAPID_INGEST_SECRET"):
        check_ingest(get_settings_class()(ingest_buckets="raws", ingest_secret=""))
    check_ingest(get_settings_class()(ingest_buckets="raws", ingest_secret="agreed"))
    check_ingest(get_settings_class()(ingest_buckets="raws", ingest_without_secret=True))
    check_ingest(
        get_settings_class()(ingest_buckets="raws", kafka={"servers": "broker:9092", "notifications": ["raws"]})
    )


async def test_a_wrong_secret_is_refused_and_the_right_one_is_not(stage, s3, bucket) -> None:
    endpoint = NotificationEndpoint(
        CAMERA, stage.job_queue, NotificationSettings(frozenset({bucket.bucket}), secret="agreed")
    )
    key = put(s3, bucket, 3, SCIENCE_DETECTOR_NAMES[0])
    async with make_client(endpoint) as client:
        wrong = {"Records": [make_record(bucket.bucket, key, opaqueData="guessed")]}
        assert (await client.post("/notify", json=wrong)).status_code == 403
        plain = {"Records": [make_record(bucket.bucket, key)]}
        plain["Records"][0].pop("opaqueData", None)
        challenge = await client.post("/notify", json=plain)
        assert (challenge.status_code, challenge.headers["WWW-Authenticate"].split()[0]) == (401, "Basic")
        assert (await client.post("/notify", json=plain, auth=("sns", "guessed"))).status_code == 403
        right = {"Records": [make_record(bucket.bucket, key, opaqueData="agreed")]}
        assert (await client.post("/notify", json=right)).json()["taken"] == 1


async def test_without_redis_the_sender_is_asked_to_retry(bucket) -> None:

    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))  # nobody listens here
        async with AsyncJobQueue(f"redis://127.0.0.1:{taken.getsockname()[1]}/0", "LSSTCam", outage_s=0.2) as job_queue:
            endpoint = NotificationEndpoint(CAMERA, job_queue, NotificationSettings(frozenset({"raws"})))
            async with make_client(endpoint) as client:
                body = {"Records": [make_record("raws", f"x/{raw_name(1)}")]}
                assert (await client.post("/notify", json=body)).status_code == 503


async def test_embargo_butlers_lists_are_emptied_and_a_dead_workers_files_go_first(stage, s3, bucket) -> None:
    keys = [put(s3, bucket, 4, SCIENCE_DETECTOR_NAMES[n]) for n in range(3)]
    queue = store.embargo_butler_queue(bucket.bucket, "ingest.test")
    nonsense = [b"\xff\xfe", b"", bucket.bucket.encode(), f"{bucket.bucket}/".encode(), b"/x.fits"]
    with redis.Redis.from_url(stage.url) as client:
        client.lpush(queue.queue, f"{bucket.bucket}/{keys[0]}", *nonsense, f"embargo@{bucket.bucket}/{keys[1]}")
        client.lpush(queue.claimed_list, f"{bucket.bucket}/{keys[2]}")
        await stage.start(sources=(), queues=(queue,))
        assert len(await stage.wait_for_announced(4, 3)) == 3
        assert {failed.code for failed in await stage.wait_for_failed(len(nonsense))} == {"bad_entry"}

        async def all_empty() -> bool:
            return not client.exists(queue.queue, queue.claimed_list)

        await stage.wait_until(all_empty, "both lists are empty")


async def test_a_missing_object_is_retried_and_then_fails(stage, bucket) -> None:
    await stage.start(sources=())
    gone = bucket.uri(f"LSSTCam/{raw_name(5)}")
    await stage.job_queue.execute(store.queue_files, [gone, "/nowhere/" + raw_name(6)])
    records = {make_record.uri: make_record for make_record in await stage.wait_for_failed(2)}
    assert {make_record.code for make_record in records.values()} == {"file_gone"}
    assert records[gone].attempts == 3


async def test_a_failed_file_is_ingested_after_a_repair_and_a_retry(stage, tmp_path) -> None:
    await stage.start(sources=())
    path = tmp_path / raw_name(7)
    await stage.job_queue.execute(store.queue_files, [str(path)])
    await stage.wait_for_failed(1)
    write_raw(tmp_path, 7, "R22_S11")
    retried = await stage.job_queue.execute(store.retry_failed_files, [str(path), "/other"])
    assert retried == [str(path)]
    assert await stage.wait_for_announced(7, 1) == {94}
    assert await stage.job_queue.execute(store.get_failed_files) == []


async def test_the_files_of_a_dead_process_go_to_the_others(stage, tmp_path) -> None:
    path = write_raw(tmp_path, 8, "R22_S11")
    with redis.Redis.from_url(stage.url) as client:
        client.lpush(f"{stage.job_queue.prefix}ingest_taken:ingest.dead", str(path))
        client.sadd(f"{stage.job_queue.prefix}ingest_names", "ingest.dead")
    await stage.start(sources=())
    assert await stage.wait_for_announced(8, 1) == {94}


async def test_the_files_that_a_dead_process_took_from_embargo_butlers_list_go_to_the_others(stage, s3, bucket) -> None:
    key = put(s3, bucket, 8, SCIENCE_DETECTOR_NAMES[1])
    dead = store.embargo_butler_queue(bucket.bucket, "ingest.dead")
    status = IngestStatus(
        name="ingest.dead", camera="LSSTCam", repository="", at_ms=0, is_up=True, n_waiting=1
    )  # its last status before it was killed while ingesting
    await stage.job_queue.execute(store.put_status, status, [dead])
    with redis.Redis.from_url(stage.url) as client:
        client.lpush(dead.claimed_list, f"{bucket.bucket}/{key}")
        client.delete(f"{stage.job_queue.prefix}{store.STATUS_KEY_PREFIX}ingest.dead")  # as if its status had expired
        await stage.start(sources=(), queues=(store.embargo_butler_queue(bucket.bucket, "ingest.test"),))
        assert len(await stage.wait_for_announced(8, 1)) == 1
        assert not client.exists(dead.claimed_list)


async def test_a_file_whose_server_does_not_respond_does_not_delay_others(stage, s3, bucket) -> None:
    slow_retries = RetryPolicy(max_attempts=1, backoff_s=600.0, max_backoff_s=600.0)
    process = await stage.start(sources=(), policy=slow_retries)
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))  # nobody listens here
        unreachable = f"s3+http://127.0.0.1:{taken.getsockname()[1]}/raws/{raw_name(11)}"
        await stage.job_queue.execute(store.queue_files, [unreachable, "s3://A bucket/x.fits"])
        assert [failed.code for failed in await stage.wait_for_failed(1)] == ["raw_unusable"]
        for n in range(2):
            uri = bucket.uri(put(s3, bucket, 11, SCIENCE_DETECTOR_NAMES[n]))
            await stage.job_queue.execute(store.queue_files, [uri])
            await stage.wait_for_announced(11, n + 1)

    async def waits() -> bool:
        (status,) = await stage.job_queue.execute(store.get_statuses)
        return status.n_waiting == 1

    await stage.wait_until(waits, "the file whose server is down waits")
    assert dict(process.ingester.counts) == {"set_aside": 1, "ingested": 2}
    assert (
        decide_retry(IngestFailureKind.UNREACHABLE, attempts=99, age_s=0.0, policy=slow_retries)[0] is RetryStep.RETRY
    )


async def test_a_watched_bucket_is_ingested_by_listing_and_by_notification(stage, s3, bucket) -> None:
    before = put(s3, bucket, 9, SCIENCE_DETECTOR_NAMES[0])
    source = BucketSource(bucket, camera=CAMERA, full_listing_interval_s=600.0)
    await stage.start(sources=(source,))
    await stage.wait_for_announced(9, 1)
    source.has_notifications = True  # from now on listing takes ten minutes: only a notification can be in time
    endpoint = NotificationEndpoint(CAMERA, stage.job_queue, NotificationSettings(), source=source)
    after = put(s3, bucket, 9, SCIENCE_DETECTOR_NAMES[1])
    async with make_client(endpoint) as client:
        response = await client.post(
            "/notify", json={"Records": [make_record(bucket.bucket, key) for key in (before, after)]}
        )
        assert response.json()["taken"] == 2
    await stage.wait_for_announced(9, 2)
    with redis.Redis.from_url(stage.url) as client:
        assert not client.exists(f"{stage.job_queue.prefix}ingest_queue")  # a listed bucket needs no list


@pytest.mark.parametrize(
    "uri", ["/data/a b/x#1.fits", "/data/ü/x+y%20z.fits", "s3://raws/a b/c+d#e%2F.fits"], ids=["path", "odd", "s3"]
)
def test_a_files_name_survives_the_round_trip_through_the_butler(uri, monkeypatch) -> None:
    monkeypatch.delenv(ENDPOINT_VARIABLE, raising=False)
    assert from_butler(to_butler(uri)) == uri


def test_the_butler_reaches_one_s3_server_only(monkeypatch) -> None:
    monkeypatch.setenv(ENDPOINT_VARIABLE, "http://one:9000")
    set_butler_s3_endpoint("s3://raws?endpoint_url=http://one:9000/")
    set_butler_s3_endpoint("/data/raws")
    with pytest.raises(ConfigurationError, match="the Butler can use only one"):
        set_butler_s3_endpoint("s3://raws?endpoint_url=http://two:9000")


async def test_the_role_needs_only_the_permissions_of_its_redis_user(stage, s3, bucket) -> None:
    await stage.job_queue.load_lua_functions()  # as a head does, which has the permission
    queue = store.embargo_butler_queue(bucket.bucket, "ingest.test")
    add_users(stage.url, "LSSTCam")
    try:
        with redis.Redis.from_url(stage.url) as client:
            client.lpush(queue.queue, f"{bucket.bucket}/{put(s3, bucket, 10, SCIENCE_DETECTOR_NAMES[0])}")
        async with AsyncJobQueue(url_for_role("ingest", stage.url), "LSSTCam", outage_s=5.0) as restricted:
            unrestricted, stage.job_queue = stage.job_queue, restricted
            process = await stage.start(queues=(queue,))
            stage.raws.mkdir(exist_ok=True)
            (stage.raws / raw_name(10, "R22_S12")).write_bytes(b"no FITS")
            assert await stage.wait_for_announced(10, 1) == {0}
            await stage.wait_for_failed(1)
            await process.end()
            stage.job_queue = unrestricted
    finally:
        remove_users(stage.url)


async def test_a_restart_reads_no_ingested_object_and_lists_only_the_newest_days(
    stage, s3, bucket, monkeypatch
) -> None:
    old = put(s3, bucket, 5, SCIENCE_DETECTOR_NAMES[9], folder="LSSTCam/20261118")
    keys = [put(s3, bucket, 5, SCIENCE_DETECTOR_NAMES[n]) for n in range(2)]
    first = await stage.start(sources=(BucketSource(bucket, camera=CAMERA, n_days=1),))
    announced = await stage.wait_for_announced(5, 2)
    await first.end()
    assert announced == {CAMERA.by_name[name].id for name in SCIENCE_DETECTOR_NAMES[:2]}, f"{old} is of an older folder"
    ingested_files = IngestedFiles(str(stage.repo), CAMERA, run=RUN, read_announced=lambda _exposure, _kind: announced)
    fetched: list[str] = []
    fetch = BucketSource._fetch
    monkeypatch.setattr(
        BucketSource, "_fetch", lambda self, key, *arguments: fetched.append(key) or fetch(self, key, *arguments)
    )
    put(s3, bucket, 6, SCIENCE_DETECTOR_NAMES[0])
    again = await stage.start(sources=(BucketSource(bucket, camera=CAMERA, find_processed=ingested_files.find_among),))
    await stage.wait_for_announced(6, 1)
    await stage.wait_for_announced(5, 3)
    await again.end()
    ingested_files.close()
    assert not set(fetched) & set(keys)
    assert dict(again.ingester.counts) == {"ingested": 2}
