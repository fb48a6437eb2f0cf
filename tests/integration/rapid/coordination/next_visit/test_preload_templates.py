"""A payload can receive the detector and the camera's sky angle when it preloads for an announced visit."""

import pytest

from rapid.coordination.next_visit.models import NextVisit
from rapid.stores.calibs.store import CalibCache, CalibStore
from rapid.stores.results.store import open_results
from rapid.worker.messages import Preload
from rapid.worker.preload import _make_preload
from rapid.worker.preloads import PreloadedVisits

MESSAGE = {
    "groupId": "g",
    "instrument": "LSSTCam",
    "coordinateSystem": 2,
    "position": [60.0, -30.0],
    "rotationSystem": 2,
    "cameraAngle": 12.5,
    "filters": "r_57",
}


class PayloadWithDetector:
    """A payload whose preload takes the detector and the angle."""

    def __init__(self) -> None:
        self.told = []

    def preload(self, sky, bands, *, camera=None, detector=None, angle_deg=None) -> None:
        self.told.append((sky, bands, camera.name, detector.name, angle_deg))


class PayloadWithoutDetector:
    """A payload with the earlier signature of preload."""

    def __init__(self) -> None:
        self.told = []

    def preload(self, sky, bands) -> None:
        self.told.append((sky, bands))


@pytest.fixture
def preloads(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    payloads = [PayloadWithDetector(), PayloadWithoutDetector()]
    cache = CalibCache(CalibStore(tmp_path / "calibs", results), results)
    yield PreloadedVisits(results, cache, lambda: payloads), payloads
    results.close()


def test_a_payload_that_takes_them_receives_detector_and_angle(preloads) -> None:
    takes, (asks, does_not) = preloads
    assert not takes.run_step(_make_preload(NextVisit.model_validate(MESSAGE), "LSSTCam", 94))
    sky, bands = (60.0, -30.0), frozenset({"r"})
    assert asks.told == [(sky, bands, "LSSTCam", "R22_S11", 12.5)]
    assert does_not.told == [(sky, bands)]


def test_an_unknown_camera_does_not_stop_the_preload(preloads) -> None:
    takes, (asks, does_not) = preloads
    assert not takes.run_step(
        Preload(group_id="g", camera="NoCam", detector=1, pointing_deg=(1.0, 2.0), filters=("r",))
    )
    assert asks.told == []
    assert len(does_not.told) == 1


@pytest.mark.parametrize(
    "changes",
    [{"rotationSystem": 4}, {"rotationSystem": 1}, {"cameraAngle": float("nan")}, {"coordinateSystem": 4}],
    ids=["of the mount", "none", "no number", "no place on the sky"],
)
def test_an_angle_in_another_frame_than_the_sky_is_unknown(changes) -> None:
    assert NextVisit.model_validate({**MESSAGE, **changes}).sky_angle_deg is None
    assert NextVisit.model_validate(MESSAGE).sky_angle_deg == 12.5
