"""Tests of storing the calibrated image as a product, with an error of only a fraction of the noise."""

import numpy as np
import pytest
from astropy.io import fits

from payloads.keep.calibrated import PLANE_NAMES, read_calibrated, read_plane, write_calibrated
from payloads.keep.payload import KeepCalibrated
from payloads.mask import MASK_PLANES, SAT
from payloads.plugin import Frame
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.errors import PayloadError

NOISE = 8.0
SHAPE = (96, 128)


@pytest.fixture
def frame() -> Frame:
    camera = load_camera("LSSTCam")
    detector = camera.by_name["R22_S11"]
    info = ExposureInfo(
        camera="LSSTCam", exposure_id=2026112000007, obs_id="MC_O_20261120_000007", controller="O", day_obs=20261120,
        seq_num=7, detector=detector.id, detector_name=detector.name, image_type=ImageType.SCIENCE,
        physical_filter="r_57", exposure_time_s=30.0,
    )  # fmt: skip
    rng = np.random.default_rng(3)
    calibrated = Frame(raw=None, info=info, header={}, camera=camera, detector=detector, unit="electron")
    calibrated.image = rng.normal(400.0, NOISE, SHAPE).astype(np.float32)
    calibrated.image[10, 20] = 0.0
    calibrated.mask = np.zeros(SHAPE, np.int32)
    calibrated.mask[5, 6] = SAT
    calibrated.variance = (calibrated.image + 25).astype(np.float32)
    calibrated.applied += ["overscan", "gain"]
    calibrated.calib_ids["bias"] = "bias-v3"
    return calibrated


def write_calibrated_file(frame: Frame, **config: float) -> bytes:
    KeepCalibrated(KeepCalibrated.Config(**config)).run(frame)
    file = frame.files["calibrated"]
    assert (file.extension, file.content_type) == ("fits.fz", "application/fits")
    return file.data


def test_the_stored_image_round_trips_within_a_fraction_of_the_noise(frame):
    restored = read_calibrated(write_calibrated_file(frame))
    assert np.abs(restored.image - frame.image).max() < NOISE / 16
    assert restored.image[10, 20] == 0.0
    np.testing.assert_array_equal(restored.mask, frame.mask)
    assert np.abs(restored.variance - frame.variance).max() < NOISE / 16
    assert restored.mask_planes == MASK_PLANES
    assert (restored.header["EXPID"], restored.header["BUNIT"]) == (2026112000007, "electron")
    assert restored.header["APPLIED"] == "overscan,gain"
    assert "bias-v3" in restored.header["CALIBS"]


def test_with_a_fraction_of_zero_every_bit_is_kept(frame):
    data = write_calibrated_file(frame, noise_fraction=0.0)
    for plane in PLANE_NAMES:
        np.testing.assert_array_equal(read_plane(data, plane), getattr(frame, plane))


def test_the_same_image_gives_an_identical_file(frame):
    assert write_calibrated_file(frame) == write_calibrated_file(frame)


def test_the_fits_file_has_image_mask_and_variance_in_this_order(frame, tmp_path):
    path = tmp_path / "calibrated.fits.fz"
    path.write_bytes(write_calibrated_file(frame))
    with fits.open(path) as hdus:
        assert [hdu.name for hdu in hdus] == ["PRIMARY", "IMAGE", "MASK", "VARIANCE"]
        assert hdus["MASK"].header["MP_SAT"] == MASK_PLANES["SAT"]


def test_without_a_calibrated_image_the_error_explains_the_payload_order(frame):
    frame.variance = None
    with pytest.raises(PayloadError, match="after isr"):
        write_calibrated_file(frame)


def test_planes_of_different_shapes_are_refused(frame):
    with pytest.raises(ValueError, match="different shapes"):
        write_calibrated(frame.image, frame.mask[1:], frame.variance, header_cards={}, noise_fraction=0.1)
