"""The publish role with a real Redis: events lead to objects in the bucket, to rows and to status streams."""

import asyncio
import json
import os
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import redis

from rapid.coordination.publishing.status import DestinationStatus
from rapid.coordination.publishing.store import get_status
from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind, WorkerSpec
from rapid.job_queue.users import user_name
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.night import PublishedNight
from rapid.rubin.rubintv.publisher import BucketDestination, RubinTVPublisher
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.publish.role import (
    DAY,
    MOSAIC,
    TABLE,
    publish_event,
    running,
    store_summary,
)
from tests.support.publish.role import job_queue as job_queue
from tests.support.publish.role import valkey as valkey
from tests.support.records import make_result, make_summary
from tests.support.s3 import S3Server
from tests.support.users import add_users, remove_users, url_for_role
from tests.support.waiting import TIMEOUT_S, wait_until


@pytest.fixture(params=["directory", "S3"])
def target(request: pytest.FixtureRequest, tmp_path: Path) -> str:
    if request.param == "directory":
        return str(tmp_path / "bucket")
    s3: S3Server = request.getfixturevalue("s3")
    return s3.make_bucket(f"rubintv-{abs(hash(str(tmp_path))) % 10**9}")


def test_a_summary_is_a_row_and_a_picture(valkey, job_queue, results, products, target):
    async def scenario():
        async with running(valkey.url, target, results, products) as stage:
            store_summary(results, products, 12)
            publish_event(job_queue, 12)
            await stage.place.wait_for(lambda: MOSAIC.format(12) in stage.names() and "12" in stage.table())
            assert stage.bucket.get(MOSAIC.format(12)) == b"mosaic 12 version 1"
            assert stage.table()["12"]["PSF FWHM"] == 0.8
            store_summary(results, products, 12, 2, metrics={"psf_fwhm_arcsec_median": 0.6})
            publish_event(job_queue, 12)
            await stage.place.wait_for(
                lambda: (
                    stage.table()["12"]["PSF FWHM"] == 0.6
                    and stage.bucket.get(MOSAIC.format(12)) == b"mosaic 12 version 2"
                )
            )
            assert sum(key.endswith("metadata.json") for key in stage.names() if key.startswith("lsstcam/")) == 1

    asyncio.run(scenario())


def test_an_exposure_is_in_the_table_before_it_is_processed(valkey, job_queue, results, products, tmp_path):
    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            job_queue.post(
                BatchSpec(
                    key=BatchKey(exposure_id=DAY * 100_000 + 7, pipeline="quicklook"),
                    camera="LSSTCam",
                    image_type="science",
                    expected=frozenset(range(4)),
                    info={"day_obs": DAY, "seq_num": 7, "exposure_time_s": 30.0},
                )
            )
            await stage.place.wait_for(lambda: "7" in stage.table())
            assert stage.table()["7"]["State"] == "processing"
            assert stage.table()["7"]["Exposure time"] == 30.0

    asyncio.run(scenario())


def test_a_change_in_an_older_night_keeps_the_other_rows_of_its_table(valkey, job_queue, results, products, tmp_path):
    for seq_num in (1, 2, 3):
        store_summary(results, products, seq_num)
    results.put_summary(make_summary(1, day_obs=DAY + 1))

    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products, n_nights=1) as rig:
            publish_event(job_queue, 2)
            await rig.place.wait_for(lambda: "2" in rig.table())
            assert rig.rubintv.nights[DAY].n_exposures == 3
            await rig.place.wait_for(lambda: set(rig.table()) == {"1", "2", "3"})

    asyncio.run(scenario())


def test_a_restart_sends_what_is_missing_and_nothing_else(valkey, job_queue, results, products, target):
    async def scenario():
        for number in (1, 2, 3):
            store_summary(results, products, number)
        async with running(valkey.url, target, results, products) as stage:
            assert await stage.outbox.drain(TIMEOUT_S)
            assert stage.outbox.status.n_sent > 4
            assert set(stage.table()) == {"1", "2", "3"}
        store_summary(results, products, 4)
        bucket = open_products(target)
        bucket.delete(MOSAIC.format(2))
        bucket.put(MOSAIC.format(3), b"of somebody else", content_type="image/jpeg")
        async with running(valkey.url, target, results, products, report_s=0.0) as stage:
            assert await stage.outbox.drain(TIMEOUT_S)
            assert set(stage.table()) == {"1", "2", "3", "4"}
            assert stage.bucket.get(MOSAIC.format(2)) == b"mosaic 2 version 1"
            assert stage.bucket.get(MOSAIC.format(3)) == b"mosaic 3 version 1"
            # Tables of the two cameras that list all exposures, three pictures; and the report, whose count changed.
            assert stage.outbox.status.n_sent <= 7

    asyncio.run(scenario())


