"""The simulator's bleeds."""

import numpy as np
import pytest

from rapid.definitions.camera.store import load_camera
from replay.simulated.bleeds import Bleeds, add_bleeds


def test_a_bleed_keeps_its_charge_and_fills_its_column_evenly_both_ways():
    detector = load_camera("TestCam205").by_id[94]
    amp = detector.amps[0]
    full_well_e = 0.8 * amp.saturation * amp.gain
    signal_e = np.zeros((detector.height, detector.width), np.float32)
    column = signal_e[amp.trimmed.slices][:, 5]
    column[60] = 22 * full_well_e

    add_bleeds(signal_e, detector, Bleeds(full_well=0.8))

    assert column[49:72] / full_well_e == pytest.approx([0.5, *[1.0] * 21, 0.5], abs=1e-4)
    assert signal_e.sum() == pytest.approx(22 * full_well_e, rel=1e-4)
