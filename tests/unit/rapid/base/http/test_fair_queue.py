"""Many clients, slow senders, and readers that never read, on a real server."""

import asyncio
import socket
from collections.abc import AsyncIterator

import httpx
import pytest
from fastapi import FastAPI, Request, Response

from rapid.base.http import connection_limits, fair_queue
from rapid.base.http.body_limit import read_request_body
from rapid.base.http.fair_queue import FairQueue
from rapid.base.http.http_server import HttpServer
from rapid.display.api.waiters import TooManyWaitersError, WaitingClients
from rapid.display.live.single_flight import SingleFlightCache
from rapid.job_queue.valkey import free_port
from tests.support.waiting import TIMEOUT_S

LOGIN_HEADERS = {"Authorization": "yes"}
LARGE_SIZE_BYTES = 30 << 20


class SlowApplication:
    """An application whose slow requests end when the test releases them."""

    def __init__(self) -> None:
        self.port = free_port()
        self.client = httpx.AsyncClient(base_url=f"http://127.0.0.1:{self.port}", trust_env=False, timeout=TIMEOUT_S)
        self.started: asyncio.Queue[int] = asyncio.Queue()
        self.may_end = asyncio.Event()
        self.app = app = FastAPI()
        app.add_middleware(FairQueue, is_authenticated=lambda request: "authorization" in request.headers)
        waiters = WaitingClients(limit=1)

        @app.get("/slow/{number}")
        async def slow(number: int) -> None:
            self.started.put_nowait(number)
            await self.may_end.wait()

        @app.get("/wait/{number}")
        async def wait(number: int) -> str:
            try:
                with waiters.subscribe("1-0"):
                    await slow(number)
            except TooManyWaitersError:
                return "refused"
            return "waited"

        @app.get("/bytes/{size}")
        async def large(size: int) -> Response:
            return Response(bytes(size))

        @app.post("/body")
        async def body(request: Request) -> int:
            return len(await read_request_body(request, 100))

    async def start(self, path: str, **given: object) -> asyncio.Task[httpx.Response]:
        call = asyncio.create_task(self.client.get(path, **given))
        await asyncio.wait_for(self.started.get(), TIMEOUT_S)
        return call

    async def send(self, data: bytes) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        writer.write(data)
        return reader, writer


@pytest.fixture
async def served() -> AsyncIterator[SlowApplication]:
    application, ready = SlowApplication(), asyncio.Event()
    server = HttpServer(
        application.app,
        host="127.0.0.1",
        port=application.port,
        log_level="error",
        lifespan="off",
        ready=ready.set,
        timeout_keep_alive=120,
    )
    serving = asyncio.create_task(server.serve())
    await asyncio.wait_for(ready.wait(), TIMEOUT_S)
    yield application
    application.may_end.set()
    await application.client.aclose()
    server.should_exit = True
    await serving


async def test_slow_requests_delay_only_their_own_kind_and_no_authenticated_client(served, monkeypatch):
    calls = [
        await served.start("/slow/1"),
        await served.start("/slow/2"),
        await served.start("/slow/3", headers=LOGIN_HEADERS),
    ]
    assert (await served.client.get("/bytes/1")).status_code == 200
    monkeypatch.setattr(fair_queue, "MAX_WAIT_S", 0.1)
    refused = await served.client.get("/slow/4")
    assert (refused.status_code, refused.json()["error"]["code"]) == (503, "busy")
    served.may_end.set()
    assert [answer.status_code for answer in await asyncio.gather(*calls)] == [200] * 3


async def test_slots_for_waiting_are_reserved_for_authenticated_clients(served):
    calls = [await served.start("/wait/1"), await served.start("/wait/2", headers=LOGIN_HEADERS)]
    assert (await served.client.get("/wait/3")).json() == "refused"
    served.may_end.set()
    assert [answer.json() for answer in await asyncio.gather(*calls)] == ["waited"] * 2


@pytest.mark.parametrize(
    "sent",
    [b"", b"GET /bytes/1 HTTP/1.1\r\nHo", b"POST /body HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nhalf"],
    ids=["nothing", "half of the headers", "half of the body"],
)
async def test_an_incomplete_request_is_refused_but_a_complete_one_may_wait(served, monkeypatch, sent):
    waiting = await served.start("/slow/1")
    monkeypatch.setattr(connection_limits, "REQUEST_TIMEOUT_S", 0.2)
    reader, writer = await served.send(sent)
    answer = await asyncio.wait_for(reader.read(), TIMEOUT_S)
    writer.close()
    assert answer.startswith(b"HTTP/1.1 408")
    assert answer.endswith(b"within 0.2 s")
    served.may_end.set()
    assert (await waiting).status_code == 200


async def test_a_client_that_does_not_read_makes_room_for_one_that_does(served, monkeypatch):
    monkeypatch.setattr(connection_limits, "MAX_UNREAD_BYTES", LARGE_SIZE_BYTES)
    reader, writer = await served.send(b"GET /bytes/%d HTTP/1.1\r\nHost: x\r\n\r\n" % LARGE_SIZE_BYTES)
    await reader.readline()
    assert len((await served.client.get(f"/bytes/{LARGE_SIZE_BYTES}")).content) == LARGE_SIZE_BYTES
    assert len(await asyncio.wait_for(reader.read(), TIMEOUT_S)) < LARGE_SIZE_BYTES
    writer.close()


async def test_pages_share_a_response_but_never_get_one_from_before_their_request():
    answers, made, late = SingleFlightCache(), [], []

    async def make() -> bytes:
        if not made:
            late.extend(asyncio.create_task(answers.get("night", make)) for _ in range(100))
        made.append(b"%d" % len(made))
        await asyncio.to_thread(int)  # lets the other requests start
        return made[-1]

    assert await answers.get("night", make) == b"0"
    assert await asyncio.gather(*late) == [b"1"] * 100
    assert [await answers.get("night", make, version=version) for version in "aab"] == [b"2", b"2", b"3"]


async def test_a_client_that_sends_all_of_a_refused_body_before_it_reads_learns_the_limit(served):
    head = f"POST /body HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {LARGE_SIZE_BYTES}\r\n\r\n"

    def post() -> bytes:
        with socket.create_connection(("127.0.0.1", served.port), timeout=TIMEOUT_S) as client:
            client.sendall(head.encode() + bytes(LARGE_SIZE_BYTES))
            with client.makefile("rb") as answer:
                return answer.read()

    assert b"at most 100 bytes" in await asyncio.to_thread(post)
