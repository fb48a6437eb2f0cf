"""Fixtures: a small camera whose raws a test writes and judges."""

import pytest

from tests.support.garden_camera import GardenCamera


@pytest.fixture
def camera(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")  # so that the inferred camera is forgotten afterwards
    return GardenCamera(tmp_path)
