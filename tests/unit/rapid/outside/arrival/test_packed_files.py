"""The header of a compressed file needs no pixels, and each reader of the pixels decompresses them once."""

import gzip
import io
import zlib

import numpy as np
import pytest
from astropy.io import fits
from xisf import XISF

from rapid.cli.camera.new import infer_camera, scan_headers
from rapid.errors import CorruptRawError, TruncatedRawError
from rapid.image_files import compressed_files, xisf_blocks
from rapid.image_files.fits_header import open_ranges, scan
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.system.standalone.exposures import DUPLICATE, read_exposures
from rapid.worker.run import RawInput, make_frame

SHAPE = (1200, 1500)
ENDINGS = pytest.mark.parametrize("ending", [".fits.gz", ".xisf"])


def write(path, *, minute=0, seed=None):
    pixels = np.random.default_rng(minute if seed is None else seed).integers(900, 1100, SHAPE, np.uint16)
    keys = {"INSTRUME": "Kite", "IMAGETYP": "LIGHT", "EXPTIME": 30.0, "DATE-OBS": f"2026-11-20T22:{minute:02d}:00"}
    if path.suffix == ".xisf":
        keywords = {key: [{"value": repr(value), "comment": ""}] for key, value in keys.items()}
        XISF.write(str(path), pixels[..., None], image_metadata={"FITSKeywords": keywords}, codec="zlib", level=1)
    else:
        fits.writeto(file := io.BytesIO(), pixels, fits.Header(keys))
        path.write_bytes(gzip.compress(file.getvalue(), 1) if path.suffix == ".gz" else file.getvalue())
    return path


@pytest.fixture
def camera(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path / "cameras"))
    return infer_camera([write(tmp_path / "sample.fits")], tmp_path / "cameras").camera


@pytest.fixture
def count_passes(monkeypatch):
    """A function that returns how many images' worth of bytes have been decompressed since its last call."""
    lengths = []

    class Counting:
        def __init__(self, **options):
            self._decompressor = zlib.decompressobj(**options)

        def __getattr__(self, name):
            return getattr(self._decompressor, name)

        def decompress(self, *arguments):
            lengths.append(len(data := self._decompressor.decompress(*arguments)))
            return data

    def count():
        n_bytes, lengths[:] = sum(lengths), []
        return n_bytes / (2 * SHAPE[0] * SHAPE[1])

    for module in (compressed_files, xisf_blocks):
        monkeypatch.setattr(module, "zlib", type("zlib", (), {"decompressobj": Counting, "error": zlib.error}))
    return count


@ENDINGS
def test_a_folder_is_sorted_without_pixels_and_a_job_decompresses_once(tmp_path, camera, count_passes, ending):
    paths = [write(tmp_path / f"{minute}{ending}", minute=minute) for minute in range(2)]
    assert [scan_headers(path).images[0].axis_lengths for path in paths] == [SHAPE[::-1]] * 2
    assert len(read_exposures(paths, camera)[0]) == 2
    assert count_passes() < 0.2

    make_frame(RawInput(str(paths[0]), paths[0].read_bytes()), camera=camera)
    assert count_passes() == pytest.approx(1.0, abs=0.05)


@ENDINGS
def test_the_fingerprint_takes_one_pass_and_is_that_of_the_plain_file(tmp_path, camera, count_passes, ending):
    plain, packed = (
        inspect_file(str(write(tmp_path / f"light{end}")), kind=FileKind.RAW, camera=camera)
        for end in (".fits", ending)
    )
    assert count_passes() == pytest.approx(1.0, abs=0.05)
    assert packed.header.fingerprint.pixel_digest == plain.header.fingerprint.pixel_digest


@pytest.mark.parametrize("minute", [0, 5], ids=["the same start", "a corrected start"])
@pytest.mark.parametrize("endings", [".xisf .xisf", ".fits.gz .fits.gz", ".fits.gz .xisf", ".fits .xisf"])
def test_a_compressed_copy_is_treated_like_a_plain_one(tmp_path, camera, endings, minute):
    def sort(first, second):
        paths = [write(tmp_path / f"a{first}", seed=1), write(tmp_path / f"b{second}", minute=minute, seed=1)]
        exposures, problems = read_exposures(paths, camera)
        digests = [raw.fingerprint.pixel_digest for exposure in exposures for raw in exposure.raws.values()]
        return digests, [problem.code for problem in problems]

    assert sort(*endings.split()) == sort(".fits", ".fits")
    assert minute or sort(*endings.split())[1] == [DUPLICATE]


def test_a_cut_gzip_file_is_refused_at_once_and_a_damaged_one_with_its_pixels(tmp_path, camera):
    content = write(path := tmp_path / "light.fits.gz").read_bytes()
    path.write_bytes(content[:-5000])
    assert isinstance(
        inspect_file(str(path), kind=FileKind.RAW, camera=camera, unpacks=False).problem, TruncatedRawError
    )

    path.write_bytes(content[:-8] + bytes(4) + content[-4:])
    assert isinstance(inspect_file(str(path), kind=FileKind.RAW, camera=camera).problem, CorruptRawError)


def test_the_size_of_a_large_file_is_measured_once_for_all_readers_of_its_header(
    tmp_path, camera, count_passes, monkeypatch
):
    monkeypatch.setattr(compressed_files, "MAX_HELD_BYTES", 1000)
    plain = write(tmp_path / "light.fits", seed=77).read_bytes()
    packed = gzip.compress(plain[:2880], 1) + gzip.compress(plain[2880:], 1)  # Like bzip2, this states no total size.
    assert [scan(open_ranges(packed)).images[0].axis_lengths for _ in range(3)] == [SHAPE[::-1]] * 3
    assert count_passes() == pytest.approx(1.0, abs=0.15)

    with pytest.raises(TruncatedRawError):
        open_ranges(packed[:-1000])
