"""A mistake in a site's payload costs only its own output."""

from collections.abc import Iterator

import pytest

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


def test_the_failure_of_a_required_payload_is_no_bad_sky(fleet):
    fleet.set_fault("all", "library")
    start(fleet, is_required=True)
    verdict = fleet.wait_for_summary(fleet.take(), is_complete=False).verdict
    assert verdict.judgement == "cannot_tell"
    assert "could not be processed" in verdict.text
