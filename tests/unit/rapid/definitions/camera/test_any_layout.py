"""Raws of any observatory are assembled correctly, with overscans on any side and amps in any order."""

import numpy as np
import pytest
from astropy.io import fits

from payloads.isr.assemble import assemble
from payloads.raw.segments import SegmentReader
from rapid.cli.camera.new import explain_read_failure, write_new_camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.exposure.reader import read_info
from rapid.errors import NotFitsError
from rapid.image_files.fits_header import scan

N, SCAN = 24, 8
TRUTH = np.add.outer(np.arange(2 * N), 3 * np.arange(2 * N)) + 500.0
"""A CCD of four amps, brighter to the upper right."""

OVERSCAN = 100.0
KEYS = {"INSTRUME": "fa05", "OBSTYPE": "EXPOSE", "DATE-OBS": "2026-11-20T03:00:00", "EXPTIME": 30.0, "FILTER": "r"}


def write_amp(*, is_upper: bool, is_right: bool, side: str, is_flipped: bool) -> fits.ImageHDU:
    """Return a quarter of the CCD with its overscan on a side, as read from its own corner or as it lies."""
    quarter = TRUTH[N * is_upper : N * is_upper + N, N * is_right : N * is_right + N]
    if is_flipped:
        quarter = quarter[:: -1 if is_upper else 1, :: -1 if is_right else 1]
    pad = {
        "left": ((0, 0), (SCAN, 0)),
        "right": ((0, 0), (0, SCAN)),
        "below": ((SCAN, 0), (0, 0)),
        "above": ((0, SCAN), (0, 0)),
    }
    pixels = np.pad(quarter, pad[side], constant_values=OVERSCAN) if side != "none" else quarter
    x, y = (SCAN * (side == "left"), SCAN * (side == "below"))
    ranges = [(N * item + 1, N * item + N) for item in (is_right, is_upper)]
    ranges = [
        (high, low) if is_flipped and item else (low, high)
        for (low, high), item in zip(ranges, (is_right, is_upper), strict=True)
    ]
    hdu = fits.ImageHDU(pixels.astype(np.uint16))
    scans = {
        "left": f"[1:{SCAN},1:{N}]", "right": f"[{N + 1}:{N + SCAN},1:{N}]", "below": f"[1:{N},1:{SCAN}]",
        "above": f"[1:{N},{N + 1}:{N + SCAN}]", "none": "[0:0,0:0]",
    }  # fmt: skip
    hdu.header.update(
        {
            "DETSEC": "[{}:{},{}:{}]".format(*ranges[0], *ranges[1]), "DATASEC": f"[{x + 1}:{x + N},{y + 1}:{y + N}]",
            "BIASSEC": scans[side], "GAIN": 2.0 + is_right,
        }
    )  # fmt: skip
    return hdu


@pytest.mark.parametrize(
    "order", [(2, 0, 1, 3), (0, 1, 2, 3), (3, 2, 1, 0)], ids=["round the CCD", "by rows", "from the end"]
)
@pytest.mark.parametrize(
    ("sides", "is_flipped"),
    [(("left", "right"), False), (("right", "right"), True), (("below", "above"), False), (("left", "left"), True), (("none", "none"), True)],
    ids=["at the outer edges", "read from the corners", "below and above", "read first", "none"],
)  # fmt: skip
def test_amps_of_any_order_and_overscan_make_the_image(tmp_path, monkeypatch, order, sides, is_flipped):
    monkeypatch.chdir(tmp_path)
    corners = [(False, False), (False, True), (True, False), (True, True)]
    amps = []
    for is_upper, is_right in (corners[ranges] for ranges in order):
        side = sides[is_upper if sides[0] == "below" else is_right]
        amps.append(write_amp(is_upper=is_upper, is_right=is_right, side=side, is_flipped=is_flipped))
    raw = tmp_path / "raw.fits"
    fits.HDUList([fits.PrimaryHDU(header=fits.Header(KEYS | {"GAIN": 0.0})), *amps]).writeto(raw)
    path, _ = write_new_camera([raw])
    camera = load_camera(str(path.resolve()))
    assert explain_read_failure(path, [raw]) is None
    _, structure = read_info(raw.read_bytes(), uri=str(raw), camera=camera)
    detector = camera.detectors[0]
    segments = SegmentReader().read(structure, detector)
    np.testing.assert_array_equal(assemble(segments, detector), TRUTH)
    assert {(amp.gain, amp.trimmed.x0) for amp in detector.amps} == {(2.0, 0), (3.0, N)}
    for pixels, amp in zip(segments.pixels, segments.amps, strict=True):
        scans = [box for box in (amp.serial_overscan, amp.parallel_overscan) if box]
        assert len(scans) == (sides[0] != "none")
        assert all((pixels[box.slices] == OVERSCAN).all() for box in scans)


