"""Announcements arrive over HTTP, are kept until they expire, and are linked to the exposures of their group."""

import asyncio
import base64
import json
from dataclasses import dataclass, field
from datetime import UTC, datetime

import httpx
import pytest
import redis.asyncio
from fastapi import FastAPI
from typer.testing import CliRunner

from rapid.base.http.access import Access, AccessSettings
from rapid.cli import app
from rapid.coordination.next_visit import store
from rapid.coordination.next_visit.announcements import VisitAnnouncements
from rapid.coordination.next_visit.models import LATE_ARRIVAL_MARGIN_S, NextVisit, NextVisitCanceled, extract_messages
from rapid.coordination.next_visit.stream import VisitStream
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from rapid.head.visit_routes import visit_router
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.worker.messages import Preload
from rapid.worker.preload import Preloader
from tests.support.coordination.announcements import GROUP, SUMMIT_MESSAGE, TOKEN
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S

CANCELED = {"groupId": GROUP, "scriptSalIndex": 100017}


@pytest.fixture(scope="module")
def valkey(tmp_path_factory):
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture
async def job_queue(valkey):
    async with AsyncJobQueue(valkey.url, "LSSTCam") as client:
        await client.load_lua_functions()
        await client.connection.run(_flush())
        await client.load_lua_functions()
        yield client


def _flush():
    from rapid.job_queue.redis_operation import Command

    yield Command(("FLUSHDB",))


AUTH_HEADERS = {"Authorization": f"Bearer {TOKEN}"}


def make_client(
    desk: VisitAnnouncements, *, token: str | None = TOKEN, headers: dict[str, str] = AUTH_HEADERS
) -> httpx.AsyncClient:
    app = FastAPI()
    app.include_router(visit_router(desk, Access(AccessSettings(token=token))))
    return httpx.AsyncClient(transport=httpx.ASGITransport(app=app), base_url="http://head", headers=headers)


@pytest.mark.parametrize(
    ("token", "headers", "status", "reason"),
    [
        (TOKEN, {}, 401, "needs a token"),
        (TOKEN, {"Authorization": "Bearer guessed-it"}, 401, "wrong token"),
        (None, AUTH_HEADERS, 403, "no token is configured"),
    ],
    ids=["no token", "a wrong one", "none is configured"],
)
async def test_an_unauthenticated_client_can_read_but_not_announce_or_cancel(
    job_queue, token, headers, status, reason
) -> None:
    desk = VisitAnnouncements("LSSTCam", job_queue)
    await desk.announce(NextVisit.model_validate(SUMMIT_MESSAGE))
    async with make_client(desk, token=token, headers=headers) as client:
        for path, body in (("/next_visit", {**SUMMIT_MESSAGE, "groupId": "new"}), ("/next_visit_canceled", CANCELED)):
            answer = await client.post(path, json=body)
            assert (answer.status_code, reason in answer.json()["detail"]) == (status, True), answer.text
        states = (await client.get("/next_visits")).json()
    assert [state["visit"]["group_id"] for state in states] == [GROUP]


async def test_the_summits_message_is_accepted_once_in_every_wrapper(job_queue) -> None:
    async with make_client(VisitAnnouncements("LSSTCam", job_queue)) as client:
        answer = await client.post("/next_visit", json=SUMMIT_MESSAGE)
        assert (answer.status_code, answer.json()) == (202, {"announced": 1, "known": 0, "ignored": 0})
        fanned_out = {**SUMMIT_MESSAGE, "groupId": "other", "position": "[134.5, -65.25]", "detector": 94}
        elsewhere = {**SUMMIT_MESSAGE, "instrument": "LATISS"}
        batch = [{"topic": "t", "value": {"message": SUMMIT_MESSAGE}}, {"value": fanned_out}, {"value": elsewhere}]
        answer = await client.post("/next_visit", json=batch)
        assert answer.json() == {"announced": 1, "known": 1, "ignored": 1}
        known = {state["visit"]["group_id"]: state["visit"] for state in (await client.get("/next_visits")).json()}
    assert known[GROUP]["position"] == known["other"]["position"] == [134.5, -65.25]
    assert (known[GROUP]["detectors"], known["other"]["detectors"]) == (None, [94])


