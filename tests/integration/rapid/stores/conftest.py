"""Stores on real databases and servers."""

from pathlib import Path

import pytest

from rapid.stores.results.store import open_results
from tests.support.postgres import empty_database, serve_postgres
from tests.support.s3 import serve_s3


@pytest.fixture(scope="session")
def postgres_url():
    with serve_postgres() as url:
        yield url


@pytest.fixture(scope="session")
def s3_server():
    with serve_s3() as server:
        yield server


@pytest.fixture(params=["sqlite", "postgresql"])
def results_url(request, tmp_path: Path):
    """The URL of a database of each kind. It has no tables unless the test's store has opened it."""
    if request.param == "sqlite":
        return str(tmp_path / "results.sqlite")
    url = request.getfixturevalue("postgres_url")
    empty_database(url, has_tables="results" in request.fixturenames)
    return url


@pytest.fixture
def results(results_url):
    store = open_results(results_url)
    yield store
    store.close()
