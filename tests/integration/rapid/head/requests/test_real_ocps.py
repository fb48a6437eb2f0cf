"""The real OCPS, driven as the summit's scripts drive it, builds a bias, aborts a job and asks for a focus sweep."""

import asyncio
import json
from types import SimpleNamespace

import pytest
from pydantic import SecretStr

from rapid.display.app import create_app
from rapid.display.settings import DisplaySettings
from tests.support.head.pushed import next_record
from tests.support.head.real_ocps import SalIndex, make_script, start_ocps
from tests.support.head.request_world import exposure
from tests.support.neighbours import needs, serve_app
from tests.support.waiting import BEYOND_TIMEOUT_S

pytestmark = needs("OCPS_CHECKOUT", "EXTERNALSCRIPTS_CHECKOUT")

TOKEN = "correct-horse-battery"


def in_own_loop(commands) -> asyncio.Task:
    """Run commands of the OCPS in a thread, because its HTTP calls block."""
    return asyncio.create_task(asyncio.to_thread(asyncio.run, asyncio.wait_for(commands, BEYOND_TIMEOUT_S)))


@pytest.fixture
async def ocps(stage, tmp_path, monkeypatch):
    stores = {"results_url": str(tmp_path / "results.sqlite"), "products_url": str(tmp_path / "products")}
    app = create_app(DisplaySettings(camera="SmallCam9", redis_url=stage.url, token=SecretStr(TOKEN), **stores))
    async with serve_app(app) as address:
        started = await start_ocps(SalIndex.LSSTCam, f"http://ocps:{TOKEN}@{address}/", monkeypatch)
        with started.connection:
            yield started


async def test_the_calibration_script_builds_a_bias(stage, ocps, monkeypatch):
    script = make_script(ocps, "SmallCam9", monkeypatch)
    script.exposure_ids["BIAS"] = tuple(exposure(seq_num) for seq_num in (1, 2, 3))
    for seq_num in (1, 2, 3):
        await stage.take(seq_num, "bias")
    await stage.work()
    call = in_own_loop(script.call_pipetask("BIAS"))
    (built,) = await stage.work_until("build_bias")
    job = await call
    assert built.endswith("build_bias.090")
    assert (ocps.last_result.job_id, ocps.last_result.exit_code) == (job["jobId"], 0)


async def test_a_job_is_aborted(stage, ocps):
    async def start_and_abort() -> str:
        command = {"pipeline": "quicklook.yaml", "version": "", "config": "", "data_query": f"exposure={exposure(1)}"}
        job_id = json.loads((await ocps.cmd_execute.set_start(wait_done=False, **command)).result)["job_id"]
        await ocps.do_abort_job(SimpleNamespace(job_id=job_id))
        await ocps.command
        return job_id

    job_id = await in_own_loop(start_and_abort())
    assert (await stage.client.find(job_id).record()).state == "cancelled"


async def test_a_focus_sweep_arrives_through_redis(stage, valkey, monkeypatch):
    for name, value in {"REDIS_HOST": "127.0.0.1", "REDIS_PORT": str(valkey.port), "REDIS_PASSWORD": ""}.items():
        monkeypatch.setenv(name, value)
    ocps, ids = await start_ocps(SalIndex.RA, "", monkeypatch), [exposure(seq_num) for seq_num in (1, 2, 3)]
    with ocps.redis:
        await ocps.cmd_execute.set_start(config=json.dumps({"SmallCam9-FROM-OCS_FOCUSSWEEP": ",".join(map(str, ids))}))
    (record,) = await next_record(stage)
    assert (record.source, record.spec.combine, list(record.spec.select.exposures)) == ("ocs", "focus_sweep", ids)
