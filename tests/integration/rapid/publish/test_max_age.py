"""The configured maximum age of waiting results applies to all destinations."""

import asyncio

from rapid.stores.results.changes import DeliveryLedger
from rapid.system.publish import run_publish
from rapid.system.settings import make_settings
from tests.support.publish.consdb_server import serve_consdb
from tests.support.publish.role import job_queue, valkey
from tests.support.records import make_result, make_summary
from tests.support.waiting import wait_until

__all__ = ["job_queue", "valkey"]  # fixtures


async def test_results_that_consdb_does_not_accept_in_time_fail(valkey, job_queue, results, tmp_path):
    results.put_result(make_result(12, 0, metrics={"psf_sigma_px": 1.7}))
    results.put_summary(make_summary(12))
    ledger, stop = DeliveryLedger(results.engine), asyncio.Event()
    with serve_consdb() as server:
        server.status = 503
        settings = make_settings(
            camera="LSSTCam",
            redis_url=valkey.url,
            data=tmp_path,
            publish_consdb=server.url,
            publish_max_age_s=0.1,
            publish_drain_s=0.0,
        )
        role = asyncio.create_task(run_publish(settings, stop))
        await asyncio.to_thread(wait_until, lambda: ledger.list_rejected("consdb", "LSSTCam"))
        stop.set()
        await role
    letters = ledger.list_rejected("consdb", "LSSTCam")
    assert [letter.due.exposure for letter in letters] == [2026112000012]
    assert "503" in letters[0].error