def read_counts(raw, camera) -> np.ndarray:
    detector = camera.detectors[0]
    _, structure = read_info(raw.read_bytes(), uri=str(raw), camera=camera)
    return assemble(SegmentReader().read(structure, detector), detector)


@pytest.mark.parametrize("dtype", ["uint8", "int16", "uint16", "int32", "uint32", "float32"])
def test_levels_of_any_type_are_read_and_the_full_well_is_above_them(tmp_path, monkeypatch, dtype):
    monkeypatch.chdir(tmp_path)
    max_count = {"uint8": 250, "int16": 32_000, "uint16": 60_000}.get(dtype, 900_000)
    pixels = np.linspace(0, max_count, 600).reshape(20, 30).astype(dtype)
    fits.PrimaryHDU(pixels, fits.Header(KEYS)).writeto("raw.fits")
    path, questions = write_new_camera([tmp_path / "raw.fits"])
    camera = load_camera(str(path.resolve()))
    np.testing.assert_array_equal(read_counts(tmp_path / "raw.fits", camera), pixels)
    assert max_count < camera.detectors[0].amps[0].saturation < 2.1 * max_count
    assert any(question.startswith("saturation_e") for question in questions)


def test_blank_pixels_have_no_value_and_of_several_planes_the_middle_one_counts(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    cube = np.arange(3 * 20 * 30, dtype=np.int32).reshape(3, 20, 30)
    cube[1, 5, 7] = -999
    header = fits.Header(KEYS | {"BLANK": -999})
    fits.PrimaryHDU(cube, header).writeto("raw.fits")
    fits.HDUList([fits.PrimaryHDU(), fits.CompImageHDU(cube, fits.Header(KEYS), compression_type="GZIP_1")]).writeto(
        "raw.fits.fz"
    )
    path, _ = write_new_camera([tmp_path / "raw.fits"])
    camera = load_camera(str(path.resolve()))
    expected = cube[1].astype(np.float32)
    np.testing.assert_array_equal(read_counts(tmp_path / "raw.fits.fz", camera), expected)
    expected[5, 7] = np.nan
    np.testing.assert_array_equal(read_counts(tmp_path / "raw.fits", camera), expected)


@pytest.mark.parametrize("ending", [".fts", ".FIT", ".fits.bz2", ".Fits.GZ", ".fit.xz", ".fits.Z"])
def test_all_usual_file_suffixes_are_accepted(ending):
    assert parse_raw_name(f"night/a{ending}") is not None
    assert split_uri(f"night/a{ending}#detector=3&hdu=5,6") == (f"night/a{ending}", 3, (5, 6))


def test_an_unsupported_compression_program_is_named():
    with pytest.raises(NotFitsError, match="compressed by compress"):
        scan(b"\x1f\x9d\x90" + bytes(100))


def test_a_binned_gemini_mosaic_has_the_right_sky_positions(tmp_path, monkeypatch):
    """The keys are those of GMOS (headers in opencadc/gem2caom2), with sections in unbinned pixels."""
    monkeypatch.chdir(tmp_path)
    keys = {"INSTRUME": "GMOS-S", "OBSTYPE": "BIAS", "DATE-OBS": "2019-05-01", "TIME-OBS": "03:01:04.6", "EXPTIME": 0.0}
    hdus = [fits.PrimaryHDU(header=fits.Header(keys | {"FILTER1": "r_G0326", "FILTER2": "open1-8", "PIXSCALE": 0.16}))]
    for ranges in range(6):
        data, scan = (SCAN + 1, 1) if ranges % 2 == 0 else (1, N + 1)
        amp_keys = {
            "CCDNAME": f"BI{ranges // 2}-36-4k-2", "GAIN": 1.7, "RDNOISE": 4.0, "CCDSUM": "2 2",
            "DATASEC": f"[{data}:{data + N - 1},1:{N}]", "BIASSEC": f"[{scan}:{scan + SCAN - 1},1:{N}]",
            "DETSEC": f"[{2 * N * ranges + 1}:{2 * N * (ranges + 1)},1:{2 * N}]",
        }  # fmt: skip
        hdus.append(fits.ImageHDU(np.full((N, N + SCAN), 3000, np.uint16), fits.Header(amp_keys)))
    fits.HDUList(hdus).writeto("raw.fits")
    path, questions = write_new_camera([tmp_path / "raw.fits"])
    camera = load_camera(str(path.resolve()))
    assert [item.x_mm for item in camera.detectors] == pytest.approx([-0.03 * 2 * N, 0.0, 0.03 * 2 * N])
    assert (camera.pixel_scale_arcsec, camera.filters) == (pytest.approx(0.16), ("r_G0326",))
    assert {question.split(":")[0] for question in questions} <= {"parity", "saturation_e"}
    assert explain_read_failure(path, [tmp_path / "raw.fits"]) is None
