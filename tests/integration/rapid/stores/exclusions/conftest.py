"""Exclusions on each kind of database."""

from pathlib import Path

import pytest

from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.store import open_results
from tests.support.postgres import empty_database


@pytest.fixture(params=["sqlite", "postgresql"])
def store(request, tmp_path: Path):
    if request.param == "sqlite":
        url = str(tmp_path / "results.sqlite")
    else:
        url = request.getfixturevalue("postgres_url")
        empty_database(url, has_tables=True)
    results = open_results(url)
    yield ExclusionStore(results.engine)
    results.close()
