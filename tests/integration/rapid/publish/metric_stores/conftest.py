"""A server that records its requests, and responds as the test specifies."""

from collections.abc import Iterator

import pytest

from rapid.base.http.http_client import HttpClient
from tests.support.influx import Influx, serve_influx
from tests.support.publish.metric_stores import recorder as recorder


@pytest.fixture
def caller() -> HttpClient:
    return HttpClient(connect_s=5.0, read_s=10.0)


@pytest.fixture(scope="session")
def influx(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Influx]:
    with serve_influx(tmp_path_factory.mktemp("influx")) as server:
        yield server