async def test_a_cloud_event_with_its_message_as_text_is_taken_with_a_login_from_the_url(job_queue) -> None:
    event = {"specversion": "1.0", "type": "com.example.kafka", "source": "topic", "id": "7"}
    text = json.dumps(SUMMIT_MESSAGE | {"detector": 94})
    async with make_client(VisitAnnouncements("LSSTCam", job_queue), headers={}) as client:
        url = f"http://fan-out:{TOKEN}@head/next_visit"
        coded = base64.b64encode(text.replace("94", "95").encode()).decode()
        for data in ({"data": text}, {"data_base64": coded}):
            headers = {"Content-Type": "application/cloudevents+json"}
            answer = await client.post(url, content=json.dumps(event | data), headers=headers)
            assert (answer.status_code, answer.json()["announced"]) == (202, 1), answer.text
        assert (await client.post(url.replace(TOKEN, "guessed-it"), json=event)).status_code == 401
        (state,) = (await client.get("/next_visits")).json()
    assert state["visit"]["detectors"] == [94, 95]


@pytest.mark.parametrize("instrument", ["", None, " ", "Camera of tomorrow", 7])
async def test_a_message_for_no_camera_or_another_is_ignored_without_validation(job_queue, instrument) -> None:
    other = SUMMIT_MESSAGE | {"instrument": instrument, "groupId": None, "position": "?"}
    async with make_client(VisitAnnouncements("LSSTCam", job_queue)) as client:
        answer = await client.post("/next_visit", json=[other, SUMMIT_MESSAGE])
        assert (answer.status_code, answer.json()) == (202, {"announced": 1, "known": 0, "ignored": 1})
        assert (await client.post("/next_visit", json=other)).json() == {"announced": 0, "known": 0, "ignored": 1}
        answer = await client.post("/next_visit", json=[SUMMIT_MESSAGE | {"nimages": -1}, SUMMIT_MESSAGE])
        assert answer.json() == {"announced": 0, "known": 1, "ignored": 0, "bad": 1}


async def test_visits_are_read_from_the_stream_of_the_fan_out_service(job_queue, valkey) -> None:
    desk = VisitAnnouncements("LSSTCam", job_queue)
    begin = datetime.now(UTC).timestamp()
    visit = SUMMIT_MESSAGE | {"startTime": begin, "private_sndStamp": begin}
    messages = [
        visit | {"groupId": "over", "startTime": 0.0, "private_sndStamp": begin - 9999.0},
        visit | {"instrument": "LATISS"},
        visit | {"nimages": "many"},
        *(visit | {"detector": number, "cameraAngle": float("nan")} for number in (3, 5)),
    ]
    stop = asyncio.Event()
    reading = asyncio.create_task(VisitStream(f"{valkey.url}?stream=instrument:lsstcam", desk).run(stop))
    async with redis.asyncio.Redis.from_url(valkey.url) as client, asyncio.timeout(TIMEOUT_S):
        for message in messages:
            fields = message | {"position": str(message["position"])}  # as NextVisitModelKeda does
            await client.xadd("instrument:lsstcam", fields)
        news, last = [], "0-0"
        while len(news) < 2:
            news += await job_queue.execute(store.follow, last, timeout_s=5.0)
            last = news[-1].entry_id if news else last
        stop.set()
        await reading
    (state,) = await desk.states()
    assert (state.visit.group_id, state.visit.detectors, state.visit.pointing_deg) == (GROUP, (3, 5), (134.5, -65.25))
    with pytest.raises(ConfigurationError, match="must name a stream"):
        VisitStream(valkey.url, desk)


