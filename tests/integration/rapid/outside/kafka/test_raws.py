"""Every head learns of new raws from a topic of bucket notifications."""

import asyncio

from rapid.base.runtime.backoff import wait_for_event
from rapid.definitions.camera.store import load_camera
from rapid.outside.arrival.bucket import BucketSource
from rapid.stores.products.s3 import S3Location
from rapid.system.kafka import make_raws_relay
from rapid.system.settings import RoleSettings
from tests.support.waiting import TIMEOUT_S

TOPIC = "lsst.s3.raw.lsstcam"


def make_notification(key: str) -> dict:
    created = {"bucket": {"name": "raws"}, "object": {"key": key, "size": 1}}
    return {"Records": [{"eventSource": "ceph:s3", "eventName": "ObjectCreated:Put", "s3": created}]}


class RecordingSource(BucketSource):
    def __init__(self) -> None:
        super().__init__(S3Location("raws"))
        self.bodies: list[bytes] = []

    def notify(self, body, **options):
        receipt = super().notify(body, **options)
        self.bodies += [body] * receipt.n_taken
        return receipt


async def test_both_heads_get_the_new_notifications_and_not_the_old_ones(broker):
    broker.put(TOPIC, make_notification("old.fits"))
    kafka = broker.config(notifications=[TOPIC]).model_dump()
    sources, stop = {"head-a": RecordingSource(), "head-b": RecordingSource()}, asyncio.Event()
    relays = [
        make_raws_relay(RoleSettings(kafka=kafka, name=name), load_camera("LSSTCam"), source).run(stop)
        for name, source in sources.items()
    ]
    running = asyncio.gather(*relays)
    try:
        async with asyncio.timeout(TIMEOUT_S):
            while not all(source.bodies for source in sources.values()):  # until both have joined
                await asyncio.to_thread(broker.put, TOPIC, b"not a notification", make_notification("new.fits"))
                await wait_for_event(stop, 0.5)
    finally:
        stop.set()
        await running
    assert all(b"new.fits" in body for source in sources.values() for body in source.bodies)
