"""The roles' HTTP server identifies a trusted proxy by the peer address."""

import asyncio

import httpx
import pytest

from rapid.base.http.http_server import HttpServer
from rapid.job_queue.valkey import free_port
from tests.support.base.access import make_app
from tests.support.waiting import TIMEOUT_S

FORWARDED_HEADERS = {"X-Forwarded-User": "ann", "X-Forwarded-For": "10.0.3.7"}


@pytest.mark.parametrize(
    ("trusted", "status"),
    [("10.0.3.7", 401), ("127.0.0.1", 200)],
    ids=["a program of this machine that names the proxy's address", "a proxy on this machine, for a user elsewhere"],
)
async def test_the_peers_own_address_decides_who_is_the_proxy(trusted, status):
    app = make_app(proxy_header="X-Forwarded-User", trusted_proxies=trusted)
    port, ready = free_port(), asyncio.Event()
    server = HttpServer(app, host="127.0.0.1", port=port, log_level="error", lifespan="off", ready=ready.set)
    serving = asyncio.create_task(server.serve())
    await asyncio.wait_for(ready.wait(), TIMEOUT_S)
    async with httpx.AsyncClient(trust_env=False, timeout=TIMEOUT_S) as client:
        answer = await client.post(f"http://127.0.0.1:{port}/change", headers=FORWARDED_HEADERS)
    server.should_exit = True
    await serving
    assert answer.status_code == status
