"""An exposure has several summaries, but each of RubinTV's channels shows only one picture of it."""

import asyncio
from itertools import permutations

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.publisher import BucketDestination, RubinTVPublisher
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import make_summary

BATCHES = {
    "quicklook": ((94,), {"mosaic": "quicklook.jpg"}),
    "donut": ((191, 192), {"mosaic": "donut.jpg"}),
    "wavefront": ((191, 192), {"mosaic": "wavefront.jpg", "pairingPlot": "pairing.png"}),
}


async def publish(results, products, folder, pipelines, *, is_slow: bool) -> dict[str, list[bytes]]:
    """Publish the summaries of some pipelines; return the contents of the bucket's pictures by channel."""
    bucket, stop = open_products(str(folder)), asyncio.Event()
    outbox = Outbox(BucketDestination(bucket))
    publisher = RubinTVPublisher(load_catalogue("LSSTCam"), load_camera("LSSTCam"), results, products, bucket, outbox)
    sender = asyncio.create_task(outbox.run(stop))
    for pipeline in pipelines:
        detectors, keys = BATCHES[pipeline]
        for key in keys.values():
            products.put(key, key.encode())
        finished = dict.fromkeys(detectors, DetectorStatus(state=DetectorState.FINISHED))
        summary = make_summary(pipeline=pipeline, detectors=finished, n_expected=len(detectors), products=keys)
        publisher.put(summary, day_obs=summary.day_obs)
        assert not is_slow or await outbox.drain(60.0)
    assert await outbox.drain(60.0)
    stop.set()
    await sender
    channels = ("focal_plane_mosaic", "fp_pairing_plot")
    return {channel: [path.read_bytes() for path in folder.glob(f"*/*/{channel}/*/*")] for channel in channels}


@pytest.mark.parametrize("is_slow", [False, True], ids=["at once", "one by one"])
@pytest.mark.parametrize("pipelines", list(permutations(BATCHES)), ids="-".join)
async def test_the_pictures_do_not_depend_on_the_order_of_the_summaries(
    results, products, tmp_path, pipelines, is_slow
):
    pictures = await publish(results, products, tmp_path / "bucket", pipelines, is_slow=is_slow)
    assert pictures == {"focal_plane_mosaic": [b"quicklook.jpg"], "fp_pairing_plot": [b"pairing.png"]}


async def test_the_mosaic_of_the_corners_appears_only_on_the_page_of_the_active_optics(results, products, tmp_path):
    pictures = await publish(results, products, tmp_path / "bucket", ["donut"], is_slow=False)
    assert pictures == {"focal_plane_mosaic": [], "fp_pairing_plot": [b"donut.jpg"]}
