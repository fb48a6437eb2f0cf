"""A second bucket gets all that RubinTV's bucket gets, and never holds it up."""

import asyncio
import socket
from contextlib import asynccontextmanager

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.errors import ConfigurationError
from rapid.job_queue.valkey import EmbeddedValkey, free_port
from rapid.publish.messages import OutboxMessage
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.bucket_copy import BucketCopy
from rapid.rubin.rubintv.publisher import BucketDestination
from rapid.stores.products.store import open_products
from rapid.system.publish import publish_nights, run_publish
from rapid.system.settings import make_settings
from tests.support.publish.role import DAY, store_summary
from tests.support.waiting import TIMEOUT_S, wait_until


@asynccontextmanager
async def running(*runners):
    stop = asyncio.Event()
    tasks = [asyncio.create_task(run(stop)) for run in runners]
    try:
        yield
    finally:
        stop.set()
        await asyncio.gather(*tasks)


async def test_a_silent_copy_holds_up_nothing_and_is_filled_after_a_restart(results, products, s3, tmp_path):
    for seq_num in range(1, 7):
        store_summary(results, products, seq_num)

    def run_role(copy: str):
        buckets = {"publish_rubintv": str(tmp_path / "first"), "publish_rubintv_copy": copy}
        settings = make_settings(camera="LSSTCam", data=tmp_path, redis_url=valkey.url, **buckets)
        return running(lambda stop: run_publish(settings, stop))

    def count_mosaics(url: str) -> int:
        return sum("/focal_plane_mosaic/" in key for key in open_products(url).list("lsstcam/"))

    def is_shown_as_waiting() -> bool:
        environment = {"RAPID_REDIS_URL": valkey.url, "RAPID_CAMERA": "LSSTCam"}
        output = CliRunner().invoke(app, ["sinks", "status", "--data", str(tmp_path)], env=environment).stdout
        return any(line.startswith("rubintv_copy") and "since" in line for line in output.splitlines())

    with EmbeddedValkey(tmp_path / "valkey") as valkey, socket.create_server(("127.0.0.1", 0)) as silent:
        async with run_role(f"s3://second?endpoint_url=http://127.0.0.1:{silent.getsockname()[1]}"):
            await asyncio.to_thread(wait_until, lambda: count_mosaics(str(tmp_path / "first")) == 6)
            await asyncio.to_thread(wait_until, is_shown_as_waiting, interval_s=0.5)
        async with run_role(second := s3.make_bucket("second")):
            await asyncio.to_thread(wait_until, lambda: count_mosaics(second) == 6)


async def test_a_past_night_is_copied_through_a_proxy(results, products, s3, tmp_path):
    store_summary(results, products, 1)
    first, second = str(tmp_path / "first"), s3.make_bucket("remote")
    # Nothing listens at the endpoint. The S3 server also answers requests that are addressed to a proxy.
    copy = f"s3://remote?endpoint_url=http://127.0.0.1:{free_port()}&proxy={s3.endpoint_url}"
    settings = make_settings(camera="LSSTCam", data=tmp_path, publish_rubintv=first, publish_rubintv_copy=copy)
    assert (await publish_nights(settings, [DAY], timeout_s=TIMEOUT_S))["is_complete"]
    contents = [{key: store.get(key) for key in store.list()} for store in map(open_products, (first, second))]
    assert contents[0] == contents[1] != {}


async def test_an_unknown_profile_of_the_copy_is_reported_at_the_start(results, products, tmp_path):
    copy = f"s3://remote?endpoint_url=http://127.0.0.1:{free_port()}&profile=misspelt"
    buckets = {"publish_rubintv": str(tmp_path / "first"), "publish_rubintv_copy": copy}
    with pytest.raises(ConfigurationError, match=r"publish_rubintv_copy.*misspelt"):
        await publish_nights(make_settings(camera="LSSTCam", data=tmp_path, **buckets), [DAY], timeout_s=TIMEOUT_S)


async def test_the_copy_drops_a_replaced_object_and_is_not_sent_what_it_has(tmp_path):
    first, second = (open_products(str(tmp_path / name)) for name in ("first", "second"))
    old, new, unchanged = (f"lsstcam/2026-11-20/{name}" for name in ("1.mp4", "2.mp4", "metadata.json"))
    for key in (old, unchanged):
        second.put(key, b"{}")
    inode = (tmp_path / "second" / unchanged).stat().st_ino

    copy = BucketCopy(outbox := Outbox(BucketDestination(first)), first, second)
    outbox.enqueue(OutboxMessage(new, lambda: b"longer", obsolete=(old,)))
    outbox.enqueue(OutboxMessage(unchanged, lambda: b"{}"))
    async with running(outbox.run, copy.run):
        assert await outbox.drain(TIMEOUT_S)
        assert await copy.drain(TIMEOUT_S)
    assert list(second.list()) == [new, unchanged]
    assert (tmp_path / "second" / unchanged).stat().st_ino == inode
