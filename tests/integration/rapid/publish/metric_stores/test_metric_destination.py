"""From a summary to a sink: outages, refusals, restarts."""

from collections.abc import Sequence
from pathlib import Path

import pytest
import structlog

from rapid.publish.delivery import Delivery
from rapid.publish.metric_stores.destination import MetricDestination
from rapid.publish.metric_stores.models import MetricDocument, SendResult
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.deliver import deliver, delivering, until_delivered
from tests.support.records import make_result, make_summary
from tests.support.waiting import async_wait_until


@pytest.fixture(autouse=True)
def _logs():
    with structlog.testing.capture_logs():
        yield


@pytest.fixture
def results(tmp_path: Path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


class ScriptedSink:
    """A sink that responds as the test specifies, and records what it has accepted."""

    name = "told"

    def __init__(self) -> None:
        self.taken: list[MetricDocument] = []
        self.n_calls = 0
        self.n_broken = 0
        self.is_up = True
        self.refuses = ""
        self.holds = ""

    def send(self, documents: Sequence[MetricDocument]) -> SendResult:
        self.n_calls += 1
        if self.n_calls <= self.n_broken:
            raise ZeroDivisionError("a fault of the sink")
        if not self.is_up:
            return SendResult(retry=tuple(range(len(documents))), error_message="away")
        rejected = {
            n: "refused" for n, document in enumerate(documents) if self.refuses and document.level == self.refuses
        }
        held = tuple(n for n, document in enumerate(documents) if self.holds and document.level == self.holds)
        self.taken += [document for n, document in enumerate(documents) if n not in rejected and n not in held]
        return SendResult(rejected=rejected, deferred=held, error_message="no registry" if held else "")

    def exposures(self, level: str = "exposure") -> list[int]:
        return sorted(document.seq_num for document in self.taken if document.level == level)


def make_delivery(sink: ScriptedSink, results: ResultsStore) -> Delivery:
    return Delivery(MetricDestination(sink), results, camera="LSSTCam", pause_s=0.01, pause_max_s=0.05, look_s=0.05)


def put(results: ResultsStore, *numbers: int) -> None:
    for number in numbers:
        results.put_result(make_result(number))
        results.put_summary(make_summary(number))


async def test_the_metrics_of_a_summary_reach_the_sink_once(results):
    sink = ScriptedSink()
    put(results, 1, 2)
    results.put_summary(make_summary(3, run="newpsf"))
    await deliver(make_delivery(sink, results), results)
    assert sink.exposures() == [1, 2]
    assert sink.exposures("detector") == [1, 2]
    await deliver(make_delivery(sink, results), results)
    assert sink.n_calls == 2, "the next start knows what is there"


async def test_results_held_up_by_an_outage_are_sent_when_it_ends_or_after_a_restart(results):
    sink = ScriptedSink()
    sink.is_up = False
    put(results, 1, 2, 3)
    first = make_delivery(sink, results)
    async with delivering(first):
        await async_wait_until(lambda: not first.status.is_up)
        assert (first.status.is_up, first.status.error, first.status.n_behind) == (False, "away", 3)
        put(results, 4)
    assert sink.taken == []
    again = make_delivery(sink, results)
    async with delivering(again):
        await async_wait_until(lambda: not again.status.is_up)
        sink.is_up = True
        await until_delivered(again, results)
    assert sink.exposures() == [1, 2, 3, 4]
    assert again.status.n_dead == 0


async def test_a_refused_result_stays_failed_until_the_next_start_and_blocks_nothing(results):
    sink = ScriptedSink()
    sink.refuses = "detector"
    put(results, 1, 2)
    delivery = make_delivery(sink, results)
    await deliver(delivery, results)
    assert (sink.exposures(), sink.exposures("detector")) == ([1, 2], [])
    assert delivery.status.n_dead == 2
    (letter, _) = DeliveryLedger(results.engine).list_rejected("told", "LSSTCam")
    assert letter.error == "1 document refused: refused"
    sink.refuses = ""
    await deliver(make_delivery(sink, results), results)
    assert sink.exposures("detector") == [1, 2]


async def test_deferred_documents_wait_while_others_are_sent(results):
    sink = ScriptedSink()
    sink.holds = "detector"
    put(results, 1, 2)
    delivery = make_delivery(sink, results)
    async with delivering(delivery):
        await async_wait_until(lambda: sink.n_calls >= 12)
        assert sink.exposures() == [1, 2], "what it took is not sent again"
        assert (delivery.status.is_up, delivery.status.n_dead) == (True, 0)
        sink.holds = ""
        await until_delivered(delivery, results)
    assert sink.exposures("detector") == [1, 2]


async def test_a_sink_that_raises_is_retried(results):
    sink = ScriptedSink()
    sink.n_broken = 2
    put(results, 1)
    await deliver(make_delivery(sink, results), results)
    assert sink.exposures() == [1]
