"""Certifying, withdrawing and reprocessing on the Calibrations page, with the real routes and stores."""

import re
from datetime import UTC, datetime

import pytest
from playwright.sync_api import expect
from pydantic import SecretStr

from payloads.verdict.verdict import CauseKind, Judgement, Verdict
from rapid.definitions.calib_admission import Admission, Standing
from rapid.stores.results.models import CalibRecord, CalibState
from tests.support.display.observer_pages import make_verdict
from tests.support.display.request_server_thread import RequestServerThread
from tests.support.display.sample_night import write_summary
from tests.support.display.stage import DAY_OBS, TOKEN

pytestmark = pytest.mark.browser

CALIB = "LSSTComCam-004-bias-20261120T200000-v1"


def test_a_master_is_certified_and_withdrawn_and_its_results_are_reprocessed(open_page, stage, serve):
    record = CalibRecord(
        calib_id=CALIB, camera=stage.camera.name, detector=4, kind="bias", valid_from=datetime(2026, 11, 20, 20),  # noqa: DTZ001 - TAI
        version=1, path="b.fits", sha256="b", created_at=datetime.now(UTC), outcome="fail", failures=["C00 NOISE"],
        state=CalibState.REJECTED,
    )  # fmt: skip
    stage.results.add_calib(lambda version: record.model_copy(update={"version": version}))
    stage.post(1, [4])
    stage.finish([4])
    (actual,) = stage.results.results(DAY_OBS * 100_000 + 1, camera=stage.camera.name)
    actual.provenance.calibs["bias"] = CALIB
    stage.results.put_result(actual)
    stage.gather(with_mosaic=False)

    def state() -> CalibRecord:
        return stage.results.calib(stage.camera.name, CALIB)

    address = serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))
    with RequestServerThread(stage):
        page = open_page(
            f"{address}/calibrations", may_complain=True
        )  # The browser logs the 401 that prompts for the token.
        page.get_by_role("button", name=re.compile("^CCDs of bias")).click()
        page.get_by_role("button", name=f"Certify {CALIB}").click()
        page.locator("#order-go").click()
        expect(page.locator("#order-reason")).to_be_visible()  # A reason is required.
        assert state().state is CalibState.REJECTED
        page.locator("#order-reason").fill("it was the dome lamp")
        page.locator("#order-go").click()
        page.locator("#token-name").fill("ann")
        page.locator("#token").fill(TOKEN)
        page.get_by_role("button", name="Continue").click()
        expect(page.locator("#masters tr.detail")).to_contain_text("certified, overridden")
        assert (state().state, state().is_overridden) == (CalibState.CERTIFIED, True)

        page.get_by_role("button", name=f"Withdraw {CALIB}").click()
        page.locator("#order-reason").fill("light leak")
        page.locator("#order-go").click()
        expect(page.locator("#masters tr.detail")).to_contain_text("withdrawn")
        assert (state().state, state().state_reason) == (CalibState.WITHDRAWN, "light leak")
        authors = [event.author for event in stage.results.calib_events(stage.camera.name, CALIB)][1:]
        assert authors == ["ann (token)"] * 2

        page.get_by_role("button", name=f"Results that used {CALIB}").click()
        expect(page.get_by_role("heading", name="1 result of 1 exposure used it")).to_be_visible()
        page.get_by_role("button", name="Reprocess 1 result").click()
        page.wait_for_url(re.compile(r"/requests\?id=\d+-\d+"))
        expect(page.locator("main")).to_contain_text(f"redo {CALIB}")
        # It was the only bias, so there is no replacement, and the user gets an error.
        expect(page.locator("main")).to_contain_text("there is no certified bias to replace")
        assert (
            stage.results.results(DAY_OBS * 100_000 + 1, camera=stage.camera.name)[0].provenance.calibs["bias"] == CALIB
        )


