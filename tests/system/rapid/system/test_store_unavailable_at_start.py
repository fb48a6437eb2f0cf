"""A role that starts while a store is unavailable waits for it."""

import asyncio

import pytest
import redis

from rapid.errors import StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.store import open_results
from rapid.system.starting import open_with_retries
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S


async def test_a_redis_whose_password_was_changed(tmp_path):
    with serve_valkey(tmp_path) as valkey, redis.Redis.from_url(valkey.url) as operator:
        operator.execute_command("ACL", "SETUSER", "default", "resetpass", ">changed")
        job_queue = AsyncJobQueue(valkey.url, "LSSTCam", outage_s=0.1)
        starting = asyncio.create_task(open_with_retries(job_queue.load_lua_functions, asyncio.Event()))
        assert not (await asyncio.wait({starting}, timeout=0.2))[0]
        await asyncio.to_thread(operator.execute_command, "ACL", "SETUSER", "default", "nopass")
        await asyncio.wait_for(starting, TIMEOUT_S)
        assert await job_queue.status()
        await job_queue.close()


async def test_a_results_store_whose_disk_is_not_mounted_yet(tmp_path):
    (tmp_path / "data").touch()  # in place of the folder

    def open_store():
        return asyncio.to_thread(open_results, str(tmp_path / "data" / "results.sqlite"))

    stop = asyncio.Event()
    starting = asyncio.create_task(open_with_retries(open_store, stop))
    assert not (await asyncio.wait({starting}, timeout=0.2))[0]
    (tmp_path / "data").unlink()
    (await asyncio.wait_for(starting, TIMEOUT_S)).close()


async def test_a_role_that_is_stopped_meanwhile_reports_why_it_has_not_started():
    async def refuse() -> None:
        raise StoreError("no such host")

    stop = asyncio.Event()
    starting = asyncio.create_task(open_with_retries(refuse, stop))
    assert not (await asyncio.wait({starting}, timeout=0.05))[0]
    stop.set()
    with pytest.raises(StoreError, match="no such host"):
        await asyncio.wait_for(starting, TIMEOUT_S)
