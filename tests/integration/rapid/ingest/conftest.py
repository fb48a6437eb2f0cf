"""An ingest process with a real Butler repository and a real Valkey server."""

import asyncio
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.rubin.butler.repository import RepositorySettings, open_repository
from tests.support.ingest.repository import (
    CAMERA,
    IngestHarness,
)
from tests.support.valkey import flush, serve_valkey


@pytest.fixture(scope="session")
def server(tmp_path_factory) -> Iterator[EmbeddedValkey]:
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as running:
        yield running


@pytest.fixture
def valkey(server) -> EmbeddedValkey:
    flush(server)
    return server


@pytest.fixture(scope="session")
def blank_repo(tmp_path_factory) -> Path:
    """An empty repository for the camera. Tests copy it, because creating one takes seconds."""
    root = tmp_path_factory.mktemp("butler") / "repo"
    open_repository(RepositorySettings(str(root)), CAMERA).close()
    return root


@pytest.fixture
async def stage(valkey, tmp_path, blank_repo):
    shutil.copytree(blank_repo, tmp_path / "repo")
    job_queue = AsyncJobQueue(valkey.url, "LSSTCam")
    setup = IngestHarness(valkey.url, tmp_path / "raws", tmp_path / "repo", job_queue)
    yield setup
    for process in setup.processes:
        process.stop.set()
    results = await asyncio.gather(*(process.task for process in setup.processes), return_exceptions=True)
    await job_queue.close()
    assert [result for result in results if isinstance(result, Exception)] == []
