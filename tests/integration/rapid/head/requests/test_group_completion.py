"""A request waits until its exposures are complete, or reports what is missing at its timeout."""

import json

import pytest

from rapid.client import RequestNotDoneError
from rapid.coordination.requests.errors import BadRequestError
from rapid.coordination.requests.models import RequestState
from rapid.job_queue.models import BatchKey, BatchSpec
from rapid.outside.arrival.models import RawHeader
from tests.support.head.pushed import next_record, push_as_the_ocs_does
from tests.support.head.request_world import exposure
from tests.support.waiting import TIMEOUT_S

GROUP = {"group_id": "pair-1", "group_size": 3}
WITHOUT_REUSE = {"reuse": False, "run": "together"}


async def take_some(stage, seq_num: int, names: list[str], *, is_announced: bool = True, **fields) -> None:
    """Let some of the raws of an exposure arrive, with or without the list of the detectors that were read out."""
    info = stage.info(seq_num, **fields)
    for name in names:
        detector_fields = {"detector": stage.camera.by_name[name].id, "detector_name": name}
        raw = RawHeader(uri=f"/raws/{seq_num}/{name}.fits", info=info.model_copy(update=detector_fields))
        known = stage.exposures.add(raw)
        known.read_out_names = frozenset(d.name for d in stage.camera.detectors) if is_announced else None
    stage.server.open_requests.notify_exposure_enqueued(info.exposure_id)


async def pass_time(stage, seconds: float) -> None:
    await stage.job_queue.advance_clock(round(seconds * 1000))
    stage.server.open_requests.wake.set()


async def wait_until_missing(stage, request, words: str):
    """Wait until a request reports that something is missing."""
    seen = ""
    async for change in request.follow(TIMEOUT_S):
        seen = change.progress.lacks
        if words in seen:
            return await request.record()
        assert not change.state.is_final, change
    raise AssertionError(seen)


@pytest.mark.parametrize(
    "select",
    [
        {"group": "pair-1"},
        {"group": {"group_id": "pair-1", "n": 3}},
        {"sequence": exposure(2)},
        {"exposures": [exposure(1), exposure(2), exposure(3)]},
        {"next": 3},
    ],
    ids=["by GROUPID", "by GROUPID and count", "by CURINDEX and MAXINDEX", "by list", "by count"],
)
async def test_nothing_starts_before_all_exposures_have_arrived(stage, select):
    await stage.skip_grace_period()
    request = await stage.client.request(**select, when_whole=True, **WITHOUT_REUSE)
    await stage.take(2, **GROUP, group_index=2)
    await stage.take(1, **GROUP, group_index=1)
    await wait_until_missing(stage, request, "1 exposure")
    assert [job for job in await stage.work() if job.startswith("together")] == []
    await stage.take(3, **GROUP, group_index=3)
    await stage.wait_for_state(request, "running")
    await stage.work()
    answer = await request.wait(TIMEOUT_S)
    assert sorted(outcome.exposure_id for outcome in answer.exposures) == [exposure(1), exposure(2), exposure(3)]
    assert answer.is_complete
    assert answer.lacking is None


async def test_a_repeated_exposure_does_not_stand_in_for_a_missing_one(stage):
    request = await stage.client.request(group="pair-1", when_whole=True, **WITHOUT_REUSE)
    await stage.take(1, **GROUP, group_index=1)
    await stage.take(2, **GROUP, group_index=2)
    await stage.take(3, **GROUP, group_index=2)
    record = await wait_until_missing(stage, request, "1 exposure (CURINDEX 3)")
    assert record.state is RequestState.WAITING
    await stage.take(4, **GROUP, group_index=3)
    await stage.wait_for_state(request, "running")
    await stage.work()
    assert len((await request.wait(TIMEOUT_S)).exposures) == 4


async def test_a_raw_that_has_not_come_holds_its_group_back(stage):
    await stage.skip_grace_period()
    request = await stage.client.request(exposures=[exposure(1)], when_whole=True, **WITHOUT_REUSE)
    await take_some(stage, 1, ["R22_S00", "R22_S11"])
    record = await wait_until_missing(stage, request, "7 raws of")
    assert record.progress.of == 0
    await stage.take(1, dispatch=False)
    await stage.wait_for_state(request, "running")
    await stage.work()
    assert (await request.wait(TIMEOUT_S)).is_complete


