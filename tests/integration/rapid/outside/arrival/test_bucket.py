"""Raws that land in a bucket, over a real S3 API."""

import io
import threading
from contextlib import closing
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer

import httpx
import pytest
from astropy.io import fits
from fastapi import FastAPI
from httpx import ASGITransport

from rapid.base.runtime.tasks import background_tasks
from rapid.errors import ConfigurationError, NotFoundError, StoreError
from rapid.head.services.notifications import ForwardedNotifications, forward_to_leader
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.image_files.byte_ranges import FileRanges
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.bucket import BucketSource
from rapid.outside.arrival.bucket_listing import ListedObject, list_all_objects, list_newest_objects
from rapid.outside.arrival.inspect_raw import inspect_raw
from rapid.outside.arrival.models import ExpectedSensors, HeaderCorrected, RawArrived, RawQuarantined
from rapid.outside.arrival.source import open_raw, open_source, read_raw
from rapid.outside.arrival.webhook import notify_router
from rapid.stores.products.s3 import S3Store, parse_store_url
from rapid.stores.results.store import open_results
from tests.support.outside.bucket import DAY, Bucket, make_notification
from tests.support.raws import make_raw, raw_name
from tests.support.s3 import serve_s3
from tests.support.valkey import serve_valkey


@pytest.fixture
def bucket(s3_server):
    return Bucket(s3_server)


@pytest.fixture
async def notified_watch(bucket, watch, lsstcam):
    """A bucket watcher that lists only at its start, so that later raws arrive by notifications."""
    bucket.put_raw(99_999)
    watched = watch(BucketSource(parse_store_url(bucket.url), camera=lsstcam, full_listing_interval_s=600.0))
    watched.source.has_notifications = True
    await watched.count(1)
    watched.messages.clear()
    return watched


async def test_existing_raws_arrive_newest_first_and_can_be_read_by_their_uri(bucket, watch, lsstcam):
    for seq_num in (1, 2, 3):
        bucket.put_raw(seq_num)
    watched = watch(open_source(bucket.url, camera=lsstcam))
    messages = await watched.count(3)
    assert {raw.exposure_id for raw in messages} == {DAY + 1, DAY + 2, DAY + 3}
    for raw in messages:
        assert read_raw(raw.uri) == make_raw(raw.exposure_id - DAY)
        assert watched.source.read_header(raw.uri).info.exposure_id == raw.exposure_id
        assert watched.source.read_header(raw.uri).info.exposure_id == raw.exposure_id
        assert raw.name.exposure_id == raw.exposure_id


def test_the_newest_exposures_are_listed_in_a_few_requests(bucket):
    for seq_num in range(1, 9):
        bucket.put_raw(seq_num)
    bucket.put(f"LSSTCam/20261119/{raw_name(9)}", b"")
    place = parse_store_url(bucket.url)
    assert [found.key for found in list_newest_objects(place)] == [bucket.key(seq_num) for seq_num in range(8, 3, -1)]
    listed = list(dict.fromkeys(found.key for found in list_all_objects(place)))
    assert listed == [*(bucket.key(seq_num) for seq_num in range(8, 0, -1)), f"LSSTCam/20261119/{raw_name(9)}"]


async def test_without_notifications_a_listing_finds_new_raws(bucket, watch, lsstcam):
    watched = watch(open_source(bucket.url, camera=lsstcam))
    bucket.put_raw(1)
    await watched.count(1)
    bucket.put_raw(2)
    await watched.count(2)
    await watched.nothing_more(2.5)


