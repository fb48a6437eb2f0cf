"""Requests about existing calibs are certified with an override or refused without one, and record their author."""

import pytest

from rapid.client import RequestNotDoneError
from rapid.head.calibs.builds import CalibBuilder
from rapid.stores.results.models import CalibState
from tests.support.coordination.verify import make_build_result
from tests.support.head.calib_requests import add
from tests.support.head.request_world import DAY_OBS, exposure
from tests.support.waiting import TIMEOUT_S


async def ask(stage, *ids: str, action: str, **more):
    return await stage.client.request(
        select={"calibs": {"ids": list(ids), "action": action, **more}}, accept_s=TIMEOUT_S
    )


async def test_an_override_certifies_and_records_its_author(stage):
    add(stage, "bad", state=CalibState.REJECTED, outcome="fail", failures=["C00 NOISE"])
    request = await ask(stage, "bad", action="certify", override=True, reason="known")
    answer = await request.wait(TIMEOUT_S)
    (standing,) = answer.calibs
    assert (standing.state.value, standing.is_overridden, standing.failures) == ("certified", True, ("C00 NOISE",))
    event = stage.results.calib_events(stage.camera.name, "bad")[-1]
    assert (event.state.value, event.author, event.reason, event.is_override) == ("certified", "tester", "known", True)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ({"action": "certify"}, "use an override with a reason"),
        ({"action": "verify"}, "build of"),
    ],
)
async def test_an_impossible_action_fails_and_changes_nothing(stage, words, message):
    add(stage, "bad", state=CalibState.REJECTED, outcome="fail", failures=["C00 NOISE"])
    request = await ask(stage, "bad", **words)
    with pytest.raises(RequestNotDoneError) as caught:
        await request.wait(TIMEOUT_S)
    assert message in caught.value.record.error.message
    assert stage.results.calib(stage.camera.name, "bad").state is CalibState.REJECTED


async def test_several_calibs_change_together_or_not_at_all(stage):
    add(stage, "fine")
    request = await ask(stage, "fine", "nothing", action="reject", reason="both")
    with pytest.raises(RequestNotDoneError):
        await request.wait(TIMEOUT_S)
    assert stage.results.calib(stage.camera.name, "fine").state is CalibState.CERTIFIED
    request = await ask(stage, "fine", action="reject", reason="this one")
    await request.wait(TIMEOUT_S)
    assert stage.results.calib(stage.camera.name, "fine").state is CalibState.REJECTED


async def test_a_build_reports_the_current_state_of_its_calib(stage):
    add(stage, "mine")
    for seq_num in (1, 2):
        await stage.take(seq_num, "bias", group_id="b", group_size=2)
    await stage.work()

    async def build() -> set[str]:
        request = await stage.client.request(exposures=[exposure(1), exposure(2)], combine="build_bias")
        if not stage.results.results(exposure(2), camera=stage.camera.name, pipeline="build_bias"):
            await stage.work_until("build_bias", metrics=lambda _: {"calib_id": "mine", "calib_state": "certified"})
        return set((await request.wait(TIMEOUT_S)).calib.states.values())

    assert await build() == {"certified"}
    stage.results.set_calib_state(stage.camera.name, "mine", CalibState.REJECTED, author="me", reason="hot")
    assert await build() == {"rejected"}


@pytest.mark.parametrize(("detectors", "not_tested"), [(None, ["R22_S22"]), (list(range(90, 98)), [])])
async def test_a_build_does_not_pass_without_a_requested_ccd_that_was_not_read_out(stage, detectors, not_tested):
    for seq_num in (1, 2):
        await stage.take(seq_num, "bias", unread=[98])
    await stage.work()

    exposures = [exposure(1), exposure(2)]
    request = await stage.client.request(exposures=exposures, combine="build_bias", detectors=detectors)
    await stage.work_until("build_bias", verification=make_build_result().verification)

    calib = (await request.wait(TIMEOUT_S)).calib
    assert list(calib.not_tested) == not_tested
    assert calib.passed is (not not_tested)


async def test_a_dark_is_built_again_when_there_is_a_bias_for_it(stage):
    for seq_num in (1, 2):
        await stage.take(seq_num, "dark", group_id="d", group_size=2)
    await stage.work()
    for _ in range(2):
        request = await stage.client.request(exposures=[exposure(1), exposure(2)], combine="build_dark")
        assert await stage.work_until("build_dark")
        await request.wait(TIMEOUT_S)
        add(stage, "a bias")


async def test_a_dark_waits_for_biases_of_which_there_are_only_partial_summaries(stage):
    builder = CalibBuilder(stage.context)

    async def built() -> set[str]:
        await builder._enqueue_due_builds(DAY_OBS)
        return {key.pipeline for key in await stage.job_queue.recent() if key.pipeline.startswith("build_")}

    for seq_num in (1, 2, 3, 4):
        kind = "bias" if seq_num < 3 else "dark"
        await stage.take(seq_num, kind, group_id=kind, group_size=2)
    await stage.work(2 * 9 + 1)  # newest first: the darks, and one detector of a bias
    await stage.job_queue.advance_clock(900_000)
    await stage.gather()
    assert len(stage.results.summaries(stage.camera.name)) == 4
    assert await built() == set()
    await stage.work()
    assert await built() == {"build_bias"}
    await stage.work()
    assert await built() == {"build_bias", "build_dark"}


async def test_a_series_whose_master_was_requested_is_not_built_again(stage):
    for seq_num in (1, 2, 3):
        await stage.take(seq_num, "bias", group_id="b", group_size=3)
    await stage.work()
    first = add(stage, "first", inputs=[exposure(2), exposure(3)], is_requested=True)
    for detector in stage.camera.detectors[1:]:
        record = first.model_copy(update={"calib_id": detector.name, "detector": detector.id})
        stage.results.add_calib(lambda _, record=record: record)
    await CalibBuilder(stage.context)._enqueue_due_builds(DAY_OBS)
    assert {key.pipeline for key in await stage.job_queue.recent()} == {"bias"}
