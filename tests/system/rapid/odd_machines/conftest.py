"""Separate roles for a mosaic of six CCDs."""

import socket
from collections.abc import Iterator

import pytest

from rapid.coordination.control.store import ControlStore
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.system.camera import load_and_register_camera
from tests.support.fleet import CAMERA, Fleet, open_fleet
from tests.support.system.trials import DETECTORS, TIME_LIMIT_S

CADENCE_S = 34
"""The cadence for load shedding. The tests take each exposure as soon as the last is done, which leaves no spare worker."""


@pytest.fixture
def closed_port() -> Iterator[int]:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield closed.getsockname()[1]


@pytest.fixture
def fleet(tmp_path, monkeypatch) -> Iterator[Fleet]:
    with open_fleet(tmp_path, monkeypatch, only=DETECTORS, time_limit_s=TIME_LIMIT_S) as fleet:
        fleet.write("data/products/README", "All machines share this folder.")
        control = ControlStore(
            fleet.job_queue.connection, load_and_register_camera(CAMERA), default_pipeline_registry()
        )
        control.change({"shedding": {"cadence_s": CADENCE_S}}, by="test", door="cli")
        yield fleet