async def test_once_a_listing_finds_an_unannounced_raw_listings_are_frequent(bucket, watch, lsstcam, monkeypatch):
    # Only the newest exposures are listed soon. Unless that shows the loss, an older exposure is found after ten minutes.
    monkeypatch.setattr("rapid.outside.arrival.bucket.POLL_S", 0.1)
    monkeypatch.setattr("rapid.outside.arrival.bucket_watcher.POLL_S", 0.1)
    monkeypatch.setattr("rapid.outside.arrival.bucket.NEWEST_LISTINGS_PER_INTERVAL", 6000)
    bucket.put_raw(1)
    source = BucketSource(parse_store_url(bucket.url), camera=lsstcam, full_listing_interval_s=600.0)
    source.has_notifications = True
    watched = watch(source)
    await watched.count(1)
    await watched.nothing_more()
    assert source.full_listing_interval_s == 600.0

    unannounced_keys = [f"LSSTCam/20261119/{raw_name(9)}"]
    bucket.put(unannounced_keys[0], make_raw(9))
    unannounced_keys.append(bucket.put_raw(2))
    await watched.count(3)
    assert source.full_listing_interval_s == 0.1

    source.notify(make_notification(*map(bucket.record_of, unannounced_keys)))
    await watched.nothing_more()
    assert source.full_listing_interval_s == 600.0


async def test_a_notification_brings_a_raw_at_once(bucket, notified_watch):
    key = bucket.put_raw(1)
    receipt = notified_watch.source.notify(make_notification(bucket.record_of(key)))
    (raw,) = await notified_watch.count(1)
    assert receipt.n_taken == 1
    assert raw.exposure_id == DAY + 1


@pytest.mark.parametrize("size", [0, 1, 2880, 1 << 40], ids=["none", "a byte", "a part", "too much"])
async def test_a_wrong_size_in_a_notification_does_not_quarantine_the_raw(bucket, notified_watch, size):
    notified_watch.source.notify(make_notification(bucket.record_of(bucket.put_raw(1), size=size)))
    (raw,) = await notified_watch.count(1)
    assert isinstance(raw, RawArrived)
    assert (raw.exposure_id, raw.size_bytes) == (DAY + 1, len(make_raw(1)))


async def test_three_notifications_in_one_millisecond_are_three_exposures(bucket, notified_watch):
    records = [bucket.record_of(bucket.put_raw(seq_num)) for seq_num in (1, 2, 3)]
    for record in records:
        notified_watch.source.notify(make_notification(record))
    messages = await notified_watch.count(3)
    assert {raw.exposure_id for raw in messages} == {DAY + 1, DAY + 2, DAY + 3}


async def test_a_notification_that_comes_three_times_is_one_raw(bucket, notified_watch):
    record = bucket.record_of(bucket.put_raw(1), sequencer="0A")
    for _ in range(3):
        notified_watch.source.notify(make_notification(record, record))
    await notified_watch.count(1)
    await notified_watch.nothing_more()


async def test_a_late_notification_of_an_earlier_upload_changes_nothing(bucket, notified_watch):
    key = bucket.put_raw(1)
    first = bucket.record_of(key, sequencer="0A")
    bucket.put(key, make_raw(1, n_segments=17))
    notified_watch.source.notify(make_notification(bucket.record_of(key, sequencer="0B")))
    await notified_watch.count(1)
    notified_watch.source.notify(make_notification(first))
    await notified_watch.nothing_more()


async def test_an_upload_that_replaces_another_is_marked_as_a_replacement(bucket, notified_watch):
    key = bucket.put_raw(1)
    notified_watch.source.notify(make_notification(bucket.record_of(key, sequencer="0A")))
    (first,) = await notified_watch.count(1)
    bucket.put(key, make_raw(1, n_segments=17))
    notified_watch.source.notify(make_notification(bucket.record_of(key, sequencer="0B")))
    messages = await notified_watch.count(2)
    assert messages[1].replaces == first.uri


async def test_a_notification_without_size_and_etag_is_enough_and_the_next_listing_adds_nothing(bucket, watch, lsstcam):
    watched = watch(BucketSource(parse_store_url(bucket.url), camera=lsstcam, full_listing_interval_s=1.0))
    key = bucket.put_raw(1)
    record = bucket.record(key)
    del record["s3"]["object"]["size"]
    watched.source.notify(make_notification(record))
    await watched.count(1)
    await watched.nothing_more(2.5)


