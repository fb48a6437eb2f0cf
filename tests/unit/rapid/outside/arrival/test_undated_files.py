"""Files without a start time get ids and an order, but no invented time."""

import os
import shutil
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits

from rapid.cli.camera.new import infer_camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.reader import read_info
from rapid.definitions.exposure.times import tai_to_utc
from rapid.errors import UndatedRawError
from rapid.outside.arrival.directory import DirectorySource
from rapid.outside.arrival.listing import RawListing
from rapid.outside.arrival.source import read_raw
from rapid.outside.arrival.undated_files import sort_by_name
from rapid.system.standalone.exposures import read_exposures

HEADER = {"INSTRUME": "Undated", "EXPTIME": 10.0, "RA": 240.5, "DEC": 28.2, "SITELAT": 32.8, "SITELONG": -105.8}
COPIED_AT_S, COPIED_ON = 1_700_000_000, 20231114


def write_raw(path: Path, dtype=np.uint16, n_detectors=1, **keys) -> Path:
    """Write a raw whose pixels depend on its name."""
    path.parent.mkdir(parents=True, exist_ok=True)
    images = np.random.default_rng(list(path.name.encode())).normal(500, 5, (n_detectors, 40, 60)).astype(dtype)
    header = fits.Header(HEADER | {key.replace("_", "-"): value for key, value in keys.items()})
    if n_detectors == 1:
        fits.writeto(path, images[0], header)
    else:
        hdus = [fits.ImageHDU(image, fits.Header({"CCDNUM": n + 1})) for n, image in enumerate(images)]
        fits.HDUList([fits.PrimaryHDU(header=header), *hdus]).writeto(path)
    os.utime(path, (COPIED_AT_S, COPIED_AT_S))
    return path


def read_folder(folder: Path):
    inferred = infer_camera([folder], folder / ".cameras")
    assert inferred.is_readable
    return inferred.camera, *read_exposures(sorted(folder.glob("*.fits")), inferred.camera)


@pytest.mark.parametrize(
    "keys",
    [
        pytest.param({}, id="no date"),
        pytest.param({"DATE_OBS": "2024-03-01"}, id="no time"),
        pytest.param({"DATE_OBS": "2024-03-01", "SEQNUM": 1}, id="no time and a number that repeats"),
        pytest.param({"DATE_OBS": "last Tuesday"}, id="unreadable"),
        pytest.param({"DATE_OBS": "1970-01-01T00:03:00"}, id="a clock that was not set"),
        pytest.param({"DATE_OBS": "01/09/87", "UT": "3:30:24", "DATE": "2019-04-16T02:11:37"}, id="rewritten later"),
        pytest.param(
            {"dtype": np.float32, "DATE": "2019-04-16T02:11:37", "IRAF_TLM": "2019-04-16T02:11:37"}, id="IRAF"
        ),
    ],
)
def test_each_file_is_an_exposure_without_a_time_or_an_airmass(tmp_path, keys):
    paths = [write_raw(tmp_path / f"m{number}.fits", **keys) for number in (9, 10, 11)]
    _, exposures, problems = read_folder(tmp_path)
    assert ([exposure.files for exposure in exposures], problems) == ([[path] for path in paths], [])
    assert {(exposure.info.begin, exposure.info.airmass) for exposure in exposures} == {(None, None)}


@pytest.mark.parametrize(
    "names",
    [
        ["R_2024-03-01_23-59-00.fit", "G_2024-03-02_00-01-00.fit"],
        ["r_0007.fits.fz", "g_0008.fits.fz"],
        ["M31_001.fit", "M31_002.fit", "M42_001.fit"],
        ["a.fit", "a2.fit", "A10.fit", "b.fit"],
    ],
)
def test_names_give_the_order(names):
    assert [path.name for path in sort_by_name(map(Path, reversed(names)))] == names


