"""Run the publisher, and give it summaries and events."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from dataclasses import dataclass

import pytest
import redis

from rapid.definitions.camera.store import load_camera
from rapid.errors import NotFoundError, StoreError
from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.models import BatchKey, EventKind
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.publish.outbox import Outbox
from rapid.publish.report import PublishReport
from rapid.publish.role import Publisher
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.mirror import RubinTVMirror
from rapid.rubin.rubintv.publisher import BucketDestination, RubinTVPublisher
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.store import ResultsStore
from rapid.system.adapters import PublishContext
from tests.support.records import make_summary
from tests.support.waiting import TIMEOUT_S

DAY = 20261120
TABLE = "lsstcam/2026-11-20/metadata.json"
MOSAIC = "lsstcam/2026-11-20/focal_plane_mosaic/{0:06d}/lsstcam_focal_plane_mosaic_2026-11-20_{0:06d}.jpg"


@pytest.fixture(scope="module")
def valkey(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EmbeddedValkey]:
    with EmbeddedValkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture
def job_queue(valkey: EmbeddedValkey) -> Iterator[JobQueue]:
    with redis.Redis.from_url(valkey.url) as client:
        client.flushall()
    job_queue = JobQueue(valkey.url, "LSSTCam")
    job_queue.load_lua_functions()
    yield job_queue
    job_queue.close()


class WatchedBucket(BucketDestination):
    """A bucket that notifies the test of every new object, and can simulate an outage."""

    def __init__(self, bucket) -> None:
        super().__init__(bucket)
        self.is_down = False
        self.came = asyncio.Condition()
        self.loop = asyncio.get_running_loop()

    def send(self, parcel, data) -> None:
        if self.is_down:
            raise StoreError("bucket away")
        super().send(parcel, data)
        asyncio.run_coroutine_threadsafe(self._tell(), self.loop).result(TIMEOUT_S)

    async def _tell(self) -> None:
        async with self.came:
            self.came.notify_all()

    async def wait_for(self, is_so: Callable[[], bool]) -> None:
        async with asyncio.timeout(TIMEOUT_S), self.came:
            await self.came.wait_for(is_so)


@dataclass
class PublishHarness:
    """A running publish role with its bucket and outbox."""

    mirror: RubinTVMirror
    report: PublishReport
    rubintv: RubinTVPublisher
    outbox: Outbox
    place: WatchedBucket
    bucket: ProductsStore

    def table(self) -> dict:
        try:
            return json.loads(self.bucket.get(TABLE))
        except NotFoundError:
            return {}

    def names(self) -> set[str]:
        return set(self.bucket.list(""))


@asynccontextmanager
async def running(url: str, target: str, results: ResultsStore, products, **more) -> AsyncIterator[PublishHarness]:
    camera = load_camera("LSSTCam")
    bucket = open_products(target)
    place = WatchedBucket(bucket)
    outbox = Outbox(place, pause_s=0.02, pause_max_s=0.1)
    rubintv = RubinTVPublisher(load_catalogue("LSSTCam"), camera, results, products, bucket, outbox)
    async with AsyncJobQueue(url, "LSSTCam", outage_s=TIMEOUT_S) as job_queue:
        report = PublishReport()
        role_options = {name: more.pop(name) for name in ("lead", "drain_s", "sinks") if name in more}
        mirror = RubinTVMirror(
            rubintv, outbox, PublishContext(camera, results, job_queue, lambda: True, report),
            **{"report_s": 0.0, "cluster_s": 0.05, "today": lambda: DAY} | more,
        )  # fmt: skip
        role_options["sinks"] = [mirror, *role_options.get("sinks", ())]
        publisher = Publisher("publish.test", job_queue, camera="LSSTCam", report=report, **role_options)
        stop = asyncio.Event()
        task = asyncio.create_task(publisher.run(stop))
        try:
            await asyncio.wait_for(publisher.ready.wait(), TIMEOUT_S)
            yield PublishHarness(mirror, report, rubintv, outbox, place, bucket)
        finally:
            stop.set()
            await asyncio.wait_for(task, TIMEOUT_S)


def store_summary(results: ResultsStore, products, seq_num: int, version: int = 1, **changes):
    """Put a summary with a mosaic into the stores, as a gather does."""
    key = f"LSSTCam/{DAY}/{seq_num:06d}/prompt/quicklook/mosaic.v{version}.jpg"
    products.put(key, f"mosaic {seq_num} version {version}".encode())
    summary = make_summary(seq_num, version, products={"mosaic": key}, **changes)
    results.put_summary(summary)
    return summary


def publish_event(job_queue: JobQueue, seq_num: int, kind: EventKind = EventKind.SUMMARY_READY) -> None:
    key = BatchKey(exposure_id=DAY * 100_000 + seq_num, pipeline="quicklook")
    job_queue.publish(kind, batch=key)
