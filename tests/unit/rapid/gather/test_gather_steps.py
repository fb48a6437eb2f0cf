"""Summary steps are isolated: one that fails does not affect the others."""

import pytest

from rapid.errors import StoreError
from tests.support.gather.gather_steps import JOB
from tests.support.gather.gather_steps import make_gatherer as make_gatherer


def add_metric(summary, results, products):
    summary.metrics["number"] = 7


def raise_error(summary, results, products):
    summary.metrics["half"] = 1
    raise KeyError("no such thing")


def raise_transient_error(summary, results, products):
    raise StoreError("the store is away")


def test_a_failed_step_leaves_a_note_and_the_others_still_run(make_gatherer):
    summary = make_gatherer(raise_error, add_metric).make_summary(JOB)
    assert summary.metrics["number"] == 7
    assert "no such thing" in summary.metrics["raise_error_note"]
    assert summary.gathered_at is not None


def test_a_transient_error_fails_the_whole_gather(make_gatherer):
    with pytest.raises(StoreError, match="away"):
        make_gatherer(raise_transient_error, add_metric).make_summary(JOB)
