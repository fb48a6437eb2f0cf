"""The parts that the camera's definition lists as dead are not news, and are used when they work."""

from types import SimpleNamespace

import pytest

from payloads.verdict.features.detectors import measure_electronics
from payloads.verdict.features.inputs import PlainDetector
from payloads.verdict.features.soundness import find_sound_parts
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.expected_detectors import detectors_not_read_out

CAMERA = load_camera("LSSTCam")
DEAD_CCD = CAMERA.by_name["R30_S12"].id
WORKING_IDS = CAMERA.science_ids - {DEAD_CCD}


def measure(states: dict[int, str | None], rows=(), late=frozenset()):
    states = dict.fromkeys(WORKING_IDS, "finished") | states
    detectors = {number: SimpleNamespace(state=state) for number, state in states.items() if state}
    summary = SimpleNamespace(detectors=detectors, control={"pattern": "all"})
    return measure_electronics(summary, CAMERA, rows, late_detectors=late)


@pytest.mark.parametrize(("state", "late"), [(None, ()), ("waiting", ()), ("waiting", (DEAD_CCD,))])
def test_the_dead_ccd_is_neither_missing_nor_waited_for(state, late):
    electronics = measure({DEAD_CCD: state}, late=frozenset(late))
    assert (electronics.n_expected, electronics.missing, electronics.n_pending) == (188, (), 0)


def test_the_dead_ccd_counts_when_it_comes_back():
    assert measure({DEAD_CCD: "finished"}).n_expected == 189


def test_another_ccd_that_is_not_read_out_is_still_missing():
    assert measure({94: None}).missing == ("R22_S11",)
    assert detectors_not_read_out(CAMERA, {"pattern": "all"}, WORKING_IDS - {94}) == [94]


def test_only_a_newly_dead_amplifier_is_reported_but_both_explain_an_empty_area():
    detector = CAMERA.by_name["R03_S11"]
    amps = {amp.name: {"read_noise_electron": 6.0, "image_median_electron": 1000.0} for amp in detector.amps}
    amps |= {name: {"read_noise_electron": 0.3, "image_median_electron": 0.0} for name in ("C00", "C05")}
    rows = [PlainDetector(detector.id, {}, amps)]
    electronics = measure({}, rows)
    assert electronics.dead == ("R03_S11 C05",)
    assert find_sound_parts(rows, CAMERA, electronics, ()).faulty_areas[detector.id].sum() >= 4
