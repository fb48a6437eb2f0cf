"""A part of the rows is calibrated like the same rows of the whole image."""

import numpy as np
import pytest

from payloads.isr.payload import Isr, IsrConfig
from payloads.mask import BAD
from payloads.plugin import CalibPlane
from payloads.row_strips import RowStrips
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.worker.run import make_frame
from tests.support.pixels.amp_raws import DictCalibs
from tests.support.tall_raws import CAMERA, DETECTOR, make_raw


def calibrate(raw, fraction, *, image_type=ImageType.SCIENCE):
    rng, shape = np.random.default_rng(1), (DETECTOR.height, DETECTOR.width)
    planes = {kind: rng.normal(1.0, 0.01, shape) for kind in ("bias", "dark", "flat")}
    planes["defects"] = rng.random(shape) < 1e-3
    calibs = {kind: CalibPlane(kind, plane.astype(np.float32)) for kind, plane in planes.items()}
    calibs["crosstalk"] = CalibPlane("crosstalk", np.zeros((1, 1), np.float32), table={"C00": {"C17": 0.01}})
    frame, info = make_frame(raw, camera=CAMERA, calibs=DictCalibs(**calibs))
    frame.info, frame.excluded_amps = info.model_copy(update={"image_type": image_type}), {"C12": "noisy"}
    Isr(IsrConfig(row_fraction=fraction, cosmic_rays=False)).run(frame)
    return frame


@pytest.mark.parametrize(("fraction", "compress"), [(0.25, True), (0.5, False)])
def test_strips_have_the_pixels_of_the_whole_image(fraction, compress):
    raw = make_raw(compress=compress)
    whole, part = calibrate(raw, 1.0), calibrate(raw, fraction)
    rows = part.strips.rows
    assert part.metrics["measured_fraction"] == pytest.approx(fraction, abs=0.01)
    assert (part.applied, part.amps.keys()) == (whole.applied, whole.amps.keys())
    np.testing.assert_array_equal(part.mask, whole.mask[rows])
    for ours, theirs in ((part.image, whole.image), (part.variance, whole.variance)):
        difference = np.where(part.mask & BAD, 0.0, np.abs(ours - theirs[rows]))
        # A row with a star's trail in its overscan takes its level from other rows.
        assert difference.any(axis=1).mean() < 0.005
        assert difference.max() < 5.0
    assert part.metrics["n_bad"] == pytest.approx(whole.metrics["n_bad"], rel=0.15)
    is_seen = np.isfinite(part.binned[:, 0])
    assert is_seen.mean() == pytest.approx(fraction, abs=0.01)
    np.testing.assert_allclose(part.binned[is_seen, 0], whole.binned[is_seen, 0], atol=1.0)
    part.use_all_rows()
    np.testing.assert_array_equal(part.image, whole.image)
    assert (part.metrics, part.amps, part.applied) == (whole.metrics, whole.amps, whole.applied)


def test_calibration_exposures_use_all_rows():
    assert calibrate(make_raw(), 0.25, image_type=ImageType.DARK).strips is None


def test_a_bias_shift_in_a_gap_is_measured_in_the_whole_image():
    def shift(stack):
        stack[3, 500:] += 30

    frame = calibrate(make_raw(change=shift), 0.25)
    assert (frame.strips, frame.metrics["n_bias_shifts"]) == (None, 1)


@pytest.mark.parametrize("name", ["R22_S11", "R01_S00"], ids=["E2V", "ITL"])
def test_gaps_are_below_a_tenth_of_a_ccd_and_positions_round_trip(name):
    detector = load_camera("LSSTCam").by_name[name]
    strips = RowStrips.of(detector, 0.25)
    assert np.diff([0, *strips.rows, detector.height]).max() < detector.height / 10
    y_px = np.arange(len(strips.rows), dtype=np.float64)
    np.testing.assert_array_equal(strips.to_image(strips.to_detector(y_px), edge_px=0), y_px)
    assert np.isnan(strips.to_image(np.array([-5.0, 500.0, 9000.0]), edge_px=0)).all()


def test_small_ccds_use_all_rows():
    assert RowStrips.of(load_camera("TestCam205").by_id[94], 0.25) is None


def test_steps_on_whole_planes_get_the_calibs_cut_to_the_strips(monkeypatch):
    fused = calibrate(make_raw(), 0.25)
    monkeypatch.setattr("payloads.isr.decoded.read_segments", lambda *_, **__: False)  # as for a raw of floats
    by_steps = calibrate(make_raw(), 0.25)
    np.testing.assert_array_equal(by_steps.mask, fused.mask)
    np.testing.assert_allclose(by_steps.image, fused.image, rtol=1e-4, atol=0.05)
