"""A head that starts with an empty Redis reports a loss if another head has worked before it."""

import asyncio
from contextlib import closing

import pytest

from rapid.base.runtime.tasks import background_tasks
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.role import Head
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.data_loss import read_data_id, read_data_loss
from rapid.job_queue.redis_operation import Command
from rapid.outside.arrival.source import open_source
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore
from rapid.stores.results.store import open_results
from tests.support.valkey import serve_valkey
from tests.support.waiting import async_wait_until

CAMERA = "LSSTCam"


def has_leader(prefix):
    return (yield Command(("EXISTS", f"{prefix}leader")))


@pytest.mark.parametrize(("has_worked", "is_empty"), [(True, True), (True, False), (False, True)])
async def test_a_loss_is_reported_although_all_heads_have_restarted(tmp_path, has_worked, is_empty):
    camera = load_camera(CAMERA)
    (tmp_path / "raws").mkdir()
    source = open_source(str(tmp_path / "raws"), camera=camera)
    with (
        serve_valkey(tmp_path / "valkey") as valkey,
        closing(open_results(str(tmp_path / "results.sqlite"))) as results,
    ):
        if has_worked:
            EnqueuedRawStore(results.engine).put(CAMERA, 2026112000001, EnqueuedRaws())
        async with AsyncJobQueue(valkey.url, CAMERA) as job_queue:
            if not is_empty:
                await job_queue.execute(read_data_id)
            head = Head("head", camera, job_queue, results, source, default_pipeline_registry())
            async with background_tasks(head.run(asyncio.Event())):
                await async_wait_until(lambda: job_queue.execute(has_leader))
                assert bool(await job_queue.execute(read_data_loss)) == (has_worked and is_empty)
