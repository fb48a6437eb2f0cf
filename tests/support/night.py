"""A small night for tests with processes: nine detectors of 250 x 248 pixels."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest

from rapid.definitions.camera.models import Camera
from rapid.system.camera import load_and_register_camera
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import NightPlan

CAMERA = """
name: SmallCam9
base: TestCam205
only: {only}
code: SC
"""
THREE_DETECTORS = "[R22_S00, R22_S11, R22_S22]"
"""A subset for nights with many exposures: one detector for a fault, and some without."""


def adopt_small_camera(folder: Path, monkeypatch: pytest.MonkeyPatch, *, only: str = "R22") -> Camera:
    """Define the small camera, or a subset of it, and make it known to this process and its children."""
    path = folder / "SmallCam9.yaml"
    path.write_text(CAMERA.format(only=only))
    monkeypatch.setenv("RAPID_CAMERA_PATH", os.environ.get("RAPID_CAMERA_PATH", ""))
    return load_and_register_camera(str(path))


def make_plan(blocks: list[dict], **changes) -> NightPlan:
    """Return a plan of the small camera."""
    fields = {"camera": "SmallCam9", "day_obs": 20261120, "seed": 5, "stars_per_detector": 25, "blocks": blocks}
    return NightPlan.model_validate(fields | changes)


def take_all(plan: NightPlan, raws: Path, *, keep: Callable[[str], bool] = lambda _key: True) -> list[int]:
    """Write all raws of a night, except those whose key ``keep`` rejects, and return the exposure ids."""
    put = directory_sink(raws)

    def sink(key: str, data: bytes) -> None:
        if keep(key):
            put(key, data)

    simulator = NightSimulator(plan, sink)
    try:
        for exposure in simulator.exposures:
            for _ in simulator.take(exposure):
                pass
        return [exposure.exposure_id for exposure in simulator.exposures]
    finally:
        simulator.close()
