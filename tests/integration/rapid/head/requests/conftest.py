"""A request server on a real Valkey and a real results store, with simulated workers and gather."""

import shutil
from collections.abc import AsyncIterator, Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
import redis
import structlog

from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import open_results
from tests.support.head.request_world import RequestHarness
from tests.support.night import adopt_small_camera
from tests.support.valkey import flush, serve_valkey
from tests.support.waiting import BEYOND_TIMEOUT_S

WHEN = datetime(2026, 11, 21, 3, 0, tzinfo=UTC)


@pytest.fixture(autouse=True)
def _logs() -> Iterator[None]:
    """Keep the request server's log out of the commands' output."""
    with structlog.testing.capture_logs():
        yield


@pytest.fixture(scope="session")
def valkey(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EmbeddedValkey]:
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture
def client(valkey: EmbeddedValkey) -> Iterator[redis.Redis]:
    """A plain Redis client, which is all that an observing script has."""
    with redis.Redis.from_url(valkey.url, decode_responses=True, socket_timeout=BEYOND_TIMEOUT_S) as plain_client:
        yield plain_client


@pytest.fixture(scope="session")
def empty_results(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A results store at the newest migration, to be copied: migrating takes a second each."""
    path = tmp_path_factory.mktemp("empty") / "results.sqlite"
    open_results(str(path)).close()
    return path


@pytest.fixture
async def stage(
    valkey: EmbeddedValkey, empty_results: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[RequestHarness]:
    flush(valkey)
    camera = adopt_small_camera(tmp_path, monkeypatch)
    shutil.copy(empty_results, tmp_path / "results.sqlite")
    results = open_results(str(tmp_path / "results.sqlite"))
    harness = RequestHarness(camera, valkey.url, results)
    try:
        await harness.become_leader()
        yield harness
    finally:
        await harness.close()
        results.close()
