"""Packed calibs are small, add less than 1 % to the noise, and give every reader the same pixels."""

import io
from dataclasses import replace
from datetime import datetime

import numpy as np
import pytest
from astropy.io import fits

from payloads.calib_packing import pack_calib
from payloads.calib_pixels import CalibPixels
from payloads.isr.calib_rows import make_calib_rows, read_calib_row
from payloads.plugin import CalibPlane
from rapid.image_files.fits_header import scan
from rapid.stores.calibs.file import CalibMetadata, view_calib, write_calib

SHAPE = (300, 410)
READ_NOISE_E, DARK_TIME_S, FLAT_LEVEL_E = 5.0, 30.0, 40_000.0


@pytest.fixture(autouse=True)
def small_biases_may_have_8_bits(monkeypatch):
    monkeypatch.setattr("payloads.calib_packing.MIN_BYTE_BIAS_PIXELS", 0)


def read_image(data: bytes) -> np.ndarray:
    return view_calib(scan(data)).image[:, :]


def make_masters(n_inputs: int, hottest_e: float) -> dict[str, tuple[np.ndarray, np.ndarray, np.ndarray]]:
    """Return the truth, the measured master and its variance for each kind. Each has one extreme pixel."""
    rng = np.random.default_rng(4)
    truths = {
        "bias": (rng.normal(0, 2, SHAPE), hottest_e / 10, READ_NOISE_E),
        "dark": (rng.exponential(0.02, SHAPE), hottest_e / DARK_TIME_S, READ_NOISE_E / DARK_TIME_S),
        "flat": (rng.normal(1, 0.01, SHAPE), 3.0, FLAT_LEVEL_E**-0.5),
    }
    masters = {}
    for kind, (truth, extreme, noise) in truths.items():
        truth[7, 9] = extreme
        image = truth + rng.normal(0, noise / np.sqrt(n_inputs), SHAPE)
        variance = noise**2 / n_inputs * rng.chisquare(n_inputs - 1, SHAPE) / (n_inputs - 1)
        masters[kind] = truth, image.astype(np.float32), variance.astype(np.float32)
    return masters


def write_calib_bytes(kind: str, *planes: np.ndarray) -> bytes:
    begin = datetime.fromisoformat("2026-11-20T20:00:00")
    return write_calib(CalibMetadata(kind, "LSSTCam", 94, begin, table={"C00": {"gain": 1.5}}), *planes)


@pytest.mark.parametrize("n_inputs", [5, 50])
@pytest.mark.parametrize("hottest_e", [100.0, 15_000.0, 30_000.0, 60_000.0, 150_000.0])
def test_rounding_adds_less_than_one_percent_of_noise_and_four_calibs_take_at_most_12_bytes(n_inputs, hottest_e):
    masters = make_masters(n_inputs, hottest_e)
    files = {kind: write_calib_bytes(kind, *planes[1:], np.full(SHAPE, n_inputs)) for kind, planes in masters.items()}
    files["defects"] = write_calib_bytes("defects", np.eye(*SHAPE, dtype=np.float32))
    assert sum(map(len, files.values())) <= 12 * np.prod(SHAPE)
    truth, exact = ({kind: planes[index] for kind, planes in masters.items()} for index in (0, 1))
    stored = {kind: read_image(files[kind]) for kind in masters}
    # The worst case is an exposure without noise of its own, where all the noise comes from the calibs.
    for time_s, sky_e in ((0.0, 0.0), (30.0, 0.0), (3600.0, 0.0), (30.0, 1000.0), (1.0, 100_000.0)):
        raw = truth["bias"] + truth["dark"] * time_s + truth["flat"] * sky_e
        noise = [np.std((raw - used["bias"] - used["dark"] * time_s) / used["flat"]) for used in (exact, stored)]
        assert noise[1] < 1.01 * noise[0]
    for kind, (_, image, variance) in masters.items():
        assert np.abs(stored[kind] - image).max() < 0.25 * np.sqrt(variance.mean()), "no pixel is clipped"


@pytest.mark.parametrize(
    ("kind", "hottest_e", "bitpix"),
    [("bias", 100.0, 8), ("bias", 5000.0, 16), ("dark", 100.0, 16), ("dark", 150_000.0, -32)],
)
def test_astropy_and_the_kernels_read_the_same_pixels(kind, hottest_e, bitpix):
    _, image, variance = make_masters(5, hottest_e)[kind]
    counts = np.full(SHAPE, 5)
    image[:20, 100:120] = counts[:20, 100:120] = 0
    data = write_calib_bytes(kind, image, variance, counts)
    pixels = read_image(data)
    with fits.open(io.BytesIO(data)) as hdus:
        hdus.verify("exception")
        assert hdus[0].header["BITPIX"] == bitpix
        np.testing.assert_array_equal(hdus[0].data, pixels)
        np.testing.assert_array_equal(np.unpackbits(hdus["MISSING"].data, axis=1, count=SHAPE[1]), counts == 0)
        assert hdus["AMPTABLE"].data.tolist() == [["C00", "gain", 1.5]]
    assert not pixels[:20, 100:120].any(), "the neutral value stays exact"
    packed = pack_calib(kind, image, variance).image
    for plane, expected in ((packed, pixels), (pixels, pixels), (packed.multiply(2.0), 2 * pixels)):
        rows = make_calib_rows(plane, neutral=0.0, row_width=101)
        read_calib_row(rows, 7, 3, 104)
        np.testing.assert_array_equal(rows.row, expected[7, 3:104])


def test_a_file_of_defects_also_has_one_bit_for_each_pixel():
    defects = 4 * np.eye(*SHAPE, dtype=np.float32)
    with fits.open(io.BytesIO(write_calib_bytes("defects", defects))) as hdus:
        np.testing.assert_array_equal(hdus[0].data, defects)
        np.testing.assert_array_equal(np.unpackbits(hdus["MISSING"].data, axis=1, count=SHAPE[1]), defects != 0)


def test_a_calib_of_unknown_noise_is_stored_exactly():
    _, image, _ = make_masters(5, 100.0)["flat"]
    np.testing.assert_array_equal(read_image(write_calib_bytes("flat", image)), image)


def test_the_quietest_amplifier_limits_the_rounding():
    _, image, variance = make_masters(5, 100_000.0)["bias"]
    assert pack_calib("bias", image, variance).image.is_scaled
    variance[:, :50] /= 1000
    assert not pack_calib("bias", image, variance).image.is_scaled


def test_each_amplifier_keeps_its_median_variance():
    _, image, variance = make_masters(5, 100.0)["bias"]
    variance[:, 205:] *= 9
    blocks = pack_calib("bias", image, variance).variance
    assert np.asarray(blocks).shape == SHAPE
    for columns in (slice(0, 205), slice(205, 410)):
        median = blocks.measure_median(slice(0, SHAPE[0]), columns)
        assert median == pytest.approx(np.median(variance[:, columns]), rel=0.05)


def test_payloads_get_arrays_from_a_stored_calib():
    calib = CalibPlane("flat-1", CalibPixels(np.array([[-2, 0]], dtype=">i2"), step=0.25, offset=1.0))
    np.testing.assert_array_equal(calib.image, np.array([[0.5, 1.0]], dtype=np.float32), strict=True)
    assert calib.image is calib.image
    assert calib.variance is None
    assert replace(calib, calib_id="flat-2").image.tolist() == [[0.5, 1.0]]
