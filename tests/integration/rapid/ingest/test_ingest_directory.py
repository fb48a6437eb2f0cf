"""Ingest the raws of a directory: none is lost or duplicated, and bad ones are recorded as failed."""

import asyncio
import threading

from lsst.daf.butler import Butler

from rapid.errors import StoreError
from rapid.ingest import store
from rapid.ingest.wait import wait_for_ingested
from rapid.rubin.ingest.decide import RetryPolicy
from tests.support.ingest.repository import (
    CAMERA,
    QUICK_RETRIES,
    RUN,
    SCIENCE_DETECTOR_NAMES,
    exposure_id,
    make_writer,
    raws_in,
    write_raw,
)
from tests.support.raws import make_raw, raw_name
from tests.support.waiting import TIMEOUT_S


async def test_raws_are_read_back_by_a_plain_client_with_all_their_metadata(stage) -> None:
    await stage.start()
    for name in SCIENCE_DETECTOR_NAMES[:3]:
        write_raw(stage.raws, 7, name)
    detectors = await stage.wait_for_announced(7, 3)
    assert detectors == {CAMERA.by_name[name].id for name in SCIENCE_DETECTOR_NAMES[:3]}
    with Butler.from_config(str(stage.repo)) as butler:
        data_id = {"instrument": "LSSTCam", "exposure": exposure_id(7), "detector": min(detectors)}
        raw = butler.get("raw", data_id, collections=RUN)
        assert [hdu.name for hdu in raw[1:3]] == ["SEGMENT00", "SEGMENT01"]
        assert raw[1].data.shape == (40, 50)
        assert butler.get("raw.header", data_id, collections=RUN)["SEQNUM"] == 7
        (exposure,) = butler.query_dimension_records("exposure", instrument="LSSTCam")
        (day,) = butler.query_dimension_records("day_obs", instrument="LSSTCam")
        detector_records = butler.query_dimension_records("detector", instrument="LSSTCam", limit=None)
    assert (exposure.obs_id, exposure.day_obs, exposure.seq_num) == ("MC_O_20261120_000007", 20261120, 7)
    assert (exposure.physical_filter, exposure.observation_type) == ("r_57", "science")
    assert exposure.exposure_time == 30.0
    assert exposure.timespan.begin.tai.isot[:19] == "2026-11-21T03:00:00"
    assert day.timespan.begin.tai.isot[:19] == "2026-11-20T12:00:00"
    assert len(detector_records) == len(CAMERA.detectors)
    assert {detector.purpose for detector in detector_records} == {"SCIENCE", "GUIDER", "WAVEFRONT"}


async def test_a_restart_in_the_middle_loses_and_duplicates_nothing(stage) -> None:
    first = await stage.start()
    for name in SCIENCE_DETECTOR_NAMES[:30]:
        write_raw(stage.raws, 1, name)
    await stage.wait_for_announced(1, 1)
    first.task.cancel()  # like a kill: the current batch is lost
    await asyncio.gather(first.task, return_exceptions=True)
    stage.processes.remove(first)
    for name in SCIENCE_DETECTOR_NAMES[30:40]:
        write_raw(stage.raws, 1, name)
    await stage.start()
    assert len(await stage.wait_for_announced(1, 40)) == 40
    assert len(raws_in(stage.repo)) == 40
    announced = [number for message in await stage.messages() for number in message.detectors]
    assert set(announced) == {CAMERA.by_name[name].id for name in SCIENCE_DETECTOR_NAMES[:40]}


async def test_a_raw_that_was_ingested_but_not_announced_is_announced_by_the_next_process(stage) -> None:
    writer = make_writer(stage.repo)
    path = write_raw(stage.raws, 2, "R22_S11")
    from rapid.ingest.models import IngestItem

    def ingest_and_die() -> list:
        item = IngestItem(str(path), arrived_s=0.0)
        assert writer.inspect(item) is None
        outcomes = writer.ingest([item])
        writer.close()
        return outcomes

    outcomes = await asyncio.to_thread(ingest_and_die)
    assert [outcome.final_state.value for outcome in outcomes] == ["ingested"]
    assert await stage.messages() == []
    await stage.start()
    assert await stage.wait_for_announced(2, 1) == {94}
    assert len(raws_in(stage.repo)) == 1


async def test_a_raw_with_two_names_is_ingested_once(stage) -> None:
    await stage.start()
    write_raw(stage.raws, 3, "R22_S11")
    await stage.wait_for_announced(3, 1)
    write_raw(stage.raws / "again", 3, "R22_S11")
    write_raw(stage.raws, 3, "R22_S12")
    await stage.wait_for_announced(3, 2)
    assert len(raws_in(stage.repo)) == 2
    assert await stage.job_queue.execute(store.get_failed_files) == []


async def test_a_raw_that_is_rewritten_is_replaced_and_can_be_read(stage) -> None:
    process = await stage.start()
    path = write_raw(stage.raws, 4, "R22_S11")
    await stage.wait_for_announced(4, 1)
    write_raw(stage.raws, 4, "R22_S11", width=60)
    await stage.wait_until(lambda: process.ingester.counts.get("replaced"), "the new file")
    assert path.exists()
    with Butler.from_config(str(stage.repo)) as butler:
        raw = butler.get("raw", instrument="LSSTCam", exposure=exposure_id(4), detector=94, collections=RUN)
    assert raw[1].data.shape == (40, 60)


