"""A complete raw with another number of amplifiers is not called truncated."""

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.translate import translate
from rapid.errors import ChangedAmplifiersError, TruncatedRawError
from rapid.outside.arrival.segment_count import check_segments

CAMERA = load_camera("LSSTCam")
INFO = translate({"INSTRUME": "LSSTCam", "OBSID": "MC_O_20261120_000007", "RAFTBAY": "R22", "CCDSLOT": "S11"})
SEGMENT_PX = 576 * 2048


@pytest.mark.parametrize("n_amps", [1, 8, 32])
def test_all_pixels_in_other_images_mean_other_amplifiers(n_amps):
    with pytest.raises(ChangedAmplifiersError, match=f"through {n_amps} amplifier.* has 16"):
        check_segments(INFO, n_amps, [16 * SEGMENT_PX // n_amps] * n_amps, CAMERA)


@pytest.mark.parametrize("n_segments", [0, 8, 15])
def test_fewer_of_the_usual_images_mean_a_truncated_file(n_segments):
    with pytest.raises(TruncatedRawError):
        check_segments(INFO, n_segments, [SEGMENT_PX] * n_segments, CAMERA)
