"""The summit's nights fit into its Valkey. A night has fewer visits than a real one, but each has its real size."""

from collections.abc import Iterator
from contextlib import closing

import pytest

from rapid.board.dispatch.settings import BATCH_TTL_MS
from rapid.board.requests.commands import REDIS_RETENTION_MS
from tests.season.nights import CALIBRATIONS_PER_VISIT, HOUR_MS, VISITS_PER_NIGHT, Summit, Trouble, read_summit_limit
from tests.support.valkey import flush

DAY_MS = 24 * HOUR_MS
N_VISITS = 25
N_MEASURED_VISITS = 10
"""Number of the last visits, before which the untrimmed batches have reached their number."""
SCALE = VISITS_PER_NIGHT / N_VISITS
MAX_EVENTS_BYTES = 2 * 20_000 * 3300
"""The size of both cameras' event streams if every entry is a verdict, the largest kind. A short night has fewer."""


@pytest.fixture
def summit(valkey) -> Iterator[Summit]:
    flush(valkey)
    with closing(Summit(valkey.url, visits_per_night=N_VISITS)) as summit:
        yield summit


def play(summit: Summit, trouble: Trouble = Trouble.NONE) -> dict[str, int]:
    """Play a night, and return the memory of the keys by their use."""
    for _ in summit.play_night(trouble):
        pass
    return summit.measure_bytes_by_use()


def test_the_batches_are_level_from_the_second_night_on(summit):
    first, second, third, fourth = (play(summit) for _ in range(4))

    # The untrimmed batches stay longer, and are a large part of so short a night.
    assert third["batches"] < 1.1 * second["batches"]
    assert fourth["batches"] < 1.01 * third["batches"]
    assert fourth["metrics"] < 1.02 * first["metrics"]


def test_a_week_needs_less_than_half_of_the_limit(summit):
    sizes = [summit.measure_bytes_by_use() for _ in summit.play_night()]
    earlier, later = sizes[-1 - N_MEASURED_VISITS], sizes[-1]
    scale = VISITS_PER_NIGHT / N_MEASURED_VISITS
    per_night = {use: scale * (later[use] - earlier[use]) for use in ("batches", "requests")}

    batches = BATCH_TTL_MS / DAY_MS * (1 + CALIBRATIONS_PER_VISIT) * per_night["batches"]
    requests = (REDIS_RETENTION_MS / DAY_MS + 1) * per_night["requests"]
    assert min(per_night.values()) > 0
    assert batches + requests + later["metrics"] + MAX_EVENTS_BYTES < read_summit_limit() / 2


@pytest.mark.parametrize("trouble", [trouble for trouble in Trouble if trouble is not Trouble.NONE])
def test_a_whole_night_of_trouble_fits_into_the_other_half(summit, trouble):
    healthy = play(summit)
    troubled = play(summit, trouble)

    assert troubled["metrics"] < 1.02 * healthy["metrics"]
    assert SCALE * troubled["batches"] < read_summit_limit() / 2
