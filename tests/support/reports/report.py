"""A results store with a night to report on."""

from datetime import UTC, datetime

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.stores.results.store import open_results

DAY = 20261120
NOW = datetime(2026, 11, 21, 12, tzinfo=UTC)
CAMERA = load_camera("LSSTCam")


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()