def test_an_undated_file_joins_the_night_of_the_others_and_a_copy_is_skipped(tmp_path):
    dated, undated = write_raw(tmp_path / "b.fits", DATE_OBS="2022-06-02T03:08:23"), write_raw(tmp_path / "a.fits")
    shutil.copy2(undated, tmp_path / "a_copy.fits")
    _, exposures, (problem,) = read_folder(tmp_path)
    assert [(exposure.files, exposure.info.day_obs) for exposure in exposures] == [
        ([dated], 20220601),
        ([undated], 20220601),
    ]
    assert (problem.path.name, problem.is_error) == ("a_copy.fits", False)


@pytest.mark.parametrize("n_detectors", [1, 2])
def test_a_watched_folder_numbers_copied_files_by_name_and_every_reader_agrees(tmp_path, n_detectors):
    paths = [write_raw(tmp_path / f"m{number}.fits", n_detectors=n_detectors) for number in (9, 10, 11)]
    camera, judged, _ = read_folder(tmp_path)
    assert [len(exposure.raws) for exposure in judged] == [n_detectors] * 3
    night = RawListing(str(tmp_path), camera).night(COPIED_ON)
    for path, (exposure_id, exposure) in zip(paths, sorted(night.items()), strict=True):
        assert len(exposure.raws) == n_detectors
        for detector, uri in exposure.raws.items():
            assert read_raw(split_uri(uri)[0]) == path.read_bytes()
            in_head = DirectorySource(tmp_path, camera=camera).read_header(uri).info
            in_worker = read_info(path.read_bytes(), uri=uri, camera=camera)[0]
            assert {(info.exposure_id, info.detector) for info in (in_head, in_worker)} == {(exposure_id, detector)}


@pytest.mark.parametrize("time", ["01.47.45.000", "01-47-45", "01_47_45.0"])
def test_a_time_that_is_written_as_in_a_file_name_is_a_start_time(tmp_path, time):
    write_raw(tmp_path / "a.fits", DATE_OBS=f"2015-11-18T{time}")
    _, (exposure,), _ = read_folder(tmp_path)
    assert tai_to_utc(exposure.info.begin).isoformat().startswith("2015-11-18T01:47:45")


def test_a_date_in_the_name_gives_the_night(tmp_path):
    write_raw(tmp_path / "m31_2021-05-04_01-30-00.fits")
    camera, (exposure,), _ = read_folder(tmp_path)
    assert exposure.info.day_obs == 20210503
    assert len(RawListing(str(tmp_path), camera).night(20210503)) == 1


def test_a_reader_without_a_file_refuses_with_an_action(tmp_path):
    path = write_raw(tmp_path / "a.fits")
    with pytest.raises(UndatedRawError, match="Let the camera write DATE-OBS"):
        read_info(path.read_bytes(), uri="s3://raws/a.fits", camera=read_folder(tmp_path)[0])


@pytest.mark.parametrize(
    ("keys", "image_type", "time_s"),
    [
        pytest.param({}, "bias", 0.0, id="no other evidence"),
        pytest.param({"OBJECT": "Bias 3", "EXPOSURE": 0.001}, "bias", 0.0, id="called a bias"),
        pytest.param({"OBJECT": "M 51", "IMAGETYP": "zero"}, "bias", 0.0, id="a bias with the last target's name"),
        pytest.param({"IMAGETYP": "dark"}, "bias", 0.0, id="a dark without a dark time"),
        pytest.param({"IMAGETYP": "dark", "DARKTIME": 30.0}, "dark", 0.0, id="a dark with a dark time"),
        pytest.param({"OBJECT": "M 51"}, "unknown", None, id="a target"),
        pytest.param({"ITIME": 30.0}, "unknown", 30.0, id="another key"),
        pytest.param({"IMAGETYP": "object"}, "science", None, id="an image type"),
        pytest.param({"dtype": np.float32, "DATE_OBS": "01/01/00"}, "unknown", None, id="placeholders of a program"),
    ],
)
def test_an_exposure_time_of_zero_means_a_bias_only_without_other_evidence(tmp_path, keys, image_type, time_s):
    write_raw(tmp_path / "a.fits", **{"EXPTIME": 0.0, "DATE_OBS": "2022-06-02T03:08:23"} | keys)
    _, (exposure,), _ = read_folder(tmp_path)
    assert (exposure.info.image_type.value, exposure.info.exposure_time_s) == (image_type, time_s)