def test_a_restart_does_not_make_the_pictures_of_the_whole_night_again(valkey, job_queue, results, products, tmp_path):
    """Two nights of LSSTCam would take hours, in which the pictures of new exposures wait."""
    now = datetime.now(UTC)
    bucket = open_products(str(tmp_path / "bucket"))
    minutes_ago = {1: (60, 59), 2: (30, 59), 3: (6, 5), 4: (2, 1)}
    for number, (gathered, uploaded) in minutes_ago.items():
        store_summary(results, products, number, gathered_at=now - timedelta(minutes=gathered))
        bucket.put(MOSAIC.format(number), b"earlier")
        uploaded_s = (now - timedelta(minutes=uploaded)).timestamp()
        os.utime(tmp_path / "bucket" / MOSAIC.format(number), (uploaded_s, uploaded_s))
    store_summary(results, products, 5, gathered_at=now - timedelta(minutes=60))

    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            assert await stage.outbox.drain(TIMEOUT_S)
            assert len(stage.table()) == 5

    asyncio.run(scenario())
    # 2 has a newer summary, 3 and 4 were among the last uploads, and 5 was missing.
    assert [number for number in range(1, 6) if bucket.get(MOSAIC.format(number)) == b"earlier"] == [1]


def test_reading_a_night_does_not_build_its_tables_for_each_summary(results, products, tmp_path, monkeypatch):
    built = []
    monkeypatch.setattr(PublishedNight, "get_rows", lambda _night, camera: built.append(camera))
    bucket, camera = open_products(str(tmp_path / "bucket")), load_camera("LSSTCam")
    outbox = Outbox(BucketDestination(bucket))
    rubintv = RubinTVPublisher(load_catalogue("LSSTCam"), camera, results, products, bucket, outbox)
    assert rubintv.put(store_summary(results, products, 1), day_obs=DAY)
    assert outbox.holds(TABLE)
    assert built == []


def test_an_outage_of_the_bucket_blocks_nothing(valkey, job_queue, results, products, tmp_path):
    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            down = asyncio.Event()
            stage.place.is_down = True
            stage.outbox.on_change = down.set
            for number in range(1, 11):
                store_summary(results, products, number)
                publish_event(job_queue, number)
            async with asyncio.timeout(TIMEOUT_S):
                await down.wait()
            assert not stage.outbox.status.is_up
            stage.place.is_down = False
            await stage.place.wait_for(
                lambda: len(stage.table()) == 10 and all(MOSAIC.format(n) in stage.names() for n in range(1, 11))
            )
            assert stage.outbox.status.n_dead == 0

    asyncio.run(scenario())


def test_a_missing_product_blocks_nothing(valkey, job_queue, results, products, tmp_path):
    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            gone = store_summary(results, products, 1)
            products.delete(gone.products["mosaic"])
            publish_event(job_queue, 1)
            store_summary(results, products, 2)
            publish_event(job_queue, 2)
            await stage.place.wait_for(lambda: {"1", "2"} <= stage.table().keys() and MOSAIC.format(2) in stage.names())
            assert await stage.outbox.drain(TIMEOUT_S)
            assert [letter.key for letter in stage.outbox.status.dead] == [MOSAIC.format(1)]

    asyncio.run(scenario())


