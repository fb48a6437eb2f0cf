"""Requests that existing observing scripts push to Redis lists."""

import asyncio
import json

import pytest

from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.requests.checks import check_spec
from rapid.coordination.requests.models import RequestState
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from tests.support.head.pushed import next_record, push_as_the_ocs_does
from tests.support.head.request_world import exposure
from tests.support.waiting import TIMEOUT_S, wait_until


async def test_a_pushed_focus_sweep_gives_best_focus(stage, client):
    ids = [exposure(n) for n in range(1, 6)]
    push_as_the_ocs_does(client, {"SmallCam9-FROM-OCS_FOCUSSWEEP": ",".join(map(str, ids))})
    record = (await next_record(stage))[0]
    assert record.source == "ocs"
    for seq_num in range(1, 6):
        await stage.take(seq_num, "focus", focus_z_mm=0.1 * (seq_num - 2))
    await stage.work(
        metrics=lambda job: {"psf_fwhm_arcsec": (0.5 + 0.1 * (job.batch.exposure_id % 10 - 3) ** 2) ** 0.5}
    )
    answer = await stage.client.find(record.request_id).wait(TIMEOUT_S)
    assert answer.focus["best_focus_mm"] == pytest.approx(0.1, abs=0.01)
    assert 0 < answer.focus["best_focus_error_mm"] < 0.05  # half of a step


async def test_a_sweep_of_three_is_answered_beside_its_list_however_the_camera_is_spelled(stage, client):
    ids = [exposure(n) for n in (1, 2, 3)]
    value = ",".join(map(str, ids))
    push_as_the_ocs_does(client, {"smallcam9-FROM-OCS_FOCUSSWEEP": value})
    await next_record(stage)
    for seq_num in (1, 2, 3):
        await stage.take(seq_num, "focus", focus_z_mm=0.1 * (seq_num - 2))
    key = f"smallcam9-FROM-OCS_FOCUSSWEEP:{value}"
    async with asyncio.timeout(TIMEOUT_S):
        while (reply := client.lindex(key, 0)) is None:  # a gather may become due after an attempt
            await stage.work(
                metrics=lambda job: {
                    "psf_fwhm_arcsec": (0.5 + 40.0 * (0.1 * (job.batch.exposure_id % 10 - 2) - 0.02) ** 2) ** 0.5
                }
            )
    answer = json.loads(reply)
    assert answer["state"] == "done"
    assert answer["answer"]["focus"]["best_focus_mm"] == pytest.approx(0.02, abs=0.005)
    assert answer["answer"]["focus"]["is_error_assumed"] is True

    await stage.kill()
    client.flushall()
    await stage.become_leader()
    assert json.loads(client.lindex(key, 0)) == answer, "the answer survives an empty Redis"


async def test_the_request_of_the_active_optics_is_read_and_selects_the_corners(client, stage):
    push_as_the_ocs_does(client, {"SmallCam9-FROM-OCS_CWFS": str(exposure(1))})
    (record,) = await next_record(stage)
    assert (record.spec.pipeline, record.spec.select.listed()) == ("wavefront", (exposure(1),))
    assert record.error.field == "detectors", "this camera has no corner sensors"
    assert check_spec(record.spec, load_camera("LSSTCam"), default_pipeline_registry()) == {
        191,
        192,
        195,
        196,
        199,
        200,
        203,
        204,
    }


async def test_the_request_of_the_active_optics_runs_the_pipeline_that_the_operators_have_chosen(client, stage):
    control = AsyncControlStore(stage.job_queue.connection, load_camera("SmallCam9"), default_pipeline_registry())
    await control.change({"wavefront_pipeline": "wavefront_fam"}, by="operator", door="test")
    push_as_the_ocs_does(client, {"SmallCam9-FROM-OCS_CWFS": str(exposure(1))})
    (record,) = await next_record(stage)
    assert record.spec.pipeline == "wavefront_fam"


async def test_a_script_receives_the_reason_why_its_push_was_refused(client, stage):
    push_as_the_ocs_does(client, {"SmallCam9-FROM-OCS_FOCUSSWEEP": "1,2"})
    key = "SmallCam9-FROM-OCS_FOCUSSWEEP:1,2"
    answer = json.loads(await asyncio.to_thread(client.blmove, key, key, int(TIMEOUT_S)))
    assert answer["state"] == "refused"
    assert "needs 3 exposures" in answer["error"]["message"]
    await asyncio.to_thread(wait_until, lambda: 0 < client.ttl(key) <= 86_400)


async def test_pushes_made_without_a_leader_are_accepted_in_order(stage, client):
    await stage.kill()
    for seq_num in (1, 3):
        push_as_the_ocs_does(client, {"SmallCam9-FROM-OCS_DONUTPAIR": f"{exposure(seq_num)},{exposure(seq_num + 1)}"})
    await stage.become_leader()
    records = await next_record(stage, 2)
    assert [record.spec.select.listed()[0] for record in sorted(records, key=lambda r: r.request_id)] == [
        exposure(1),
        exposure(3),
    ]
    assert client.exists("SmallCam9-FROM-OCS_DONUTPAIR") == 0


INVALID_PUSHES = [
    ("", "value.0"),
    ("2026112000001", "select.exposures"),
    ("2026112000001,x", "value.1"),
    ("2026112000001;2026112000002", "value.0"),
    ("-1,2", "value.0"),
    (",".join(str(n) for n in range(1, 10_001)), "value"),
    ("9" * 200 + ",1", "select.exposures.0"),
    ("\x00\udcff", "value.0"),
]


async def test_an_invalid_push_is_refused_visibly(stage, client):
    for n, (value, field) in enumerate(INVALID_PUSHES, start=1):
        client.lpush("SmallCam9-FROM-OCS_DONUTPAIR", value.encode("utf-8", "surrogateescape"))
        record = (await next_record(stage, n))[0]
        assert record.state is RequestState.REFUSED, value[:60]
        assert record.error.field == field, value[:60]
    assert (await stage.job_queue.status()).counters["requests_refused"] == len(INVALID_PUSHES)
