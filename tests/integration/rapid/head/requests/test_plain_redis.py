"""A control system needs only Redis: it names frames as people do, reads single CCDs, and sets the pattern."""

import json

import pytest
import redis.asyncio

from rapid.coordination.control.store import AsyncControlStore
from tests.support.head.request_world import DAY_OBS, exposure
from tests.support.waiting import TIMEOUT_S

PREFIX = "rapid:{SmallCam9}:"


async def ask(url, request):
    async with redis.asyncio.Redis.from_url(url, decode_responses=True, socket_timeout=2 * TIMEOUT_S) as server:
        key = f"{PREFIX}answer:" + await server.xadd(f"{PREFIX}requests", {"request": json.dumps(request)})
        return json.loads(await server.blmove(key, key, TIMEOUT_S, "LEFT", "LEFT"))


async def test_frames_are_named_by_number_and_single_ccds_are_answered(stage):
    for number in (1, 2, 3):
        await stage.take(number)
    await stage.work()
    request = {"pipeline": "quicklook", "detector_metrics": ["psf_fwhm_arcsec", "nothing"]}
    answers = (await ask(stage.url, request | {"select": {"exposures": [1, "2..3"]}}))["answer"]["exposures"]
    assert [answer["exposure_id"] for answer in answers] == [exposure(1), exposure(2), exposure(3)]
    assert answers[0]["detectors"]["R22_S11"] == {"psf_fwhm_arcsec": 0.8, "nothing": None}

    record = await ask(stage.url, {"select": {"exposures": ["other.fits"]}})
    assert (record["state"], record["error"]["field"]) == ("refused", "select.exposures.0")


async def test_the_answer_names_a_metric_that_no_ccd_has(stage):
    await stage.take(1)
    await stage.work()
    request = {"pipeline": "quicklook", "detector_metrics": ["psf_fwhm_arcsec", "psf_fwhm_arcsc", "nothing"]}

    answer = (await ask(stage.url, request | {"select": {"exposures": [1]}}))["answer"]

    assert answer["notes"] == [
        "no detector has a value of psf_fwhm_arcsc; did you mean psf_fwhm_arcsec?",
        "no detector has a value of nothing",
    ]


@pytest.mark.parametrize(("names", "numbers"), [("2..3", [2, 3]), ([1, f"{DAY_OBS}/3"], [1, 3])])
async def test_the_client_takes_the_same_names(stage, names, numbers):
    for number in (1, 2, 3):
        await stage.take(number)
    await stage.work()

    request = await stage.client.request(exposures=names, pipeline="quicklook")
    assert (await request.record()).spec.select.listed() == tuple(map(exposure, numbers))


async def test_a_request_sets_the_pattern_unless_it_is_not_valid(stage):
    assert (await ask(stage.url, {"control": {"pattern": "S11"}}))["state"] == "done"
    record = await ask(stage.url, {"control": {"pattern": "R99"}})
    assert (record["state"], "R99" in record["error"]["message"]) == ("failed", True)
    control = AsyncControlStore(stage.job_queue.connection, stage.camera, stage.context.registry)
    assert (await control.read()).state.pattern == "S11"
