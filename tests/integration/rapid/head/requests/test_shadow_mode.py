"""In shadow mode, nothing reaches the observatory until a duty is taken over."""

import asyncio
import os

import pytest
import redis

from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.errors import ConfigurationError
from rapid.rubin.ingest.run import check_ingest
from rapid.rubin.ocps.pushed import read_pushed
from rapid.system.adapters.registry import list_duties
from rapid.system.adapters.selection import has_destinations, list_adapter_roles
from rapid.system.publish import publish_nights, run_publish
from rapid.system.settings import make_settings
from tests.support.head.pushed import next_record
from tests.support.head.request_world import exposure
from tests.support.publish.consdb_server import serve_consdb
from tests.support.records import make_result, make_summary
from tests.support.waiting import TIMEOUT_S


@pytest.fixture(autouse=True)
def _restore_environment(monkeypatch):
    monkeypatch.setenv(READ_ONLY_BUTLER_VARIABLE, "")


def make_shadow(**settings):
    return make_settings(inherit_from_running_system=False, shadow=True, **settings)


async def test_the_requests_of_ocps_are_left_alone_but_our_own_are_answered(stage):
    await stage.kill()
    await stage.become_leader(answers_scripts=False)
    key, spec = "SmallCam9-FROM-OCS_EXPOSURES", read_pushed("EXPOSURES", str(exposure(1)).encode())
    requests = AsyncRequestQueue(stage.job_queue.connection, stage.camera.name)
    with redis.Redis.from_url(stage.url) as client:
        client.lpush(key, exposure(1))
        for door in ("uws", "http"):
            await requests.post(spec, door=door)
        records = {record.source: record for record in await next_record(stage, 2)}
        assert client.llen(key) == 1
    assert "shadow mode" in records.pop("uws").error.message
    assert [(source, record.error) for source, record in records.items()] == [("http", None)]


async def test_the_publish_role_writes_only_where_it_has_taken_over(stage, tmp_path):
    stage.results.put_result(make_result())
    stage.results.put_summary(make_summary())
    observatory, stop = tmp_path / "observatory", asyncio.Event()
    with serve_consdb() as consdb, serve_consdb() as other_servers:
        settings = make_shadow(
            camera="LSSTCam", duties="consdb", redis_url=stage.url, data=tmp_path, publish_consdb=consdb.url,
            publish_rubintv=str(observatory / "bucket"), publish_butler=str(observatory / "repo"),
            publish_aos=str(observatory / "repo"), publish_webhook=other_servers.url,
            publish_influx={"url": other_servers.url, "database": "rapid"}, publish_sasquatch={"url": other_servers.url},
        )  # fmt: skip
        role = asyncio.create_task(run_publish(settings, stop))
        await asyncio.to_thread(consdb.wait_for_rows, 1)
        stop.set()
        await asyncio.wait_for(role, TIMEOUT_S)
        assert other_servers.requests == []
    assert not observatory.exists()
    with redis.Redis.from_url(stage.url) as client:
        assert client.keys("stream:*") == []


async def test_commands_that_would_write_name_the_missing_duty():
    settings = make_shadow(raws="raws", butler_repo="repo", publish_consdb="http://127.0.0.1:1/consdb")
    assert not any((list_adapter_roles(settings), has_destinations(settings)))
    with pytest.raises(ConfigurationError, match="add `butler`"):
        check_ingest(settings)
    with pytest.raises(ConfigurationError, match="add `consdb`"):
        await publish_nights(settings, [20261120], timeout_s=1.0, given=["publish_consdb"])


@pytest.mark.parametrize("duties", ["consdb,active_optics", "ConsDB, active-optics,", ["consdb", "active_optics"]])
def test_duties_are_taken_over_one_by_one(duties):
    make_shadow()
    assert os.environ[READ_ONLY_BUTLER_VARIABLE]
    settings = make_shadow(duties=duties)
    assert set(filter(settings.has_duty, list_duties())) == {"consdb", "active_optics"}
    assert READ_ONLY_BUTLER_VARIABLE not in os.environ


def test_an_unknown_duty_is_refused_with_the_known_ones():
    with pytest.raises(ConfigurationError, match=r"duties.*aos is not one of metrics, "):
        make_shadow(duties="aos")
