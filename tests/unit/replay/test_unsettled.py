"""Tests of what a batch still waits for when a raw never arrives."""

import pytest

from rapid.job_queue.models import BatchKey, BatchState, DetectorStatus, Priority
from rapid.stores.results.models import DetectorState
from replay.checking.invariants import find_unfinished_work

WAITING, QUEUED, FINISHED = DetectorState.WAITING, DetectorState.QUEUED, DetectorState.FINISHED


def make_state(*, version: int = 1, gathering: bool = False, **detectors: DetectorState) -> BatchState:
    numbers = {int(name.removeprefix("d")): DetectorStatus(state=state) for name, state in detectors.items()}
    return BatchState(
        key=BatchKey.parse("prompt.2026112000001.quicklook"),
        camera="LSSTComCam",
        image_type="science",
        priority=next(iter(Priority)),
        pool="science",
        version=version,
        gathering=gathering,
        changed=False,
        expected=frozenset(numbers),
        finished=frozenset(number for number, status in numbers.items() if status.state is FINISHED),
        detectors=numbers,
        posted_ms=0,
    )


@pytest.mark.parametrize(
    ("state", "arrived", "waits"),
    [
        pytest.param(make_state(d1=FINISHED, d2=WAITING), {1}, False, id="gathered without the missing raw"),
        pytest.param(make_state(d1=FINISHED, d2=WAITING), {1, 2}, True, id="a delivered raw was not noticed"),
        pytest.param(make_state(d1=FINISHED, d2=WAITING, version=0), {1}, True, id="not gathered yet"),
        pytest.param(make_state(d1=FINISHED, d2=WAITING, gathering=True), {1}, True, id="being gathered"),
        pytest.param(make_state(d1=FINISHED, d2=QUEUED), {1}, True, id="a job of a raw that nobody delivered"),
        pytest.param(make_state(d1=FINISHED, d2=FINISHED), {1, 2}, False, id="all finished"),
    ],
)
def test_a_batch_waits_for_delivered_raws_and_for_its_first_summary(state, arrived, waits):
    assert bool([text for text in find_unfinished_work(state, arrived) if "waits for detectors" in text]) is waits
