"""Recordings that keep only seeds give the same pixels as when they were written.

The release that wrote a recording also gave the numbers. They are sums and not hashes, because another
processor may round a few pixels differently.
"""

import json

import numpy as np
import pytest

from replay.recording.files import read_recording
from replay.simulated.render import Renderer
from replay.simulated.truth import detector_truth
from tests.compatibility.archives import unpack
from tests.compatibility.simulated_raws import PLANS, describe_raws

TABLE_BIAS_ADU = 26_500


@pytest.fixture
def former_saturation(monkeypatch):
    """Use LSSTCam's definition up to version 0.5.0, which took saturation levels in ADU with their bias for electrons."""

    def find_truth(detector, seed, **options):
        amps = [
            amp.model_copy(update={"saturation": round(amp.saturation + TABLE_BIAS_ADU) / amp.gain})
            for amp in detector.amps
        ]
        return detector_truth(detector.model_copy(update={"amps": tuple(amps)}), seed, **options)

    monkeypatch.setattr("replay.simulated.render.detector_truth", find_truth)


@pytest.mark.parametrize(
    ("name", "place", "mean_adu", "scatter_adu"),
    [
        pytest.param("TestCam205", 0, 24716.4064, 2066.2039, id="no cause"),
        pytest.param("TestCam205", 1, 24699.7516, 1756.7180, id="focus and tilt"),
        pytest.param("TestCam205", 2, 24700.5710, 1736.9766, id="drift and shake"),
        pytest.param("TestCam205", 3, 25110.6515, 2231.4836, id="clouds, stray light, wrong filter and field"),
        pytest.param("LSSTComCam", 0, 24743.9225, 1244.6343, id="focus and motion behind known optics"),
    ],
)
@pytest.mark.usefixtures("former_saturation")
def test_an_earlier_recording_gives_the_same_pixels(name, place, mean_adu, scatter_adu):
    recording = read_recording(unpack("2e0fdabf") / "simulated" / name)
    camera, exposure = recording.camera(), list(recording.exposures.values())[place]
    if name == "LSSTComCam":
        pytest.importorskip("batoid")
        pytest.importorskip("danish")
        # Its definition has been corrected since, which changes stars by up to 10 ADU. This is the geometry of then.
        radial = (0.0, 1.0, 0.0, -8.33713991e-09, 0.0, -1.41389858e-15)
        facts = camera.model_dump() | {"plate_scale_arcsec_per_mm": 20.0, "radial_coefficients": radial}
        for detector in facts["detectors"]:
            detector.update({axis: round(detector[axis] + 0.01, 2) for axis in ("x_mm", "y_mm")})
        camera = camera.model_validate(facts)
    pixels, _ = Renderer(camera, recording.manifest.seed).render(exposure, camera.by_id[exposure.detectors[0]])
    assert (np.mean(pixels), np.std(pixels)) == pytest.approx((mean_adu, scatter_adu), abs=0.002)


@pytest.mark.parametrize("commit", ["780951ec", "354c2a43", "1ca9a94a", "cb0f03b2", "f5ea1961"])
@pytest.mark.parametrize("camera", PLANS)
def test_a_simulated_night_of_a_rubin_camera_gives_the_same_names_headers_and_pixels(camera, commit, request):
    if commit in {"780951ec", "354c2a43"}:
        request.getfixturevalue("former_saturation")
    if camera == "LSSTCam":
        pytest.importorskip("batoid")
        pytest.importorskip("danish")
    night = unpack(commit) / "simulated" / camera
    expected = json.loads((night / "raws.json").read_text())
    raws = describe_raws(night)
    assert list(raws) == list(expected)
    for key, raw in raws.items():
        assert raw["cards"] == expected[key]["cards"]
        assert raw["pixels"] == pytest.approx(expected[key]["pixels"], abs=0.002)
