"""CCDs with late raws do not count as missing yet: the first verdict is provisional, and a later gather is final."""

import pytest

from payloads.verdict.verdict import Judgement
from rapid.alerts.exposures import AlertExposure
from rapid.display.headline import HeadlineStatus, make_verdict_headline
from rapid.gather.decide import is_waiting_for_raws
from rapid.gather.verdict import add_verdict
from rapid.stores.results.models import DetectorStatus, GatherReason
from rapid.stores.results.store import open_results
from tests.support.verdict.judge import SCIENCE, store_exposure

N_ABSENT = 10


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


def judge_incomplete_summary(results, reason, *, state="waiting", later=0, **metrics):
    """Judge and store a summary that lacks some CCDs."""
    summary, rows = store_exposure(results, **metrics)
    summary_fields = {
        "exposure": summary.exposure + later,
        "reason": reason,
        "detectors": summary.detectors | dict.fromkeys(SCIENCE[:N_ABSENT], DetectorStatus(state=state)),
    }
    summary = summary.model_copy(update=summary_fields)
    add_verdict(summary, results, rows[N_ABSENT:])
    results.put_summary(summary)
    return summary


@pytest.mark.parametrize("state", ["waiting", "queued", "running"])
def test_the_first_summary_is_good_so_far_and_neither_raises_nor_ends_an_alert(results, state):
    summary = judge_incomplete_summary(results, GatherReason.TIMEOUT, state=state, transparency=1.0)
    assert summary.verdict.text == "Checking (provisional)."
    headline = make_verdict_headline(summary.verdict)
    assert (headline.mark, headline.so_far, headline.is_plain) == (HeadlineStatus.IN_WORK, HeadlineStatus.GOOD, False)
    assert AlertExposure.from_summary(summary).values["verdict"] is None
    assert is_waiting_for_raws(summary) is (state == "waiting")


def test_clouds_on_the_first_ccds_are_reported_at_once(results):
    summary = judge_incomplete_summary(results, GatherReason.TIMEOUT, transparency=0.3)
    assert summary.verdict.text.startswith("Bad (provisional). Cloud: 1.3 mag")
    assert AlertExposure.from_summary(summary).values["verdict"] == "bad"


def test_at_the_regather_they_are_missing(results):
    summary = judge_incomplete_summary(results, GatherReason.REGATHER)
    assert summary.verdict.text.startswith(f"Bad. Missing CCDs: the raws of {N_ABSENT} of {len(SCIENCE)}")
    assert not is_waiting_for_raws(summary)


def test_ccds_that_the_exposure_before_never_got_are_missing_at_once(results):
    judge_incomplete_summary(results, GatherReason.REGATHER)
    summary = judge_incomplete_summary(results, GatherReason.TIMEOUT, later=1)
    assert (summary.verdict.judgement, summary.verdict.is_provisional) == (Judgement.BAD, False)


def test_an_exposure_before_that_still_waits_proves_nothing(results):
    judge_incomplete_summary(results, GatherReason.TIMEOUT)
    assert judge_incomplete_summary(results, GatherReason.TIMEOUT, later=1).verdict.word == "Checking (provisional)"