async def test_a_visit_fanned_out_by_detector_is_one_visit_of_all_of_them(job_queue) -> None:
    one_each = [SUMMIT_MESSAGE | {"detector": number, "cameraAngle": float("nan")} for number in range(30)]
    async with make_client(VisitAnnouncements("LSSTCam", job_queue)) as client:

        async def post(message) -> dict[str, int]:
            return (await client.post("/next_visit", content=json.dumps(message))).json()

        answers = await asyncio.gather(*(post(item) for item in one_each))
        assert [item["announced"] for item in answers] == [1] * 30
        assert (await post(one_each))["known"] == 30
        (state,) = (await client.get("/next_visits")).json()
        assert state["visit"]["detectors"] == list(range(30))
        await post(SUMMIT_MESSAGE | {"detector": 7, "duration": 99.0})  # announced again with other content
        (state,) = (await client.get("/next_visits")).json()
        assert (state["visit"]["detectors"], state["visit"]["duration"]) == ([7], 99.0)
        assert (await post(SUMMIT_MESSAGE | {"duration": 99.0}))["announced"] == 1
        assert (await client.get("/next_visits")).json()[0]["visit"]["detectors"] is None


@dataclass
class Child:
    """A payload child that records what it is asked to preload."""

    told: asyncio.Queue[Preload] = field(default_factory=asyncio.Queue)

    async def preload(self, preload: Preload) -> bool:
        self.told.put_nowait(preload)
        return False


async def test_a_worker_preloads_every_detector_of_a_fanned_out_visit_once_and_releases_all(job_queue) -> None:
    child = Child()
    idle = asyncio.Event()
    idle.set()
    spec = WorkerSpec(worker_id="w", pools=("main",))
    preloader = Preloader(spec, load_camera("LSSTCam"), job_queue, is_idle=idle, child=lambda: child)
    desk = VisitAnnouncements("LSSTCam", job_queue)
    await desk.announce(NextVisit.model_validate(SUMMIT_MESSAGE | {"detector": 3}))
    work = asyncio.create_task(preloader.run())
    try:
        async with asyncio.timeout(TIMEOUT_S):
            assert (await child.told.get()).detector == 3
            for number in (94, 3, 5):
                await desk.announce(NextVisit.model_validate(SUMMIT_MESSAGE | {"detector": number}))
            assert {(await child.told.get()).detector for _ in range(2)} == {94, 5}
            await desk.cancel(NextVisitCanceled.model_validate(CANCELED))
            last = await child.told.get()
            assert (last.is_release, last.group_id) == (True, GROUP)
        assert child.told.empty()
    finally:
        work.cancel()
        await asyncio.gather(work, return_exceptions=True)


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"groupId": ""}, "groupId"),
        ({"groupId": None}, "groupId"),
        ({"position": "here"}, "position"),
        ({"position": [1.0]}, "position"),
        ({"nimages": -1}, "nimages"),
        ({"coordinateSystem": 9}, "coordinateSystem"),
        ({"duration": "long"}, "duration"),
        ({"startTime": 1795143882000.0}, "startTime"),
        ({"detector": "R22_S11"}, "detectors"),
    ],
    ids=[
        "empty group",
        "no group",
        "no numbers",
        "half a position",
        "negative",
        "unknown system",
        "no duration",
        "milliseconds",
        "a detector's name",
    ],
)
async def test_an_invalid_message_is_refused_with_its_field(job_queue, change, field) -> None:
    async with make_client(VisitAnnouncements("LSSTCam", job_queue)) as client:
        answer = await client.post("/next_visit", json=SUMMIT_MESSAGE | change)
        assert answer.status_code == 422
        assert answer.json()["detail"][0]["field"].startswith(field)
        assert (await client.get("/next_visits")).json() == []


@pytest.mark.parametrize("body", [b"", b"{", b"7", b'"x"', b"[[]"], ids=["nothing", "half", "number", "text", "list"])
async def test_a_body_that_is_not_a_message_is_refused(job_queue, body) -> None:
    async with make_client(VisitAnnouncements("LSSTCam", job_queue)) as client:
        assert (await client.post("/next_visit", content=body)).status_code == 422


async def test_a_canceled_visit_is_removed_and_announced_once(job_queue) -> None:
    desk = VisitAnnouncements("LSSTCam", job_queue)
    async with make_client(desk) as client:
        await client.post("/next_visit", json=SUMMIT_MESSAGE)
        canceled = {"scriptSalIndex": 100017, "groupId": GROUP}
        assert (await client.post("/next_visit_canceled", json=canceled)).json() == {"canceled": 1, "unknown": 0}
        assert (await client.post("/next_visit_canceled", json=canceled)).json() == {"canceled": 0, "unknown": 1}
    assert await desk.states() == []
    news = await job_queue.execute(store.follow, "0-0", timeout_s=0.01)
    assert [update.visit is None for update in news] == [False, True]


