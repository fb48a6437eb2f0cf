"""A file with the images of several detectors is the raw of each, and amps that share an image have their own sections."""

import asyncio

import numpy as np
import pytest
from astropy.io import fits

from payloads.raw.segments import SegmentReader
from rapid.cli.camera.new import write_new_camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import extract_hdus, find_detector_hdus, name_exposure_files
from rapid.definitions.exposure.reader import read_info, read_parts
from rapid.errors import CorruptRawError, UnlikeCameraError
from rapid.image_files.fits_header import scan
from rapid.outside.arrival.directory import DirectorySource
from rapid.outside.arrival.source import read_raw
from tests.support.definitions.mosaics import write_mosaic
from tests.support.waiting import TIMEOUT_S

LEVELS = {"S29": 100, "N4": 300, "N5": 500}


@pytest.fixture
def mosaic(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "c4d_261121.fits.fz"
    write_mosaic(path, LEVELS)
    return path, load_camera(str(write_new_camera([path])[0].resolve()))


def test_every_detector_arrives_as_a_raw_of_its_own(mosaic):
    path, camera = mosaic

    async def first(n):
        watch = DirectorySource(path.parent, camera=camera).arrivals()
        received = [await anext(watch) for _ in range(n)]
        await watch.aclose()
        return received

    arrivals = asyncio.run(asyncio.wait_for(first(3), TIMEOUT_S))
    assert [(one.exposure_id, one.detector) for one in arrivals] == [(2026112034567, number) for number in (1, 2, 3)]
    for arrival, level in zip(arrivals, LEVELS.values(), strict=True):
        data = read_raw(arrival.uri)
        info, structure = read_info(data, uri=arrival.uri, camera=camera)
        assert (info.detector, len(structure.images)) == (arrival.detector, 1)
        received = SegmentReader().read(structure, camera.by_id[info.detector])
        above = {
            amp.name: np.median(pixels[amp.data.slices]) - np.median(pixels[amp.serial_overscan.slices])
            for pixels, amp in zip(received.pixels, received.amps, strict=True)
        }
        assert above == pytest.approx({"A": level, "B": level}, abs=1)


def test_a_new_camera_is_inferred_from_a_mosaic(mosaic):
    _, camera = mosaic
    assert [arrival.name for arrival in camera.detectors] == ["S29", "N4", "N5"]
    assert [arrival.x_mm for arrival in camera.detectors] == pytest.approx([-2.1, 0.0, 2.1])
    assert {amp.name: amp.trimmed.x0 for amp in camera.detectors[0].amps} == {"B": 0, "A": 64}
    assert (camera.pixel_scale_arcsec, camera.detectors[0].amps[0].gain) == (pytest.approx(0.27), 4.0)


def test_names_of_detectors_may_have_dashes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    names = ["834-09-5", "834-10-5"]
    hdus = [fits.ImageHDU(np.zeros((40, 50), np.int16), fits.Header([("CCDNAME", name)])) for name in names]
    fits.HDUList([fits.PrimaryHDU(header=fits.Header([("INSTRUME", "Mega")])), *hdus]).writeto("a.fits")
    camera = load_camera(str(write_new_camera([tmp_path / "a.fits"])[0].resolve()))
    parts = find_detector_hdus(scan((tmp_path / "a.fits").read_bytes()), camera)
    assert [(part.detector.name, part.hdus[0].index) for part in parts] == [("CCD_834095", 1), ("CCD_834105", 2)]


def test_images_without_a_detector_key_are_assigned_in_order(mosaic, tmp_path):
    _, camera = mosaic
    hdus = fits.HDUList(
        [fits.PrimaryHDU(), *(fits.ImageHDU(np.full((96, 154), level, np.uint16)) for level in (1, 2, 3))]
    )
    hdus.writeto(tmp_path / "plain.fits")
    parts = find_detector_hdus(scan((tmp_path / "plain.fits").read_bytes()), camera)
    assert [(part.detector.id, part.hdus[0].index) for part in parts] == [(1, 1), (2, 2), (3, 3)]


def test_raws_of_one_detector_have_no_parts(mosaic):
    path, camera = mosaic
    uri = f"{path}#detector=2&hdu=2"
    assert read_parts(scan(read_raw(uri)), uri=uri, camera=camera) == {}
    with pytest.raises(CorruptRawError, match="no HDU 9 among 5"):
        extract_hdus(path.read_bytes(), (9,))


def test_an_image_of_another_size_is_not_called_corrupt(mosaic, tmp_path):
    _, camera = mosaic
    fits.PrimaryHDU(np.zeros((48, 77), np.uint16)).writeto(tmp_path / "binned.fits")
    with pytest.raises(UnlikeCameraError, match=r"77 x 48 pixels, and the camera's amp B reaches to 74, 96"):
        SegmentReader().read(scan((tmp_path / "binned.fits").read_bytes()), camera.detectors[0])


@pytest.mark.parametrize(
    ("camera_name", "uri", "name"),
    [
        ("LATISS", "/raws/R22_S11_m31.fits#day=20261120&seq=7", "R22_S11_m31.fits"),
        ("LSSTComCam", "/raws/R22_S11.fits#detector=3&hdu=5", "R22_S11.fits"),
        ("LSSTComCam", "/raws/0042_R22_S11.fits", "0042_*.fits"),
        ("LSSTComCam", "/raws/0042-det004.fits.fz", "0042-det004*.fits.fz"),
    ],
)
def test_only_an_exposure_of_several_files_has_a_wildcard_in_its_name(camera_name: str, uri: str, name: str) -> None:
    assert name_exposure_files(uri, "R22_S11", load_camera(camera_name)) == name