def test_masters_are_changed_as_a_group_and_an_invalid_request_shows_its_error(open_page, stage, serve):
    for detector in (4, 5):
        record = CalibRecord(
            calib_id=f"LSSTComCam-00{detector}-dark-20261120T200000-v1", camera=stage.camera.name, detector=detector,
            kind="dark", valid_from=datetime(2026, 11, 20, 20), version=1, path=f"{detector}.fits", sha256=str(detector),  # noqa: DTZ001 - TAI
            created_at=datetime.now(UTC), outcome="pass",
        )  # fmt: skip
        stage.results.add_calib(lambda version, made=record: made.model_copy(update={"version": version}))

    def states() -> list[str]:
        return [item.state.value for item in stage.results.calibs(stage.camera.name, kind="dark", state=None)]

    address = serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))
    with RequestServerThread(stage):
        page = open_page(f"{address}/calibrations", may_complain=True)  # The browser logs the rejected requests below.
        page.evaluate(f"sessionStorage.setItem('rapid.token', '{TOKEN}'); sessionStorage.setItem('rapid.name', 'ann')")
        page.get_by_role("button", name=re.compile("^CCDs of dark")).click()
        page.get_by_role("button", name="Withdraw these dark calibs").click()
        page.locator("#order-reason").fill("   ")
        page.locator("#order-go").click()
        expect(page.locator("dialog .error")).to_contain_text("give a reason")
        assert states() == ["certified", "certified"]
        page.locator("#order-reason").fill("light leak")
        page.locator("#order-go").click()
        expect(page.locator("#masters tr.detail")).not_to_contain_text("certified")
        assert states() == ["withdrawn", "withdrawn"]
        page.get_by_role("button", name="Certify these dark calibs").click()
        page.locator("#order-reason").fill("it was the screen")
        page.locator("#order-go").click()
        expect(page.locator("#masters tr.detail")).not_to_contain_text("withdrawn")
        assert states() == ["certified", "certified"]

        page.locator("#build").click()
        page.locator("#order-kind").select_option("ptc")
        page.locator("#order-exposures").fill(f"{DAY_OBS}00001")
        page.locator("#order-send").click()
        expect(page.locator("dialog .error")).to_contain_text("build_ptc needs 8 exposures")
        page.locator("#order-exposures").fill(f"{DAY_OBS}00001-{DAY_OBS}00008")
        page.locator("#order-send").click()
        page.wait_for_url(re.compile(r"/requests\?id=\d+-\d+"))
        expect(page.locator("main")).to_contain_text("build ptc")


def test_exposures_are_excluded_manually_and_by_a_previewed_rule(open_page, stage, serve):
    stage.put_night(3, day_obs=20201120)
    address = serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))
    page = open_page(f"{address}/calibrations", may_complain=True)  # The browser logs the rejected requests below.
    page.evaluate(f"sessionStorage.setItem('rapid.token', '{TOKEN}'); sessionStorage.setItem('rapid.name', 'ann')")
    page.locator("#leave-out").click()
    page.locator("#order-exposures").fill(f"{DAY_OBS}00012-x")
    page.locator("#order-reason").fill("shutter stuck")
    page.locator("#order-send").click()
    expect(page.locator("dialog .error")).to_contain_text(f"{DAY_OBS}00012-x")
    page.locator("#order-exposures").fill("2020112000012-13")
    page.locator("#order-send").click()
    expect(page.locator("dialog .error")).to_contain_text("the nearest exposure is 2020112000003")
    page.get_by_role("button", name="Exclude anyway").click()
    expect(page.locator("#left-out")).to_contain_text("shutter stuck")
    expect(page.locator("#left-out a")).to_have_count(2)

    page.locator("#add-rule").click()
    page.locator("#order-expression").fill("bias_mean_adu > ")
    page.locator("#order-first").fill(str(DAY_OBS))
    page.locator("#order-reason").fill("light leak")
    page.locator("#order-send").click()
    expect(page.locator("#order-expression + .error")).to_contain_text("ends too soon (column 16)")
    page.locator("#order-expression").fill("bias_mean_adu > 5")
    page.locator("#order-send").click()
    expect(page.locator("dialog [role=status]")).to_contain_text("It matches nothing so far")
    page.get_by_role("button", name="Add rule", exact=True).click()
    expect(page.locator("#left-out")).to_contain_text("bias_mean_adu > 5")


def test_a_phone_shows_an_unconfirmed_master_and_a_later_fault_as_such(open_page, stage, serve):
    passed = {"image_type": "bias", "metrics": {"verify_outcome": "pass"}, "verdict": Verdict(judgement=Judgement.GOOD)}
    build = write_summary(stage, 1, pipeline="build_bias", **passed)
    write_summary(
        stage, 2, metrics={}, verdict=make_verdict(CauseKind.DEAD_AMPS, 0.8, 1.0, components=("R22_S11 C00",))
    )
    record = CalibRecord(
        calib_id=CALIB, camera=stage.camera.name, detector=4, kind="bias", valid_from=datetime(2026, 11, 20, 20),  # noqa: DTZ001 - TAI
        version=1, path="b.fits", sha256="b", created_at=datetime.now(UTC), outcome="pass", state=CalibState.UNCONFIRMED,
        inputs=[build.exposure], build_exposure=build.exposure, admission=Admission(standing=Standing.UNCONFIRMED),
    )  # fmt: skip
    stage.results.add_calib(lambda _: record)

    page = open_page(f"{serve(stage.settings)}/calibrations", width=390, height=844)
    expect(page.locator("#readiness")).to_contain_text("the last exposure of the sky shows a fault")
    expect(page.locator("#subjects .outcome")).to_have_text("unconfirmed")
    expect(page.get_by_text("chooses between them")).to_be_in_viewport(ratio=1)
    expect(page.locator("#legend")).to_contain_text("unconfirmed: 1 CCD")
    page.get_by_role("button", name=re.compile("^CCDs of bias")).click()
    assert page.locator("#masters").evaluate("table => table.parentNode.scrollWidth <= table.parentNode.clientWidth")
