"""A request of the active optics gets its tables even if no worker ever runs it."""

import asyncio
from contextlib import closing

import pytest
import redis
from lsst.daf.butler import Butler

from rapid.base.runtime.tasks import background_tasks
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.leadership import Leadership
from rapid.rubin.active_optics.requests import RequestDeadlines, find_awaited_visit
from rapid.rubin.ocps.pushed import read_pushed
from tests.support.head.pushed import next_record
from tests.support.head.request_world import exposure
from tests.support.publish.aos_repository import CHAIN, AosRepository
from tests.support.users import add_users, remove_users, url_for_role
from tests.support.waiting import TIMEOUT_S

CAMERA = load_camera("LSSTCam")
CORNERS = [191, 195, 199, 203]
VISIT = exposure(7)


@pytest.fixture
def repository(tmp_path):
    created = AosRepository(tmp_path)
    created.destination.prepare("LSSTCam")
    with closing(created.destination):
        yield created


@pytest.fixture
async def summit(stage):
    """Yield a head of LSSTCam, without workers."""
    harness = type(stage)(CAMERA, stage.url, stage.results)
    await harness.become_leader()
    yield harness
    await harness.close()


def list_tables(repository: AosRepository) -> list[int]:
    with Butler.from_config(repository.root, collections=[CHAIN], instrument="LSSTCam") as butler:
        return sorted(ref.dataId["detector"] for ref in butler.query_datasets("zernikes", explain=False))


def push(summit) -> None:
    with redis.Redis.from_url(summit.url) as client:
        client.lpush("LSSTCam-FROM-OCS_CWFS", VISIT)


async def test_a_request_without_raws_is_answered_at_its_deadline_by_the_active_publisher(summit, repository):
    push(summit)
    (record,) = await next_record(summit)
    assert not record.state.is_final

    def watch(*, deadline_s: float, is_active: bool = True) -> RequestDeadlines:
        options = {"may_send": lambda: is_active, "deadline_s": deadline_s}
        return RequestDeadlines(repository.destination, summit.job_queue, CAMERA, **options)

    overdue = watch(deadline_s=0.0)
    await overdue.answer_due()  # the repository does not have the visit yet
    repository.define_visit(VISIT)
    await watch(deadline_s=250.0).answer_due()
    await watch(deadline_s=0.0, is_active=False).answer_due()
    assert list_tables(repository) == []
    await overdue.answer_due()
    assert list_tables(repository) == CORNERS


async def test_a_refused_request_is_answered_at_once(summit, repository, monkeypatch):
    repository.define_visit(VISIT)
    await summit.kill()
    await summit.become_leader(max_open=0)
    loop, is_answered, complete = asyncio.get_running_loop(), asyncio.Event(), repository.destination.complete
    monkeypatch.setattr(
        repository.destination, "complete", lambda *what: (complete(*what), loop.call_soon_threadsafe(is_answered.set))
    )
    deadlines = RequestDeadlines(
        repository.destination, summit.job_queue, CAMERA, may_send=lambda: True, deadline_s=250.0
    )
    async with background_tasks(deadlines.run()):
        push(summit)
        await asyncio.wait_for(is_answered.wait(), TIMEOUT_S)
    assert len(await AsyncRequestQueue(summit.job_queue.connection, "LSSTCam").recent(refused=True)) == 1
    assert list_tables(repository) == CORNERS


@pytest.mark.parametrize(("role", "is_collected"), [("publish", True), ("gather", False)])
async def test_a_request_that_no_head_reads_is_answered_with_the_rights_of_a_role(
    summit, repository, role, is_collected
):
    await summit.kill()
    repository.define_visit(VISIT)
    with redis.Redis.from_url(summit.url) as client:
        client.lpush("LSSTCam-FROM-OCS_CWFS", "not an id", VISIT)
    if is_collected:
        requests = AsyncRequestQueue(summit.job_queue.connection, "LSSTCam")
        await requests.collect_pushed("LSSTCam-FROM-OCS_CWFS", door="ocs", kind="CWFS")
    publisher = Leadership(summit.job_queue, "publisher", role="publish", ttl_s=600.0)
    assert await publisher.take()
    add_users(summit.url, "LSSTCam")
    try:
        async with AsyncJobQueue(url_for_role(role, summit.url), "LSSTCam") as job_queue:
            may_send = publisher.is_held if role == "publish" else None
            deadlines = RequestDeadlines(repository.destination, job_queue, CAMERA, may_send=may_send, deadline_s=0.0)
            if role == "gather":
                await deadlines.answer_due()
                assert list_tables(repository) == [], "the active publisher answers"
                await publisher.resign()
            await deadlines.answer_due()
    finally:
        remove_users(summit.url)
    assert list_tables(repository) == CORNERS


@pytest.mark.parametrize(
    ("kind", "seq_nums", "visit"), [("CWFS", [7], VISIT), ("DONUTPAIR", [8, 7], None), ("FOCUSSWEEP", [5, 6, 7], None)]
)
def test_only_the_requests_for_corners_get_placeholders(kind, seq_nums, visit):
    assert find_awaited_visit(read_pushed(kind, ",".join(str(exposure(n)) for n in seq_nums).encode())) == visit
