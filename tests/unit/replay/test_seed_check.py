"""A recording relies on its seed only if that gives the pixels of the raws."""

from types import SimpleNamespace

import pytest

from replay.recording.regenerate import RawRegenerator
from replay.recording.seed_check import is_reproduced_by_seed
from replay.simulated.recording_of_plan import recording_of_plan
from tests.support.night import adopt_small_camera, make_plan


@pytest.mark.slow("simulates a CCD")
@pytest.mark.parametrize("has_other_pixels", [False, True])
def test_other_pixels_are_noticed(tmp_path, monkeypatch, has_other_pixels):
    adopt_small_camera(tmp_path, monkeypatch, only="R22_S11")
    recording = recording_of_plan(make_plan([{"kind": "bias", "n": 1}]))
    (exposure_id,) = recording.exposures
    path = tmp_path / "raw.fits"
    regenerator = RawRegenerator(recording, seed=recording.manifest.seed + has_other_pixels)
    path.write_bytes(regenerator.raw(exposure_id, "R22_S11").data)
    raw = SimpleNamespace(
        uri=str(path), exposure=exposure_id, detector="R22_S11", problem="", info=SimpleNamespace(is_guider=False)
    )
    assert is_reproduced_by_seed(recording, [raw]) is not has_other_pixels