@pytest.mark.parametrize(
    ("data", "code"),
    [(make_raw(1)[:30_000], "raw_truncated"), (b"", "raw_empty"), (b"x" * 9000, "raw_not_fits")],
    ids=["truncated", "empty", "not FITS"],
)
async def test_an_unreadable_object_is_quarantined_with_its_reason(bucket, notified_watch, data, code):
    key = bucket.key(1)
    bucket.put(key, data)
    notified_watch.source.notify(make_notification(bucket.record_of(key)))
    (messages,) = await notified_watch.count(1)
    assert isinstance(messages, RawQuarantined)
    assert (messages.code, messages.size_bytes, messages.exposure_id) == (code, len(data), DAY + 1)
    await notified_watch.nothing_more()


async def test_a_sidecar_gives_the_expected_sensors_and_other_objects_are_ignored(bucket, notified_watch):
    prefix = "LSSTCam/20261120/MC_O_20261120_000001/MC_O_20261120_000001"
    bucket.put(f"{prefix}_expectedSensors.json", b'{"expectedSensors": ["R22_S11"]}')
    bucket.put(f"{prefix}_R22_S11.json", b"{}")
    for name in ("_expectedSensors.json", "_R22_S11.json"):
        notified_watch.source.notify(make_notification(bucket.record_of(prefix + name)))
    (messages,) = await notified_watch.count(1)
    assert isinstance(messages, ExpectedSensors)
    assert messages.detector_names == {"R22_S11"}
    await notified_watch.nothing_more()


async def test_an_object_that_is_deleted_before_it_is_read_is_ignored(bucket, notified_watch):
    key = bucket.put_raw(1)
    record = bucket.record_of(key)
    bucket.delete(key)
    notified_watch.source.notify(make_notification(record))
    await notified_watch.nothing_more()


async def test_keys_with_blanks_and_plus_signs(bucket, notified_watch):
    key = f"LSSTCam/a b+c%20d/{raw_name(1)}"
    bucket.put(key, make_raw(1))
    record = bucket.record_of(key)
    record["s3"]["object"]["key"] = key.replace("%", "%25").replace("+", "%2B").replace(" ", "+")
    notified_watch.source.notify(make_notification(record))
    (raw,) = await notified_watch.count(1)
    assert read_raw(raw.uri) == make_raw(1)


async def test_only_the_newest_days_are_listed_if_asked(bucket, watch, lsstcam):
    for day in ("20261118", "20261119", "20261120"):
        bucket.put(f"LSSTCam/{day}/x/{raw_name(int(day[-2:]))}", make_raw(int(day[-2:])))
    bucket.put("README", b"of no day")
    watched = watch(BucketSource(parse_store_url(bucket.url), camera=lsstcam, n_days=2))
    messages = await watched.count(2)
    assert {raw.exposure_id - DAY for raw in messages} == {19, 20}
    await watched.nothing_more()


async def test_only_keys_below_the_prefix_are_watched(bucket, watch, lsstcam):
    bucket.put_raw(1)
    bucket.put(f"other/{raw_name(2)}", make_raw(2))
    watched = watch(open_source(bucket.url.replace("?", "/LSSTCam?"), camera=lsstcam))
    (raw,) = await watched.count(1)
    assert raw.exposure_id == DAY + 1
    watched.source.notify(make_notification(bucket.record_of(f"other/{raw_name(2)}")))
    await watched.nothing_more()


async def test_an_outage_of_the_server_loses_nothing(watch, lsstcam, monkeypatch):
    monkeypatch.setattr("rapid.outside.arrival.bucket.POLL_S", 0.3)
    monkeypatch.setattr("rapid.outside.arrival.bucket_watcher.POLL_S", 0.3)
    monkeypatch.setattr("rapid.outside.arrival.bucket_watcher.RETRY_S", 0.3)
    with serve_s3() as server:
        bucket = Bucket(server)
        bucket.put_raw(1)
        source = BucketSource(parse_store_url(bucket.url), camera=lsstcam)
        is_away = threading.Event()
        fetch, list_all = source._fetch, source.list_all

        def away(*arguments):
            if is_away.is_set():
                raise StoreError("the server is away")
            return fetch(*arguments)

        def away_too():
            if is_away.is_set():
                raise StoreError("the server is away")
            return list_all()

        monkeypatch.setattr(source, "_fetch", away)
        monkeypatch.setattr(source, "list_all", away_too)
        watched = watch(source)
        await watched.count(1)
        is_away.set()
        bucket.put_raw(2)
        key = bucket.put_raw(3)
        source.notify(make_notification(bucket.record_of(key)))
        await watched.nothing_more(1.0)
        is_away.clear()
        messages = await watched.count(3)
        assert {raw.exposure_id for raw in messages if isinstance(raw, RawArrived)} == {DAY + 1, DAY + 2, DAY + 3}
        await watched.stop()


