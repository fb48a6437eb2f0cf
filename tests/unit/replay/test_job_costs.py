"""The plan of a cluster uses the gather's delay as a results store has recorded it."""

from datetime import UTC, datetime, timedelta

from rapid.stores.results.models import GatherReason
from replay.simulated.job_costs import measure_gather_s
from tests.support.records import make_result, make_summary


def test_the_delay_of_the_gather_counts_from_the_last_result_to_a_complete_summary():
    def at(seconds):
        return datetime(2026, 11, 21, tzinfo=UTC) + timedelta(seconds=seconds)

    results = [make_result(seq_num, detector, finished_at=at(detector)) for seq_num in (1, 2) for detector in (3, 1)]
    summaries = [
        make_summary(1).model_copy(update={"gathered_at": at(4.5), "reason": GatherReason.COMPLETE}),
        make_summary(2).model_copy(update={"gathered_at": at(60), "reason": GatherReason.TIMEOUT}),
    ]
    assert measure_gather_s(summaries, results) == 1.5
    assert measure_gather_s(summaries[1:], results) is None
