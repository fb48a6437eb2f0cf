"""Fixtures for the control state of cameras on a real Valkey."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import redis

from rapid.coordination.control.store import ControlStore
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.job_queue.client import JobQueue
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.valkey import flush, serve_valkey


@pytest.fixture(scope="session")
def valkey(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EmbeddedValkey]:
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture(scope="session")
def camera() -> Camera:
    return load_camera("LSSTCam")


@pytest.fixture
def client(valkey: EmbeddedValkey) -> Iterator[redis.Redis]:
    """A plain client of an empty server."""
    flush(valkey)
    with redis.Redis.from_url(valkey.url, decode_responses=True) as client:
        yield client


@pytest.fixture
def job_queue(valkey: EmbeddedValkey, client: redis.Redis) -> Iterator[JobQueue]:
    with JobQueue(valkey.url, "LSSTCam") as job_queue:
        yield job_queue


@pytest.fixture
def make_store(job_queue: JobQueue, camera: Camera) -> Callable[..., ControlStore]:
    def make(at: JobQueue = job_queue) -> ControlStore:
        return ControlStore(at.connection, camera, default_pipeline_registry())

    return make


@pytest.fixture
def store(make_store: Callable[..., ControlStore]) -> ControlStore:
    return make_store()


@pytest.fixture
def results(tmp_path: Path) -> Iterator[ResultsStore]:
    results = open_results(str(tmp_path / "results.sqlite"))
    yield results
    results.close()