class TruncatingHandler(BaseHTTPRequestHandler):
    """Announces a thousand bytes and closes the connection after ten."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Length", "1000")
        self.end_headers()
        self.wfile.write(b"SIMPLE  = ")

    def log_message(self, *_: object) -> None:
        return


def test_an_interrupted_download_is_a_store_error(s3_server, lsstcam):
    server = HTTPServer(("127.0.0.1", 0), TruncatingHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        place = parse_store_url(f"s3+http://127.0.0.1:{server.server_port}/raws")
        uri = place.uri(raw_name(1))
        reads = [
            lambda: read_raw(uri),
            lambda: S3Store(place).get("x.fits"),
            lambda: BucketSource(place, camera=lsstcam).inspect(ListedObject(raw_name(1), 1000, "etag")),
            lambda: inspect_raw(uri, lsstcam, 1000),
        ]
        for read in reads:
            with pytest.raises(StoreError):
                read()
    finally:
        server.shutdown()
        server.server_close()


class RedirectingHandler(BaseHTTPRequestHandler):
    """Redirects every request to itself, as a gateway with a login does."""

    def do_GET(self) -> None:
        self.send_response(307)
        self.send_header("Location", "/")
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_HEAD = do_PUT = do_GET  # noqa: N815 - names of http.server

    def log_message(self, *_: object) -> None:
        return


class MaintenancePage(RedirectingHandler):
    """Responds to every request with a web page."""

    def do_GET(self) -> None:
        page = b"<html><p>We are back at 5"
        self.send_response(206)
        self.send_header("Last-Modified", "yesterday")
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)

    do_HEAD = do_PUT = do_GET  # noqa: N815 - as above


@pytest.mark.parametrize("answer", [RedirectingHandler, MaintenancePage])
def test_a_response_that_is_not_from_an_s3_server_is_a_store_error(s3_server, lsstcam, answer):
    server = HTTPServer(("127.0.0.1", 0), answer)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        place = parse_store_url(f"s3+http://127.0.0.1:{server.server_port}/raws")
        with pytest.raises(StoreError):
            read_raw(place.uri(raw_name(1)))
        with pytest.raises(StoreError):
            list(BucketSource(place, camera=lsstcam).list_all())
    finally:
        server.shutdown()
        server.server_close()


async def post(source, body: bytes, forward=None, secret=None) -> httpx.Response:
    app = FastAPI()
    app.include_router(notify_router(source, forward, secret=secret))
    async with httpx.AsyncClient(transport=ASGITransport(app), base_url="http://test") as client:
        return await client.post("/notify", content=body)


async def test_a_standby_passes_notifications_on_to_the_leader(bucket, notified_watch, lsstcam, tmp_path):
    standby = BucketSource(parse_store_url(bucket.url), camera=lsstcam)
    settings = ServiceSettings(buckets=[notified_watch.source])
    with serve_valkey(tmp_path / "valkey") as server, closing(open_results(":memory:")) as results:
        async with AsyncJobQueue(server.url, lsstcam.name) as job_queue:
            leader = ForwardedNotifications(LeaderContext(lsstcam, job_queue, results, settings=settings))
            body = make_notification(bucket.record_of(bucket.put_raw(1)))
            async with background_tasks(leader.run()):
                await post(standby, body, partial(forward_to_leader, job_queue, [standby]))
                await notified_watch.count(1)
    assert not notified_watch.source.unannounced


async def test_the_webhook_takes_notifications(bucket, notified_watch):
    answer = await post(notified_watch.source, make_notification(bucket.record_of(bucket.put_raw(1)), "nonsense"))
    assert (answer.status_code, answer.json()) == (200, {"taken": 1, "ignored": 0, "bad": 1})
    await notified_watch.count(1)


@pytest.mark.parametrize(
    ("body", "status"),
    [
        (b'{"Service": "Amazon S3", "Event": "s3:TestEvent"}', 200),
        (b"not json", 200),
        (b'{"Records": [1, null, {}]}', 200),
        (b" " * (5 << 20), 413),
    ],
    ids=["a test event", "no JSON", "bad records", "a flood"],
)
async def test_the_webhook_accepts_any_body(bucket, body, status):
    assert (await post(BucketSource(parse_store_url(bucket.url)), body)).status_code == status


async def test_the_webhook_refuses_records_without_the_secret(bucket):
    send = partial(post, BucketSource(parse_store_url(bucket.url)), secret="hush")
    record = bucket.record("a/b.fits")
    assert (await send(make_notification(record))).status_code == 401
    assert (await send(make_notification({**record, "opaqueData": "wrong"}))).status_code == 403
    assert (await send(make_notification({**record, "opaqueData": "hush"}))).status_code == 200


async def test_without_a_secret_a_notification_only_says_where_to_look(bucket):
    source, record, forwarded = BucketSource(parse_store_url(bucket.url)), bucket.record_of(bucket.put_raw(1)), []

    async def forward(created):
        forwarded.extend(created)

    await post(source, make_notification(record), forward)
    await post(source, make_notification({**record, "opaqueData": "hush"}), forward, secret="hush")
    assert [(event.size_bytes is None, not event.etag) for event in forwarded] == [(True, True), (False, False)]


def test_a_large_object_is_not_held_in_memory(bucket, monkeypatch):
    uri = parse_store_url(bucket.url).uri(bucket.put_raw(1))
    held = open_raw(uri)
    monkeypatch.setattr("rapid.outside.arrival.bucket.MAX_HELD_BYTES", 1000)
    copied = open_raw(uri)
    assert (type(held), type(copied), copied[:]) == (bytes, FileRanges, held)


def test_reading_a_missing_object_raises_not_found(bucket):
    source = BucketSource(parse_store_url(bucket.url))
    uri = source.location.uri(bucket.key(1))
    for read in (read_raw, source.read_header):
        with pytest.raises(NotFoundError):
            read(uri)
    with pytest.raises(StoreError):
        read_raw("s3+http://127.0.0.1:1/b/x.fits")
    with pytest.raises(ConfigurationError):
        read_raw("ftp://host/x.fits")


async def test_a_raw_that_is_compressed_later_is_not_new_and_can_still_be_read(bucket, watch, lsstcam):
    key = bucket.put_raw(1)
    watched = watch(open_source(bucket.url, camera=lsstcam))
    (raw,) = await watched.count(1)
    packed = io.BytesIO()
    with fits.open(io.BytesIO(make_raw(1))) as plain:
        images = [fits.CompImageHDU(hdu.data, hdu.header) for hdu in plain[1:]]
        fits.HDUList([plain[0], *images]).writeto(packed)
    bucket.put(f"{key}.fz", packed.getvalue())
    bucket.delete(key)
    bucket.put_raw(2)
    await watched.count(2)
    await watched.nothing_more()
    assert [arrival.exposure_id for arrival in watched.messages] == [DAY + 1, DAY + 2]
    assert read_raw(raw.uri) == packed.getvalue()


async def test_a_stale_raft_whose_header_was_shared_is_read_afterwards(bucket, watch, lsstcam):
    for raft in "R21", "R22", "R23":
        bucket.put(bucket.key(1, f"{raft}_S11"), make_raw(1, raft).replace(b"'OBJECT  '", b"'FLAT    '"))
    watched = watch(open_source(bucket.url, camera=lsstcam, shares_headers=True))
    await watched.count(3)

    bucket.put_raw(1, "R24")
    *_, arrived, corrected = await watched.count(5)
    assert (arrived.header.info.image_type, corrected.header.info.image_type) == ("flat", "science")
    assert isinstance(corrected, HeaderCorrected)