async def test_a_visit_that_never_comes_leaves_nothing_behind(job_queue, valkey) -> None:
    visit = NextVisit.model_validate(SUMMIT_MESSAGE | {"startTime": 0.0})
    await job_queue.execute(store.announce, visit, validity_s=0.4, now_ms=1)
    with redis.Redis.from_url(valkey.url) as client:
        assert 0 < client.pttl(f"{job_queue.prefix}visit:{GROUP}") <= 1000
        client.delete(f"{job_queue.prefix}visit:{GROUP}")  # as its expiry does
        assert await VisitAnnouncements("LSSTCam", job_queue).states() == []
        assert client.zcard(f"{job_queue.prefix}visits_recent") == 0
    assert await job_queue.recent() == []


async def test_snaps_are_tied_to_their_visit_in_their_order(job_queue) -> None:
    desk = VisitAnnouncements("LSSTCam", job_queue)
    await desk.announce(NextVisit.model_validate(SUMMIT_MESSAGE))
    for index, (seq_num, group) in enumerate([(8, GROUP), (7, GROUP), (9, "another")]):
        await job_queue.post(
            BatchSpec(
                key=BatchKey(exposure_id=2026112000000 + seq_num, pipeline="quicklook"),
                camera="LSSTCam",
                image_type="science",
                expected=frozenset({94}),
                raws={94: "/raws/x.fits"},
                info={"group_id": group, "group_index": 2 - index},
            )
        )
        (state,) = await desk.states()
        assert state.is_whole == (index >= 1)
    assert state.exposures == (2026112000007, 2026112000008)


def test_the_command_line_accepts_the_camera_name_in_any_case(valkey, tmp_path) -> None:
    (tmp_path / "visit.json").write_text(json.dumps(SUMMIT_MESSAGE))
    words = ["visit", "announce", str(tmp_path / "visit.json"), "--redis", valkey.url, "--camera"]
    announced = CliRunner().invoke(app, [*words, "lsstcam"], catch_exceptions=False)
    assert f"{GROUP}: " in announced.stdout
    with pytest.raises(ConfigurationError, match="LSSTCam is announced, but this system is for LATISS"):
        CliRunner().invoke(app, [*words, "LATISS"], catch_exceptions=False)


def test_an_announcement_is_valid_until_some_time_after_its_end() -> None:
    begin_s = 1_800_000_000.0  # in 2027, when TAI is 37 s ahead
    visit = NextVisit.model_validate(SUMMIT_MESSAGE | {"startTime": begin_s + 37.0})
    assert visit.remaining_validity_s(now_s=begin_s - 100.0) == 100.0 + 35.0 + LATE_ARRIVAL_MARGIN_S
    assert visit.remaining_validity_s(now_s=begin_s + 1000.0) == 35.0 + LATE_ARRIVAL_MARGIN_S
    assert NextVisit(groupId="g", instrument="x", startTime=4e9).remaining_validity_s(now_s=0.0) == 6 * 3600.0


def test_filters_are_a_list_that_may_be_empty() -> None:
    visit = NextVisit(groupId="g", instrument="LSSTCam", filters="r_57, i")
    assert visit.physical_filters == ("r_57", "i")
    assert NextVisit(groupId="g", instrument="LSSTCam").physical_filters == ()


def test_an_invalid_pointing_becomes_none() -> None:
    sky = NextVisit.model_validate(SUMMIT_MESSAGE)
    assert sky.pointing_deg == (134.5, -65.25)
    assert sky.begin.isoformat() == "2026-11-20T03:04:42"
    assert NextVisit.model_validate(SUMMIT_MESSAGE | {"coordinateSystem": 4}).pointing_deg is None
    assert NextVisit.model_validate(SUMMIT_MESSAGE | {"position": [float("nan"), 0.0]}).position is None
    assert extract_messages({"records": [{"value": {"message": {"a": 1}}}]}) == [{"a": 1}]
