"""A head whose source is a Butler repository sees raws only once they are ingested."""

import asyncio

import pytest

from rapid.errors import StoreError
from rapid.head.camera_clock import get_modification_time
from rapid.outside.arrival.models import RawArrived
from rapid.rubin.butler import source as butler_source
from rapid.rubin.butler.source import ButlerSource
from tests.support.ingest.repository import CAMERA, RUN, SCIENCE_DETECTOR_NAMES, exposure_id, write_raw
from tests.support.waiting import TIMEOUT_S


async def next_arrival(arrivals) -> RawArrived:
    async with asyncio.timeout(TIMEOUT_S):
        arrival = await anext(arrivals)
    assert isinstance(arrival, RawArrived), arrival
    return arrival


async def test_a_raw_that_cannot_be_read_does_not_delay_others_and_arrives_later(
    stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    await stage.start()
    refused = str(write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[0]))
    write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[1])
    await stage.wait_for_announced(1, 2)
    read_arrivals, refusals = butler_source.read_arrivals, []

    def refuse_twice(uri, camera):
        if uri == refused and len(refusals) < 2:
            refusals.append(uri)
            raise StoreError("access refused")
        return read_arrivals(uri, camera)

    monkeypatch.setattr(butler_source, "read_arrivals", refuse_twice)
    monkeypatch.setattr(butler_source, "INITIAL_BACKOFF_S", 0.1)
    source = ButlerSource(f"butler:{stage.repo}", CAMERA, stage.job_queue, run=RUN, sweep_s=600.0)
    arrivals = source.arrivals()
    try:
        assert (await next_arrival(arrivals)).uri.endswith(f"{SCIENCE_DETECTOR_NAMES[1]}.fits")
        assert (await next_arrival(arrivals)).uri == refused
        assert len(refusals) == 2
        write_raw(stage.raws, 2, SCIENCE_DETECTOR_NAMES[2])
        newest = await next_arrival(arrivals)
        assert newest.exposure_id == exposure_id(2)
        assert get_modification_time(newest.content) is None, "its size was taken for a time"
    finally:
        await arrivals.aclose()
