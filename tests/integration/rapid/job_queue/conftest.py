"""Fixtures for job queues on a real Valkey, whose invariants are checked at teardown."""

from collections.abc import Callable, Iterator
from contextlib import closing

import pytest
import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.job_queue.invariants import check_job_queue
from tests.support.valkey import flush, serve_valkey


@pytest.fixture(scope="session")
def valkey(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EmbeddedValkey]:
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture
def running_clock() -> None:
    """Let the job queue's clock follow the server's. The test must then pass on a machine of any speed."""


@pytest.fixture
def make_job_queue(valkey: EmbeddedValkey, request: pytest.FixtureRequest) -> Iterator[Callable[..., JobQueue]]:
    """Create job queue clients on an empty server, each like that of a separate process.

    The job queue's clock stands still and moves only with ``advance_clock``, unless the test uses `running_clock`.
    """
    flush(valkey)
    if "running_clock" not in request.fixturenames:
        with closing(JobQueue(valkey.url, "LSSTCam")) as first:
            first.freeze_clock()
    job_queues: list[JobQueue] = []

    def make(**settings: object) -> JobQueue:
        job_queues.append(JobQueue(valkey.url, "LSSTCam", **settings))
        return job_queues[-1]

    yield make
    for job_queue in job_queues:
        job_queue.close()
    with redis.Redis.from_url(valkey.url) as client:
        check_job_queue(client)


@pytest.fixture
def job_queue(make_job_queue: Callable[..., JobQueue]) -> JobQueue:
    return make_job_queue()
