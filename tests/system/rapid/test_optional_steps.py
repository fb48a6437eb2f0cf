"""A mistake in a site's payload costs only its own output."""

import re
from collections.abc import Iterator

import pytest
import redis

from rapid.client import RapidClient
from tests.support.fleet import CAMERA, Fleet, open_fleet
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.slow("starts the roles as processes"), pytest.mark.timeout(600)]


def start(fleet: Fleet, *, is_required: bool) -> None:
    fleet.write_pipeline("pipelines", "1", 15, is_required=is_required)
    for name in ("head", "gather", "publish", "worker-a"):
        fleet.start(name)
    fleet.wait_until_started()


@pytest.fixture
def fleet(tmp_path, monkeypatch) -> Iterator[Fleet]:
    with open_fleet(tmp_path, monkeypatch, only="[R22_S11]") as fleet:
        yield fleet


def test_the_verdict_survives_a_payload_that_raises_hangs_or_ends_its_process(fleet):
    start(fleet, is_required=False)
    sound = fleet.wait_for_summary(fleet.take())
    assert "site_note" not in sound.metrics

    for fault, words in (("library", "a_missing_library"), ("killed", "was killed"), ("hangs", "time limit")):
        fleet.set_fault("all", fault)
        summary = fleet.wait_for_summary(fleet.take())
        assert summary.verdict.judgement == sound.verdict.judgement
        assert summary.metrics["psf_fwhm_arcsec_median"] > 0
        assert words in summary.metrics["site_note"]
        assert words in fleet.run("jobs", "failed")

    first, *_ = sorted(letter.job_id for letter in fleet.job_queue.dead_letters())
    assert "site_code.py" in fleet.run("jobs", "show", first)
    wait_until(lambda: "missing_step" in [alert["rule"] for alert in fleet.list_alerts()], "the alert")

    # After two lost processes, the payload no longer delays the exposures.
    paused = fleet.wait_for_summary(fleet.take())
    assert "left out for a while" in paused.metrics["site_note"]
    with RapidClient(fleet.valkey.url, CAMERA) as client:
        answer = client.request(exposures=[paused.exposure]).wait(timeout_s=60)
    assert any(note.startswith("the step site failed") for note in answer.notes)

    fleet.set_fault("all", "")
    assert "queued again" in fleet.run("jobs", "retry", first)
    wait_until(lambda: "site_note" not in fleet.wait_for_summary(sound.exposure + 1).metrics, "the retried job")
    assert first not in fleet.run("jobs", "failed")


def test_a_mistake_in_an_afterburner_costs_only_its_own_output_and_raises_one_alert(fleet):
    afterburner = "[{payload: encircled_energy}, {payload: site}]"
    fleet.write(
        "pipelines/site.yaml", f"pipelines: [{{name: quicklook, extends: quicklook, afterburner: {afterburner}}}]"
    )
    for name in ("head", "gather", "publish", "worker-a"):
        fleet.start(name)
    fleet.wait_until_started()

    def wait_for_afterburner(exposure_id: int) -> dict:
        wait_until(lambda: fleet.wait_for_summary(exposure_id).n_afterburned, "the afterburner")
        return fleet.wait_for_summary(exposure_id).metrics

    def list_alerts(status: str) -> list[dict]:
        return [alert for alert in fleet.list_alerts(status) if alert["rule"] == "missing_step"]

    exposures = []
    for fault, words in (("library", "a_missing_library"), ("killed", "was killed"), *[("library", "missing")] * 3):
        fleet.set_fault("all", fault)
        exposures.append(fleet.take())
        metrics = wait_for_afterburner(exposures[-1])
        assert words in metrics["site_note"]
        assert "n_ee_stars_median" in metrics
    wait_until(lambda: list_alerts("trigger"), "the alert")
    assert not list_alerts("resolve"), "an exposure whose afterburner has yet to run shows nothing"

    first = min(letter.job_id for letter in fleet.job_queue.dead_letters())
    assert "site_code.py" in fleet.run("jobs", "show", first)
    fleet.set_fault("all", "")
    assert "queued again" in fleet.run("jobs", "retry", first)
    wait_until(lambda: "site_note" not in wait_for_afterburner(exposures[0]), "the retried job")
    fleet.take()
    wait_until(lambda: list_alerts("resolve"), "the end of the alert")


def test_an_afterburner_that_hangs_gives_way_to_new_exposures_and_ends_once_it_is_mended(fleet):
    afterburner = "afterburner: [{payload: site}], after_time_limit_s: 3600"
    fleet.write("pipelines/site.yaml", f"pipelines: [{{name: quicklook, extends: quicklook, {afterburner}}}]")
    fleet.set_fault("all", "hangs")
    for name in ("head", "gather", "worker-a"):
        fleet.start(name)
    fleet.wait_until_started()

    def is_in_afterburner() -> bool:
        return any("_after" in job for worker in fleet.job_queue.status().workers for job in worker.jobs)

    summaries = []
    for _ in range(3):
        summaries.append(fleet.wait_for_summary(fleet.take()))
        wait_until(is_in_afterburner, "the afterburner")
    assert all(summary.verdict and not summary.n_afterburned for summary in summaries)

    fleet.set_fault("all", "")
    summaries.append(fleet.wait_for_summary(fleet.take()))
    wait_until(lambda: all(fleet.wait_for_summary(one.exposure).n_afterburned for one in summaries), "all afterburners")
    assert fleet.job_queue.dead_letters() == []


def test_the_failure_of_a_required_payload_is_no_bad_sky(fleet):
    fleet.set_fault("all", "library")
    start(fleet, is_required=True)
    verdict = fleet.wait_for_summary(fleet.take(), is_complete=False).verdict
    assert verdict.judgement == "cannot_tell"
    assert "could not be processed" in verdict.text


def test_the_status_names_a_slow_step_and_on_a_stopped_system_its_new_version(fleet):
    fleet.set_fault("all", "slow")
    start(fleet, is_required=False)
    exposure_id = str(fleet.wait_for_summary(fleet.take()).exposure)
    status = fleet.run("status", exposure_id)
    assert float(re.search(r"site on R22_S11 ([\d.]+) s", status)[1]) >= 6.0

    for name in list(fleet.processes):
        fleet.kill(name)
    with redis.Redis.from_url(fleet.valkey.url) as client:
        client.flushall()  # The reports of killed processes would take a while to expire.
    assert "outdated" not in fleet.run("status", exposure_id)
    fleet.environment["SITE_VERSION"] = "3"
    status = fleet.run("status", exposure_id)
    assert "The result is outdated" in status
    assert "No worker runs" in status
