"""OCPS and RubinTV log in to a server with the users of `rapid acl --neighbours`: with a password alone, without TLS."""

import asyncio
import importlib
import json
import os
import sys
import types
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import pytest
import redis
import redis.asyncio
from redis.exceptions import AuthenticationError, NoPermissionError

from tests.support.coordination.neighbour_logins import CONTROL, READBACK, SHARED_PASSWORD, STATUS
from tests.support.coordination.neighbour_logins import admin as admin
from tests.support.coordination.neighbour_logins import port as port
from tests.support.head.real_ocps import SalIndex, start_ocps
from tests.support.neighbours import needs
from tests.support.users import PASSWORDS
from tests.support.waiting import TIMEOUT_S

REQUESTS = "LSSTCam-FROM-OCS_CWFS"


@pytest.fixture
def neighbour(port) -> Iterator[redis.Redis]:
    with redis.Redis("127.0.0.1", port, password=SHARED_PASSWORD) as client:
        yield client


def test_the_commands_of_ocps_and_rubintv_are_allowed(admin, neighbour):
    assert neighbour.ping()
    neighbour.lpush(REQUESTS, "2026112000012")
    neighbour.set(CONTROL, "ALL")
    assert (admin.rpop(REQUESTS), admin.get(CONTROL)) == (b"2026112000012", b"ALL")
    with neighbour.pubsub() as listener:
        listener.subscribe(f"__keyspace@0__:{READBACK}")
        assert listener.get_message(timeout=TIMEOUT_S)["type"] == "subscribe"
        admin.set(READBACK, "ALL")
        assert listener.get_message(timeout=TIMEOUT_S)["data"] == b"set"
    admin.xadd(STATUS, {"data": "{}"})
    assert (neighbour.get(READBACK), neighbour.exists(STATUS)) == (b"ALL", 1)
    assert neighbour.xrevrange(STATUS, count=1)
    assert neighbour.xread({STATUS: "0"})


def test_rubintv_3_may_follow_all_readbacks_by_a_pattern_and_poll_them(admin, neighbour):
    with neighbour.pubsub() as listener:
        listener.psubscribe("__keyspace@0__:*_READBACK")
        assert listener.get_message(timeout=TIMEOUT_S)["type"] == "psubscribe"
        admin.set(READBACK, "ALL")
        assert listener.get_message(timeout=TIMEOUT_S)["data"] == b"set"
    assert neighbour.mget(READBACK, CONTROL) == [b"ALL", None]


@pytest.mark.parametrize(
    "command",
    [
        "FLUSHDB", "KEYS *", "CONFIG GET *", "CLIENT PAUSE 1", "SELECT 1", "FCALL f 0", f"RPOP {REQUESTS}",
        f"SET {REQUESTS} x", f"DEL {CONTROL}", f"LPUSH {CONTROL} x", f"SET {STATUS} x", "LPUSH LATISS-FROM-OCS_CWFS 1",
        "GET rapid:{LSSTCam}:camera", "SET rapid:{LSSTCam}:control x", "XREVRANGE rapid:{LSSTCam}:events + -",
        f"MGET {READBACK} rapid:{{LSSTCam}}:control", "PSUBSCRIBE __keyspace@0__:*",
    ],
)  # fmt: skip
def test_other_commands_are_refused(neighbour, command):
    with pytest.raises(NoPermissionError):
        neighbour.execute_command(*command.split())


@pytest.mark.parametrize("password", [None, "another-password", PASSWORDS["admin"]])
def test_only_the_shared_password_is_accepted_without_a_name(port, password):
    with redis.Redis("127.0.0.1", port, password=password, retry=None) as client, pytest.raises(AuthenticationError):
        client.ping()


@needs("OCPS_CHECKOUT")
async def test_the_real_ocps_pushes_a_request_of_mtaos(port, admin, monkeypatch):
    for name, value in {"HOST": "127.0.0.1", "PORT": str(port), "PASSWORD": SHARED_PASSWORD}.items():
        monkeypatch.setenv(f"REDIS_{name}", value)
    ocps = await start_ocps(SalIndex.RA, "", monkeypatch)
    with ocps.redis:
        await ocps.cmd_execute.set_start(config=json.dumps({REQUESTS: "2026112000012"}))
    assert admin.rpop(REQUESTS) == b"2026112000012"


@needs("RUBINTV_CHECKOUT")
async def test_the_real_rubintv_follows_readbacks_and_the_cluster_status(port, admin):
    """Run its modules that use Redis. Only its logger and its messages to browsers are replaced."""
    package, browsers = types.ModuleType("lsst.ts.rubintv"), mock.AsyncMock()
    package.__path__ = [str(Path(os.environ["RUBINTV_CHECKOUT"], "python/lsst/ts/rubintv"))]
    replaced = {"lsst.ts": mock.MagicMock(), "lsst.ts.rubintv": package, "lsst.ts.rubintv.config": mock.MagicMock()}
    with mock.patch.dict(sys.modules, {**replaced, "lsst.ts.rubintv.handlers.websocket_notifiers": browsers}):
        readbacks = importlib.import_module("lsst.ts.rubintv.background.redissubscriber")
        status = importlib.import_module("lsst.ts.rubintv.background.clusterstatushandler")
    admin.xadd(STATUS, {"data": json.dumps({"0": {"status": "free", "type": "worker_status"}})})
    async with redis.asyncio.Redis(host="127.0.0.1", password=SHARED_PASSWORD, port=port, socket_timeout=3) as client:
        handler = status.DetectorStatusHandler(client, [{"key": STATUS.removeprefix("stream:"), "name": "sfm"}])
        await handler.verify_streams()
        assert list(await handler.get_current_state()) == ["sfm"]
        subscriber = readbacks.RedisSubscriber(client)
        subscription = await subscriber.subscribe_to_keys([READBACK])
        await subscription.get_message(timeout=TIMEOUT_S)
        await asyncio.to_thread(admin.set, READBACK, "ALL")
        await subscriber.handle_keyspace_event(await subscription.get_message(timeout=TIMEOUT_S))
        await subscription.unsubscribe()
        await subscription.aclose()
    browsers.notify_controls_readback_change.assert_awaited_once_with({"key": READBACK, "value": "ALL"})
    assert [entry["object"] for entry in admin.acl_log()] == []
