"""An exposure whose batch Redis has trimmed or deleted still gets the right summary from a late or new raw."""

import statistics

import pytest

from rapid.display.live.follower import N_RECENT_BATCHES
from rapid.job_queue.models import BatchKey, BatchSpec
from rapid.job_queue.settings import BATCH_TTL_MS
from tests.support.night import THREE_DETECTORS, make_plan, take_all
from tests.support.waiting import wait_until

SCIENCE = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]
EXPOSURE = 2026112000001
KEY = BatchKey(exposure_id=EXPOSURE, pipeline="quicklook")


@pytest.fixture
def detectors() -> str:
    return THREE_DETECTORS


def is_late(key: str) -> bool:
    return "R22_S11" in key


def start_without_one_raw(roles) -> None:
    roles.start("head", "head", gather_timeout_s=1, regather_timeout_s=2)
    roles.start("gather", "gather")
    roles.start("worker", "worker")
    take_all(make_plan(SCIENCE), roles.raws, keep=lambda key: not is_late(key))

    def has_final_summary() -> bool:
        summary = roles.results.latest_summary("SmallCam9", EXPOSURE)
        is_final = summary is not None and summary.n_finished == 2 and not summary.verdict.is_provisional
        return is_final and roles.job_queue.state(KEY).version == summary.version

    wait_until(has_final_summary)


def trim(roles) -> None:
    for number in range(1, N_RECENT_BATCHES + 1):
        key = KEY.model_copy(update={"exposure_id": EXPOSURE + number})
        fields = {"camera": "SmallCam9", "image_type": "science", "expected": {90}, "deadline_ms": BATCH_TTL_MS}
        roles.job_queue.post(BatchSpec(key=key, **fields))
    assert roles.job_queue.state(KEY).metrics == {}


def expire(roles) -> None:
    roles.job_queue.advance_clock(2 * BATCH_TTL_MS)
    wait_until(lambda: roles.job_queue.tick() != 0 and not roles.job_queue.has_batch(KEY))


@pytest.mark.parametrize("age", [trim, expire])
def test_a_late_raw_completes_the_summary_and_nothing_is_repeated(roles, age):
    start_without_one_raw(roles)
    earlier_results = roles.results.results(EXPOSURE)
    earlier_version = roles.results.latest_summary("SmallCam9", EXPOSURE).version
    age(roles)

    take_all(make_plan(SCIENCE), roles.raws, keep=is_late)

    event = roles.wait_for_summary(EXPOSURE, n_finished=3)
    summary, results = roles.results.latest_summary("SmallCam9", EXPOSURE), roles.results.results(EXPOSURE)
    assert event.data["version"] == summary.version == earlier_version + 1
    assert [result for result in results if not is_late(result.detector_name)] == earlier_results
    for name in ("sky_level_e", "psf_fwhm_arcsec"):
        values = [result.metrics[name] for result in results]
        assert summary.metrics[f"{name}_median"] == pytest.approx(statistics.median(values), rel=1e-9)
        assert summary.metrics[f"{name}_scatter"] > 0
