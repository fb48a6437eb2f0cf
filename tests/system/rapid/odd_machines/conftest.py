"""Separate roles for a mosaic of six CCDs."""

import socket
from collections.abc import Iterator

import pytest

from tests.support.fleet import Fleet, open_fleet
from tests.system.rapid.odd_machines.trials import DETECTORS, TIME_LIMIT_S


@pytest.fixture
def closed_port() -> Iterator[int]:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield closed.getsockname()[1]


@pytest.fixture
def fleet(tmp_path, monkeypatch) -> Iterator[Fleet]:
    with open_fleet(tmp_path, monkeypatch, only=DETECTORS, time_limit_s=TIME_LIMIT_S) as fleet:
        fleet.write("data/products/README", "All machines share this folder.")
        yield fleet
