"""An accepted request ends in exactly one state, whichever process dies in the meantime."""

import asyncio
from types import SimpleNamespace

import pytest

from rapid.client import RequestNotDoneError
from rapid.coordination.requests.models import RequestState
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.requests.accept import RequestIntake
from rapid.head.role import Head
from tests.support.head.request_world import exposure
from tests.support.waiting import TIMEOUT_S


async def test_the_next_leader_continues_a_request_and_repeats_nothing(stage):
    await stage.take(1)
    await stage.work()
    request = await stage.client.request(exposures=[exposure(1)], reuse=False)
    await stage.wait_for_state(request, "running")
    assert len(await stage.work(4)) == 4
    await stage.kill()
    await stage.become_leader()
    await stage.wait_for_state(request, "running")
    assert len(await stage.work()) == 5
    assert (await request.wait(TIMEOUT_S)).is_complete


async def test_posts_made_without_a_leader_are_accepted_by_the_next(stage):
    await stage.take(1)
    await stage.work()
    await stage.kill()
    request = await stage.client.request(exposures=[exposure(1)], accept_s=0)
    assert (await request.record()).state is RequestState.POSTED
    await stage.become_leader()
    assert (await request.wait(TIMEOUT_S)).is_complete


async def test_requests_are_restored_after_a_flush_of_redis(stage, client):
    await stage.take(1)
    await stage.work()
    ended = await stage.client.request(exposures=[exposure(1)])
    await ended.wait(TIMEOUT_S)
    request = await stage.client.request(exposures=[exposure(1), exposure(2)], client_key="k", run="anew", reuse=False)
    await stage.wait_for_state(request, "running")
    await stage.work(4)
    await stage.kill()
    client.flushall()
    await stage.become_leader()
    assert (await ended.record()).state is RequestState.DONE
    assert (await request.record()).spec.client_key == "k"
    again = await stage.client.request(exposures=[exposure(1), exposure(2)], client_key="k", run="anew", reuse=False)
    assert (await again.record()).request_id == request.ticket
    await stage.take(1)
    await stage.take(2)
    await stage.work()
    answer = await request.wait(TIMEOUT_S)
    assert [(outcome.run, outcome.n_finished) for outcome in answer.exposures] == [("anew", 9), ("anew", 9)]


async def test_a_flush_under_a_running_head_loses_no_new_request(stage, client):
    client.delete("rapid:{SmallCam9}:requests")  # this deletes the consumer group too
    await stage.take(1)
    await stage.work()
    request = await stage.client.request(exposures=[exposure(1)], accept_s=10)
    assert (await request.wait(TIMEOUT_S)).is_complete


async def test_a_post_that_was_stored_but_not_answered_is_answered_once(stage, monkeypatch):
    died = asyncio.Event()
    put = stage.server.open_requests.queue.put

    async def die_before_answering(record, **settings):
        if record.state is RequestState.ACCEPTED:
            died.set()
            await asyncio.Event().wait()
        return await put(record, **settings)

    monkeypatch.setattr(stage.server.open_requests.queue, "put", die_before_answering)
    await stage.take(1)
    await stage.work()
    request = await stage.client.request(exposures=[exposure(1)], accept_s=0)
    async with asyncio.timeout(TIMEOUT_S):
        await died.wait()
    await stage.kill()
    await stage.become_leader()
    assert (await request.wait(TIMEOUT_S)).is_complete
    assert len(await stage.client.recent()) == 1


async def test_an_old_leader_cannot_change_a_request_any_more(stage):
    from rapid.errors import RefusedError

    request = await stage.client.request(exposures=[exposure(1)])
    record = await request.record()
    old = stage.token
    await stage.job_queue.resign("head-a", old)
    await stage.become_leader("head-b")
    with pytest.raises(RefusedError):
        await stage.server.open_requests.queue.put(record, lead_token=old)


async def test_a_head_that_loses_redis_while_it_restores_the_requests_tries_again(stage, client, monkeypatch):
    request = await stage.client.request(exposures=[exposure(1)])
    await stage.kill()
    client.flushall()
    restore, stop, n_attempts = RequestIntake.restore, asyncio.Event(), 0

    async def lose_redis_and_restore(intake: RequestIntake) -> None:
        nonlocal n_attempts
        n_attempts += 1
        if n_attempts == 1:
            client.flushall()
            await stage.job_queue.acquire_leadership("head-c", ttl_ms=100)
        await restore(intake)
        stop.set()

    async def no_arrivals():
        await asyncio.Event().wait()
        yield

    monkeypatch.setattr(RequestIntake, "restore", lose_redis_and_restore)
    source = SimpleNamespace(arrivals=no_arrivals)
    head = Head("head-b", stage.camera, stage.job_queue, stage.results, source, default_pipeline_registry())
    await asyncio.wait_for(head.run(stop), TIMEOUT_S)
    assert n_attempts > 1
    assert not (await request.record()).state.is_final


async def test_a_request_whose_pipeline_was_removed_fails_with_the_reason(stage):
    request = await stage.client.request(exposures=[exposure(1)], pipeline="quicklook")
    record = await request.record()
    await stage.kill()
    gone = record.model_copy(update={"spec": record.spec.model_copy(update={"pipeline": "gone"})})
    stage.server.open_requests.archive.put(gone)
    await stage.server.open_requests.queue.put(gone, lead_token=stage.token)
    await stage.become_leader()
    with pytest.raises(RequestNotDoneError, match="no pipeline named gone"):
        await request.wait(TIMEOUT_S)