def test_the_cluster_status_and_the_roles_status_are_written(valkey, job_queue, results, products, tmp_path):
    worker = WorkerSpec(worker_id="w0")
    job_queue.claim(worker, timeout_s=0.01)

    async def scenario():
        async with (
            running(valkey.url, str(tmp_path / "bucket"), results, products) as stage,
            AsyncJobQueue(valkey.url, "LSSTCam") as other,
        ):
            store_summary(results, products, 12, n_finished=0, is_complete=False, detectors={
                94: DetectorStatus(state=DetectorState.FAILED, reason="broken")
            })  # fmt: skip
            publish_event(job_queue, 12)
            await stage.place.wait_for(lambda: stage.table().get("12", {}).get("State") == "failed")
            status = None
            async with asyncio.timeout(TIMEOUT_S):
                while status is None or status.n_exposures == 0 or not status.destinations[0].n_sent:
                    publish_event(
                        job_queue, 12, EventKind.JOB_STARTED
                    )  # an event makes the role write the status again
                    status = await other.connection.run(get_status(other.prefix))
                    await other.now_ms()
            assert status.night == DAY
            assert status.destinations[0].name == "rubintv"

    asyncio.run(scenario())
    with redis.Redis.from_url(valkey.url, decode_responses=True) as client:
        entries = client.xrevrange("stream:CLUSTER_STATUS_SFM_SET_0", count=1)
        document = json.loads(entries[0][1]["data"])
        assert document["94"]["type"] == "worker_status"
        assert client.xlen("stream:CLUSTER_STATUS_SFM_SET_0") <= 2
        assert 0 < client.ttl("stream:CLUSTER_STATUS_OTHER_QUEUES") <= 900


def test_a_worker_that_takes_a_job_later_is_shown_busy(valkey, job_queue, results, products, tmp_path):
    def state_of(client, detector: int) -> str:
        ((_, entry),) = client.xrevrange("stream:CLUSTER_STATUS_SFM_SET_0", count=1)
        return json.loads(entry["data"])[str(detector)]["status"]

    async def scenario():
        client = redis.Redis.from_url(valkey.url, decode_responses=True)
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            key = BatchKey(exposure_id=DAY * 100_000 + 1, pipeline="quicklook")
            raws = {94: "/raws/94.fits"}
            job_queue.post(
                BatchSpec(key=key, camera="LSSTCam", image_type="science", expected=frozenset(raws), raws=raws)
            )
            await stage.place.wait_for(lambda: "1" in stage.table())  # everything that is published for it so far
            await asyncio.to_thread(wait_until, lambda: state_of(client, 94) == "1")
            assert job_queue.claim(WorkerSpec(worker_id="w1")) is not None
            await asyncio.to_thread(wait_until, lambda: state_of(client, 94) == "busy")
        client.close()

    asyncio.run(scenario())


def test_the_permissions_of_its_redis_user_are_enough(valkey, job_queue, results, products, tmp_path):
    add_users(valkey.url, "LSSTCam")
    try:

        async def scenario():
            url = url_for_role("publish", valkey.url)
            assert user_name("publish") in url
            async with running(url, str(tmp_path / "bucket"), results, products) as stage:
                store_summary(results, products, 12)
                publish_event(job_queue, 12)
                await stage.place.wait_for(lambda: "12" in stage.table())
                with redis.Redis.from_url(valkey.url) as client:
                    async with asyncio.timeout(TIMEOUT_S):
                        while not client.exists("stream:CLUSTER_STATUS_SFM_SET_0"):
                            publish_event(job_queue, 12, EventKind.JOB_STARTED)
                            await asyncio.to_thread(client.ping)

        asyncio.run(scenario())
    finally:
        remove_users(valkey.url)


def test_a_night_has_a_report_and_a_movie_that_ends_as_final(valkey, job_queue, results, products, tmp_path):
    movie = f"LSSTCam/{DAY}/night/prompt/movie"
    info = {"begin": "2026-11-21T03:00:00", "exposure_time_s": 30.0, "band": "r"}

    async def scenario():
        today = DAY
        async with running(valkey.url, str(tmp_path / "bucket"), results, products, today=lambda: today) as stage:
            for number in (1, 2):
                store_summary(results, products, number, info=info | {"begin": f"2026-11-21T03:0{number}:00"})
            products.put(f"{movie}.mp4", b"a movie")
            products.put(f"{movie}.json", json.dumps({"exposures": [DAY * 100_000 + 1, DAY * 100_000 + 2]}).encode())
            publish_event(job_queue, 1)
            publish_event(job_queue, 2)
            folder = "lsstcam/2026-11-20/day_movie"
            shown = f"{folder}/000002/lsstcam_day_movie_2026-11-20_000002.mp4"
            await stage.place.wait_for(lambda: shown in stage.names())
            report = "lsstcam/2026-11-20/night_report"
            await stage.place.wait_for(
                lambda: f"{report}/Image-quality/lsstcam_night_report_2026-11-20_seeing.png" in stage.names()
            )
            texts = json.loads(stage.bucket.get(f"{report}/lsstcam_night_report_2026-11-20_md.json"))
            assert "2 exposures" in texts["text_010_night"]
            assert all(isinstance(text, str) for text in texts.values())
            today = 20261121
            job_queue.publish(EventKind.PRODUCTS_ADDED, data={"day_obs": DAY})
            final = f"{folder}/final/lsstcam_day_movie_2026-11-20_final.mp4"
            await stage.place.wait_for(lambda: final in stage.names())
            assert await stage.outbox.drain(TIMEOUT_S)
            assert shown not in stage.names()

    asyncio.run(scenario())