async def test_the_answer_lists_what_is_missing_at_the_timeout(stage):
    await stage.skip_grace_period()
    request = await stage.client.request(group="pair-1", when_whole=True, arrival_s=60, **WITHOUT_REUSE)
    await stage.take(1, **GROUP, group_index=1)
    await take_some(stage, 3, ["R22_S11"], **GROUP, group_index=3)
    await wait_until_missing(stage, request, "8 raws")
    await pass_time(stage, 61)
    with pytest.raises(RequestNotDoneError) as failed:
        await request.wait(TIMEOUT_S)
    record = failed.value.record
    assert (record.state, record.error.code) == (RequestState.EXPIRED, "incomplete")
    assert "CURINDEX 2" in record.error.message
    assert record.answer.lacking.indices == (2,)
    assert record.answer.lacking.n_exposures == 1
    assert len(record.answer.lacking.raws[str(exposure(3))]) == 8
    assert "R22_S11" not in record.answer.lacking.raws[str(exposure(3))]
    assert record.answer.exposures == ()


@pytest.mark.parametrize(
    "dies", ["", "before", "after"], ids=["one head", "a head dies meanwhile", "and the next looks before it has seen"]
)
async def test_what_has_arrived_by_the_timeout_is_processed_on_request(stage, dies):
    await stage.skip_grace_period()
    wanted = [exposure(1), exposure(2), exposure(3)]
    request = await stage.client.request(
        exposures=wanted, when_whole=True, arrival_s=60, on_missing="process", **WITHOUT_REUSE
    )
    await stage.take(1)
    await stage.take(3)
    await wait_until_missing(stage, request, "1 exposure")
    await pass_time(stage, 61)
    record = await stage.wait_for_state(request, "running")
    assert record.closed_ms is not None
    if dies:
        await stage.kill()
        await stage.become_leader()
        if dies == "after":
            await wait_until_missing(stage, request, "3 exposures")
        await stage.take(1)
        await stage.take(3)
    await stage.take(2)  # too late: the members are already fixed
    await stage.work()
    answer = await request.wait(TIMEOUT_S)
    assert [outcome.exposure_id for outcome in answer.exposures] == [exposure(1), exposure(3)]
    assert answer.missing == (exposure(2),)
    assert answer.lacking.n_exposures == 1
    assert not answer.is_complete


async def test_unannounced_missing_raws_do_not_keep_a_request_from_ending(stage):
    await stage.skip_grace_period()
    detectors = [detector.id for detector in stage.camera.detectors][:5]
    await take_some(stage, 1, [stage.camera.by_id[number].name for number in detectors], is_announced=False)
    await stage.job_queue.post(
        BatchSpec(
            key=BatchKey(exposure_id=exposure(1), pipeline="quicklook"),
            camera=stage.camera.name,
            image_type="science",
            expected=stage.camera.science_ids,
            raws={number: f"/raws/1/{stage.camera.by_id[number].name}.fits" for number in detectors},
            gather_timeout_ms=5_000,
            deadline_ms=120_000,
        ),
        fencing_token=stage.token,
    )
    request = await stage.client.request(exposures=[exposure(1)])
    await stage.wait_for_state(request, "running")
    assert len(await stage.work()) == 5
    await pass_time(stage, 130)
    await stage.gather()
    answer = await request.wait(TIMEOUT_S)
    assert not answer.is_complete
    [outcome] = answer.exposures
    assert (outcome.n_finished, len(outcome.not_finished)) == (5, 4)
    assert all(reason.startswith("waiting") for reason in outcome.not_finished.values())


async def test_the_next_leader_continues_to_wait_for_a_group(stage):
    request = await stage.client.request(group="pair-1", when_whole=True, arrival_s=600, **WITHOUT_REUSE)
    await stage.take(1, **GROUP, group_index=1)
    await wait_until_missing(stage, request, "2 exposures")
    await stage.kill()
    await stage.become_leader()
    for index in (1, 2, 3):  # the new leader's scan finds the existing raws
        await stage.take(index, **GROUP, group_index=index)
    await stage.wait_for_state(request, "running")
    await stage.work()
    assert len((await request.wait(TIMEOUT_S)).exposures) == 3


