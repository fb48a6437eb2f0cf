"""Fixtures for job queues on a real Valkey, whose invariants are checked at teardown."""

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager

import pytest
import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from tests.integration.rapid.job_queue.invariants import check_board
from tests.support.valkey import flush, serve_valkey
from tests.support.waiting import wait_until

DAY = 20261120 * 100_000


@pytest.fixture(scope="session")
def valkey(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EmbeddedValkey]:
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture
def running_clock() -> None:
    """Let the job queue's clock follow the server's. The test must then pass on a machine of any speed."""


@pytest.fixture
def make_board(valkey: EmbeddedValkey, request: pytest.FixtureRequest) -> Iterator[Callable[..., JobQueue]]:
    """Create job queue clients on an empty server, each like that of a separate process.

    The job queue's clock stands still and moves only with ``advance_clock``, unless the test uses `running_clock`.
    """
    flush(valkey)
    if "running_clock" not in request.fixturenames:
        with closing(JobQueue(valkey.url, "LSSTCam")) as first:
            first.freeze_clock()
    boards: list[JobQueue] = []

    def make(**settings: object) -> JobQueue:
        boards.append(JobQueue(valkey.url, "LSSTCam", **settings))
        return boards[-1]

    yield make
    for board in boards:
        board.close()
    with redis.Redis.from_url(valkey.url) as client:
        check_board(client)


@pytest.fixture
def board(make_board: Callable[..., JobQueue]) -> JobQueue:
    return make_board()


def make_key(seq_num: int, pipeline: str = "quicklook") -> BatchKey:
    return BatchKey(exposure_id=DAY + seq_num, pipeline=pipeline)


def make_spec(seq_num: int, detectors: object = (0, 1, 2), *, arrived: object = None, **fields: object) -> BatchSpec:
    """Return a batch in which all raws have arrived, unless the arrived ones are given."""
    detectors = tuple(detectors)
    raws = {detector: f"/raws/{seq_num}/{detector}.fits" for detector in (detectors if arrived is None else arrived)}
    return BatchSpec(
        key=fields.pop("key", make_key(seq_num)),
        camera="LSSTCam",
        image_type="science",
        expected=frozenset(detectors),
        raws=raws,
        **fields,
    )


def worker(name: str = "w0", **fields: object) -> WorkerSpec:
    return WorkerSpec(worker_id=name, **fields)


@contextmanager
def expect_wake_up(valkey: EmbeddedValkey, n_clients: int = 1) -> Iterator[None]:
    """Wait until clients block, and check that the server has released them by the end of the ``with`` block.

    A blocked call is renewed every few seconds, so its result alone would also arrive without a wake-up.
    """
    with redis.Redis.from_url(valkey.url) as client:
        wait_until(lambda: client.info("clients")["blocked_clients"] == n_clients)
        yield
        assert client.info("clients")["blocked_clients"] == 0