class SearchingSink:
    """A sink that finds stored summaries itself."""

    name = "every"

    def __init__(self) -> None:
        self.begun, self.asked = asyncio.Event(), asyncio.Event()
        self.n_looks = 0

    async def run(self, stop) -> None:
        await stop.wait()

    @property
    def status(self) -> DestinationStatus:
        return DestinationStatus(name=self.name)

    async def catch_up(self) -> None:
        self.begun.set()
        await asyncio.Event().wait()

    def search_now(self) -> None:
        self.n_looks += 1
        self.asked.set()


def test_campaign_results_go_to_the_sinks_for_all_runs_and_into_no_table(
    valkey, job_queue, results, products, tmp_path
):
    every = SearchingSink()

    def tell_run(run: str, seq_num: int) -> None:
        store_summary(results, products, seq_num, run=run)
        key = BatchKey(run=run, exposure_id=DAY * 100_000 + seq_num, pipeline="quicklook")
        job_queue.publish(EventKind.SUMMARY_READY, batch=key)

    async def scenario():
        store_summary(results, products, 3, run="newpsf")
        more = {"sinks": (every,)}
        async with running(valkey.url, str(tmp_path / "bucket"), results, products, **more) as stage:
            await asyncio.wait_for(every.begun.wait(), TIMEOUT_S)
            tell_run("newpsf", 4)
            tell_run("request-17-0", 5)
            tell_run("prompt", 12)
            await stage.place.wait_for(lambda: "12" in stage.table())
            assert set(stage.table()) == {"12"}
            assert every.n_looks == 3, "a campaign's and a request's too"
            every.asked.clear()
            job_queue.publish(EventKind.CALIB_CERTIFIED, data={"calib_id": "x"})
            await asyncio.wait_for(every.asked.wait(), TIMEOUT_S)

    asyncio.run(scenario())


def test_the_witness_channel_shows_the_configured_detector(valkey, job_queue, results, products, tmp_path):
    import io

    import numpy as np
    from astropy.io import fits

    image = np.random.default_rng(3).normal(100, 5, (64, 60)).astype(np.float32)
    raw = io.BytesIO()
    fits.PrimaryHDU(image).writeto(raw)
    products.put("LSSTCam/binned.fits", raw.getvalue())

    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            result = make_result(12, 94, products={"binned": "LSSTCam/binned.fits"}, timings={"total_s": 1.5})
            results.put_result(result)
            store_summary(results, products, 12)
            publish_event(job_queue, 12)
            key = "lsstcam/2026-11-20/witness_detector/000012/lsstcam_witness_detector_2026-11-20_000012.jpg"
            timeline = "lsstcam/2026-11-20/event_timeline/000012/lsstcam_event_timeline_2026-11-20_000012.png"
            await stage.place.wait_for(lambda: {key, timeline} <= stage.names())
            assert stage.bucket.get(key)[:2] == b"\xff\xd8"
            assert stage.bucket.get(timeline)[:4] == b"\x89PNG"

    asyncio.run(scenario())


def test_the_image_analysis_plots_the_stars_of_the_witness(valkey, job_queue, results, products, tmp_path):
    stars = {name: [0.01, 0.02, 0.03] for name in ("x", "y", "fwhm_arcsec", "e1", "e2")}
    stars |= {"instrument_mag": [-9.0, -8.0, None], "is_psf_star": [True, True, False]}
    products.put("LSSTCam/stars.json", json.dumps(stars).encode())

    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            results.put_result(make_result(12, 94, products={"stars": "LSSTCam/stars.json"}))
            store_summary(results, products, 12, metrics={"n_psf_stars_median": 2.0})
            publish_event(job_queue, 12)
            key = "lsstcam/2026-11-20/imexam/000012/lsstcam_imexam_2026-11-20_000012.png"
            await stage.place.wait_for(lambda: key in stage.names())
            assert stage.bucket.get(key)[:4] == b"\x89PNG"

    asyncio.run(scenario())