async def test_a_group_that_is_cancelled_while_it_is_waited_for_never_begins(stage):
    await stage.skip_grace_period()
    request = await stage.client.request(group="pair-1", when_whole=True, **WITHOUT_REUSE)
    await stage.take(1, **GROUP, group_index=1)
    await wait_until_missing(stage, request, "2 exposures")
    await request.cancel()
    await stage.wait_for_state(request, "cancelled")
    another = await stage.client.request(exposures=[exposure(2)], when_whole=True, reuse=False, run="another")
    for index in (2, 3):
        await stage.take(index, **GROUP, group_index=index)
    await stage.wait_for_state(another, "running")  # the request server has handled the arrivals
    assert [job for job in await stage.work() if job.startswith("together")] == []


async def test_exposures_that_arrived_before_the_request_or_twice_count_once(stage):
    await stage.skip_grace_period()
    for index in (1, 2, 3, 2):
        await stage.take(index, **GROUP, group_index=index)
    await stage.work()  # the night's own are done
    ids = [exposure(3), exposure(1), exposure(2), exposure(1)]
    by_list = await stage.client.request(exposures=ids, when_whole=True, **WITHOUT_REUSE)
    by_group = await stage.client.request(group="pair-1", when_whole=True)
    assert [outcome.n_finished for outcome in (await by_group.wait(TIMEOUT_S)).exposures] == [
        9,
        9,
        9,
    ]  # nothing is done again
    await stage.wait_for_state(by_list, "running")
    done = [job for job in await stage.work() if job.startswith("together")]
    assert len(done) == len(set(done)) == 27
    assert sorted(outcome.exposure_id for outcome in (await by_list.wait(TIMEOUT_S)).exposures) == sorted(set(ids))


async def test_the_deadline_error_names_what_was_missing(stage):
    await stage.skip_grace_period()
    request = await stage.client.request(exposures=[exposure(1), exposure(2)], when_whole=True, deadline_s=30)
    await stage.take(1)
    await wait_until_missing(stage, request, "1 exposure")
    await pass_time(stage, 31)
    with pytest.raises(RequestNotDoneError, match="not arrived: 1 exposure"):
        await request.wait(TIMEOUT_S)


@pytest.mark.parametrize(
    ("key", "value", "members"),
    [
        ("GROUP", "pair-1", 2),
        ("GROUP", json.dumps({"select": {"group": {"group_id": "pair-1", "n": 2}}, "arrival_s": 60}), 2),
        ("EXPOSURES", f"{exposure(1)},{exposure(2)}", 2),
    ],
    ids=["a GROUPID", "a request", "ids"],
)
async def test_a_script_pushes_a_group(stage, client, key, value, members):
    push_as_the_ocs_does(client, {f"SmallCam9-FROM-OCS_{key}": value})
    record = (await next_record(stage))[0]
    assert (record.source, record.spec.when_whole) == ("ocs", True)
    for index in (1, 2):
        await stage.take(index, group_id="pair-1", group_size=2, group_index=index)
    await stage.work()
    assert len((await stage.client.find(record.request_id).wait(TIMEOUT_S)).exposures) == members


@pytest.mark.parametrize(("key", "value"), [("GROUP", ""), ("GROUP", "{"), ("EXPOSURES", "1,x"), ("GROUP", "{}")])
async def test_an_invalid_push_is_refused_visibly(stage, client, key, value):
    push_as_the_ocs_does(client, {f"SmallCam9-FROM-OCS_{key}": value})
    record = (await next_record(stage))[0]
    assert record.state is RequestState.REFUSED
    assert record.error.field


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"arrival_s": 7200}, "arrival_s"),
        ({"on_missing": "process"}, "arrival_s"),
        ({"on_missing": "shrug", "arrival_s": 5}, "on_missing"),
        ({"arrival_s": -1}, "arrival_s"),
    ],
)
async def test_invalid_timeouts_are_refused(stage, fields, field):
    with pytest.raises(BadRequestError) as refused:
        await stage.client.request(exposures=[exposure(1)], **fields)
    assert refused.value.field == field
