"""Tests of playing a night into a bucket with notifications, and directly into the head."""

import asyncio
import math

import pytest
from fastapi import FastAPI

from rapid.errors import ConfigurationError, StoreError
from rapid.outside.arrival.models import ExpectedSensors, RawArrived, RawQuarantined
from rapid.outside.arrival.source import open_source
from rapid.outside.arrival.webhook import notify_router
from rapid.stores.products.store import open_products
from replay.playing.bucket_proxy import BucketProxy, make_bucket_proxy
from replay.playing.clock import NightClock
from replay.playing.direct_source import DirectSource, HeadThread
from replay.playing.player import Player
from replay.playing.targets import BucketTarget
from tests.support.replays.nights import make_night
from tests.support.s3 import serve_s3
from tests.support.waiting import TIMEOUT_S

BIAS = [{"kind": "bias", "n": 2}]


@pytest.fixture(scope="module")
def s3():
    with serve_s3() as server:
        yield server


def play(night, target) -> Player:
    player = Player(night, target, NightClock(math.inf))
    player.run()
    return player


async def test_the_head_is_notified_of_every_object_put_into_a_bucket(s3, mini_camera):
    import uvicorn

    url = s3.make_bucket("night")
    # The next listing is an hour away, so every arrival comes from a notification.
    source = open_source(url, camera=mini_camera, full_listing_interval_s=3600.0)
    arrivals = source.arrivals()
    first = asyncio.ensure_future(anext(arrivals))
    app = FastAPI()
    app.include_router(notify_router(source))
    server = uvicorn.Server(uvicorn.Config(app, port=0, log_level="error", lifespan="off"))
    serving = asyncio.create_task(server.serve())
    try:
        async with asyncio.timeout(TIMEOUT_S):
            while not server.started:
                await asyncio.wait({serving}, timeout=0.05)
        (port,) = (listener.getsockname()[1] for listener in server.servers[0].sockets)
        target = BucketTarget(url, notify_url=f"http://127.0.0.1:{port}/notify")
        player = await asyncio.to_thread(play, make_night(BIAS), target)
        received = [await asyncio.wait_for(first, TIMEOUT_S)]
        while len(received) < 2 * (9 + 1):
            received.append(await asyncio.wait_for(anext(arrivals), TIMEOUT_S))
    finally:
        await arrivals.aclose()
        server.should_exit = True
        await serving
    assert sum(isinstance(arrival, ExpectedSensors) for arrival in received) == 2
    raws = {(arrival.exposure_id, arrival.detector) for arrival in received if isinstance(arrival, RawArrived)}
    assert raws == {(exposure, d) for exposure, raws in player.delivered.raws.items() for d in raws}
    assert source.has_notifications


def test_a_failed_notification_is_reported(s3):
    target = BucketTarget(s3.make_bucket("deaf"), notify_url="http://me:sesame@127.0.0.1:9/notify")
    with pytest.raises(StoreError, match="did not accept the notification") as raised:
        target.put("MiniCam9/a/b.fits", b"x")
    assert "sesame" not in str(raised.value)
    with pytest.raises(ConfigurationError, match="'head' is not a URL"):
        BucketTarget("s3://raws", notify_url="head")


async def test_the_direct_source_yields_each_raw_once_and_quarantines_invalid_ones(tmp_path, mini_camera):
    source = DirectSource(tmp_path, mini_camera)
    night = make_night(BIAS)
    await asyncio.to_thread(play, night, source)
    arrivals = source.arrivals()
    key = "MiniCam9/20261120/MN_O_20261120_000009/MN_O_20261120_000009_R22_S11.fits"
    try:
        received = [await asyncio.wait_for(anext(arrivals), TIMEOUT_S) for _ in range(20)]
        await asyncio.to_thread(source.put, key, b"no FITS file" * 500)
        quarantined = await asyncio.wait_for(anext(arrivals), TIMEOUT_S)
    finally:
        await arrivals.aclose()
    assert {arrival.exposure_id for arrival in received if isinstance(arrival, ExpectedSensors)} == set(night.exposures)
    raws = [arrival for arrival in received if isinstance(arrival, RawArrived)]
    assert len({(arrival.exposure_id, arrival.detector) for arrival in raws}) == len(raws) == 18
    assert source.read_header(raws[0].uri).info.exposure_id == raws[0].exposure_id
    assert isinstance(quarantined, RawQuarantined)
    assert quarantined.exposure_id == 2026112000009
    again = source.arrivals()  # for a head that becomes the leader
    try:
        assert await asyncio.wait_for(anext(again), TIMEOUT_S)
    finally:
        await again.aclose()


def test_a_head_that_cannot_start_says_why():
    async def fail(_stop):
        raise StoreError("no job queue")

    head = HeadThread(fail)
    head.__enter__()
    head.__exit__()
    assert str(head.error) == "no job queue"


def test_a_bucket_proxy_refuses_connections_only_during_an_outage(s3):
    url = s3.make_bucket("gated")
    with BucketProxy(url) as proxy:
        store = open_products(proxy.url)
        store.put("a", b"before")
        proxy.cut(0.1)
        assert proxy.wait_until_open(60)
        assert store.get("a") == b"before"
        proxy.cut(3600.0)
        with pytest.raises(StoreError):
            store.get("a")
        assert proxy.n_refused > 0
        # The camera writes to the bucket directly.
        open_products(url).put("b", b"meanwhile")
        assert not proxy.wait_until_open(0.01)
    assert open_products(url).get("b") == b"meanwhile"


def test_a_replay_needs_an_empty_bucket_prefix(s3):
    url = s3.make_bucket("used")
    open_products(url).put("old.fits", b"x")
    with pytest.raises(ConfigurationError, match=r"not empty: old\.fits"):
        make_bucket_proxy(url)
    with pytest.raises(ConfigurationError, match="is not a bucket"):
        make_bucket_proxy("raws")
    with pytest.raises(ConfigurationError, match="only a bucket behind"):
        BucketProxy("s3://raws?endpoint_url=https://there")
    assert make_bucket_proxy("") is None
    with make_bucket_proxy(s3.make_bucket("fresh")) as proxy:
        assert list(open_products(proxy.url).list()) == []
