"""A mosaic is level after the flat, also where a CCD's flat lacks one of the exposures."""

from types import SimpleNamespace

import numpy as np
import pytest

from rapid.definitions.camera.store import load_camera
from rapid.stores.calibs.flat_levels import find_flat_scale
from rapid.stores.results.store import open_results
from tests.support.records import make_result

RESPONSES = {0: 0.8, 1: 1.0, 2: 1.0, 3: 1.25}
LIGHTS = {1: 10_000.0, 2: 20_000.0, 3: 40_000.0}
"""The level of the twilight in each exposure."""


@pytest.mark.parametrize("own_numbers", [(1, 2, 3), (1, 2)])
def test_each_ccd_gets_the_median_response(tmp_path, monkeypatch, own_numbers):
    camera, inputs = load_camera("LSSTComCam"), {}
    with open_results(str(tmp_path / "results.sqlite")) as results:
        for detector, response in RESPONSES.items():
            numbers = own_numbers if detector == 3 else tuple(LIGHTS)
            flats = {
                number: make_result(
                    number, detector, camera=camera.name, metrics={"image_median_electron": response * light}
                )
                for number, light in LIGHTS.items()
            }
            inputs[detector] = [flats[number].exposure for number in numbers]
            level = {"input_level_mean_electron": response * float(np.mean([LIGHTS[number] for number in numbers]))}
            build = make_result(3, detector, camera=camera.name, pipeline="build_flat", metrics=level)
            build.provenance = build.provenance.model_copy(update={"inputs": inputs[detector]})
            for result in (*flats.values(), build):
                results.put_result(result)

        for detector, response in RESPONSES.items():
            record = SimpleNamespace(
                camera=camera.name, detector=detector, build_exposure=build.exposure, inputs=inputs[detector]
            )
            monkeypatch.setattr(results, "calib", lambda *_, record=record: record)
            frame = SimpleNamespace(
                calib_ids={"flat": "f"}, applied=["flat"], camera=camera, info=record, detector=camera.by_id[detector], calibs={}, amps={}
            )  # fmt: skip
            assert find_flat_scale(frame, results) == pytest.approx(1 / response)