async def test_bad_files_fail_with_their_reason_and_do_not_stop_others(stage) -> None:
    stage.raws.mkdir()
    content = make_raw(5)
    (stage.raws / raw_name(5, "R22_S11")).write_bytes(content[: len(content) // 2])
    (stage.raws / raw_name(5, "R22_S12")).write_bytes(b"no FITS at all")
    (stage.raws / raw_name(5, "R22_S10")).write_bytes(b"")
    write_raw(stage.raws, 5, "R22_S00")
    await stage.start()
    records = {record.uri.rsplit("/", 1)[-1]: record for record in await stage.wait_for_failed(3)}
    assert {name: record.code for name, record in records.items()} == {
        raw_name(5, "R22_S11"): "raw_truncated",
        raw_name(5, "R22_S12"): "raw_not_fits",
        raw_name(5, "R22_S10"): "raw_empty",
    }
    assert records[raw_name(5, "R22_S11")].detector == 94
    await stage.wait_for_announced(5, 1)
    write_raw(stage.raws, 5, "R22_S11")  # the transfer is done again
    await stage.wait_for_announced(5, 2)

    async def only_two() -> bool:
        return len(await stage.job_queue.execute(store.get_failed_files)) == 2

    await stage.wait_until(only_two, "the repaired file is no longer listed as failed")


async def test_an_exposure_the_repository_refuses_fails_and_does_not_stop_others(stage) -> None:
    """Another exposure already has this one's ``obs_id``, and the Butler does not accept two ids for it."""
    from rapid.rubin.butler.repository import RepositorySettings, open_repository

    repository = open_repository(RepositorySettings(str(stage.repo)), CAMERA)
    registry = repository.butler.registry
    instrument = {"instrument": "LSSTCam"}
    registry.insertDimensionData("day_obs", {**instrument, "id": 20261120})
    registry.insertDimensionData("group", {**instrument, "name": "x"})
    registry.insertDimensionData("physical_filter", {**instrument, "name": "r_57", "band": "r"})
    registry.insertDimensionData(
        "exposure",
        {
            **instrument,
            "id": 99,
            "obs_id": "MC_O_20261120_000006",
            "day_obs": 20261120,
            "group": "x",
            "physical_filter": "r_57",
        },
    )
    repository.close()
    write_raw(stage.raws, 6, "R22_S11")
    for name in SCIENCE_DETECTOR_NAMES[:4]:
        write_raw(stage.raws, 8, name)
    await stage.start()
    await stage.wait_for_announced(8, 4)
    (record,) = await stage.wait_for_failed(1)
    assert record.exposure_id == exposure_id(6)
    assert record.attempts == QUICK_RETRIES.max_attempts
    assert record.code == "ingest_refused"
    assert record.reason
    assert len(raws_in(stage.repo)) == 4


async def test_an_outage_of_the_repository_uses_up_no_attempts(stage) -> None:
    writer = make_writer(stage.repo)
    is_down = threading.Event()
    is_down.set()
    n_refused = threading.Semaphore(0)
    ingest = writer._ingest_raws

    def ingest_if_there(items):
        if is_down.is_set():
            from rapid.rubin.ingest.butler_writer import IngestOutcome
            from rapid.rubin.ingest.decide import IngestFailureKind

            n_refused.release()
            return [
                IngestOutcome(item, failure=IngestFailureKind.OUTAGE, code="store_failed", reason="away")
                for item in items
            ]
        return ingest(items)

    writer._ingest_raws = ingest_if_there
    process = await stage.start(writer=writer, policy=RetryPolicy(max_attempts=2, backoff_s=0.01, max_backoff_s=0.05))
    for name in SCIENCE_DETECTOR_NAMES[:3]:
        write_raw(stage.raws, 9, name)
    for _ in range(6):
        assert await asyncio.to_thread(n_refused.acquire, timeout=TIMEOUT_S)

    async def reports_outage() -> bool:
        statuses = await stage.job_queue.execute(store.get_statuses)
        return bool(statuses) and not statuses[0].is_up and statuses[0].error == "away"

    await stage.wait_until(reports_outage, "the outage shows")
    is_down.clear()
    assert len(await stage.wait_for_announced(9, 3)) == 3

    async def has_counted_all() -> bool:  # Raws are counted only after they have been announced.
        return process.ingester.counts["ingested"] == 3

    await stage.wait_until(has_counted_all, "the three raws are counted")
    assert await stage.job_queue.execute(store.get_failed_files) == []


async def test_a_repository_that_cannot_be_opened_at_first_is_tried_again(stage) -> None:
    writer = make_writer(stage.repo)
    n_left = [2]
    open_ = writer.open

    def open_later() -> None:
        if n_left[0]:
            n_left[0] -= 1
            raise StoreError("the database starts")
        open_()

    writer.open = open_later
    process = await stage.start(writer=writer)
    write_raw(stage.raws, 10, "R22_S11")
    await stage.wait_for_announced(10, 1)
    assert process.ingester.ready.is_set()
    assert n_left == [0]


async def test_a_wait_for_an_exposure_ends_when_it_is_ingested(stage) -> None:
    await stage.start()
    expected = frozenset(CAMERA.by_name[name].id for name in SCIENCE_DETECTOR_NAMES[:2])
    waiting = asyncio.create_task(wait_for_ingested(stage.job_queue, exposure_id(11), expected, timeout_s=TIMEOUT_S))
    write_raw(stage.raws, 11, SCIENCE_DETECTOR_NAMES[0])
    await stage.wait_for_announced(11, 1)
    assert not waiting.done()
    write_raw(stage.raws, 11, SCIENCE_DETECTOR_NAMES[1])
    assert await waiting == expected


async def test_a_wait_for_a_missing_exposure_times_out(stage) -> None:
    assert await wait_for_ingested(stage.job_queue, exposure_id(12), None, timeout_s=0.1) == frozenset()
