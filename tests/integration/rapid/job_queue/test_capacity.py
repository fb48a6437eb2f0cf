"""The summit's nights fit into its Valkey. A night has fewer visits than a real one, but each has its real size."""

from collections import Counter
from collections.abc import Iterator
from contextlib import closing

import pytest

from rapid.coordination.requests.commands import REDIS_RETENTION_MS
from rapid.job_queue.settings import BATCH_TTL_MS
from tests.season.nights import CALIBRATIONS_PER_VISIT, HOUR_MS, VISITS_PER_NIGHT, Fault, Summit, read_summit_limit
from tests.support.valkey import flush

DAY_MS = 24 * HOUR_MS
N_VISITS = 25
N_MEASURED_VISITS = 10
"""Number of the last visits of a night. Before them, the first batches have become old."""

MAX_EVENTS_BYTES = 2 * 20_000 * 3300
"""The size of both cameras' event streams if every entry is a verdict, the largest kind. A short night has fewer."""


@pytest.fixture
def summit(valkey) -> Iterator[Summit]:
    flush(valkey)
    with closing(Summit(valkey.url, visits_per_night=N_VISITS)) as summit:
        yield summit


def play(summit: Summit, fault: Fault = Fault.NONE) -> list[Counter[str]]:
    """Play a night, and return the memory of the keys by their use after each exposure."""
    return [summit.measure_bytes_by_use() for _ in summit.play_night(fault)]


def extrapolate_growth(sizes: list[Counter[str]], use: str) -> float:
    """Return the bytes that a real night's visits add."""
    return VISITS_PER_NIGHT * (sizes[-1][use] - sizes[-1 - N_MEASURED_VISITS][use]) / N_MEASURED_VISITS


def test_the_batches_are_level_from_the_second_night_on(summit):
    _, second, third, fourth = (play(summit)[-1]["batches"] for _ in range(4))

    # The newest batches stay longer, and are a large part of so short a night.
    assert third < 1.15 * second
    assert fourth < 1.01 * third


def test_a_week_needs_less_than_half_of_the_limit(summit):
    sizes = play(summit)

    batches = BATCH_TTL_MS / DAY_MS * (1 + CALIBRATIONS_PER_VISIT) * extrapolate_growth(sizes, "batches")
    requests = (REDIS_RETENTION_MS / DAY_MS + 1) * extrapolate_growth(sizes, "requests")
    assert min(batches, requests) > 0
    assert sizes[-1]["metrics"] == 0
    assert batches + requests + MAX_EVENTS_BYTES < read_summit_limit() / 2


@pytest.mark.parametrize("fault", [fault for fault in Fault if fault is not Fault.NONE])
def test_a_whole_night_with_a_fault_fits_into_the_other_half(summit, fault):
    sizes = play(summit, fault)

    growth = extrapolate_growth(sizes, "batches") + extrapolate_growth(sizes, "metrics")
    assert 0 < (1 + CALIBRATIONS_PER_VISIT) * growth + sizes[-1]["metrics"] < read_summit_limit() / 2
